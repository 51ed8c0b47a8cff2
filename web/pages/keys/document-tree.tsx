/** Shows a JSON document as a tree. A click on a value opens it to be changed. */
import { useEffect, useState } from 'preact/hooks';
import { ResponseError } from '../../data/api.js';
import { wordTitle } from '../../data/command.js';
import { plural, size } from '../../data/format.js';
import { useStore } from '../../data/store.js';
import { Icon } from '../../parts/icon.js';
import { EditField, type ShownField } from './document-field.js';
import { type Entry, pathTo, readValue, TooLong, type Value } from './document-values.js';
import { ownChange } from './key-changes.js';
import type { KeyAt } from './value.js';

const everyMs = 2000;
/** Number of entries that are shown at first, and with each click. */
const moreEntries = 100;
const entriesMax = 1000;
const shownChars = 200;

interface Tree {
  readonly at: KeyAt;
  readonly isHeld: boolean;
  readonly onOpen: (field: ShownField) => void;
}

interface BranchProps {
  readonly tree: Tree;
  readonly path: string;
  /** Null for the root. */
  readonly step: Entry['step'] | null;
  readonly value: Value;
  readonly depth: number;
}

/** Reads a value again and again while it is wanted. The result is a text if that fails. */
function useValue({ at, isHeld }: Tree, path: string, most: number, isWanted: boolean) {
  const [value, setValue] = useState<Value | string | null>(null);
  const changed = useStore(ownChange);
  useEffect(() => {
    if (!isWanted) return setValue(null);
    const left = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const load = async () => {
      try {
        const found = document.hidden ? null : await readValue(at, path, most, left.signal);
        if (found !== null && !left.signal.aborted) setValue(found);
      } catch (error) {
        const isFinal = error instanceof ResponseError || error instanceof TooLong;
        if (isFinal && !left.signal.aborted) setValue(error.message);
      }
      if (!isHeld && !left.signal.aborted) timer = setTimeout(() => void load(), everyMs);
    };
    void load();
    return () => {
      clearTimeout(timer);
      left.abort();
    };
  }, [at.db, at.key, path, most, isWanted, isHeld, changed]);
  return value;
}

function summaryOf(value: Exclude<Value, { is: 'scalar' }>): string {
  if (value.is === 'unread') return `${value.type} of ${size(value.bytes)}`;
  if (value.is === 'array') return `[ ${plural(value.count, 'element', 'elements')} ]`;
  return `{ ${plural(value.count, 'member', 'members')} }`;
}

function Branch({ tree, path, step, value: given, depth }: BranchProps) {
  const [isOpen, setOpen] = useState(depth === 0 || (depth === 1 && given.is === 'object'));
  const [most, setMost] = useState(moreEntries);
  const read = useValue(tree, path, most, isOpen && given.is === 'unread');
  const value = typeof read === 'object' && read !== null && given.is === 'unread' ? read : given;
  const name = step !== null && <bdi class="k">{wordTitle(String(step))}</bdi>;
  if (value.is === 'scalar') {
    const { text, tone } = value.token;
    return (
      <li>
        <button class="leaf" type="button" onClick={() => tree.onOpen({ path, text })}>
          {name} <bdi class={tone}>{wordTitle(text, shownChars)}</bdi>
        </button>
      </li>
    );
  }
  const isTooLong = read === value && value.is === 'unread';
  const trouble = isTooLong
    ? 'This value is too large to show. Read it with JSON.GET.'
    : typeof read === 'string' && read;
  return (
    <li>
      <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        <Icon name={isOpen ? 'open' : 'closed'} />
        {name}{' '}
        <span class="p">{depth === 0 && value === given ? 'Document' : summaryOf(value)}</span>
      </button>
      {isOpen && trouble && <p class="hint">{trouble}</p>}
      {isOpen && value.is !== 'unread' && (
        <ul>
          {value.entries.slice(0, most).map((entry) => (
            <Branch
              key={entry.step}
              tree={tree}
              path={pathTo(path, entry.step)}
              depth={depth + 1}
              {...entry}
            />
          ))}
          {value.count > most && (
            <li>
              {most >= entriesMax ? (
                <p class="hint">Use JSON.GET to read the rest.</p>
              ) : (
                <button class="btn" type="button" onClick={() => setMost(most + moreEntries)}>
                  Show more
                </button>
              )}
            </li>
          )}
        </ul>
      )}
    </li>
  );
}

const unreadRoot: Value = { is: 'unread', type: 'object', bytes: 0 };

export function DocumentTree({ at, isHeld }: { at: KeyAt; isHeld: boolean }) {
  const [field, setField] = useState<ShownField | null>(null);
  const tree = { at, isHeld, onOpen: setField };
  return (
    <div class="pane-body">
      <ul class="code document" aria-label="Document">
        <Branch tree={tree} path="$" step={null} value={unreadRoot} depth={0} />
      </ul>
      {field !== null && <EditField at={at} field={field} onClose={() => setField(null)} />}
    </div>
  );
}
