/**
 * Measures each hash slot, for planning migrations. Writes don't keep per-slot counters, so this
 * scans all keys, yielding to the event loop as it goes.
 */
import type { Server } from '../../../server/server.js';
import { HASH_SLOTS, type SlotRanges } from '../../../statemachine/api/shards.js';
import { shardLimits } from '../limits.js';
import { ShardError } from '../shard-log.js';

/**
 * Arrays indexed by slot. `bytes` is what a slot's keys and their search indexes count toward
 * `maxmemory`.
 */
export interface SlotSizes {
  readonly keys: readonly number[];
  readonly bytes: readonly number[];
  /** The keys and bytes that can't be evicted. */
  readonly protectedKeys: readonly number[];
  readonly protectedBytes: readonly number[];
  /** The size of each slot's largest key. */
  readonly largestBytes: readonly number[];
  /** The slots with a search index that is still being built, so that its size isn't known yet. */
  readonly growing: readonly number[];
}

export async function measureSlots({
  group,
  clock,
  extensions,
}: Pick<Server, 'group' | 'clock' | 'extensions'>): Promise<SlotSizes> {
  const { keyspace } = group.state.shards;
  const keys = new Array<number>(HASH_SLOTS).fill(0);
  const [bytes, protectedKeys, protectedBytes] = [[...keys], [...keys], [...keys]];
  const largestBytes = [...keys];
  for (let record = 0; record < keyspace.recordLimit; ) {
    if (keyspace.isReleased) throw new ShardError('TRYAGAIN this node is loading a snapshot');
    const end = Math.min(keyspace.recordLimit, record + shardLimits.moveRecordsAtOnce);
    for (; record < end; record++) {
      if (!keyspace.isLive(record)) continue;
      const slot = keyspace.hashSlotOf(record);
      keys[slot]!++;
      const charge = keyspace.charge(record);
      bytes[slot]! += charge;
      if (charge > largestBytes[slot]!) largestBytes[slot] = charge;
      if (keyspace.eviction.mayEvict(record)) continue;
      protectedKeys[slot]!++;
      protectedBytes[slot]! += charge;
    }
    await new Promise<void>((resolve) => clock.nextIteration(resolve));
  }
  const indexes = extensions.all.flatMap((each) => each.slotBytes?.() ?? []);
  const growing = indexes.filter(({ isComplete }) => !isComplete).map(({ slot }) => slot);
  for (const { slot, bytes: derived } of indexes) {
    // An index shrinks as keys are evicted, so it counts as protected in the same proportion as
    // they do.
    protectedBytes[slot]! += Math.ceil((derived * protectedBytes[slot]!) / (bytes[slot] || 1));
    bytes[slot]! += derived;
  }
  return { keys, bytes, protectedKeys, protectedBytes, largestBytes, growing };
}

export function sumOver(numbers: readonly number[], slots: SlotRanges): number {
  let sum = 0;
  for (const [first, last] of slots)
    for (let slot = first; slot <= last; slot++) sum += numbers[slot]!;
  return sum;
}
