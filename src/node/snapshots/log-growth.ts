/** Measures the log since the last snapshot, which decides when the next one is due. */
import { limits } from '../../limits.js';
import { nodeLimits } from '../limits.js';
import type { SnapshotOptions } from './snapshot-options.js';

export class LogGrowth {
  /** The total size of the entries applied since this process started. */
  appliedBytes = 0;
  /** The value of `appliedBytes` when the last snapshot began. */
  bytesAtSnapshot = 0;
  lastSnapshotBytes: number;
  /** The keyspace's part of the last snapshot, or all of it if this process didn't write it. */
  private lastKeyspaceBytes: number;
  /** The part of the log since the last snapshot that consists of large values. */
  private longValueBytes = 0;
  private slowMsAtSnapshot = 0;

  constructor(private readonly options: SnapshotOptions) {
    this.lastSnapshotBytes = options.loadedBytes;
    this.lastKeyspaceBytes = options.loadedBytes;
  }

  add(bytes: number, hasLongValues: boolean): void {
    this.appliedBytes += bytes;
    // Entries that are too large to move get no discount, because they stay in the journal until a
    // snapshot covers them.
    if (hasLongValues && bytes <= limits.movedEntryBytesMax) this.longValueBytes += bytes;
  }

  /** Call it when a snapshot begins, or has been received. */
  restart(): void {
    this.bytesAtSnapshot = this.appliedBytes;
    this.longValueBytes = 0;
    this.slowMsAtSnapshot = this.options.slowMs();
  }

  snapshotStored(bytes: number, keyspaceBytes: number): void {
    this.lastSnapshotBytes = bytes;
    this.lastKeyspaceBytes = keyspaceBytes;
  }

  get bytesSinceSnapshot(): number {
    return this.appliedBytes - this.bytesAtSnapshot;
  }

  /** Assumes that the state other than the keys is as large as in the last snapshot. */
  get nextSnapshotBytes(): number {
    const otherBytes = Math.max(0, this.lastSnapshotBytes - this.lastKeyspaceBytes);
    const { keyspace, stateBytes } = this.options;
    return Math.max(stateBytes(), keyspace().stats.snapshotBytes + otherBytes);
  }

  /** The larger of `thresholdBytes` and half the size of the last snapshot. */
  get due(): number {
    return Math.max(this.options.thresholdBytes(), this.lastSnapshotBytes / 2);
  }

  /**
   * The log's size since the last snapshot. Large values count less, because they replay quickly.
   */
  get weightedLogBytes(): number {
    const { longValueWeight, uncountedLogBytesMax } = nodeLimits;
    const uncountedMax = Math.min(2 * this.lastSnapshotBytes, uncountedLogBytesMax);
    const uncounted = Math.min(uncountedMax, this.longValueBytes * (1 - longValueWeight));
    return this.bytesSinceSnapshot - uncounted;
  }

  /**
   * Converts the time of slow entries since the last snapshot into an equivalent log size, which
   * reaches `due` when that time calls for a snapshot.
   */
  get slowLogBytes(): number {
    const { slowMs, stateBytes } = this.options;
    const ms = slowMs() - this.slowMsAtSnapshot;
    if (ms < nodeLimits.slowLogMsMin) return 0;
    const dueMs = Math.max(nodeLimits.slowLogMsMin, stateBytes() / nodeLimits.slowLogBytesPerMs);
    return this.due * (ms / dueMs);
  }

  /**
   * True if the last snapshot is far larger than a new one would be. It waits until the keyspace
   * has finished its background work (`workOwed`), such as eviction and compaction.
   */
  get hasShrunk(): boolean {
    const {
      stats: { snapshotBytes },
      workOwed,
    } = this.options.keyspace();
    const savedBytes = this.lastKeyspaceBytes - snapshotBytes;
    return !workOwed && savedBytes > Math.max(snapshotBytes / 2, nodeLimits.shrunkSnapshotBytesMin);
  }
}
