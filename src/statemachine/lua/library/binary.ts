/** Encodes numbers as bytes for `struct` and `cmsgpack`, with one char per byte. */

const view = new DataView(new ArrayBuffer(8));

function charsOf(length: number, littleEndian: boolean): string {
  const codes = Array.from({ length }, (_, at) => view.getUint8(at));
  return String.fromCharCode(...(littleEndian ? codes.reverse() : codes));
}

export function floatBytes(value: number, length: 4 | 8, littleEndian = false): string {
  // The bits of a NaN differ between JavaScript engines.
  if (Number.isNaN(value)) view.setUint32(0, length === 4 ? 0xffc00000 : 0xfff80000);
  else if (length === 4) view.setFloat32(0, value);
  else view.setFloat64(0, value);
  if (Number.isNaN(value)) view.setUint32(4, 0);
  return charsOf(length, littleEndian);
}

export function floatAt(text: string, at: number, length: 4 | 8, littleEndian = false): number {
  for (let byte = 0; byte < length; byte++) {
    view.setUint8(littleEndian ? length - 1 - byte : byte, text.charCodeAt(at + byte));
  }
  const value = length === 4 ? view.getFloat32(0) : view.getFloat64(0);
  return Number.isNaN(value) ? Number.NaN : value;
}

const wholeMax = 2 ** 63;

/** Converts to a 64-bit integer. As in C on x86, numbers out of range become the smallest one. */
export function wholeOf(value: number): bigint {
  return Math.abs(value) < wholeMax ? BigInt(Math.trunc(value)) : -(2n ** 63n);
}

/** Like wholeOf(), but converts to an unsigned 64-bit integer. */
export function wholeUnsignedOf(value: number): bigint {
  if (!(value >= wholeMax)) return wholeOf(value);
  return value < 2 * wholeMax ? BigInt(Math.trunc(value)) : 0n;
}

/** Encodes an integer in two's complement and cuts off the bits that do not fit. */
export function integerBytes(value: number, length: number, littleEndian = false): string {
  const bits = BigInt.asUintN(Math.min(length, 8) * 8, wholeUnsignedOf(value));
  const codes = Array.from({ length }, (_, at) => Number((bits >> BigInt(at * 8)) & 0xffn));
  return String.fromCharCode(...(littleEndian ? codes : codes.reverse()));
}

/** A double holds integers of this length exactly, so they need no BigInt. */
const exactBytes = 6;

export function integerAt(
  text: string,
  at: number,
  length: number,
  isSigned: boolean,
  littleEndian = false,
): number {
  if (length > exactBytes) return wideAt(text, at, length, isSigned, littleEndian);
  let value = 0;
  let range = 1;
  for (let byte = 0; byte < length; byte++) {
    value += range * text.charCodeAt(littleEndian ? at + byte : at + length - 1 - byte);
    range *= 256;
  }
  return isSigned && 2 * value >= range ? value - range : value;
}

function wideAt(
  text: string,
  at: number,
  length: number,
  isSigned: boolean,
  littleEndian: boolean,
): number {
  let bits = 0n;
  for (let byte = 0; byte < length; byte++) {
    const position = littleEndian ? at + length - 1 - byte : at + byte;
    bits = (bits << 8n) | BigInt(text.charCodeAt(position));
  }
  return Number(isSigned ? BigInt.asIntN(length * 8, bits) : bits);
}
