/**
 * Encodes and formats stream entry IDs. An ID consists of a time in ms and a sequence number, each
 * of 64 bits. In memory, it is one BigInt with the time in the high half, so IDs compare like
 * numbers.
 *
 * In tree items, IDs use an order-preserving, prefix-free encoding. It takes 7 bytes as long as the
 * time fits in 47 bits (until the year 6429) and there are fewer than 248 entries per ms.
 */
import { textOfBytes } from '../../bytes/latin1.js';
import { writeDigits } from '../../bytes/numbers.js';

export type StreamId = bigint;

export const HALF_BITS = 64n;
export const HALF_MAX = 2n ** HALF_BITS - 1n;
export const ID_MAX = 2n ** 128n - 1n;
export const ID_BYTES_MAX = 18;

/** Returns the ID as clients know it, such as 1700000000000-0. */
export function textOfId(id: StreamId): string {
  const time = id >> HALF_BITS;
  const sequence = id & HALF_MAX;
  return textOfHalves(Number(time), Number(sequence)) ?? `${time}-${sequence}`;
}

/** Fits a dash and two 16-digit safe integers. writeDigits() fills it from the end. */
const textBytes = new Uint8Array(33);

/** Formats an ID without using BigInts. Returns null if either half is not a safe integer. */
export function textOfHalves(time: number, sequence: number): string | null {
  if (time > Number.MAX_SAFE_INTEGER || sequence > Number.MAX_SAFE_INTEGER) return null;
  const dash = writeDigits(textBytes, textBytes.length, sequence) - 1;
  textBytes[dash] = 0x2d;
  return textOfBytes(textBytes, writeDigits(textBytes, dash, time), textBytes.length);
}

/** Precedes times that need all 64 bits. */
const LONG_TIME = 0x80;
const SHORT_TIME_BYTES = 6;
const SHORT_TIME_MAX = 2n ** 47n - 1n;
/** Smaller numbers take one byte. Otherwise, a first byte of 0xf8 + n precedes n + 1 bytes. */
const LONG_NUMBER = 0xf8;
export const NUMBER_BYTES_MAX = 9;
/** Converts bytes to a BigInt, which is much faster than shifting. */
const wide = new DataView(new ArrayBuffer(8));

/** Writes a number with up to 64 bits. The bytes sort like the numbers. */
export function writeNumber(bytes: Uint8Array, at: number, value: bigint): number {
  if (value < LONG_NUMBER) {
    bytes[at] = Number(value);
    return at + 1;
  }
  let length = 1;
  while (value >> BigInt(8 * length) > 0n) length++;
  bytes[at] = LONG_NUMBER + length - 1;
  return putBytes(bytes, at + 1, value, length);
}

/** Returns the end of the number at this position. */
export function numberEnd(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!;
  return at + (first < LONG_NUMBER ? 1 : first - LONG_NUMBER + 2);
}

export function readNumber(bytes: Uint8Array, at: number): bigint {
  const first = bytes[at]!;
  return first < LONG_NUMBER ? BigInt(first) : takeBytes(bytes, at + 1, numberEnd(bytes, at));
}

export function writeId(bytes: Uint8Array, at: number, id: StreamId): number {
  const time = id >> HALF_BITS;
  const isShort = time <= SHORT_TIME_MAX;
  if (!isShort) bytes[at] = LONG_TIME;
  const end = isShort
    ? putBytes(bytes, at, time, SHORT_TIME_BYTES)
    : putBytes(bytes, at + 1, time, 8);
  return writeNumber(bytes, end, id & HALF_MAX);
}

const timeEnd = (bytes: Uint8Array, at: number) =>
  at + (bytes[at]! < LONG_TIME ? SHORT_TIME_BYTES : 9);

/** Returns the end of the ID at this position. */
export function idEnd(bytes: Uint8Array, at: number): number {
  return numberEnd(bytes, timeEnd(bytes, at));
}

export function readId(bytes: Uint8Array, at: number): StreamId {
  return (readTime(bytes, at) << HALF_BITS) | readNumber(bytes, timeEnd(bytes, at));
}

/** Returns the time of the ID at this position. */
export function readTime(bytes: Uint8Array, at: number): bigint {
  return takeBytes(bytes, bytes[at]! < LONG_TIME ? at : at + 1, timeEnd(bytes, at));
}

/** Formats the ID at this position. It avoids BigInts for typical IDs, because they are slow. */
export function readIdText(bytes: Uint8Array, at: number): string {
  const sequenceAt = at + SHORT_TIME_BYTES;
  const isShort = bytes[at]! < LONG_TIME && bytes[sequenceAt]! < LONG_NUMBER + SHORT_TIME_BYTES;
  if (!isShort) return textOfId(readId(bytes, at));
  const first = bytes[sequenceAt]!;
  const sequence =
    first < LONG_NUMBER ? first : takeExact(bytes, sequenceAt + 1, numberEnd(bytes, sequenceAt));
  return textOfHalves(takeExact(bytes, at, sequenceAt), sequence)!;
}

/** Like readNumber(), but returns a plain number if the value was encoded in one byte. */
export function readCount(bytes: Uint8Array, at: number): number | bigint {
  return bytes[at]! < LONG_NUMBER ? bytes[at]! : readNumber(bytes, at);
}

/** Writes the lowest `length` bytes of the value, highest first. */
function putBytes(bytes: Uint8Array, at: number, value: bigint, length: number): number {
  let rest = value;
  let left = length;
  // Use BigInts only for the bytes beyond six, because numbers are faster and hold six exactly.
  for (; left > 6; left--) {
    bytes[at + left - 1] = Number(rest & 0xffn);
    rest >>= 8n;
  }
  for (let low = Number(rest); left > 0; left--) {
    bytes[at + left - 1] = low % 256;
    low = Math.floor(low / 256);
  }
  return at + length;
}

/** Reads at most six bytes, highest first. */
function takeExact(bytes: Uint8Array, from: number, end: number): number {
  let value = 0;
  for (let at = from; at < end; at++) value = value * 256 + bytes[at]!;
  return value;
}

function takeBytes(bytes: Uint8Array, from: number, end: number): bigint {
  for (let each = 0, at = end - 8; each < 8; each++, at++)
    wide.setUint8(each, at < from ? 0 : bytes[at]!);
  return wide.getBigUint64(0);
}
