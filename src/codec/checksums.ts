/**
 * Provides CRC-32 for tgcache's files and messages, and CRC-32C for LevelDB's files. A native
 * library computes both with dedicated CPU instructions, which is up to ten times as fast as the
 * portable fallbacks. Those are only used on platforms that the library has no build for.
 */
import { createRequire } from 'node:module';
import { crc32 as portableCrc32 } from 'node:zlib';
import { portableCrc32c } from './portable-crc32c.js';

export interface Checksums {
  /** To continue a checksum, pass the checksum of the preceding bytes as `before`. */
  readonly crc32: (bytes: Uint8Array, before?: number) => number;
  readonly crc32c: (bytes: Uint8Array) => number;
  /** The error from loading the native library, or null if it is in use. */
  readonly libraryError: unknown;
}

export function chooseChecksums(load: (name: string) => Checksums): Checksums {
  try {
    const { crc32, crc32c } = load('@node-rs/crc32');
    return { crc32, crc32c, libraryError: null };
  } catch (libraryError) {
    return { crc32: portableCrc32, crc32c: portableCrc32c, libraryError };
  }
}

export const { crc32, crc32c, libraryError } = chooseChecksums(createRequire(import.meta.url));

/** Up to this length, a JavaScript loop is faster than creating a view and calling the library. */
const loopBytesMax = 64;
/**
 * The lookup table for computing CRC-32 one byte at a time. CRC-32 inverts its state at the start
 * and at the end, which the table must not include, so 0xffffffff and `~` cancel that out.
 */
const byteSums = Int32Array.from(
  { length: 256 },
  (_, byte) => ~portableCrc32(Uint8Array.of(byte), 0xffffffff),
);

/** Like crc32(), for the bytes from `start` to `end`. */
export function crc32OfRange(bytes: Uint8Array, start: number, end: number, before = 0): number {
  if (end - start > loopBytesMax) return crc32(bytes.subarray(start, end), before);
  let sum = ~before;
  for (let at = start; at < end; at++) sum = byteSums[(sum ^ bytes[at]!) & 0xff]! ^ (sum >>> 8);
  return ~sum >>> 0;
}
