/**
 * CRC-32 for the files and messages of tgcache, and CRC-32C for the files of LevelDB. A library
 * computes both with the instructions that processors have for it. That is up to ten times as fast
 * as the portable functions, which are for platforms for which the library has no build.
 */
import { createRequire } from 'node:module';
import { crc32 as portableCrc32 } from 'node:zlib';
import { portableCrc32c } from './portable-crc32c.js';

export interface Checksums {
  /** `before` is the checksum of the bytes that precede these. */
  readonly crc32: (bytes: Uint8Array, before?: number) => number;
  readonly crc32c: (bytes: Uint8Array) => number;
  /** Why the portable functions are used, or null. */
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

/** Up to this length a loop takes less time than a view and a call of the library. */
const loopBytesMax = 64;
/** What each byte adds to a CRC-32. */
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
