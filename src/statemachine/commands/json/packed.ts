/**
 * Defines the packed encoding of JSON values, which resembles MessagePack. The first byte gives the
 * kind of value:
 *
 *   0x00-0x7f  the integers 0 to 127
 *   0x80-0xbf  a string of up to 63 bytes, which follow in UTF-8 without escapes
 *   0xc0-0xcd  a Tag
 *   0xd0-0xdf  the high 4 bits of an integer below 4096, whose low byte follows
 *   0xe0-0xff  the integers -32 to -1
 *
 * A string's Tag is followed by its length. An array's or object's Tag is followed by the length of
 * its content, the number of entries, and the entries: values, or names (strings) with values.
 *
 * A value is "packed" if all of it is stored inline. A larger value is stored in its own pages
 * (pages.ts), and is represented by a stub:
 *
 *   Tag | count u32 | number of pages u32 | height u8 | next member's sequence number u48
 */
import type { Int64 } from '../../bytes/numbers.js';
import { lengthBytes, readLength, writeLength } from '../../keyspace/trees/lengths.js';
import { setWordAt, wordAt } from '../../keyspace/trees/nodes.js';
import type { ByteBuffer } from './byte-buffer.js';

export const Tag = {
  null: 0xc0,
  false: 0xc1,
  true: 0xc2,
  double: 0xc3,
  int16: 0xc4,
  int32: 0xc5,
  int64: 0xc6,
  /** Only used for integers of 2^63 and above. */
  uint64: 0xc7,
  string: 0xc8,
  array: 0xc9,
  object: 0xca,
  stringStub: 0xcb,
  arrayStub: 0xcc,
  objectStub: 0xcd,
} as const;

const SHORT_STRING = 0x80;
const SHORT_STRING_BYTES_MAX = 63;
const INT12 = 0xd0;
const NEGATIVE = 0xe0;
export const STUB_BYTES = 16;
/** The maximum length of an array's or object's head: its Tag, content length and entry count. */
export const HEAD_BYTES_MAX = 11;
/**
 * Containers with at least this much content always use the longest head. The packer reserves space
 * for that head before it writes the content, and would have to move the content for a shorter one.
 */
const LONG_CONTENT_BYTES = 0x4000;
const WORD_RANGE = 2 ** 32;

/** The names of JSON.TYPE. */
export type Kind = 'null' | 'boolean' | 'integer' | 'number' | 'string' | 'array' | 'object';

const taggedKinds: readonly Kind[] = [
  ...([
    'null',
    'boolean',
    'boolean',
    'number',
    'integer',
    'integer',
    'integer',
    'integer',
  ] as const),
  ...(['string', 'array', 'object', 'string', 'array', 'object'] as const),
];

export function kindOf(tag: number): Kind {
  if (tag < SHORT_STRING || tag >= INT12) return 'integer';
  return tag < Tag.null ? 'string' : taggedKinds[tag - Tag.null]!;
}

export function isStub(tag: number): boolean {
  return tag >= Tag.stringStub && tag <= Tag.objectStub;
}

/** The lengths of the values from Tag.null to Tag.uint64. */
const fixedBytes = [1, 1, 1, 9, 3, 5, 9, 9];

/** Returns the position after the value. */
export function endOf(bytes: Uint8Array, at: number): number {
  const tag = bytes[at]!;
  if (tag < SHORT_STRING || tag >= NEGATIVE) return at + 1;
  if (tag < Tag.null) return at + 1 + tag - SHORT_STRING;
  if (tag >= INT12) return at + 2;
  if (tag < Tag.string) return at + fixedBytes[tag - Tag.null]!;
  if (tag >= Tag.stringStub) return at + STUB_BYTES;
  return contentOf(bytes, at) + readLength(bytes, at + 1);
}

/** Returns the position after the head of a packed string, array or object. */
export function contentOf(bytes: Uint8Array, at: number): number {
  const tag = bytes[at]!;
  if (tag < Tag.null) return at + 1;
  const after = at + 1 + lengthBytes(bytes[at + 1]!);
  return tag === Tag.string ? after : after + lengthBytes(bytes[after]!);
}

/** Returns the number of entries of an array or object, or the length of a string in bytes. */
export function countOf(bytes: Uint8Array, at: number): number {
  const tag = bytes[at]!;
  if (tag < Tag.null) return tag - SHORT_STRING;
  if (tag >= Tag.stringStub) return wordAt(bytes, at + 1);
  return readLength(bytes, tag === Tag.string ? at + 1 : at + 1 + lengthBytes(bytes[at + 1]!));
}

/**
 * Returns a value's weight: the number of pages that it and its nested values occupy, or 0 if it is
 * packed.
 */
export function weightOf(bytes: Uint8Array, at: number): number {
  return isStub(bytes[at]!) ? wordAt(bytes, at + 5) : 0;
}

export interface Stub {
  readonly tag: number;
  readonly count: number;
  readonly weight: number;
  /** Number of levels of pages above the leaves. */
  readonly height: number;
  /** The sequence number for an object's next member. These numbers record insertion order. */
  readonly next: number;
}

export function heightOf(bytes: Uint8Array, at: number): number {
  return bytes[at + 9]!;
}

