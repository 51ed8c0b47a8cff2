/**
 * Reads the ziplist format (ziplist.c), which Redis before 7.0 used for small hashes, sorted sets
 * and lists. We never write it.
 *
 *   total length u32 | offset of the last entry u32 | number of entries u16 | entries | 0xff
 *
 * Each entry is the previous entry's length, followed by an integer or a string.
 */
import { latin1Bytes } from '../bytes/latin1.js';
import { packedBytesMax } from './dump-reader.js';

const headBytes = 10;
const endMark = 0xff;
const countMax = 0xffff;
/** The first byte of a length that does not fit in one byte. */
const longLength = 0xfe;
/** Length of the integers by the first byte of their entry. */
const integerBytes: ReadonlyMap<number, number> = new Map([
  [0xc0, 2],
  [0xd0, 4],
  [0xe0, 8],
  [0xf0, 3],
  [0xfe, 1],
]);

interface Entry {
  readonly string: Uint8Array;
  readonly end: number;
}

/** Returns the strings of a ziplist, or null if it is damaged. */
export function readZiplist(bytes: Uint8Array): Uint8Array[] | null {
  if (bytes.length <= headBytes || bytes.length > packedBytesMax) return null;
  if (bytes.at(-1) !== endMark) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  if (view.getUint32(0, true) !== bytes.length) return null;
  const strings: Uint8Array[] = [];
  const last = bytes.length - 1;
  let [at, lastAt] = [headBytes, headBytes];
  while (at < last) {
    const isLong = bytes[at] === longLength;
    if (isLong && at + 5 > last) return null;
    const before = isLong ? view.getUint32(at + 1, true) : bytes[at]!;
    if (before !== at - lastAt) return null;
    const entry = readEntry(bytes, view, at + (isLong ? 5 : 1));
    if (entry === null || entry.end > last) return null;
    strings.push(entry.string);
    lastAt = at;
    at = entry.end;
  }
  const count = view.getUint16(8, true);
  const isWhole = view.getUint32(4, true) === lastAt;
  return isWhole && (count === countMax || count === strings.length) ? strings : null;
}

/** Reads the integer or string at `at`, which is just past the previous entry's length. */
function readEntry(bytes: Uint8Array, view: DataView, at: number): Entry | null {
  const first = bytes[at]!;
  if (first < 0x40) return stringAt(bytes, at + 1, first);
  if (first < 0x80) return stringAt(bytes, at + 2, ((first & 0x3f) << 8) | (bytes[at + 1] ?? 0));
  if (first >= 0xc0) return integerAt(bytes, view, at);
  return at + 5 < bytes.length ? stringAt(bytes, at + 5, view.getUint32(at + 1)) : null;
}

function integerAt(bytes: Uint8Array, view: DataView, at: number): Entry | null {
  const first = bytes[at]!;
  // The numbers from 0 to 12 are part of the first byte.
  if (first > 0xf0 && first < 0xfe) return { string: textOf((first & 0x0f) - 1), end: at + 1 };
  const length = integerBytes.get(first);
  const end = at + 1 + (length ?? 0);
  if (length === undefined || end >= bytes.length) return null;
  if (length === 8) return { string: textOf(view.getBigInt64(at + 1, true)), end };
  let value = 0;
  for (let byte = length; byte > 0; byte--) value = (value << 8) | bytes[at + byte]!;
  const unused = 32 - 8 * length;
  return { string: textOf((value << unused) >> unused), end };
}

const textOf = (integer: number | bigint) => latin1Bytes(String(integer));

function stringAt(bytes: Uint8Array, start: number, length: number): Entry | null {
  const end = start + length;
  return end < bytes.length ? { string: bytes.subarray(start, end), end } : null;
}
