/** Measures the keys that the current policy may not evict, without visiting them. */
import { countedBytes, countedKeys, type Header, Int, Num } from '../memory/header.js';
import type { KeyspaceState } from '../state/keyspace-state.js';
import type { EvictionPolicy } from './eviction.js';

export interface Unevictable {
  readonly keys: number;
  /** The sum of their charges. */
  readonly bytes: number;
}

/** Evicting keys frees at most this many times their charges in a node's memory. */
const MEMORY_PER_CHARGE_MAX = 2;

/** Counts the keys that the policy may not evict, with the accuracy of countSetAside(). */
export function countUnevictable({ header }: KeyspaceState, policy: EvictionPolicy): Unevictable {
  if (policy.scope !== 'none') return countSetAside(header);
  return { keys: countedKeys(header), bytes: countedBytes(header) };
}

/**
 * Counts the protected keys and those that the policy skips. The result may be too low while a
 * sweep is running or flushed keys are being freed, but it is never too high.
 */
function countSetAside({ nums, ints }: Header): Unevictable {
  const count = (kept: number, flushedKept: number, skipped: number, flushed: number): number => {
    const protectedOnly = nums[kept]! - nums[flushedKept]!;
    if (ints[Int.sweepAt]! >= 0) return protectedOnly;
    // We don't know how many flushed keys the policy had skipped, so assume that it was all.
    return Math.max(protectedOnly, nums[kept]! + nums[skipped]! - nums[flushed]!);
  };
  return {
    keys: count(Num.protectedKeys, Num.flushedProtectedKeys, Num.persistentKeys, Num.flushedKeys),
    bytes: count(
      Num.protectedBytes,
      Num.flushedProtectedBytes,
      Num.persistentBytes,
      Num.flushedBytes,
    ),
  };
}

/** Returns true if the protected keys and those that the policy skips fill the keyspace alone. */
export function staysFull({ header, capacity }: KeyspaceState): boolean {
  const { keys, bytes } = countSetAside(header);
  if (keys === 0) return false;
  const [maxmemory, maxkeys] = [header.nums[Num.maxmemory]!, header.nums[Num.maxkeys]!];
  if ((maxmemory > 0 && bytes >= maxmemory) || (maxkeys > 0 && keys >= maxkeys)) return true;
  const freeable = MEMORY_PER_CHARGE_MAX * (countedBytes(header) - bytes);
  return capacity.memoryBytes - freeable > capacity.memoryBytesMax;
}
