/**
 * Rule 8 of TLRU (../eviction/README.md): the share of the capacity that probation may hold. It
 * grows when reads miss evicted keys that no client stores again, such as sessions and results,
 * and shrinks slowly otherwise. It uses integers only.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { type Header, Int, Num } from '../memory/header.js';

/** Shares are counted in millionths of the evictable capacity. */
export const WHOLE = 1_000_000;
export const SHARE_MIN = 100_000;
const GROWTH_MAX = 600_000;
const { probationPeriods, probationKeysPerLoss, probationLoadsPerFailure } = agreedLimits;
const SHRINKING = agreedLimits.probationShrinking / probationPeriods;
/** Number of further misses that are ignored, as a fingerprint can match by chance. */
const CHANCE_MISSES_MAX = 2;

export class ProbationShare {
  private readonly nums: Float64Array;
  private readonly ints: Int32Array;

  constructor(header: Header) {
    this.nums = header.nums;
    this.ints = header.ints;
  }

  get millionths(): number {
    return SHARE_MIN + Math.min(GROWTH_MAX, this.nums[Num.probationGrowth]!);
  }

  /** Call once for an evicted key that a read has missed. */
  countMiss(): void {
    this.nums[Num.periodMisses]! += 1;
  }

  /** Call when an evicted key was loaded again. If its miss has counted, that is taken back. */
  countReturn(hasMissCounted: boolean): void {
    this.nums[Num.periodReturns]! += 1;
    if (hasMissCounted) this.nums[Num.periodLateReturns]! += 1;
  }

  /** Call for each key that enters the queues. */
  countInsert(): void {
    const { nums, ints } = this;
    const keys = ints[Int.probationCount]! + ints[Int.mainCount]!;
    if (++nums[Num.periodInserts]! * probationPeriods >= keys) this.endPeriod(Math.max(1, keys));
  }

  private endPeriod(keys: number): void {
    const { nums } = this;
    const balance = nums[Num.periodMisses]! - nums[Num.periodLateReturns]!;
    const ignored =
      CHANCE_MISSES_MAX + Math.floor(nums[Num.periodReturns]! / probationLoadsPerFailure);
    // Slow loads make the balance negative in a later period, which undoes the growth.
    const lost = Math.sign(balance) * Math.max(0, Math.abs(balance) - ignored);
    const before = nums[Num.probationGrowth]!;
    // Growth beyond the maximum is remembered for a while, so that they undo no more than theirs.
    const fading = Math.floor(Math.max(0, before - GROWTH_MAX) / probationPeriods);
    const change = Math.trunc((lost * probationKeysPerLoss * WHOLE) / keys) - SHRINKING - fading;
    nums[Num.probationGrowth] = Math.max(0, before + change);
    nums.fill(0, Num.periodInserts, Num.periodLateReturns + 1);
  }
}
