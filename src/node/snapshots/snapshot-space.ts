/**
 * Decides when a short supply of disk space calls for a snapshot. A snapshot needs its own size in
 * free space before it frees anything, so it must begin while it still fits.
 */
import { MiB, snapshotSpareBytes } from '../../limits.js';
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

/** A disk is tight if a snapshot would leave less than this. */
export const tightBytes = nodeLimits.reservedDiskBytesMax + nodeLimits.tightDiskBytes;

export class SnapshotSpace {
  constructor(private readonly options: SnapshotSpaceOptions) {}

  /** The space that would be free just before a snapshot replaces the old data. */
  get leftBytes(): number {
    const { space, logStore, snapshotBytes } = this.options;
    const movingBytes = Math.min(logStore.unmovedBytes ?? 0, movingBytesMax);
    return space.freeBytes - movingBytes - snapshotBytes();
  }

  /** True if the log can hardly grow before a snapshot no longer fits, or writes are refused. */
  get isTight(): boolean {
    const bytesForData = this.options.space.own?.bytesForData ?? Number.POSITIVE_INFINITY;
    return this.leftBytes < tightBytes || bytesForData < nodeLimits.tightDiskBytes;
  }

  /** True if a snapshot can't be postponed any longer, because it is about to stop fitting. */
  get isLastChance(): boolean {
    return this.leftBytes < tightBytes - nodeLimits.tightDiskBytes / 2;
  }

  /** Returns true if a snapshot should replace this much stored data now. */
  isDue(storedBytes: number): boolean {
    const { space, snapshotBytes } = this.options;
    const gainBytesMin = space.isFull ? fullDiskGainBytes : nodeLimits.earlySnapshotGainBytes;
    const fits = this.leftBytes >= snapshotSpareBytes(snapshotBytes());
    return this.isTight && fits && storedBytes - snapshotBytes() >= gainBytesMin;
  }
}
