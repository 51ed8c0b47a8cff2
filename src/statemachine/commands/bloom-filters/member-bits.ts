/**
 * Finds a member's bits by double hashing, exactly as Redis does. Bit n is (hash1 + n * hash2) in
 * 64-bit arithmetic, modulo the number of bits in the layer.
 */
import { MurmurHash, murmurHash32 } from '../../bytes/murmur-hash.js';

/** Redis's seeds for the first hash: the halves of the 64-bit seed, and then the 32-bit one. */
const [seedHigh, seedLow] = [0xc6a4a793, 0x5bd1e995];
const narrowSeed = 0x9747b28c;
const wordRange = 2 ** 32;

export class MemberBits {
  private readonly murmur = new MurmurHash();
  /** The high and low halves of the first hash, of the second one, and of their present sum. */
  private readonly words = new Uint32Array(6);

  /** Hashes a member. `isWide` selects 64-bit hashes instead of the older 32-bit ones. */
  hash(bytes: Uint8Array, start: number, end: number, isWide: boolean): void {
    const { murmur, words } = this;
    if (!isWide) {
      const first = murmurHash32(bytes, start, end, narrowSeed);
      words.set([0, first, 0, murmurHash32(bytes, start, end, first)]);
      return;
    }
    murmur.hash(bytes, start, end, seedLow, seedHigh);
    words[0] = murmur.high;
    words[1] = murmur.low;
    murmur.hash(bytes, start, end, murmur.low, murmur.high);
    words[2] = murmur.high;
    words[3] = murmur.low;
  }

  /** Begins again with the first bit. */
  rewind(): void {
    const { words } = this;
    words[4] = words[0]!;
    words[5] = words[1]!;
  }

  /** Returns the next bit in a layer with this many bits, which must be below 2^37. */
  next(bits: number): number {
    const { words } = this;
    const high = words[4]!;
    const low = words[5]!;
    const sum = low + words[3]!;
    words[4] = high + words[2]! + (sum >= wordRange ? 1 : 0);
    words[5] = sum;
    // Reduce 16 bits at a time, so that the intermediate values stay below 2^53.
    const rest = ((high % bits) * 65_536 + (low >>> 16)) % bits;
    return (rest * 65_536 + (low & 0xffff)) % bits;
  }
}
