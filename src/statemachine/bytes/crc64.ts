/**
 * The CRC-64 of Redis's RDB files: the Jones polynomial, reflected, with an initial value of zero.
 * It uses slicing-by-8, which processes eight bytes per step. Going byte by byte, each step would
 * depend on the previous one, and a large value would take seconds.
 */

const polynomialLow = 0xac4bc9b5;
const polynomialHigh = 0x95ac9329;
const stepBytes = 8;
const sumBytes = 8;
/**
 * Entry 256 * n + byte is the contribution of a byte that is followed by n others in the same step.
 */
const tableLow = new Int32Array(256 * stepBytes);
const tableHigh = new Int32Array(256 * stepBytes);

for (let byte = 0; byte < 256; byte++) {
  let low = byte;
  let high = 0;
  for (let bit = 0; bit < 8; bit++) {
    const odd = (low & 1) === 1;
    low = (low >>> 1) | (high << 31);
    high >>>= 1;
    if (!odd) continue;
    low ^= polynomialLow;
    high ^= polynomialHigh;
  }
  tableLow[byte] = low;
  tableHigh[byte] = high;
}
for (let at = 256; at < tableLow.length; at++) {
  const low = tableLow[at - 256]!;
  const high = tableHigh[at - 256]!;
  tableLow[at] = ((low >>> 8) | (high << 24)) ^ tableLow[low & 0xff]!;
  tableHigh[at] = (high >>> 8) ^ tableHigh[low & 0xff]!;
}

/** Reads a little-endian word. */
function wordAt(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}

/** Returns one half of the new checksum, from both halves combined with the next eight bytes. */
function folded(table: Int32Array, low: number, high: number): number {
  return (
    table[0x700 + (low & 0xff)]! ^
    table[0x600 + ((low >>> 8) & 0xff)]! ^
    table[0x500 + ((low >>> 16) & 0xff)]! ^
    table[0x400 + (low >>> 24)]! ^
    table[0x300 + (high & 0xff)]! ^
    table[0x200 + ((high >>> 8) & 0xff)]! ^
    table[0x100 + ((high >>> 16) & 0xff)]! ^
    table[high >>> 24]!
  );
}

/** The checksum of bytes that are added in parts. */
export class Crc64 {
  private low = 0;
  private high = 0;

  add(bytes: Uint8Array, start: number, end: number): this {
    let { low, high } = this;
    let at = start;
    for (; at + stepBytes <= end; at += stepBytes) {
      const withLow = low ^ wordAt(bytes, at);
      const withHigh = high ^ wordAt(bytes, at + 4);
      low = folded(tableLow, withLow, withHigh);
      high = folded(tableHigh, withLow, withHigh);
    }
    for (; at < end; at++) {
      const index = (low ^ bytes[at]!) & 0xff;
      low = ((low >>> 8) | (high << 24)) ^ tableLow[index]!;
      high = (high >>> 8) ^ tableHigh[index]!;
    }
    this.low = low;
    this.high = high;
    return this;
  }

  /** Returns the checksum as eight bytes, lowest first. */
  sum(): Uint8Array {
    const sum = new Uint8Array(sumBytes);
    this.writeTo(sum, 0);
    return sum;
  }

  /** Writes the checksum to these eight bytes. */
  writeTo(bytes: Uint8Array, at: number): void {
    for (let nth = 0; nth < sumBytes; nth++) bytes[at + nth] = this.byteOf(nth);
  }

  /** Returns whether these eight bytes are the checksum. */
  isAt(bytes: Uint8Array, at: number): boolean {
    for (let nth = 0; nth < sumBytes; nth++) {
      if (bytes[at + nth] !== this.byteOf(nth)) return false;
    }
    return true;
  }

  private byteOf(nth: number): number {
    return ((nth < 4 ? this.low : this.high) >>> (8 * (nth & 3))) & 0xff;
  }
}
