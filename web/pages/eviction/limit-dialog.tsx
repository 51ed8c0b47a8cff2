/** The dialog that sets the memory limit on all nodes, and which keys may be evicted. */
import { useEffect, useState } from 'preact/hooks';
import type {
  Eviction,
  UnevictableKeys,
} from '../../../src/features/inspection/shapes/eviction.js';
import { changeJson, noResponse, type Outcome, ResponseError, readJson } from '../../data/api.js';
import { bytesOfText, size } from '../../data/format.js';
import { showNote } from '../../data/notes.js';
import { Dialog } from '../../parts/dialog.js';
import { Field } from '../../parts/field.js';
import { Wrong } from '../../parts/wrong.js';
import {
  changedLists,
  effectOf,
  listsOf,
  type PrefixLists,
  type PrefixSetting,
  prefixSettings,
  type Staying,
} from './limit-change.js';
import { unevictableOf } from './texts.js';

/** A smaller number without a unit was probably not meant as bytes. */
const bareBytesMin = 1024 * 1024;

/** Counting takes a scan, so it waits until the user has stopped typing for this long. */
const typingPauseMs = 300;

/** Finds out what couldn't be evicted after these changes to the prefixes. */
function useStaying(view: Eviction, changes: string[][]): Staying {
  const query = String(new URLSearchParams(changes));
  const [found, setFound] = useState<{ query: string; staying: Staying } | null>(null);
  useEffect(() => {
    if (query === '') return;
    const left = new AbortController();
    const { signal } = left;
    const timer = setTimeout(async () => {
      // If a prefix is invalid, saving will say why.
      const staying = await readJson<UnevictableKeys>(`v1/eviction/forecast?${query}`, {
        signal,
      }).catch(() => 'unknown' as const);
      if (!signal.aborted) setFound({ query, staying });
    }, typingPauseMs);
    return () => {
      clearTimeout(timer);
      left.abort();
    };
  }, [query]);
  if (query === '') return unevictableOf(view);
  return found?.query === query ? found.staying : 'counting';
}

/** Only sends what the user has changed, so `limit` may be null. Returns null if that's nothing. */
async function sendChanges(
  limit: string | null,
  opened: PrefixLists,
  typed: PrefixLists,
): Promise<Outcome | null> {
  let current: Eviction;
  try {
    current = await readJson<Eviction>('v1/eviction?count=0');
  } catch (error) {
    const why = error instanceof ResponseError ? error.message : noResponse;
    return { kind: 'not-done', status: 503, why };
  }
  const pairs = [
    ...(limit === null ? [] : ['maxmemory', limit]),
    ...changedLists(opened, typed, listsOf(current)).flat(),
  ];
  return pairs.length === 0 ? null : changeJson('POST', 'v1/command', ['CONFIG', 'SET', ...pairs]);
}

/** Why saving failed, and the list that the node objected to, if any. */
interface Failure {
  readonly name: PrefixSetting | undefined;
  readonly text: string;
}

function failureOf({ kind, why }: Exclude<Outcome, { kind: 'done' }>): Failure {
  if (kind === 'not-known') {
    const text = `${why} The change may or may not have been saved. You can safely save again.`;
    return { name: undefined, text };
  }
  const [, about, rule] = /argument '(.+?)'\) - (?:argument )?(must .*)/.exec(why) ?? [];
  const name = prefixSettings.find((each) => each === about);
  return { name, text: name === undefined ? why : `These ${rule}.` };
}

interface PrefixFieldProps {
  readonly label: string;
  readonly hint: string;
  readonly value: string;
  readonly wrong: string | null;
  readonly onInput: (value: string) => void;
}

function PrefixField({ label, hint, value, wrong, onInput }: PrefixFieldProps) {
  return (
    <Field label={label} hint={`Separate prefixes with spaces. ${hint}`} wrong={wrong}>
      {(tied) => (
        <input
          class="input"
          value={value}
          autocomplete="off"
          onInput={({ currentTarget }) => onInput(currentTarget.value)}
          {...tied}
        />
      )}
    </Field>
  );
}

