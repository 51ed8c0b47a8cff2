/** Restores keys as they were before a change of this window, unless they were changed again. */
import type { Outcome } from '../../data/api.js';
import { bytesOfKey, isSame, keyTitle } from '../../data/bytes.js';
import { sendWrite, wordOf } from '../../data/command.js';
import { count, plural } from '../../data/format.js';
import { type NoteAction, showNote } from '../../data/notes.js';
import { currentRights } from '../../data/session.js';
import { changeAll } from './change-all.js';
import { deleteValue, replaceValue } from './replace-value.js';
import { msLeft, swapTtl, type TtlChange } from './swap-ttl.js';
import { type KeyAt, readForSure, readValue, type Value, withMarks } from './value.js';

export interface KeyChange extends KeyAt {
  /** Null if the key did not exist. */
  readonly before: Value | null;
  /** The key after the change. Null if it was deleted. */
  readonly after: Pick<Value, 'bytes' | 'tag' | 'until'> | null;
}

export type Undoable = KeyChange | TtlChange;

const hasValue = (change: Undoable) => 'before' in change;

/** Without PTTL, a restored key would lose its TTL. */
export const mayUndo = () => ['get', 'pttl', 'set'].every(currentRights().may);

/**
 * Describes a write that has just succeeded. It reads the key's expiry back, because `default-ttl`
 * and `max-ttl` may have changed it. Returns no change if that fails.
 */
export async function recordWrite(
  { db, key }: KeyAt,
  before: Value | null,
  bytes: Uint8Array<ArrayBuffer>,
): Promise<readonly KeyChange[]> {
  const answer = await readValue({ db, key }, { bytesMax: 1 }).catch(() => null);
  if (answer?.kind !== 'value' && answer?.kind !== 'none') return [];
  // A very short TTL has run out already.
  const { tag, until } = answer.kind === 'value' ? answer.value : { tag: '', until: 0 };
  return [{ db, key, before, after: { bytes, tag, until } }];
}

/** Expiries that differ by less than this count as equal, because responses take time to arrive. */
const driftMsMax = 2000;

/** Undoing a later change gives the key a new tag, so an equal value and expiry are enough. */
function whyChanged({ after }: KeyChange, now: Value | null): string | null {
  if (after === null) return now && "The key has been recreated, so it wasn't changed.";
  if (now === null) return "The key has since been deleted, so it wasn't restored.";
  const isSameTtl =
    (now.tag !== '' && now.tag === after.tag) ||
    now.until === after.until ||
    Math.abs((now.until ?? Infinity) - (after.until ?? Infinity)) < driftMsMax;
  const isSameValue = now.length === after.bytes.length && isSame(now.bytes, after.bytes);
  return isSameTtl && isSameValue ? null : changedAgain;
}

const changedAgain = 'The key has changed again, so it was left as it is.';
const refuse = (why: string): Outcome => ({ kind: 'not-done', status: 412, why });

async function restoreTtl(change: TtlChange, restored: Undoable[]): Promise<Outcome> {
  const { untilBefore, untilAfter } = change;
  if (isPast(untilBefore)) return refuse('Its previous TTL has run out, so the new one was kept.');
  return swapTtl(change, msLeft(untilBefore), restored, untilAfter);
}

