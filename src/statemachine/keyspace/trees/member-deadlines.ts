/**
 * Encodes a hash field's deadline in 6 bytes, such that deadlines on the same clock sort by time:
 *
 *   1 bit, always set | 1 bit, set for the wall clock | 46 bits of time in ms
 *
 * A key's deadline is always stored in log time (deadline.ts), but a field's wall-clock deadline is
 * stored in wall-clock time. So a correction of the wall clock applies to all fields without
 * rewriting any of them.
 */

import { type Header, Num } from '../memory/header.js';
import { byWall, isByWall } from '../records/deadline.js';

export const DEADLINE_BYTES = 6;
/** The latest deadline of a member, the same as in Redis. */
export const DEADLINE_MAX_MS = 2 ** 46 - 1;

/**
 * A large hash has an index of its deadlines in the same tree as its fields. The index's items
 * start with a deadline, and the fields' items with a 31-bit hash code, so this bit makes the index
 * sort after all fields.
 */
const ALWAYS = 0x80;
const BY_WALL = 0x40;
const WORD_RANGE = 2 ** 32;

/** The lowest possible first byte of a deadline on each clock. */
export const lowest = { byLog: ALWAYS, byWall: ALWAYS | BY_WALL } as const;

/** The same instant in log time and in wall-clock time, in ms. */
export interface Moment {
  readonly logMs: number;
  readonly wallMs: number;
}

export function momentOf({ nums }: Header): Moment {
  const logMs = nums[Num.nowMs]!;
  return { logMs, wallMs: logMs + nums[Num.wallAhead]! };
}

/** Encodes a deadline that is in the format of records/deadline.ts. */
export function writeDeadline(
  bytes: Uint8Array,
  at: number,
  deadline: number,
  { logMs, wallMs }: Moment,
): void {
  const isWall = isByWall(deadline);
  writeTime(bytes, at, isWall, Math.ceil(deadline) + (isWall ? wallMs - logMs : 0));
}

export function writeTime(bytes: Uint8Array, at: number, isWall: boolean, timeMs: number): void {
  const time = Math.max(0, Math.min(DEADLINE_MAX_MS, timeMs));
  const high = Math.floor(time / WORD_RANGE);
  const low = time - high * WORD_RANGE;
  bytes[at] = ALWAYS | (isWall ? BY_WALL : 0) | (high >>> 8);
  bytes[at + 1] = high;
  for (let byte = 0; byte < 4; byte++) bytes[at + 2 + byte] = low >>> (24 - 8 * byte);
}

/** Decodes a deadline into the format of records/deadline.ts. */
export function readDeadline(bytes: Uint8Array, at: number, { logMs, wallMs }: Moment): number {
  const time = timeAt(bytes, at);
  return isWallAt(bytes, at) ? byWall(time - (wallMs - logMs)) : time;
}

export function hasPassed(bytes: Uint8Array, at: number, { logMs, wallMs }: Moment): boolean {
  return timeAt(bytes, at) <= (isWallAt(bytes, at) ? wallMs : logMs);
}

/** Adds `ms` to a deadline, unless it follows the wall clock. */
export function shiftDeadline(bytes: Uint8Array, at: number, ms: number): void {
  if (!isWallAt(bytes, at)) writeTime(bytes, at, false, timeAt(bytes, at) + ms);
}

function isWallAt(bytes: Uint8Array, at: number): boolean {
  return (bytes[at]! & BY_WALL) !== 0;
}

function timeAt(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at]! & 0x3f) << 8) | bytes[at + 1]!;
  const low =
    (bytes[at + 2]! << 24) | (bytes[at + 3]! << 16) | (bytes[at + 4]! << 8) | bytes[at + 5]!;
  return high * WORD_RANGE + (low >>> 0);
}
