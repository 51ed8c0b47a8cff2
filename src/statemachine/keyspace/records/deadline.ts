/**
 * The time at which a key expires, as one number: ms of the log's time. Clients give either a TTL
 * or a time of the wall clock (EXAT, EXPIREAT ...). When the wall clock turns out to have been
 * wrong (Keyspace.correctWall), a TTL keeps its length, but deadlines by the wall clock move. These
 * are marked by being half a millisecond lower. Compared with whole numbers, they behave as without
 * the half.
 *
 * A deadline is *imposed* if no client asked for one, and `default-ttl` or `max-ttl` gave it to the
 * key. It is marked by being a quarter of a millisecond lower, and ends when the key becomes kept.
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

/** Marks a deadline in whole ms as one by the wall clock. */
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
