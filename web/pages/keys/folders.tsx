/**
 * The folders that the names of keys form, with their number of keys and their memory. Each level
 * is requested when it is opened.
 */
import type { RefObject } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Folder, Folders as FoldersShape } from '../../../src/features/http/shapes/keys.js';
import type { KeyId } from '../../data/bytes.js';
import { count, plural, size } from '../../data/format.js';
import { type MissingShard, readAll } from '../../data/shards.js';
import { DistinctNames, useFittingChars } from '../../parts/distinct-names.js';
import { Icon } from '../../parts/icon.js';
import { KeyName } from '../../parts/key-name.js';
import { mergeFolders } from './merge-folders.js';
import { patternOfFolder } from './pattern.js';
import { type KeysPlace, linkToKeys } from './place.js';

const retryMs = 2000;

export interface FoundFolders extends FoldersShape {
  readonly missing: readonly MissingShard[];
}

/**
 * Returns null before the first response. Retries until there is one, and requests the folders
 * again when `round` changes.
 */
function useFolders(db: number, prefix: KeyId, round: number): FoundFolders | null {
  const [folders, setFolders] = useState<FoundFolders | null>(null);
  useEffect(() => {
    // The list of keys is requested first.
    if (round === 0) return;
    const ended = new AbortController();
    const { signal } = ended;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const load = async () => {
      try {
        const path = `v1/folders?db=${db}&prefix=${prefix}`;
        const { answers, missing } = await readAll<FoldersShape>(path, { signal });
        if (signal.aborted) return;
        setFolders({ ...mergeFolders(answers.map(({ value }) => value)), missing });
      } catch {
        if (!signal.aborted) timer = setTimeout(() => void load(), retryMs);
      }
    };
    void load();
    return () => {
      ended.abort();
      clearTimeout(timer);
    };
  }, [db, prefix, round]);
  return folders;
}

export type FolderOrder = 'name' | 'keys' | 'bytes';

/** Nodes send the folders sorted by name. */
function inOrder(folders: readonly Folder[], order: FolderOrder): readonly Folder[] {
  return order === 'name' ? folders : [...folders].sort((a, b) => b[order] - a[order]);
}

interface LevelProps {
  readonly order: FolderOrder;
  readonly place: KeysPlace;
  readonly prefix: KeyId;
  readonly round: number;
  readonly open: ReadonlySet<KeyId>;
  readonly onToggle: (folder: KeyId) => void;
  readonly onLoad?: (folders: FoundFolders) => void;
}

/** Number of folders that are shown when a folder is opened, until the user requests the others. */
const shownFirst = 20;

interface ItemProps extends LevelProps {
  readonly folder: Folder;
  /** Receives the element of the first folder. */
  readonly first: RefObject<HTMLLIElement | null> | null;
}

function Item({ folder, first, ...level }: ItemProps) {
  const { place, prefix, open, onToggle } = level;
  const id = prefix + folder.name;
  const isOpen = open.has(id);
  const match = patternOfFolder(id);
  const isChosen = place.match === match;
  return (
    <li role="none" ref={first}>
      <a
        role="treeitem"
        href={linkToKeys({ ...place, match, key: null })}
        tabIndex={-1}
        aria-expanded={isOpen}
        aria-selected={isChosen}
        onClick={(event) => {
          // A click on the arrow, or on the selected folder, only opens or closes it.
          const isArrow = (event.target as HTMLElement).matches('.icon');
          if (isArrow) event.preventDefault();
          if (isArrow || isChosen || !isOpen) onToggle(id);
        }}
      >
        <Icon name={isOpen ? 'open' : 'closed'} />
        <KeyName id={folder.name} />
        <small>{count(folder.keys)}</small>
        <small>{size(folder.bytes)}</small>
      </a>
      {isOpen && (
        <ul role="group">
          <Level {...level} prefix={id} />
        </ul>
      )}
    </li>
  );
}

/** The numbers take more space in some rows than in others, so the shortest place counts. */
function shortestPlace(name: Element): number {
  const names = name.closest('ul')!.querySelectorAll(':scope > li > a > .key');
  return Math.min(...[...names].map(({ clientWidth }) => clientWidth));
}

