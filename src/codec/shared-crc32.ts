/**
 * CRC-32 of long buffers that are part of several checksums. The leader needs the checksum of an
 * entry in its log record and in a frame for each follower, and each computation reads all bytes.
 * So the checksum of such a buffer is computed once and then joined with that of the bytes around
 * it, which takes a microsecond for any length. With two followers that saves half of the time for
 * checksums at 64 KB, and two thirds from some MB on.
 */
import { crc32 } from './checksums.js';

/** Shorter buffers are not remembered, because reading them again costs little. */
export const sharedBytesMin = 16 * 1024;
const polynomial = 0xedb88320;
/** The element at n is x to the power of 2^n modulo the polynomial. */
const powers = buildPowers();
/** Checksums of buffers that do not change any more. */
const known = new WeakMap<Uint8Array, number>();

/**
 * Returns the checksum of some bytes followed by others, given the checksums of both and the number
 * of the others.
 */
export function joinCrc32(first: number, second: number, secondBytes: number): number {
  let factor = 2 ** 31;
  // Each byte multiplies the first checksum by x^8, so bit n of the number stands for x^(2^(n+3)).
  for (let left = secondBytes, at = 3; left > 0; left = Math.floor(left / 2), at++) {
    if (left % 2 === 1) factor = multiply(powers[at]!, factor);
  }
  return (multiply(factor, first) ^ second) >>> 0;
}

/** Call this if the checksum of a buffer is known. The buffer must not change afterwards. */
export function rememberCrc32(bytes: Uint8Array, checksum: number): void {
  if (bytes.length >= sharedBytesMin) known.set(bytes, checksum);
}

/** Like crc32(), which computes it if rememberCrc32() was not called for the buffer. */
export function sharedCrc32(bytes: Uint8Array, before: number): number {
  const own = bytes.length < sharedBytesMin ? undefined : known.get(bytes);
  return own === undefined ? crc32(bytes, before) : joinCrc32(before, own, bytes.length);
}

/** Multiplies two polynomials whose highest bit is the coefficient of x^0. */
function multiply(one: number, other: number): number {
  let product = 0;
  let shifted = other;
  for (let bit = 31; bit >= 0; bit--) {
    if ((one >>> bit) & 1) product ^= shifted;
    shifted = shifted & 1 ? (shifted >>> 1) ^ polynomial : shifted >>> 1;
  }
  return product >>> 0;
}

function buildPowers(): readonly number[] {
  const made = [2 ** 30];
  while (made.length < 64) made.push(multiply(made.at(-1)!, made.at(-1)!));
  return made;
}
