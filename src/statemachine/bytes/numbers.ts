/**
 * Parses, adds and formats 64-bit integers, with Redis's strict syntax (string2ll). They are
 * numbers within JavaScript's safe range, and BigInts beyond it.
 */
import { textOfBytes } from './latin1.js';

const MINUS = 0x2d;
const ZERO = 0x30;

export type Int64 = number | bigint;

const int64Max = 2n ** 63n - 1n;
const int64Min = -(2n ** 63n);

/**
 * Returns null unless the bytes are exactly one 64-bit integer, without spaces, plus or leading
 * zeros.
 */
export function parseInt64(bytes: Uint8Array, start: number, end: number): Int64 | null {
  const negative = start < end && bytes[start] === MINUS;
  const first = negative ? start + 1 : start;
  const digits = end - first;
  if (digits < 1 || digits > 19) return null;
  if (bytes[first] === ZERO) return digits === 1 && !negative ? 0 : null;
  let value = 0;
  for (let at = first; at < end; at++) {
    const digit = bytes[at]! - ZERO;
    if (digit < 0 || digit > 9) return null;
    value = value * 10 + digit;
  }
  // If `value` lost precision in the loop, it is above the safe range, so a safe one is exact.
  if (value <= Number.MAX_SAFE_INTEGER) return negative ? -value : value;
  return parseLarge(bytes, start, end);
}

function parseLarge(bytes: Uint8Array, start: number, end: number): Int64 | null {
  const exact = BigInt(textOfBytes(bytes, start, end));
  return exact > int64Max || exact < int64Min ? null : narrow(exact);
}

function narrow(value: bigint): Int64 {
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : value;
}

/** Returns null if the sum exceeds 64 bits. */
export function addInt64(a: Int64, b: Int64): Int64 | null {
  if (typeof a === 'number' && typeof b === 'number') {
    const sum = a + b;
    if (Number.isSafeInteger(sum)) return sum;
  }
  const exact = BigInt(a) + BigInt(b);
  return exact > int64Max || exact < int64Min ? null : narrow(exact);
}

const partRange = 1e8;
const partDigits = 8;

/** Writes a safe integer that isn't negative so that it ends at `end`. Returns where it begins. */
export function writeDigits(bytes: Uint8Array, end: number, value: number): number {
  if (value < partRange) return writePart(bytes, end, value, 1);
  const low = value % partRange;
  const middle = writePart(bytes, end, low, partDigits);
  return writePart(bytes, middle, (value - low) / partRange, 1);
}

/** Pads with zeros to `least` digits. The part has 32 bits, for which division is much faster. */
function writePart(bytes: Uint8Array, end: number, part: number, least: number): number {
  let at = end;
  for (let rest = part | 0; rest > 0 || at > end - least; rest = (rest / 10) | 0) {
    bytes[--at] = ZERO + (rest % 10);
  }
  return at;
}

const digitBytes = new Uint8Array(2 * partDigits);

/** Does the same as String() for a safe integer, which V8 does slowly beyond 32 bits. */
export function textOfInteger(value: number): string {
  if (value < 2 ** 31) return `${value}`;
  return textOfBytes(
    digitBytes,
    writeDigits(digitBytes, digitBytes.length, value),
    digitBytes.length,
  );
}
