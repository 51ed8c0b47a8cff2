/** Converts the times of EX, PX, EXAT, PXAT and the EXPIRE family to deadlines. */
import { FAR_DUE_MAX_MS } from '../../agreed-limits.js';
import type { Args } from '../../resp/args.js';
import { parseInt64 } from '../bytes/numbers.js';
import { deadlineAtWall } from '../keyspace/records/deadline.js';
import type { ApplyContext } from '../specs/command-spec.js';
import { removeKey } from '../specs/key-access.js';
import { notAnInteger } from '../specs/spec-helpers.js';

export type ExpireUnit = 'EX' | 'PX' | 'EXAT' | 'PXAT';

const int64Max = 2n ** 63n - 1n;
const int64Min = -(2n ** 63n);

export function isAbsolute(unit: ExpireUnit): boolean {
  return unit === 'EXAT' || unit === 'PXAT';
}

export function inSeconds(unit: ExpireUnit): boolean {
  return unit === 'EX' || unit === 'EXAT';
}

/**
 * Validates an expiry time, and returns an error text or null. SET, SETEX and GETEX only allow
 * positive times, whereas EXPIRE takes any other as a request to delete the key.
 */
export function checkExpire(
  args: Args,
  index: number,
  unit: ExpireUnit,
  command: string,
  allowed: 'positive' | 'any',
): string | null {
  const value = parseInt64(args.bytes, args.start(index), args.end(index));
  if (value === null) return notAnInteger;
  const isValid =
    (allowed === 'any' || value > 0) && (typeof value === 'number' || fitsInt64(value, unit));
  return isValid ? null : `ERR invalid expire time in '${command}' command`;
}

/** Only a BigInt needs this check, because a safe integer is in range even in seconds. */
function fitsInt64(value: bigint, unit: ExpireUnit): boolean {
  const ms = value * (inSeconds(unit) ? 1000n : 1n);
  // Leave a margin for adding the current time to a relative one. Its exact size doesn't matter.
  const margin = isAbsolute(unit) ? 0n : 2n ** 42n;
  return ms <= int64Max - margin && ms >= int64Min;
}

/** Returns the deadline for arguments that passed checkExpire. At or before nowMs means expired. */
export function dueOf(
  { keyspace, nowMs }: ApplyContext,
  args: Args,
  index: number,
  unit: ExpireUnit,
): number {
  const value = Number(parseInt64(args.bytes, args.start(index), args.end(index)));
  const ms = inSeconds(unit) ? value * 1000 : value;
  const due = isAbsolute(unit) ? deadlineAtWall(keyspace, ms) : nowMs + ms;
  return Math.max(-FAR_DUE_MAX_MS, Math.min(FAR_DUE_MAX_MS, due));
}

/**
 * Sets the deadline of the key in argument 1 and sends the notification. Deletes the key if the
 * deadline has passed.
 */
export function expireAt(context: ApplyContext, args: Args, record: number, dueMs: number): void {
  if (dueMs <= context.nowMs) return removeKey(context, args, 1, record);
  context.setDue(record, dueMs);
  context.notify('g', 'expire', args, 1);
}

/** Removes the deadline of the key in argument 1 and sends the notification. */
export function persistKey(context: ApplyContext, args: Args, record: number): void {
  context.setDue(record, 0);
  context.notify('g', 'persist', args, 1);
}

/** Returns the unit that argument `index` names, or null if it is another word. */
export function unitAt(args: Args, index: number): ExpireUnit | null {
  if (args.is(index, 'EX')) return 'EX';
  if (args.is(index, 'PX')) return 'PX';
  if (args.is(index, 'EXAT')) return 'EXAT';
  return args.is(index, 'PXAT') ? 'PXAT' : null;
}

/** How a command's summary describes its time argument, after "Makes a key expire". */
export const expiryPhrases: Readonly<Record<ExpireUnit, string>> = {
  EX: 'after a number of seconds',
  PX: 'after a number of milliseconds',
  EXAT: 'at a Unix time in seconds',
  PXAT: 'at a Unix time in milliseconds',
};
