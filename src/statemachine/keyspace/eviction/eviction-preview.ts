/**
 * Shows operators which keys would be evicted next and why, and how often the keys of each queue
 * are used. It inspects a bounded number of keys and changes nothing.
 */

import { machineLimits } from '../../limits.js';
import { Int, Num } from '../memory/header.js';
import { WHOLE } from '../orders/probation-share.js';
import { Queue } from '../records/record-table.js';
import { isLimited } from '../state/capacity.js';
import type { KeyspaceState } from '../state/keyspace-state.js';
import { type EvictionPolicy, nearerLimit, type Previewed } from './eviction.js';
import { evictableCapacity } from './tlru-rules.js';

export interface NextKey extends Previewed {
  /**
   * A key *stays* if eviction would check it but spare it. Only the first few of a run of such keys
   * are listed. This counts the omitted ones just before this key.
   */
  readonly alsoStay: number;
}

export interface QueuePreview {
  readonly keys: number;
  /**
   * Sum of the charges. It is exact for probation and estimated from a sample for the other queues.
   */
  readonly bytes: number;
  /** Number of keys in a sample with 0, 1, 2 and 3 uses. */
  readonly uses: readonly number[];
}

export type QueueName = keyof typeof Queue;

/** Maximum number of consecutive staying keys that are listed. Further ones are only counted. */
const stayingMax = 3;
/** Stepping through the records by the golden ratio gives an evenly distributed sample. */
const goldenShare = 0.618_033_988_749_895;

export class EvictionPreview {
  constructor(
    private readonly state: KeyspaceState,
    private readonly policy: EvictionPolicy,
  ) {}

  get returned(): number {
    return this.state.ghosts.returned;
  }

  get seesLoop(): boolean {
    return this.state.duel.seesLoop;
  }

  /**
   * The share of `maxmemory` or `maxkeys`, whichever is closer to being reached, that probation may
   * hold under TLRU, from 0 to 1.
   */
  get probationShare(): number {
    const { state } = this;
    const { nums, ints } = state.header;
    const nearer = nearerLimit(state.header, nums[Num.usedBytes]!, ints[Int.size]!);
    const limit = nums[nearer === 'bytes' ? Num.maxmemory : Num.maxkeys]!;
    const evictable = limit === 0 ? 1 : Math.max(0, evictableCapacity(state, nearer)) / limit;
    return (evictable * state.share.millionths) / WHOLE;
  }

  get isLimited(): boolean {
    return isLimited(this.state.header);
  }

  /**
   * The next key to be evicted. Null if no key may be evicted, or if the preview gives up before it
   * finds one.
   */
  get nextToLeave(): NextKey | null {
    return this.next(stayingMax + 1).find(({ leaves }) => leaves) ?? null;
  }

  /**
   * Returns up to `count` keys in the order in which eviction checks them. The list is empty if
   * neither `maxmemory` nor `maxkeys` is set.
   */
  next(count: number): readonly NextKey[] {
    const found: NextKey[] = [];
    if (!this.isLimited) return found;
    let steps = 0;
    let staying = 0;
    for (const key of this.policy.preview()) {
      if (found.length >= count || ++steps > machineLimits.previewStepsMax) break;
      if (this.state.flushed.has(key.record)) continue;
      staying = key.leaves ? staying : staying + 1;
      if (staying > stayingMax && !key.leaves) continue;
      found.push({ ...key, alsoStay: key.leaves ? Math.max(0, staying - stayingMax) : 0 });
      if (key.leaves) staying = 0;
    }
    return found;
  }

  queues(): Readonly<Record<QueueName, QueuePreview>> {
    const { header, probation, main, heap } = this.state;
    const [size, usedBytes] = [header.ints[Int.size]!, header.nums[Num.usedBytes]!];
    const probationBytes = header.nums[Num.probationBytes]!;
    const seen = this.sample();
    const others = seen.filter((_, queue) => queue !== Queue.probation);
    const othersBytes = others.reduce((sum, { bytes }) => sum + bytes, 0);
    const outlook = (queue: number, keys: number): QueuePreview => {
      const { bytes, uses } = seen[queue]!;
      const share = othersBytes === 0 ? 0 : bytes / othersBytes;
      const about = Math.round((usedBytes - probationBytes) * share);
      return { keys, bytes: queue === Queue.probation ? probationBytes : about, uses };
    };
    return {
      probation: outlook(Queue.probation, probation.count),
      main: outlook(Queue.main, main.count),
      heap: outlook(Queue.heap, heap.count),
      none: outlook(Queue.none, size - probation.count - main.count - heap.count),
    };
  }

  /**
   * Samples the keys, and returns statistics indexed by Queue. A small keyspace is read in full.
   */
  private sample(): readonly { bytes: number; readonly uses: number[] }[] {
    const { state } = this;
    const { records } = state;
    const seen = [0, 1, 2, 3].map(() => ({ bytes: 0, uses: [0, 0, 0, 0] }));
    const recordLimit = state.header.ints[Int.recordLimit]!;
    const isWhole = recordLimit <= machineLimits.previewSampleKeys;
    for (let at = 0; at < Math.min(recordLimit, machineLimits.previewSampleKeys); at++) {
      const record = isWhole ? at : Math.floor(((at * goldenShare) % 1) * recordLimit);
      if (!records.isHeld(record)) continue;
      const queue = seen[records.queue(record)]!;
      queue.bytes += state.chargeOf(record);
      queue.uses[records.use(record)]! += 1;
    }
    return seen;
  }
}