async function restoreValue(change: KeyChange, restored: Undoable[]): Promise<Outcome> {
  const { before, db, key } = change;
  const at = { db, key };
  const found = await readForSure(at);
  if (found === 'other-type') return refuse(changedAgain);
  const now = found && (await withMarks(at, found).catch(() => undefined));
  if (now === undefined) {
    return { kind: 'not-done', status: 503, why: "Couldn't read the key, so it wasn't changed." };
  }
  const why = whyChanged(change, now);
  if (why !== null) return refuse(why);
  let outcome: Outcome;
  if (before === null) {
    outcome = await deleteValue(at, now!);
    if (outcome.kind === 'done') restored.push({ ...at, before: now, after: null });
  } else {
    const ttl = before.until === null ? '' : `px=${msLeft(before.until)}`;
    outcome = await replaceValue(at, now, before.bytes, ttl, before);
    // An overwritten key keeps its blessing, but a deleted one has lost it.
    if (outcome.kind === 'done' && now === null && before.isBlessed) await blessAgain(at);
    if (outcome.kind === 'done') restored.push(...(await recordWrite(at, now, before.bytes)));
  }
  return outcome.kind === 'not-done' && outcome.status === 412 ? refuse(changedAgain) : outcome;
}

async function blessAgain({ db, key }: KeyAt): Promise<void> {
  const outcome = await sendWrite(db, ['BLESS', 'SET', wordOf(bytesOfKey(key)), 'NO-EVICT']);
  if (outcome.kind === 'done') return;
  const why = 'The key was restored, but it may be evicted until you run BLESS SET.';
  showNote(outcome.kind, `Couldn't bless: ${keyTitle(key)}`, why);
}

const nameOf = (keys: readonly KeyAt[]) =>
  keys.length === 1 ? keyTitle(keys[0]!.key) : plural(keys.length, 'key');

const laterMs = 3_600_000;

const isPast = (until: number | null) => until !== null && until <= performance.now();
const hasExpired = (value: KeyChange['after']) => isPast(value?.until ?? null);

/** Offers to recreate keys that have expired. Only the user can tell whether that is safe. */
function offerExpired(changes: readonly KeyChange[]): void {
  const isOverdue = changes.some(({ before }) => hasExpired(before));
  const run = () => {
    const until = performance.now() + laterMs;
    void restore(
      changes.map(({ before, after, ...at }) => ({
        ...at,
        before: hasExpired(before) ? { ...before!, until } : before,
        after: hasExpired(after) ? null : after,
      })),
    );
  };
  const [why, text] = isOverdue
    ? ['The key would have expired by now.', 'Restore for 1 hour']
    : ['Its new TTL has run out, and its value may be out of date.', 'Restore anyway'];
  showNote('not-done', `Couldn't restore: ${nameOf(changes)}`, why, [{ text, run }]);
}

async function restore(changes: readonly Undoable[]): Promise<void> {
  const isExpired = ({ before, after }: KeyChange) =>
    before !== null && (hasExpired(before) || hasExpired(after));
  const expired = changes.filter(hasValue).filter(isExpired);
  const others = changes.filter((each) => !(hasValue(each) && isExpired(each)));
  if (expired.length > 0) offerExpired(expired);
  if (others.length === 0) return;
  const restored: Undoable[] = [];
  await changeAll(
    others,
    {
      did: ({ length }) => (length === 1 ? 'The key was restored.' : 'The keys were restored.'),
      what: 'value',
      actions: () => undoOf(restored),
      // The browser may have the only copy of a value, for example while the cache is full.
      retry: (left) => void restore(left),
    },
    (each) => (hasValue(each) ? restoreValue(each, restored) : restoreTtl(each, restored)),
  );
}

const undoableOf = (changes: readonly Undoable[]) =>
  changes.filter((each) => !hasValue(each) || mayUndo());

/** Returns the button that undoes the changes, for the notification about them. */
export function undoOf(changes: readonly Undoable[]): readonly NoteAction[] {
  const undoable = undoableOf(changes);
  return undoable.length === 0 ? [] : [{ text: 'Undo', run: () => void restore(undoable) }];
}

/** Adds a warning to `text` if Undo would skip some of the `total` keys that were changed. */
export function withUndoWarning(text: string, total: number, changes: readonly Undoable[]): string {
  const skipped = total - undoableOf(changes).length;
  if (skipped === 0) return text;
  return `${text} This can't be undone${skipped < total ? ` for ${count(skipped)} of them` : ''}.`;
}
