/** Many byte strings in one array, which takes far less memory than an object for each of them. */
import { agreedLimits } from '../../agreed-limits.js';
import { widened } from '../../resp/growing-arrays.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type { Allowance } from './budget.js';
import { copyBytes } from './byte-ranges.js';
import { CapacityError, capacityText } from './capacity-error.js';

const firstCount = 64;
const firstBytes = 1024;
/**
 * Below `Level.realCosts`, each byte is charged this many times, to allow for growing the array.
 */
const growthCopies = 3;
/** An array grows in place up to this size (widened()). Beyond it, growing needs a second copy. */
const inPlaceBytesMax = 32 * 1024 * 1024;
/** Approximate length of what a reply adds to each string. */
const headerBytes = 8;

const endBytes = Float64Array.BYTES_PER_ELEMENT;

/** Returns the memory to charge for an array of this size, including the copy made to grow it. */
const counted = (size: number): number => (size > inPlaceBytesMax ? 2 * size : size);

export class PackedStrings {
  count = 0;
  bytes = new Uint8Array(firstBytes);
  /** The end of each string. The next one begins there. */
  private ends = new Float64Array(firstCount);

  /** `allowance` is the command's budget for its result, to which each added string is charged. */
  constructor(private readonly allowance: Allowance | null = null) {}

  get byteLength(): number {
    return this.bytes.length + this.ends.byteLength;
  }

  /** @throws CapacityError */
  add(source: Uint8Array, from: number, to: number): void {
    const start = this.start(this.count);
    const end = start + to - from;
    if (this.allowance !== null) this.charge(this.allowance, start, end);
    if (end > this.bytes.length) {
      // This limit is just below the maximum length of a Uint8Array.
      const bytesMax = agreedLimits.collectedBytesMax;
      if (end > bytesMax) {
        const refusal = capacityText(`a result has at most ${bytesMax} bytes`);
        this.allowance?.budget.noteLimit(refusal);
        throw new CapacityError(refusal);
      }
      const length = Math.min(Math.max(end, 2 * this.bytes.length), bytesMax);
      this.bytes = new Uint8Array(widened(this.bytes.subarray(0, start), length), 0, length);
    }
    if (this.count === this.ends.length) {
      this.ends = new Float64Array(widened(this.ends, 2 * this.ends.byteLength), 0, 2 * this.count);
    }
    copyBytes(this.bytes, start, source, from, to);
    this.ends[this.count++] = end;
  }

  private charge(allowance: Allowance, start: number, end: number): void {
    const bytes = end - start + endBytes;
    if (!allowance.budget.countsRealCost) return allowance.take(growthCopies * bytes);
    const before = start + this.count * endBytes;
    allowance.take(counted(before + bytes) - counted(before));
  }

  start(index: number): number {
    return index === 0 ? 0 : this.ends[index - 1]!;
  }

  end(index: number): number {
    return this.ends[index]!;
  }

  /**
   * Replies with the strings from number `from` on, until about `bytesMax` bytes are written.
   * Returns the number of the next one.
   */
  reply(from: number, bytesMax: number, reply: Pick<ReplySink, 'bulk'>): number {
    let at = from;
    for (let left = bytesMax; left > 0 && at < this.count; at++) {
      reply.bulk(this.bytes, this.start(at), this.end(at));
      left -= headerBytes + this.end(at) - this.start(at);
    }
    return at;
  }

  /** Compares two strings byte by byte. Returns a negative number if the first one is smaller. */
  compare(one: number, other: number): number {
    const { bytes } = this;
    const start = this.start(one);
    const otherStart = this.start(other);
    const length = this.end(one) - start;
    const otherLength = this.end(other) - otherStart;
    const shared = Math.min(length, otherLength);
    for (let at = 0; at < shared; at++) {
      const difference = bytes[start + at]! - bytes[otherStart + at]!;
      if (difference !== 0) return difference;
    }
    return length - otherLength;
  }
}
