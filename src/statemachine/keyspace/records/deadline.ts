/**
 * A deadline is the time at which a key expires, in milliseconds of the log's time. Its fraction
 * holds two flags, so that one number carries everything:
 *
 *   1000      from a TTL, as with EXPIRE
 *    999.5    from a wall-clock time, as with EXPIREAT
 *    999.75   imposed by `default-ttl` or `max-ttl`, because the client gave no deadline
 *
 * All three expire at 1000, because the log's time is a whole number. When the wall clock turns out
 * to have been wrong (ExpirySchedule.correctWall), wall-clock deadlines move, while TTLs keep their
 * length. An imposed deadline is removed when its key becomes protected.
 */
import { Level } from '../../../levels.js';

/** Up to this number, halves are represented exactly. */
const wallMsMax = 2 ** 51;

/** Returns the deadline for a time of the wall clock in unix ms. */
export function deadlineAtWall(
  { level, wallAheadMs }: { readonly level: number; readonly wallAheadMs: number },
  wallMs: number,
): number {
  if (level < Level.wallClockDeadlines) return wallMs;
  // So far in the future, the kind of the deadline makes no difference.
  if (wallMs > wallMsMax) return wallMs - wallAheadMs;
  return byWall(Math.max(-wallMsMax, wallMs) - wallAheadMs);
}

/** Marks a deadline in whole ms as a wall-clock deadline. */
export function byWall(dueMs: number): number {
  return dueMs - 0.5;
}

export function isByWall(deadline: number): boolean {
  return Math.ceil(deadline) - deadline >= 0.5;
}

/** Marks a deadline as imposed. */
export function imposed(deadline: number): number {
  return deadline - 0.25;
}

export function isImposed(deadline: number): boolean {
  return 2 * deadline !== Math.floor(2 * deadline);
}
