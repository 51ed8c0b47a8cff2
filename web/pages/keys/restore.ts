/** Restores keys as they were before a change of this window, unless they were changed again. */
import type { Outcome } from '../../data/api.js';
import { isSame, keyTitle } from '../../data/bytes.js';
import { plural } from '../../data/format.js';
import { type NoteAction, showNote } from '../../data/notes.js';
import { changeAll } from './change-all.js';
import { deleteValue, replaceValue } from './replace-value.js';
import { type KeyAt, readForSure, type Value } from './value.js';

export interface KeyChange extends KeyAt {
  /** Null if the key did not exist. */
  readonly before: Value | null;
  /** The value after the change. Null if the key was deleted. */
  readonly after: Uint8Array | null;
}

const refuse = (why: string): Outcome => ({ kind: 'not-done', status: 412, why });

async function restoreOne(
  { before, after, ...at }: KeyChange,
  restored: KeyChange[],
): Promise<Outcome> {
  const now = await readForSure(at);
  if (now === undefined) return refuse("Couldn't read the key, so it wasn't changed.");
  if (now !== null && after === null) {
    return refuse("The key has been recreated, so it wasn't changed.");
  }
  if (now !== null && !isSame(now.bytes, after!)) {
    return refuse('The key has changed again, so it was left as it is.');
  }
  let outcome: Outcome;
  if (before === null) {
    if (now === null) return refuse('The key no longer exists.');
    outcome = await deleteValue(at, now);
  } else {
    const leftMs = before.until === null ? null : before.until - performance.now();
    const ttl = leftMs === null ? '' : `px=${Math.max(1, Math.round(leftMs))}`;
    outcome = await replaceValue(at, now, before.bytes, ttl);
  }
  if (outcome.kind === 'done') restored.push({ ...at, before: now, after: before?.bytes ?? null });
  if (outcome.kind !== 'not-done' || outcome.status !== 412) return outcome;
  return refuse("The key has been recreated, so it wasn't changed.");
}

const nameOf = (keys: readonly KeyAt[]) =>
  keys.length === 1 ? keyTitle(keys[0]!.key) : plural(keys.length, 'key');

const laterMs = 3_600_000;

async function restore(changes: readonly KeyChange[]): Promise<void> {
  const hasEnded = ({ before }: KeyChange) => (before?.until ?? Infinity) <= performance.now();
  const ended = changes.filter(hasEnded);
  const others = changes.filter((each) => !hasEnded(each));
  if (ended.length > 0) {
    const longer = () => {
      const until = performance.now() + laterMs;
      void restore(ended.map((each) => ({ ...each, before: { ...each.before!, until } })));
    };
    const text = 'The key would have expired by now.';
    const actions = [{ text: 'Restore for 1 hour', run: longer }];
    showNote('not-done', `Couldn't restore: ${nameOf(ended)}`, text, actions);
  }
  if (others.length === 0) return;
  const restored: KeyChange[] = [];
  const did = others.length === 1 ? 'The key was restored.' : 'The keys were restored.';
  const actions = () => undoOf(restored);
  await changeAll(others, { did, what: 'value', actions }, (each) => restoreOne(each, restored));
}

/** Returns the button that undoes the changes, for the notification about them. */
export function undoOf(changes: readonly KeyChange[]): readonly NoteAction[] {
  return changes.length === 0 ? [] : [{ text: 'Undo', run: () => void restore(changes) }];
}
