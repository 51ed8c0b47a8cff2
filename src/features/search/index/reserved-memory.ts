/**
 * Makes indexes count toward maxmemory. Each node builds its own indexes, but eviction must be the
 * same everywhere. So the leader writes its indexes' size to the log, and every node subtracts that
 * from the memory available to keys.
 */
import type { Group } from '../../../group/group.js';
import type { MemoryReport } from '../../../group/group-report.js';
import type { SharedSettings } from '../../../group/shared-settings.js';
import { indexBytesSetting } from '../../../statemachine/api/entries.js';
import { searchLimits } from '../limits.js';

/** Changes smaller than this fraction of maxmemory aren't logged. */
const ignoredShare = 1 / 200;
/**
 * While an index is being built, keys and indexes together may exceed maxmemory by this fraction.
 * Otherwise, a build in a full cache would stall, because keys are only evicted to make space for
 * it once the total is over the limit.
 */
const excessShare = 1 / 8;

export class ReservedMemory {
  private isLogging = false;

  constructor(
    private readonly group: Pick<Group, 'isLeader' | 'keyspace'>,
    private readonly settings: SharedSettings,
    private readonly memory: Pick<MemoryReport, 'usedBytesMax'>,
  ) {}

  /**
   * Returns whether indexes may keep building when they take `bytes` in total. Without this limit,
   * a new index could exhaust every node's memory if no keys can be evicted.
   */
  allowsBuilding(bytes: number): boolean {
    const limit = this.memory.usedBytesMax;
    const free = Math.max(0, limit - this.group.keyspace().usedBytes);
    const excess = Math.max(searchLimits.searchExcessBytesMin, limit * excessShare);
    return limit === 0 || bytes <= free + excess;
  }

  /** Logs the indexes' size if it has changed. While `isBuilding`, the size is never lowered. */
  update(bytes: number, isBuilding: boolean): void {
    const { group, settings } = this;
    if (!group.isLeader || this.isLogging) return;
    const logged = Number(settings.clusterSetting(indexBytesSetting));
    const limit = this.memory.usedBytesMax;
    // Over the limit, reserve only the indexes' proportional share, because they shrink as keys are
    // evicted. Reserving their full size would evict far too much if an index is larger than its
    // keys.
    const total = bytes + group.keyspace().usedBytes;
    const wanted = Math.ceil(total > limit ? (bytes * limit) / total : bytes);
    if (wanted === logged || (isBuilding && wanted < logged)) return;
    if (wanted > 0 && Math.abs(wanted - logged) < limit * ignoredShare) return;
    this.isLogging = true;
    // If the change is refused, the next call tries again.
    void settings.changeSettings([[indexBytesSetting, String(wanted || '')]]).then(() => {
      this.isLogging = false;
    });
  }
}
