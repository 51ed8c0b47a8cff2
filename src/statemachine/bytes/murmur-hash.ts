/**
 * MurmurHash64A, which Redis uses for HyperLogLogs and Bloom filters, and the 32-bit MurmurHash2.
 * Each 64-bit number is represented as two 32-bit halves.
 */

const multiplierHigh = 0xc6a4a793;
const multiplierLow = 0x5bd1e995;
const [multiplier1, multiplier0] = [0x5bd1, 0xe995];

export class MurmurHash {
  high = 0;
  low = 0;

  /** Sets `high` and `low` to the hash of the bytes from start to end. */
  hash(bytes: Uint8Array, start: number, end: number, seed: number, seedHigh = 0): void {
    const length = end - start;
    const last = end - (length & 7);
    this.high = 0;
    this.low = length;
    this.multiply();
    let [high, low] = [this.high ^ seedHigh, this.low ^ seed];
    for (let at = start; at < last; at += 8) {
      this.low = wordAt(bytes, at, 4);
      this.high = wordAt(bytes, at + 4, 4);
      this.multiply();
      this.low ^= this.high >>> 15;
      this.multiply();
      this.high ^= high;
      this.low ^= low;
      this.multiply();
      [high, low] = [this.high, this.low];
    }
    this.high = high;
    this.low = low;
    if (last < end) {
      this.low ^= wordAt(bytes, last, Math.min(4, end - last));
      this.high ^= wordAt(bytes, last + 4, end - last - 4);
      this.multiply();
    }
    this.low ^= this.high >>> 15;
    this.multiply();
    this.low ^= this.high >>> 15;
  }

  private multiply(): void {
    const { high, low } = this;
    const [low1, low0] = [low >>> 16, low & 0xffff];
    const product0 = low0 * multiplier0;
    const middle = low0 * multiplier1 + low1 * multiplier0 + Math.floor(product0 / 2 ** 16);
    const carried = low1 * multiplier1 + Math.floor(middle / 2 ** 16);
    this.low = Math.imul(low, multiplierLow);
    this.high = (carried + Math.imul(high, multiplierLow) + Math.imul(low, multiplierHigh)) | 0;
  }
}

/** Returns the 32-bit MurmurHash2 of the bytes from start to end. */
export function murmurHash32(bytes: Uint8Array, start: number, end: number, seed: number): number {
  const last = end - ((end - start) & 3);
  let hash = seed ^ (end - start);
  for (let at = start; at < last; at += 4) {
    const word = Math.imul(wordAt(bytes, at, 4), multiplierLow);
    hash = Math.imul(hash, multiplierLow) ^ Math.imul(word ^ (word >>> 24), multiplierLow);
  }
  if (last < end) hash = Math.imul(hash ^ wordAt(bytes, last, end - last), multiplierLow);
  hash = Math.imul(hash ^ (hash >>> 13), multiplierLow);
  return (hash ^ (hash >>> 15)) >>> 0;
}

/** Reads up to four bytes, lowest first. */
function wordAt(bytes: Uint8Array, start: number, count: number): number {
  let word = 0;
  for (let at = 0; at < count; at++) word |= bytes[start + at]! << (8 * at);
  return word;
}
