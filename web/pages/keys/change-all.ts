/** Sends one request for each key, some of them at the same time, and shows how they ended. */
import type { Outcome } from '../../data/api.js';
import { keyTitle } from '../../data/bytes.js';
import { plural } from '../../data/format.js';
import { type NoteAction, showNote } from '../../data/notes.js';
import { type OwnChange, reportOwnChange } from './key-changes.js';
import type { KeyAt } from './value.js';

/** Maximum number of concurrent requests. */
const requestsMax = 6;

const words = { done: 'Done', 'not-done': 'Failed', 'not-known': 'Result unknown' } as const;

export interface ChangeTexts<T> {
  /** What was done, such as "The keys were deleted." */
  readonly did: (changed: readonly KeyAt[]) => string;
  readonly what: OwnChange['what'];
  /** Returns the buttons of the notification about the changed keys. */
  readonly actions?: (changed: readonly KeyAt[]) => readonly NoteAction[];
  /**
   * Offered for the keys that failed or whose result is unknown, unless a key's condition didn't
   * hold. So it must be safe to repeat the change.
   */
  readonly retry?: (keys: readonly T[]) => void;
}

export async function changeAll<T extends KeyAt>(
  keys: readonly T[],
  { did, what, actions, retry }: ChangeTexts<T>,
  ask: (at: T) => Promise<Outcome>,
): Promise<void> {
  const ended = { done: 0, 'not-done': 0, 'not-known': 0 };
  const waiting = [...keys].reverse();
  const changed: KeyAt[] = [];
  const why = { 'not-done': '', 'not-known': '' };
  const retriable = { 'not-done': [] as T[], 'not-known': [] as T[] };
  const work = async () => {
    for (let at = waiting.pop(); at !== undefined; at = waiting.pop()) {
      const outcome = await ask(at);
      ended[outcome.kind]++;
      if (outcome.kind === 'done') changed.push(at);
      else {
        const isFinal = outcome.kind === 'not-done' && outcome.status === 412;
        // The reason that goes with the Retry button takes precedence.
        if (!isFinal || retriable[outcome.kind].length === 0) why[outcome.kind] = outcome.why;
        if (!isFinal) retriable[outcome.kind].push(at);
      }
    }
  };
  await Promise.all(Array.from({ length: requestsMax }, work));
  reportOwnChange(changed, what);
  for (const kind of ['done', 'not-done', 'not-known'] as const) {
    if (ended[kind] === 0) continue;
    const about = keys.length === 1 ? keyTitle(keys[0]!.key) : plural(ended[kind], 'key');
    const title = `${words[kind]}: ${about}`;
    if (kind === 'done') showNote(kind, title, did(changed), actions?.(changed));
    else {
      const left = retriable[kind];
      const offered = retry && left.length > 0 ? [{ text: 'Retry', run: () => retry(left) }] : [];
      showNote(kind, title, why[kind], offered);
    }
  }
}
