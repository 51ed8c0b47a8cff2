/**
 * Compacts the log after a snapshot, but keeps its newest part, so that a follower doesn't need a
 * snapshot after a short disconnection.
 */
import type { LogIndex, SnapshotMeta } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';
import type { LogGrowth } from './log-growth.js';
import type { SnapshotOptions } from './snapshot-options.js';
import type { SnapshotSender } from './snapshot-sender.js';

/** Besides a `tail`, or instead of one, the log may keep what followers need after a snapshot. */
export type Kept = 'tail' | 'held entries' | 'nothing';

export class LogCompactor {
  /** The log store can't give back disk space while it has this entry, so no tail includes it. */
  blockingIndex: LogIndex = 0;
  /** Samples of `appliedBytes` by log index, for converting a size of the log into an index. */
  private samples: { readonly index: LogIndex; readonly bytes: number }[] = [];
  /** Where the stored log begins, in terms of `appliedBytes`, if its tail has the usual size. */
  private bytesAtLogStart: number;

  constructor(
    private readonly options: SnapshotOptions,
    private readonly growth: LogGrowth,
    private readonly sender: Pick<SnapshotSender, 'heldFrom'>,
  ) {
    this.bytesAtLogStart = options.loadedBytes > 0 ? -nodeLimits.logTailBytes : 0;
  }

  /** The size of the last snapshot and the log, which a new snapshot would replace. */
  get storedBytes(): number {
    return this.growth.lastSnapshotBytes + this.growth.appliedBytes - this.bytesAtLogStart;
  }

  applied(index: LogIndex): void {
    const { appliedBytes } = this.growth;
    const last = this.samples[this.samples.length - 1];
    if (last === undefined || appliedBytes - last.bytes >= nodeLimits.logMarkBytes) {
      this.samples.push({ index, bytes: appliedBytes });
    }
  }

  /** Call it when a received snapshot has replaced the whole log. */
  logReplaced(): void {
    this.bytesAtLogStart = this.growth.appliedBytes;
  }

  async compact(meta: SnapshotMeta, kept: Kept): Promise<void> {
    const { driver, logStore } = this.options;
    const hasTail = kept === 'tail';
    const through = Math.min(
      meta.lastIncludedIndex,
      ...(hasTail ? [Math.max(this.tailStart(), this.blockingIndex)] : []),
      ...(kept === 'nothing' ? [] : [this.sender.heldFrom()]),
    );
    await logStore.compact(through, meta);
    this.bytesAtLogStart = this.growth.bytesAtSnapshot - (hasTail ? nodeLimits.logTailBytes : 0);
    driver.act((core) => core.snapshotSaved(meta, through + 1));
    if (!hasTail) await logStore.reclaim?.();
  }

  /**
   * Returns the index after which the log is kept. The tail is extended for a follower that lags or
   * is down, by up to the snapshot's size, because that much log is quicker to send than the
   * snapshot. A new leader doesn't know such a follower's position, so it keeps the longest tail.
   */
  private tailStart(): LogIndex {
    const { logTailBytes, largeSnapshotBytesMin } = nodeLimits;
    const isLarge = this.growth.lastSnapshotBytes >= largeSnapshotBytesMin;
    const longest = this.indexBefore(logTailBytes + (isLarge ? this.growth.lastSnapshotBytes : 0));
    this.samples = this.samples.filter(({ index }) => index >= longest);
    const needed = this.options.driver.core
      .status()
      .peers.filter(({ matchIndex }) => matchIndex === 0 || matchIndex > longest)
      .map(({ matchIndex }) => Math.max(longest, matchIndex - 1));
    return Math.min(this.indexBefore(logTailBytes), ...needed);
  }

  /** Returns an index after which at least this much of the log was applied, or 0. */
  private indexBefore(bytes: number): LogIndex {
    return (
      this.samples.filter((each) => each.bytes <= this.growth.appliedBytes - bytes).at(-1)?.index ??
      0
    );
  }
}
