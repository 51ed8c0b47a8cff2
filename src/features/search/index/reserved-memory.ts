/**
 * Makes the indexes count towards maxmemory. The leader logs what they take, and all nodes leave
 * that much less to the keys. So eviction still depends on the log alone.
 */
import type { Group, MemoryReport, SharedSettings } from '../../../group/group.js';
import { indexBytesSetting } from '../../../statemachine/api/entries.js';
import { searchLimits } from '../limits.js';

/** A change by less than this share of maxmemory is not logged. */
const ignoredShare = 1 / 200;
/** Building may exceed maxmemory by this share, which is what causes the evictions. */
const excessShare = 1 / 8;

export class ReservedMemory {
  private isLogging = false;

  constructor(
    private readonly group: Pick<Group, 'isLeader' | 'keyspace'>,
    private readonly settings: SharedSettings,
    private readonly memory: Pick<MemoryReport, 'usedBytesMax'>,
  ) {}

  /** Without this limit, a new index could end all nodes of a cluster that evicts no keys. */
  allowsBuilding(bytes: number): boolean {
    const limit = this.memory.usedBytesMax;
    const free = Math.max(0, limit - this.group.keyspace().usedBytes);
    const excess = Math.max(searchLimits.searchExcessBytesMin, limit * excessShare);
    return limit === 0 || bytes <= free + excess;
  }

  /** While `isBuilding`, the indexes will take more than they do now. */
  update(bytes: number, isBuilding: boolean): void {
    const { group, settings } = this;
    if (!group.isLeader || this.isLogging) return;
    const logged = Number(settings.clusterSetting(indexBytesSetting));
    const limit = this.memory.usedBytesMax;
    // Above the limit, keys and indexes shrink together. With all bytes reserved, an index that is
    // larger than its keys would cause far too many evictions.
    const total = bytes + group.keyspace().usedBytes;
    const wanted = Math.ceil(total > limit ? (bytes * limit) / total : bytes);
    if (wanted === logged || (isBuilding && wanted < logged)) return;
    if (wanted > 0 && Math.abs(wanted - logged) < limit * ignoredShare) return;
    this.isLogging = true;
    // If the change is refused, the next call finds the same difference.
    void settings.changeSettings([[indexBytesSetting, String(wanted || '')]]).then(() => {
      this.isLogging = false;
    });
  }
}
