/** Measures the hash slots. Writes count nothing for them, so this reads the names of all keys. */
import type { Server } from '../../../server/server.js';
import { HASH_SLOTS, type SlotRanges } from '../../../statemachine/api/shards.js';
import { shardLimits } from '../limits.js';
import { ShardError } from '../shard-log.js';

/** For each slot the number of its keys, and what they count towards maxmemory. */
export interface SlotSizes {
  readonly keys: readonly number[];
  readonly bytes: readonly number[];
}

export async function measureSlots({
  group,
  clock,
}: Pick<Server, 'group' | 'clock'>): Promise<SlotSizes> {
  const { keyspace } = group.state.shards;
  const keys = new Array<number>(HASH_SLOTS).fill(0);
  const bytes = [...keys];
  for (let record = 0; record < keyspace.slotLimit; ) {
    if (keyspace.isReleased) throw new ShardError('TRYAGAIN this node is loading a snapshot');
    const end = Math.min(keyspace.slotLimit, record + shardLimits.moveRecordsAtOnce);
    for (; record < end; record++) {
      if (!keyspace.isLive(record)) continue;
      const slot = keyspace.hashSlotAt(record);
      keys[slot]!++;
      bytes[slot]! += keyspace.charge(record);
    }
    await new Promise<void>((resolve) => clock.nextIteration(resolve));
  }
  return { keys, bytes };
}

export function sumOver(numbers: readonly number[], slots: SlotRanges): number {
  let sum = 0;
  for (const [first, last] of slots)
    for (let slot = first; slot <= last; slot++) sum += numbers[slot]!;
  return sum;
}
