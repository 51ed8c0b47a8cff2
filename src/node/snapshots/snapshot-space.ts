/**
 * Decides what a short supply of disk space means for snapshots. A snapshot needs its own size in
 * free space before it frees anything, so one that can't fit mustn't begin, and one that soon won't
 * fit must begin early.
 */
import { MiB } from '../../limits.js';
import type { LogStore } from '../../ports.js';
import type { SpaceWatch } from '../health/space-watch.js';
import { nodeLimits } from '../limits.js';

export interface SnapshotSpaceOptions {
  readonly space: Pick<SpaceWatch, 'freeBytes' | 'own' | 'isFull'>;
  readonly logStore: Pick<LogStore, 'unmovedBytes'>;
  /** Returns the expected size of a snapshot of the current state. */
  readonly snapshotBytes: () => number;
}

/** The log store moves at most this much of its backlog without waiting for a snapshot. */
const movingBytesMax = 16 * MiB;
/** On a full disk, even a snapshot that frees this little is worthwhile. */
const fullDiskGainBytes = 1 * MiB;

export class SnapshotSpace {
  constructor(private readonly options: SnapshotSpaceOptions) {}

  /** The space that would be free just before a snapshot replaces the old data. */
  private get leftBytes(): number {
    const { space, logStore, snapshotBytes } = this.options;
    const movingBytes = Math.min(logStore.unmovedBytes ?? 0, movingBytesMax);
    return space.freeBytes - movingBytes - snapshotBytes();
  }

  /** The store briefly holds a snapshot's newest chunks twice. */
  private get marginBytes(): number {
    return Math.min(this.options.snapshotBytes(), nodeLimits.snapshotMarginBytesMax);
  }

  get fits(): boolean {
    return this.leftBytes >= this.marginBytes;
  }

  /** True if the log can hardly grow before a snapshot no longer fits, or writes are refused. */
  get isTight(): boolean {
    const { reservedDiskBytesMax, tightDiskBytes } = nodeLimits;
    const bytesForData = this.options.space.own?.bytesForData ?? Number.POSITIVE_INFINITY;
    return Math.min(this.leftBytes - reservedDiskBytesMax, bytesForData) < tightDiskBytes;
  }

  /** Returns true if a snapshot should replace this much stored data now. */
  isDue(storedBytes: number): boolean {
    const { space, snapshotBytes } = this.options;
    const gainBytesMin = space.isFull ? fullDiskGainBytes : nodeLimits.earlySnapshotGainBytes;
    return this.isTight && this.fits && storedBytes - snapshotBytes() >= gainBytesMin;
  }

  describeShortage(): string {
    const { space, snapshotBytes } = this.options;
    const mebibytes = (bytes: number) => `${Math.ceil(bytes / MiB)} MiB`;
    const neededBytes = snapshotBytes() + this.marginBytes;
    return `it needs ${mebibytes(neededBytes)} on disk, and ${mebibytes(space.freeBytes)} is free`;
  }
}
