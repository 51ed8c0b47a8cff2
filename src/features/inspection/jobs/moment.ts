/**
 * Encodes a point in the keyspace's history as a token, `CHANGES-TIME`, which holds the number of
 * changes so far and the log's time. A user first counts the keys that a bulk job would affect, and
 * gets this token. The job then uses it to skip keys that have changed since. Every change gives
 * its key the next value of a counter as its version, which is the same on all nodes. The counter
 * wraps around after 2^32 changes. That takes at least an hour, so older tokens are rejected.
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
