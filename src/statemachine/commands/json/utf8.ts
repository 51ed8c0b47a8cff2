/** Validates, decodes and encodes UTF-8, the encoding of the strings in documents. */
import type { ByteBuffer } from './byte-buffer.js';

/** Returns the length of the character at this position, or 0 if the bytes are not UTF-8. */
export function characterBytes(bytes: Uint8Array, at: number, end: number): number {
  const first = bytes[at]!;
  if (first < 0x80) return 1;
  const length = first < 0xc2 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : first < 0xf5 ? 4 : 0;
  if (length === 0 || at + length > end) return 0;
  for (let nth = 1; nth < length; nth++) if ((bytes[at + nth]! & 0xc0) !== 0x80) return 0;
  const point = pointAt(bytes, at);
  if (length === 3 && (point < 0x800 || (point >= 0xd800 && point < 0xe000))) return 0;
  return length === 4 && (point < 0x10000 || point > 0x10ffff) ? 0 : length;
}

export function isUtf8(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
  for (let at = start; at < end; ) {
    const length = characterBytes(bytes, at, end);
    if (length === 0) return false;
    at += length;
  }
  return true;
}

/** Returns the code point of a valid character. */
export function pointAt(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!;
  if (first < 0x80) return first;
  const length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  let point = first & (0x7f >>> length);
  for (let nth = 1; nth < length; nth++) point = (point << 6) | (bytes[at + nth]! & 0x3f);
  return point;
}

export function pointBytes(point: number): number {
  return point < 0x80 ? 1 : point < 0x800 ? 2 : point < 0x10000 ? 3 : 4;
}

export function addPoint(out: ByteBuffer, point: number): void {
  const length = pointBytes(point);
  if (length === 1) return out.addByte(point);
  out.addByte((0xff00 >>> length) | (point >>> (6 * (length - 1))));
  for (let nth = length - 2; nth >= 0; nth--) out.addByte(0x80 | ((point >>> (6 * nth)) & 0x3f));
}
