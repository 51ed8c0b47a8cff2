/**
 * Identifies a moment of the keyspace by a text. Each change of a key gives it the next number as
 * its version, which is the same at all nodes. So it can be determined whether a key was changed
 * after the moment. The numbers start again after 2^32 changes, which takes at least an hour, so
 * older moments are refused.
 */
import type { StreamedView } from '../../../statemachine/api/keys.js';

const momentMsMax = 3_600_000;

export function momentNow({ changes, nowMs }: StreamedView): string {
  return `${changes}-${nowMs}`;
}

/**
 * Returns the number of changes at that moment, or null if the text is not a moment of the last
 * hour.
 */
export function changesAt(moment: string, { nowMs }: StreamedView): number | null {
  const [, changes, atMs] = /^(\d{1,10})-(\d{1,16})$/.exec(moment) ?? [];
  const ageMs = nowMs - Number(atMs);
  return changes !== undefined && ageMs >= 0 && ageMs <= momentMsMax ? Number(changes) : null;
}
