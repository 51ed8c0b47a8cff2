/**
 * The arithmetic behind rules 3 and 4 in README.md, shared by the policy and its preview so that
 * they agree. It only uses integers. A *step* examines the oldest key of one queue.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { Level } from '../../../levels.js';
import { Int, Num } from '../memory/header.js';
import { SHARE_MIN, WHOLE } from '../orders/probation-share.js';
import type { KeyspaceState } from '../state/keyspace-state.js';
import type { Shortage } from './eviction.js';

/** Number of uses with which a key moves from probation to the main queue. */
export const PROVEN_USE = 2;
export const USE_MAX = 3;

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

/** Returns true if the cluster's level lets probation's share adapt (rule 8). */
export function isAdaptive({ level }: KeyspaceState): boolean {
  return level >= Level.adaptiveProbation;
}

/** Rule 4: returns the uses with which a proven key enters the main queue. */
export function usesInMain(state: KeyspaceState, uses: number, usesForSize: number): number {
  return isAdaptive(state) ? Math.max(usesForSize, uses - PROVEN_USE) : usesForSize;
}

/** Returns the limit minus the keys that can't be evicted, in the shortage's unit. */
export function evictableCapacity({ header }: KeyspaceState, shortage: Shortage): number {
  const { nums, ints } = header;
  if (shortage === 'bytes') {
    return nums[Num.maxmemory]! - nums[Num.protectedBytes]! - nums[Num.persistentBytes]!;
  }
  const keys = shortage === 'keys' ? nums[Num.maxkeys]! : ints[Int.size]!;
  return keys - nums[Num.protectedKeys]! - nums[Num.persistentKeys]!;
}

/** Rule 3: returns true if less than 1 % of the capacity was written after a key on probation. */
export function isNew(writtenAfter: number, capacity: number): boolean {
  return writtenAfter * 100 < capacity;
}

/**
 * The phases of the search for a victim:
 *
 * - 'growing' lets probation keep its adaptive share (rule 8). It ends after a few steps in the
 *   main queue, so that probation displaces dead keys rather than keys in use.
 * - 'usual' only allows probation its minimum share.
 * - 'other-queue' starts when the steps run out, and tries the queue that 'usual' wouldn't.
 */
export type Search = 'growing' | 'usual' | 'other-queue';
const GROWING_STEPS_MAX = 2;

/**
 * Returns the new value of `stepsInMain` after a step. When it reaches GROWING_STEPS_MAX, the
 * 'growing' phase ends. A step in the main queue adds 1. A step in probation subtracts 4, because
 * it may move a key to the main queue, and evicting another key from there can take four steps:
 * three to use up its uses, and one to evict it.
 */
export function stepsInMainAfter(steps: number, isFromProbation: boolean): number {
  return isFromProbation ? steps - (USE_MAX + 1) : steps + 1;
}

export function searchPhase(stepsInMain: number, isOutOfSteps: boolean): Search {
  if (isOutOfSteps) return 'other-queue';
  return stepsInMain < GROWING_STEPS_MAX ? 'growing' : 'usual';
}

/**
 * Rule 4: returns true if the next step checks probation rather than the main queue. `held` is
 * probation's size and `oldest` is its oldest key's size, both in the shortage's unit.
 */
export function isProbationNext(
  state: KeyspaceState,
  shortage: Shortage,
  held: number,
  oldest: number,
  search: Search,
): boolean {
  const capacity = evictableCapacity(state, shortage);
  if (!isAdaptive(state)) return held * 10 > capacity;
  if (isNew(held - oldest, capacity)) return false;
  const share = search === 'growing' ? state.share.millionths : SHARE_MIN;
  const isOverShare = held * WHOLE > capacity * share;
  return search === 'other-queue' ? !isOverShare : isOverShare;
}

/**
 * Rule 4: returns how many keys an eviction may spare. Steps that earlier evictions didn't need
 * form a reserve, of which `spent` are used up.
 */
export function stepsAllowed(state: KeyspaceState, spent: number): number {
  const saved = isAdaptive(state) ? agreedLimits.savedEvictionStepsMax - spent : 0;
  return agreedLimits.evictionStepsMax + saved;
}

/** Rule 4: returns the step at which an eviction takes the next key, regardless of its uses. */
export function lastStep(state: KeyspaceState, allowed: number): number {
  return allowed + (isAdaptive(state) ? agreedLimits.otherQueueSteps : 0);
}

/** Returns how much of the reserve is used up after an eviction that took `steps`. */
export function spentAfter(spent: number, steps: number): number {
  const owed = spent + steps - agreedLimits.evictionStepsMax;
  return Math.max(0, Math.min(owed, agreedLimits.savedEvictionStepsMax));
}
