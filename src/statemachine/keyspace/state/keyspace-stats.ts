/**
 * The keyspace's statistics, for INFO, the metrics and the node's memory management.
 *
 * Some come from the replicated state, and are equal on all nodes at the same log index. Others are
 * local to this process, so they must never affect the result of a logged command.
 */
import { Int, Num } from '../memory/header.js';
import type { MemorySize } from '../memory/page-memory.js';
import { Measure } from '../records/databases.js';
import type { KeyspaceState } from './keyspace-state.js';

export class KeyspaceStats {
  /** Local: how many compaction steps this process has done since it loaded its state. */
  compactionSteps = 0;
  /** Local: how many entries have had flushed keys to free since then. */
  freeingEntries = 0;
  /** Local: how many keys and members have expired since then, other than during a command. */
  activelyExpired = 0;
  activelyExpiredMembers = 0;

  /** `state` returns the current state, because a flush or an undo replaces it. */
  constructor(private readonly state: () => KeyspaceState) {}

  /** The number of keys removed by expiry since the start of the log. */
  get expired(): number {
    return this.num(Num.expired);
  }

  /** The same count for members with their own TTLs, such as hash fields. */
  get expiredMembers(): number {
    return this.num(Num.expiredMembers);
  }

  get evicted(): number {
    return this.num(Num.evicted);
  }

  /**
   * The number of evicted keys that had no TTL of their own, since a client first blocked on a
   * queue. The queue itself is protected, but job libraries often store each job's data in a
   * separate key without a TTL, so these evictions may have lost jobs. Those under
   * `reloadable-tlru` don't count.
   */
  get evictedWithoutTtl(): number {
    return this.num(Num.evictedWithoutTtl);
  }

  /** The number of evicted keys under linked prefixes. Below level 6, every evicted key counts. */
  get evictedLinked(): number {
    return this.evicted - this.num(Num.evictedUnlinked);
  }

  /** Includes the flushed keys that haven't been freed yet. */
  get blessedKeys(): number {
    return this.num(Num.blessedKeys);
  }

  get keysWithTtl(): number {
    return this.state().header.ints[Int.keysWithTtl]! - this.num(Num.flushedKeysWithTtl);
  }

  keysWithTtlOf(database: number): number {
    return this.state().countIn(database, Measure.keysWithTtl);
  }

  /** Counts the values in a database that have members with TTLs. */
  timedValuesOf(database: number): number {
    return this.state().countIn(database, Measure.timedValues);
  }

  /** The number of flushed keys that haven't been freed yet. The keyspace's size excludes them. */
  get unfreedKeys(): number {
    return this.num(Num.flushedKeys);
  }

  /** The charge of deleted values and flushed keys that haven't been freed yet. */
  get unfreedBytes(): number {
    return this.state().lazyFree.bytes + this.num(Num.flushedBytes);
  }

  /** Local: the approximate size of a snapshot. */
  get snapshotBytes(): number {
    const { liveBytes, holeBytes, pages } = this.state().blocks;
    // Add up all regions, but count only the slab's blocks and holes instead of its whole pages.
    return this.total('usedBytes') - pages.total('usedBytes') + liveBytes + holeBytes;
  }

  /** Local: the memory that this node holds for the keyspace, whether or not it is in use. */
  get allocatedBytes(): number {
    return this.total('allocatedBytes');
  }

  /** Local: reserved buffer capacity that hasn't been touched, and so doesn't count toward RSS. */
  get untouchedBytes(): number {
    return this.total('untouchedBytes');
  }

  /** This and the next two statistics are local. This one counts from when the state was loaded. */
  get cowBytesTotal(): number {
    return this.state().views.cowBytesTotal;
  }

  get cowBytesInUse(): number {
    return this.state().views.cowBytesInUse;
  }

  /** This memory comes on top of `allocatedBytes`. */
  get flushedBytes(): number {
    return this.state().views.flushedBytes;
  }

  private num(at: number): number {
    return this.state().header.nums[at]!;
  }

  private total(size: MemorySize): number {
    return this.state().regions.reduce((sum, region) => sum + (region?.total(size) ?? 0), 0);
  }
}
