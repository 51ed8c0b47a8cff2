/**
 * Bounds how far scripts and moves may take the cache beyond `maxmemory` and `maxkeys`. They have
 * to work in a full cache, or workers couldn't take the jobs that fill it.
 *
 * Only what they add to the keys that can't be evicted counts, and whatever frees space pays it
 * back. So they also work while the data is far above a limit for other reasons, such as a limit
 * that was lowered.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { countedBytes, countedKeys, Num } from '../memory/header.js';
import type { KeyspaceState } from '../state/keyspace-state.js';
import type { EvictionPolicy } from './eviction.js';
import { countUnevictable } from './unevictable.js';

export class Overshoot {
  private readonly nums: Float64Array;

  constructor(
    private readonly state: KeyspaceState,
    private readonly policy: EvictionPolicy,
  ) {
    this.nums = state.header.nums;
  }

  /** How far the keys that can't be evicted exceed the limits, in bytes. */
  get excess(): number {
    return this.excessWith(0, 0);
  }

  /** Returns true if the allowance covers a move that adds this many bytes and keys. */
  hasRoomFor(bytes: number, keys: number): boolean {
    return this.covers(this.excess, this.excessWith(bytes, keys), this.allowanceBytes);
  }

  /**
   * Returns true if the allowance covers what a script has added since the excess was `before`. One
   * that has removed nothing only gets half, so that it can't leave the workers without any.
   */
  coversGrowthSince(before: number, hasRemoved: boolean): boolean {
    return this.covers(before, this.excess, this.allowanceBytes / (hasRemoved ? 1 : 2));
  }

  /** Call after a script or move, with the excess before it. */
  charge(before: number): void {
    const after = this.excess;
    this.nums[Num.overshootBytes] = Math.max(0, this.usedAt(before) + after - before);
    this.nums[Num.lastExcessBytes] = after;
  }

  private covers(before: number, after: number, bytesMax: number): boolean {
    return after <= before || this.usedAt(before) + after - before <= bytesMax;
  }

  private get allowanceBytes(): number {
    const { overshootBytesMin, overshootShare, overshootBytesPerKey } = agreedLimits;
    const limit = this.nums[Num.maxmemory]! || this.nums[Num.maxkeys]! * overshootBytesPerKey;
    return Math.max(overshootBytesMin, limit * overshootShare);
  }

  /** Returns the used part of the allowance, less what has been freed since the last charge. */
  private usedAt(excess: number): number {
    const freed = Math.max(0, this.nums[Num.lastExcessBytes]! - excess);
    return Math.max(0, this.nums[Num.overshootBytes]! - freed);
  }

  private excessWith(moreBytes: number, moreKeys: number): number {
    const { header } = this.state;
    const bytesMax = (this.nums[Num.maxmemory]! || Number.POSITIVE_INFINITY) - moreBytes;
    const keysMax = (this.nums[Num.maxkeys]! || Number.POSITIVE_INFINITY) - moreKeys;
    if (countedBytes(header) <= bytesMax && countedKeys(header) <= keysMax) return 0;
    const { bytes, keys } = countUnevictable(this.state, this.policy);
    const surplusKeys = Math.max(0, keys - keysMax);
    return Math.max(0, bytes - bytesMax) + surplusKeys * agreedLimits.overshootBytesPerKey;
  }
}
