/**
 * Adapts the share of the capacity that probation may hold (rule 8 in ../eviction/README.md). The
 * share grows when keys are lost, meaning that reads miss evicted keys that no client stores again,
 * such as sessions and job results. Otherwise, it slowly shrinks. It is adjusted at the end of each
 * period, which lasts for a fraction of a turnover. All state is kept in integers.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { type Header, Int, Num } from '../memory/header.js';

/** Shares are counted in millionths of the evictable capacity. */
export const WHOLE = 1_000_000;
export const SHARE_MIN = 100_000;
const GROWTH_MAX = 600_000;
/**
 * `probationPeriods` is the number of periods per turnover, and each lost key adds
 * `probationKeysPerLoss` keys to the share. Clients sometimes just fail to reload a key, so for
 * every `probationLoadsPerFailure` keys that are stored again, one lost key is ignored.
 */
const { probationPeriods, probationKeysPerLoss, probationLoadsPerFailure } = agreedLimits;
/** How much the share shrinks in each period, in millionths. */
const SHRINKING = agreedLimits.probationShrinking / probationPeriods;
/** This many misses per period are ignored, because a fingerprint can match by chance. */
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

  /** Call when an evicted key is stored again. If its miss was counted, this cancels it. */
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
    // If a key is missed in one period and stored again in a later one, it lowers the later
    // period's balance. A negative balance then undoes the growth that the miss caused.
    const lost = Math.sign(balance) * Math.max(0, Math.abs(balance) - ignored);
    const before = nums[Num.probationGrowth]!;
    // Growth beyond the maximum is remembered for a while, so that late reloads only undo the
    // growth that their own misses caused.
    const fading = Math.floor(Math.max(0, before - GROWTH_MAX) / probationPeriods);
    const change = Math.trunc((lost * probationKeysPerLoss * WHOLE) / keys) - SHRINKING - fading;
    nums[Num.probationGrowth] = Math.max(0, before + change);
    // Reset the period's four counters, which are adjacent in the header.
    nums.fill(0, Num.periodInserts, Num.periodLateReturns + 1);
  }
}