export function stubAt(bytes: Uint8Array, at: number): Stub {
  const high = bytes[at + 14]! | (bytes[at + 15]! << 8);
  return {
    tag: bytes[at]!,
    count: countOf(bytes, at),
    weight: weightOf(bytes, at),
    height: heightOf(bytes, at),
    next: (wordAt(bytes, at + 10) >>> 0) + high * WORD_RANGE,
  };
}

export function addStub(out: ByteBuffer, { tag, count, weight, height, next }: Stub): void {
  const bytes = out.reserve(STUB_BYTES);
  const at = out.length;
  const high = Math.floor(next / WORD_RANGE);
  bytes[at] = tag;
  setWordAt(bytes, at + 1, count);
  setWordAt(bytes, at + 5, weight);
  bytes[at + 9] = height;
  setWordAt(bytes, at + 10, next % WORD_RANGE);
  bytes[at + 14] = high;
  bytes[at + 15] = high >>> 8;
  out.length += STUB_BYTES;
}

const wide = new DataView(new ArrayBuffer(8));

function wideAt(bytes: Uint8Array, at: number): DataView {
  wide.setInt32(0, wordAt(bytes, at), true);
  wide.setInt32(4, wordAt(bytes, at + 4), true);
  return wide;
}

function addWide(out: ByteBuffer, tag: number): void {
  const bytes = out.reserve(9);
  bytes[out.length] = tag;
  setWordAt(bytes, out.length + 1, wide.getInt32(0, true));
  setWordAt(bytes, out.length + 5, wide.getInt32(4, true));
  out.length += 9;
}

/** Returns an integer or a double. Only integers beyond 2^53 are bigints. */
export function numberAt(bytes: Uint8Array, at: number): Int64 {
  const tag = bytes[at]!;
  if (tag < SHORT_STRING) return tag;
  if (tag >= NEGATIVE) return tag - 0x100;
  if (tag >= INT12) return ((tag - INT12) << 8) | bytes[at + 1]!;
  if (tag === Tag.int16) return ((bytes[at + 2]! << 24) >> 16) | bytes[at + 1]!;
  if (tag === Tag.int32) return wordAt(bytes, at + 1);
  if (tag === Tag.double) return wideAt(bytes, at + 1).getFloat64(0, true);
  if (tag === Tag.uint64) return wideAt(bytes, at + 1).getBigUint64(0, true);
  const near = wordAt(bytes, at + 5) * WORD_RANGE + (wordAt(bytes, at + 1) >>> 0);
  return Number.isSafeInteger(near) ? near : wideAt(bytes, at + 1).getBigInt64(0, true);
}

/** The integer must be from -2^63 to 2^64 - 1. */
export function addInteger(out: ByteBuffer, integer: Int64): void {
  const near = Number(integer);
  if (near !== (near | 0)) {
    wide.setBigInt64(0, BigInt(integer), true);
    return addWide(out, integer >= 2 ** 63 ? Tag.uint64 : Tag.int64);
  }
  const bytes = out.reserve(5);
  const at = out.length;
  if (near >= NEGATIVE - 0x100 && near < SHORT_STRING) bytes[at] = near;
  else if (near > 0 && near < 0x1000) {
    bytes[at] = INT12 | (near >>> 8);
    bytes[at + 1] = near;
  } else {
    bytes[at] = near === (near << 16) >> 16 ? Tag.int16 : Tag.int32;
    setWordAt(bytes, at + 1, near);
  }
  out.length = endOf(bytes, at);
}

/** The number must be finite. */
export function addDouble(out: ByteBuffer, double: number): void {
  wide.setFloat64(0, double, true);
  addWide(out, Tag.double);
}

/** Adds a string's tag and length. */
export function addStringHead(out: ByteBuffer, length: number): void {
  if (length <= SHORT_STRING_BYTES_MAX) return out.addByte(SHORT_STRING + length);
  out.addByte(Tag.string);
  out.length = writeLength(out.reserve(5), out.length, length);
}

export function headBytes(length: number, count: number): number {
  if (length >= LONG_CONTENT_BYTES) return HEAD_BYTES_MAX;
  return 3 + Number(length >= 0x80) + Number(count >= 0x80);
}

/** Writes the head of an array or object with `length` bytes of content. Returns its end. */
export function writeHead(
  bytes: Uint8Array,
  at: number,
  tag: number,
  length: number,
  count: number,
): number {
  bytes[at] = tag;
  const countAt = writeLength(bytes, at + 1, length);
  if (length < LONG_CONTENT_BYTES) return writeLength(bytes, countAt, count);
  // Use the 5-byte length encoding, even for a small count.
  bytes[countAt] = 0xc0;
  for (let each = 0; each < 4; each++) bytes[countAt + 1 + each] = count >>> (24 - 8 * each);
  return countAt + 5;
}

/** Returns the maximum nesting depth of arrays and objects in a packed value. */
export function depthOf(bytes: Uint8Array, at: number): number {
  if (bytes[at] !== Tag.array && bytes[at] !== Tag.object) return 0;
  let deepest = 0;
  const end = endOf(bytes, at);
  for (let inner = contentOf(bytes, at); inner < end; inner = endOf(bytes, inner)) {
    deepest = Math.max(deepest, depthOf(bytes, inner));
  }
  return deepest + 1;
}
