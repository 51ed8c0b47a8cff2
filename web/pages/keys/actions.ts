/** Actions on whole keys: delete, set the TTL, create. */
import { change, type Outcome } from '../../data/api.js';
import { isSame, keyTitle } from '../../data/bytes.js';
import { span } from '../../data/format.js';
import { removeUnknownNote, reportOutcome, showNote } from '../../data/notes.js';
import { changeAll } from './change-all.js';
import { reportOwnChange } from './key-changes.js';
import {
  type KeyChange,
  mayUndo,
  recordWrite,
  type Undoable,
  undoOf,
  withUndoWarning,
} from './restore.js';
import { maySwapTtl, swapTtl } from './swap-ttl.js';
import {
  isSameVersion,
  type KeyAt,
  keptBytesMax,
  keptBytesOf,
  pathOf,
  readForSure,
  readValue,
  type Value,
  withMarks,
  withTag,
} from './value.js';

/** Another client may change the key between reading and changing, but hardly this many times. */
const attemptsMax = 5;

/**
 * Reads a value before it is changed. Returns null if it is too long to be kept or cannot be read,
 * and undefined if the key does not exist.
 */
async function keptValue(at: KeyAt, bytesMax: number): Promise<Value | null | undefined> {
  const answer = await readValue(at, { bytesMax }).catch(() => null);
  if (answer?.kind === 'none') return undefined;
  const value = answer?.kind === 'value' ? answer.value : null;
  if (value === null || value.length > value.bytes.length) return null;
  return withMarks(at, value).catch(() => null);
}

interface Changed {
  /** Null if the key did not exist. */
  readonly outcome: Outcome | null;
  /** The value before the change. Null if it could not be kept. */
  readonly value: Value | null;
}

/** The change depends on the version that was read, so that Undo restores the right value. */
async function changeKept(
  at: KeyAt,
  bytesMax: number,
  send: (value: Value | null) => Promise<Outcome>,
): Promise<Changed> {
  for (let attempt = 1; ; attempt++) {
    const value = await keptValue(at, bytesMax);
    if (value === undefined) return { outcome: null, value: null };
    const outcome = await send(value);
    const hasChanged = value !== null && outcome.kind === 'not-done' && outcome.status === 412;
    if (!hasChanged || attempt === attemptsMax) return { outcome, value };
  }
}

const ifUnchanged = (value: Value | null) => ({ headers: value === null ? {} : withTag(value) });

const sendDelete = (at: KeyAt) => (value: Value | null) =>
  change('DELETE', pathOf(at), ifUnchanged(value));

function reportDeleted(at: KeyAt, value: Value | null): void {
  reportOwnChange([at], 'gone');
  const actions = value === null ? [] : undoOf([{ ...at, before: value, after: null }]);
  showNote('done', `Deleted: ${keyTitle(at.key)}`, '', actions);
}

/** Returns whether the value can be kept, so that deleting it can be undone. */
export async function canUndoDelete(at: KeyAt): Promise<boolean> {
  if (!mayUndo()) return false;
  const answer = await readValue(at, { bytesMax: 1 }).catch(() => null);
  if (answer?.kind === 'value') return answer.value.length <= keptBytesMax;
  // Nothing is deleted if the key does not exist or cannot be requested.
  return answer?.kind === 'none' || (answer?.kind === 'refused' && answer.status === 400);
}

export async function deleteKey(at: KeyAt): Promise<void> {
  const { outcome, value } = await changeKept(at, keptBytesMax, sendDelete(at));
  if (outcome === null || outcome.kind === 'done') return reportDeleted(at, value);
  const about = keyTitle(at.key);
  if (outcome.kind === 'not-done') {
    return reportOutcome(outcome, { about, retry: () => void deleteKey(at) });
  }
  reportOutcome(outcome, { about });
  const now = await readForSure(at);
  if (now === undefined) return;
  removeUnknownNote(about);
  if (now === null) return reportDeleted(at, value);
  const text =
    value !== null && now !== 'other-type' && isSameVersion(now, value)
      ? 'The key still exists and is unchanged. You can safely retry.'
      : 'The key exists, but may have been recreated. Check it before you retry.';
  const deleteAgain = { text: 'Delete again', run: () => void deleteKey(at) };
  showNote('not-known', `Result unknown: ${about}`, text, [deleteAgain]);
}

const nothingToDo: Outcome = { kind: 'not-done', status: 404, why: 'The key does not exist.' };
/** A key that no longer exists counts as deleted. */
const deletedAlready: Outcome = { kind: 'done', response: new Response() };

export function deleteKeys(keys: readonly KeyAt[]): Promise<void> {
  if (keys.length === 1) return deleteKey(keys[0]!);
  const deleted: KeyChange[] = [];
  let missing = 0;
  const texts = {
    did: ({ length }: readonly KeyAt[]) =>
      withUndoWarning('The keys were deleted.', length - missing, deleted),
    what: 'gone',
    actions: () => undoOf(deleted),
  } as const;
  return changeAll(keys, texts, async (at) => {
    const { outcome, value } = await changeKept(at, keptBytesOf(keys.length), sendDelete(at));
    if (outcome === null || (outcome.kind === 'not-done' && outcome.status === 404)) {
      missing++;
      return deletedAlready;
    }
    if (outcome.kind === 'done' && value !== null) {
      deleted.push({ ...at, before: value, after: null });
    }
    return outcome;
  });
}

/** If `ms` is null, the TTL is removed. */
export function expireKeys(keys: readonly KeyAt[], ms: number | null): Promise<void> {
  const changed: Undoable[] = [];
  const did = ms === null ? 'The TTL was removed.' : `TTL set to ${span(ms)}.`;
  const texts = {
    did: ({ length }: readonly KeyAt[]) => withUndoWarning(did, length, changed),
    what: { until: ms === null ? null : performance.now() + ms },
    actions: () => undoOf(changed),
  };
  return changeAll(keys, texts, async (at) => {
    const { outcome, value } = await changeKept(at, keptBytesOf(keys.length), (kept) =>
      kept === null && maySwapTtl()
        ? swapTtl(at, ms, changed)
        : change('POST', pathOf(at, `px=${ms ?? 0}`, '/expire'), ifUnchanged(kept)),
    );
    if (outcome?.kind === 'done' && value !== null) {
      changed.push(...(await recordWrite(at, value, value.bytes)));
    }
    return outcome ?? nothingToDo;
  });
}

/** Resolves to 'there' if the key exists already. In this case it is not changed. */
export async function createKey(
  at: KeyAt,
  text: string,
  ms: number | null,
): Promise<'done' | 'there' | Outcome> {
  const body = new TextEncoder().encode(text);
  const path = pathOf(at, ms === null ? '' : `px=${ms}`);
  const outcome = await change('PUT', path, { headers: { 'if-none-match': '*' }, body });
  if (outcome.kind === 'done') return 'done';
  if (outcome.kind === 'not-done') return outcome.status === 412 ? 'there' : outcome;
  const now = await readForSure(at);
  if (!now) return outcome;
  return now !== 'other-type' && isSame(now.bytes, body) ? 'done' : 'there';
}
