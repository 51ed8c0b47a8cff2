/** Parses, counts and searches bit ranges in a string. Bit 0 is the first byte's highest bit. */
import type { Args } from '../../../resp/args.js';
import { type Int64, parseInt64 } from '../../bytes/numbers.js';
import { countOnes, onesIn, skipBytes } from '../../bytes/word-scans.js';
import { stringBytesMax } from '../../specs/spec-helpers.js';

const NUMBER_SIGN = 0x23;

export const badBitOffset = 'ERR bit offset is not an integer or out of range';

/**
 * Returns the bit offset in argument `index`, or -1 if it is invalid. As in BITFIELD, "#3" means 3
 * times `fieldBits`. Commands that don't allow that form pass 0 for `fieldBits`.
 */
export function bitOffset(args: Args, index: number, fieldBits: number): number {
  const inFields =
    fieldBits > 0 && args.length(index) > 0 && args.bytes[args.start(index)] === NUMBER_SIGN;
  const value = parseInt64(args.bytes, args.start(index) + (inFields ? 1 : 0), args.end(index));
  if (value === null) return -1;
  // Redis multiplies in 64 bits, where the product may wrap around.
  const offset = inFields ? BigInt.asIntN(64, BigInt(value) * BigInt(fieldBits)) : value;
  return offset < 0 || offset >= stringBytesMax * 8 ? -1 : Number(offset);
}

export interface BitRange {
  readonly from: Int64;
  readonly to: Int64;
  readonly inBits: boolean;
}

/**
 * Returns true for BIT, false for BYTE or a missing argument `index`, and null for anything else.
 */
export function countsInBits(args: Args, index: number): boolean | null {
  if (args.count <= index) return false;
  if (args.count > index + 1) return null;
  return args.is(index, 'BIT') ? true : args.is(index, 'BYTE') ? false : null;
}

/**
 * Returns the first and last bit of the range in a value of `length` bytes, or null if it is empty.
 */
export function bitsWithin(
  { from, to, inBits }: BitRange,
  length: number,
): { first: number; last: number } | null {
  const total = inBits ? length * 8 : length;
  const resolve = (at: Int64) => Math.max(0, at < 0 ? total + Number(at) : Number(at));
  const first = resolve(from);
  const last = Math.min(resolve(to), total - 1);
  if (first > last) return null;
  return inBits ? { first, last } : { first: first * 8, last: last * 8 + 7 };
}

/** Counts the set bits in first..last. */
export function countBits(bytes: Uint8Array, first: number, last: number): number {
  const from = first >>> 3;
  const to = last >>> 3;
  const before = bytes[from]! & ~(0xff >>> (first & 7));
  const behind = bytes[to]! & (0x7f >>> (last & 7));
  return countOnes(bytes, from, to + 1) - onesIn(before) - onesIn(behind);
}

/** Returns the position of the first bit in first..last that equals `bit`, or -1. */
export function findBit(bytes: Uint8Array, bit: number, first: number, last: number): number {
  // This is the byte that doesn't contain `bit`.
  const without = bit === 1 ? 0 : 0xff;
  const end = (last >>> 3) + 1;
  let at = first >>> 3;
  let wanted = (bytes[at]! ^ without) & (0xff >>> (first & 7));
  if (wanted === 0) {
    at = skipBytes(bytes, at + 1, end, without);
    if (at === end) return -1;
    wanted = bytes[at]! ^ without;
  }
  // clz32() also counts the 24 zero bits above the byte.
  const position = at * 8 + Math.clz32(wanted) - 24;
  return position <= last ? position : -1;
}