export interface LimitDialogProps {
  readonly view: Eviction;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function LimitDialog({ view, onClose, onDone }: LimitDialogProps) {
  // The view is updated while the dialog is open, but the fields aren't.
  const [opened] = useState(view);
  const { maxmemory } = opened;
  const rounded = maxmemory === 0 ? '' : size(maxmemory);
  const [text, setText] = useState(rounded);
  const [lists, setLists] = useState(listsOf(opened));
  const [failure, setFailure] = useState<Failure | null>(null);
  const [isTried, setTried] = useState(false);
  const [isAsking, setAsking] = useState(false);
  const [isBusy, setBusy] = useState(false);
  // An unchanged text keeps the exact limit, and `auto` if that is what has chosen it.
  const isEdited = text !== rounded;
  const bytes = isEdited ? bytesOfText(text) : view.maxmemory || null;
  const changes = changedLists(listsOf(opened), lists, listsOf(view));
  const isAuto = text.trim().toLowerCase() === 'auto';
  const isValid = isAuto || bytes !== null || (!isEdited && changes.length > 0);
  const isNewSize = isEdited && bytes !== null && bytes !== 0;
  const mayLackUnit = isNewSize && bytes < bareBytesMin && !/[a-z]/i.test(text);
  const isBelowUsage = bytes !== null && bytes !== 0 && bytes < view.usedBytes;
  const effect = effectOf(view, bytes, useStaying(view, isBelowUsage ? changes : []));
  const submit = () => {
    setTried(true);
    if (mayLackUnit || (isNewSize && isBelowUsage)) setAsking(true);
    else if (isValid) void save();
  };
  const save = async () => {
    if (isBusy) return;
    setBusy(true);
    const limit = isEdited ? String(bytes ?? 'auto') : null;
    const outcome = await sendChanges(limit, listsOf(opened), lists);
    setBusy(false);
    onDone();
    if (outcome === null) return onClose();
    if (outcome.kind !== 'done') {
      setAsking(false);
      return setFailure(failureOf(outcome));
    }
    onClose();
    const shown = bytes === null ? 'auto' : size(bytes);
    const done = bytes === 0 ? 'No limit is set.' : `The limit is ${shown} on all nodes.`;
    showNote('done', 'Done: memory limit', isEdited ? done : 'The prefixes were saved.');
  };
  const fieldOf = (name: PrefixSetting) => ({
    value: lists[name],
    wrong: failure?.name === name ? failure.text : null,
    onInput: (value: string) => {
      setLists({ ...lists, [name]: value });
      setFailure(null);
    },
  });
  if (isAsking) {
    const back = () => setAsking(false);
    return (
      <Dialog
        key="ask"
        title={`Set the limit to ${size(bytes!)}?`}
        onClose={back}
        onDo={() => void save()}
      >
        {mayLackUnit && <p>A number without a unit is in bytes. Did you mean {text.trim()} MiB?</p>}
        <p>{effect}</p>
        <footer>
          <button class="btn" type="button" data-focus onClick={back}>
            Back
          </button>
          <button class="btn first removes" type="submit" disabled={isBusy}>
            Set limit to {size(bytes!)}
          </button>
        </footer>
      </Dialog>
    );
  }
  return (
    <Dialog key="edit" title="Memory limit" onClose={onClose} onDo={submit}>
      <Field
        label="Maximum memory per node"
        hint={effect}
        wrong={isTried && !isValid ? 'Enter a size, such as 512 MiB or 4 GiB.' : null}
      >
        {(tied) => (
          <input
            class="input"
            value={text}
            autocomplete="off"
            onInput={({ currentTarget }) => setText(currentTarget.value)}
            {...tied}
          />
        )}
      </Field>
      {view.policy === 'reloadable-tlru' && (
        <PrefixField
          label="Evictable prefixes"
          hint="Matching keys may be evicted, so only list data that can be loaded again."
          {...fieldOf('evict-prefixes')}
        />
      )}
      <PrefixField
        label="Protected prefixes"
        hint="Matching keys and queues are never evicted."
        {...fieldOf('keep-prefixes')}
      />
      <Wrong text={failure !== null && failure.name === undefined ? failure.text : null} />
      <footer>
        <button class="btn" type="button" onClick={onClose}>
          Cancel
        </button>
        <button class="btn first" type="submit" disabled={isBusy}>
          Save
        </button>
      </footer>
    </Dialog>
  );
}
