/**
 * Reads and writes Redis's listpack format (listpack.c), which DUMP uses for small hashes, sets,
 * sorted sets and lists:
 *
 *   total length u32 | number of entries u16 | entries | 0xff
 *
 * Each entry is an integer or a string, followed by its own length, encoded to be read backwards.
 */
import { Level, newestLevel } from '../../levels.js';
import { latin1Bytes } from '../bytes/latin1.js';
import { parseInt64 } from '../bytes/numbers.js';
import { packedBytesMax } from './dump-reader.js';

/** Each string takes at least two bytes. */
const packedStringsMax = packedBytesMax / 2;
const headBytes = 6;
const endMark = 0xff;
const countMax = 0xffff;
/** Length of the integers whose entries begin with 0xf1, 0xf2 and so on. */
const wideIntegers = [2, 3, 4, 8];
/** Maximum length of a 64-bit integer with its sign. */
const integerBytesMax = 20;

export function listpackOf(strings: readonly Uint8Array[]): Uint8Array {
  const entries = strings.map(entryOf);
  const length = entries.reduce((sum, entry) => sum + entry.length, headBytes + 1);
  const bytes = new Uint8Array(length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, length, true);
  view.setUint16(4, Math.min(strings.length, countMax), true);
  let at = headBytes;
  for (const entry of entries) {
    bytes.set(entry, at);
    at += entry.length;
  }
  bytes[at] = endMark;
  return bytes;
}

function entryOf(string: Uint8Array): Uint8Array {
  const integer = string.length > integerBytesMax ? null : parseInt64(string, 0, string.length);
  const head = integer === null ? stringHead(string.length) : integerEntry(BigInt(integer));
  const length = head.length + (integer === null ? string.length : 0);
  const back = backLength(length);
  const entry = new Uint8Array(length + back.length);
  entry.set(head);
  if (integer === null) entry.set(string, head.length);
  entry.set(back, length);
  return entry;
}

/** The first byte's high bits say whether the length has 6, 12 or 32 bits. */
function stringHead(length: number): readonly number[] {
  if (length < 64) return [0x80 | length];
  if (length < 4096) return [0xe0 | (length >>> 8), length & 0xff];
  return [0xf0, length & 0xff, (length >>> 8) & 0xff, (length >>> 16) & 0xff, length >>> 24];
}

/** Encodes an integer in 7 unsigned bits, 13 signed bits, or one of the `wideIntegers` lengths. */
function integerEntry(value: bigint): readonly number[] {
  if (value >= 0n && value < 128n) return [Number(value)];
  if (BigInt.asIntN(13, value) === value) {
    const bits = Number(BigInt.asUintN(13, value));
    return [0xc0 | (bits >>> 8), bits & 0xff];
  }
  const kind = wideIntegers.findIndex((bytes) => BigInt.asIntN(bytes * 8, value) === value);
  const entry = [0xf1 + kind];
  for (let byte = 0; byte < wideIntegers[kind]!; byte++) {
    entry.push(Number((value >> BigInt(8 * byte)) & 0xffn));
  }
  return entry;
}

/**
 * The entry lengths at which Redis adds another 7-bit group to the trailing length. Older versions
 * add most groups at a length that is one too small, which Redis fixed in May 2026. We read both
 * forms, but write the earlier one, because older versions reject the later one.
 */
const groupsFrom = [128, 2 ** 14 - 1, 2 ** 21 - 1, 2 ** 28 - 1];
const laterGroupsFrom = [128, 2 ** 14, 2 ** 21, 2 ** 28];

/** Returns the length in groups of 7 bits, highest first. All but the first have the high bit. */
function backLength(length: number, from = groupsFrom): readonly number[] {
  const more = from.filter((least) => length >= least).length;
  const groups = [Math.floor(length / 2 ** (7 * more))];
  for (let group = more - 1; group >= 0; group--)
    groups.push(0x80 | ((length >>> (7 * group)) & 0x7f));
  return groups;
}

/**
 * Returns a listpack's strings, or null if it is damaged or uses a form that this level doesn't
 * accept. Streams pass a larger `bytesMax`, but the number of strings is still limited.
 */
export function readListpack(
  bytes: Uint8Array,
  level = newestLevel(),
  bytesMax = packedBytesMax,
): Uint8Array[] | null {
  if (bytes.length <= headBytes || bytes.length > bytesMax) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const count = view.getUint16(4, true);
  if (view.getUint32(0, true) !== bytes.length || bytes.at(-1) !== endMark) return null;
  const strings: Uint8Array[] = [];
  const last = bytes.length - 1;
  const forms = level >= Level.valkeyPayloads ? [groupsFrom, laterGroupsFrom] : [groupsFrom];
  let at = headBytes;
  while (at < last) {
    const entry = readEntry(bytes, at);
    if (entry === null || strings.length === packedStringsMax) return null;
    strings.push(entry.string);
    const length = entry.end - at;
    // Most strings are short, and their lengths need one byte.
    if (length < groupsFrom[0]! && bytes[entry.end] === length) {
      at = entry.end + 1;
      continue;
    }
    const back = forms
      .map((from) => backLength(length, from))
      .find((form) => form.every((byte, nth) => bytes[entry.end + nth] === byte));
    if (back === undefined) return null;
    at = entry.end + back.length;
  }
  return at === last && (count === countMax || count === strings.length) ? strings : null;
}

interface Entry {
  readonly string: Uint8Array;
  readonly end: number;
}

/** Returns the entry at this position, or null if it is damaged. */
function readEntry(bytes: Uint8Array, at: number): Entry | null {
  const first = bytes[at]!;
  if (first < 0x80) return { string: latin1Bytes(String(first)), end: at + 1 };
  const wide = wideIntegers[first - 0xf1];
  if (wide !== undefined) return readInteger(bytes, at + 1, wide);
  const second = bytes[at + 1] ?? 0;
  if (first < 0xc0) return stringAt(bytes, at + 1, first & 0x3f);
  if (first < 0xe0) {
    const bits = ((first & 0x1f) << 8) | second;
    // The shifts extend the sign from 13 to 32 bits.
    return { string: latin1Bytes(String((bits << 19) >> 19)), end: at + 2 };
  }
  if (first < 0xf0) return stringAt(bytes, at + 2, ((first & 0x0f) << 8) | second);
  if (first !== 0xf0 || at + 5 > bytes.length) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return stringAt(bytes, at + 5, view.getUint32(at + 1, true));
}

function stringAt(bytes: Uint8Array, start: number, length: number): Entry | null {
  const end = start + length;
  return end < bytes.length ? { string: bytes.subarray(start, end), end } : null;
}

function readInteger(bytes: Uint8Array, start: number, length: number): Entry | null {
  const end = start + length;
  if (end >= bytes.length) return null;
  let value = 0n;
  for (let at = end - 1; at >= start; at--) value = (value << 8n) | BigInt(bytes[at]!);
  return { string: latin1Bytes(String(BigInt.asIntN(length * 8, value))), end };
}
