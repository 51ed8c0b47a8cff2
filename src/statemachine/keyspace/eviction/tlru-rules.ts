/**
 * The numbers in rules 3 and 4 of README.md, for the policy and for its preview. They use
 * integers only.
 */
import { type Header, Int, Num } from '../memory/header.js';
import type { Shortage } from './eviction.js';

/** Number of uses with which a key moves from probation to the main queue. */
const PROVEN_USE = 2;

/** Rule 3: returns the uses with which a new key begins. Small keys need fewer further uses. */
export function firstUses(charge: number, meanCharge: number): number {
  if (charge * 8 < meanCharge) return 2;
  return charge * 2 < meanCharge ? 1 : 0;
}

/** Rule 4: returns true if the key moves from probation to the main queue. */
export function isProven(uses: number): boolean {
  return uses >= PROVEN_USE;
}

/** Rule 4: returns the number of uses that another round in the main queue costs. */
export function roundCost(charge: number, meanCharge: number): number {
  return charge > 4 * meanCharge ? 2 : 1;
}

/**
 * Rule 4: returns true if probation holds more than 10% of the capacity, without what the keys take
 * that are never evicted.
 */
export function isOverShare(
  { nums, ints }: Header,
  shortage: Shortage,
  probationBytes: number,
  probationCount: number,
): boolean {
  if (shortage === 'bytes') {
    return probationBytes * 10 > nums[Num.maxmemory]! - nums[Num.keptBytes]!;
  }
  const keys = shortage === 'keys' ? nums[Num.maxkeys]! : ints[Int.size]!;
  return probationCount * 10 > keys - nums[Num.keptKeys]!;
}