function Level({ onLoad, ...level }: LevelProps) {
  const { place, prefix, round, order } = level;
  const folders = useFolders(place.db, prefix, round);
  const [isLong, setLong] = useState(prefix === '');
  const first = useRef<HTMLLIElement>(null);
  const fits = useFittingChars(first, folders, shortestPlace);
  useEffect(() => {
    if (folders !== null) onLoad?.(folders);
  }, [folders]);
  if (folders === null) {
    return prefix === '' ? null : (
      <li role="none">
        <span class="ghost w3" />
      </li>
    );
  }
  const { ownKeys, moreBytes, ownBytes } = folders;
  const all = inOrder(folders.folders, order);
  const some = isLong ? all : all.slice(0, shownFirst);
  const more = folders.moreFolders + all.length - some.length;
  const restBytes = all.slice(some.length).reduce((sum, { bytes }) => sum + bytes, moreBytes);
  const match = prefix === '' ? '' : patternOfFolder(prefix);
  return (
    <DistinctNames keys={some.map(({ name }) => name)} fits={fits}>
      {some.map((folder, at) => (
        <Item key={folder.name} folder={folder} first={at === 0 ? first : null} {...level} />
      ))}
      {(more > 0 || (some.length === 0 && ownKeys > 0)) && (
        <li role="none">
          <a
            role="treeitem"
            tabIndex={-1}
            aria-selected={false}
            href={linkToKeys({ ...place, match, key: null })}
            onClick={() => setLong(true)}
          >
            <Icon name="more" />
            <span>{more > 0 ? `${count(more)} more` : plural(ownKeys, 'key')}</span>
            <small />
            <small>{size(more > 0 ? restBytes : ownBytes)}</small>
          </a>
        </li>
      )}
    </DistinctNames>
  );
}

/** Moves the focus with the arrow keys, as in other trees. */
function moveIn(event: KeyboardEvent, tree: HTMLElement): void {
  const items = [...tree.querySelectorAll<HTMLElement>('[role=treeitem]')];
  const at = items.indexOf(event.target as HTMLElement);
  const item = items[at];
  if (item === undefined) return;
  const isOpen = item.getAttribute('aria-expanded');
  const arrow = item.querySelector<HTMLElement>('.icon');
  if (event.key === 'ArrowDown') items[at + 1]?.focus();
  else if (event.key === 'ArrowUp') items[at - 1]?.focus();
  else if (event.key === 'ArrowRight') {
    if (isOpen === 'false') arrow?.click();
    else if (isOpen === 'true') items[at + 1]?.focus();
  } else if (event.key === 'ArrowLeft') {
    if (isOpen === 'true') arrow?.click();
    else item.closest('ul[role=group]')?.parentElement?.querySelector<HTMLElement>('a')?.focus();
  } else return;
  event.preventDefault();
}

export interface FoldersProps {
  readonly place: KeysPlace;
  /** Number of the last request for the keys. 0 before the first response. */
  readonly round: number;
  readonly onLoad: (folders: FoundFolders) => void;
}

const heads = [
  ['name', 'Folder'],
  ['keys', 'Keys'],
  ['bytes', 'Memory'],
] as const;

export function Folders({ place, round, onLoad }: FoldersProps) {
  const [open, setOpen] = useState<ReadonlySet<KeyId>>(new Set());
  const [isInside, setInside] = useState(false);
  const [order, setOrder] = useState<FolderOrder>('name');
  const toggle = (folder: KeyId) => {
    const now = new Set(open);
    if (!now.delete(folder)) now.add(folder);
    setOpen(now);
  };
  return (
    <>
      <fieldset class="tree-heads">
        <legend class="sr">Sort folders</legend>
        {heads.map(([by, text]) => (
          <button type="button" key={by} aria-pressed={order === by} onClick={() => setOrder(by)}>
            {text}
          </button>
        ))}
      </fieldset>
      <ul
        class="tree"
        role="tree"
        aria-label="Folders"
        // The tree is a single stop for the Tab key. The arrow keys move the focus within it.
        tabIndex={isInside ? -1 : 0}
        onBlur={() => setInside(false)}
        onFocus={({ target, currentTarget }) => {
          setInside(true);
          if (target !== currentTarget) return;
          const chosen = currentTarget.querySelector<HTMLElement>('[aria-selected=true]');
          (chosen ?? currentTarget.querySelector<HTMLElement>('[role=treeitem]'))?.focus();
        }}
        onKeyDown={(event) => moveIn(event, event.currentTarget)}
      >
        <Level
          place={place}
          prefix=""
          round={round}
          order={order}
          open={open}
          onToggle={toggle}
          onLoad={onLoad}
        />
      </ul>
    </>
  );
}
