/**
 * Writes one snapshot a chunk at a time, so the event loop is never blocked, and paces it so that
 * clients keep most of the disk and CPU time (requirements 42-48).
 */
import type { SnapshotMeta } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';
import type { LogGrowth } from './log-growth.js';
import type { SnapshotOptions } from './snapshot-options.js';
import type { SnapshotScheduler } from './snapshot-scheduler.js';
import { tightBytes } from './snapshot-space.js';
import type { SpooledView } from './spooled-view.js';

/** What is known when a snapshot begins. */
export interface Outlook {
  /** An overdue snapshot doesn't pause. */
  readonly isOverdue: boolean;
  /** True if the disk is short of space, so that no tail of the log is kept. */
  readonly isTight: boolean;
  /** What would be free afterward, without a tail or any further entries. */
  readonly freeAfterBytes: number;
}

export class SnapshotInProgress {
  readonly sinceMs: number;
  /** The size of the chunks so far. */
  writtenBytes = 0;
  /** Null unless the state is being read. */
  view: SpooledView | null = null;
  private readonly expectedBytes: number;
  /** The total size of the undo copies that had been written at the beginning. */
  private readonly copiedBefore: number;

  constructor(
    private readonly options: SnapshotOptions,
    private readonly growth: LogGrowth,
    private readonly scheduler: Pick<SnapshotScheduler, 'graceBytes'>,
    private readonly outlook: Outlook,
  ) {
    this.sinceMs = options.clock.monotonicMs();
    this.expectedBytes = growth.nextSnapshotBytes;
    this.copiedBefore = options.undo.copiedBytes;
  }

  /** Stores and commits the snapshot. Returns false if `isWanted` has stopped that. */
  async write(
    meta: SnapshotMeta,
    view: SpooledView,
    isWanted: () => boolean,
    isStopped: () => boolean,
  ): Promise<boolean> {
    const { undo, clock, stateBytes } = this.options;
    this.view = view;
    try {
      const writer = await undo.stage(meta, stateBytes());
      try {
        for await (const chunk of view.chunks()) {
          if (isStopped() || !isWanted()) {
            await writer.abort();
            return false;
          }
          this.writtenBytes += chunk.length;
          const fromMs = clock.monotonicMs();
          await writer.write(chunk, this.chunksPerWrite);
          await (isStopped() ? null : this.rest(clock.monotonicMs() - fromMs));
        }
        this.view = null;
        await writer.commit({ keepsOlder: true });
        return true;
      } catch (error) {
        await writer.abort();
        throw error;
      }
    } finally {
      this.view = null;
    }
  }

  get unsavedBytes(): number {
    return Math.max(0, this.expectedBytes - this.writtenBytes);
  }

  /** How much more may be logged meanwhile, if the next snapshot is still to fit. */
  get bytesBeforeNext(): number {
    const { bytesSinceSnapshot, nextSnapshotBytes } = this.growth;
    return this.outlook.freeAfterBytes - bytesSinceSnapshot - nextSnapshotBytes;
  }

  get leavesSpaceForTail(): boolean {
    return !this.outlook.isTight && this.bytesBeforeNext >= nodeLimits.logTailBytes + tightBytes;
  }

  /** True if very large entries must wait, because they stay in the journal until it is done. */
  get isOvertaken(): boolean {
    const { maxmemory } = this.options.keyspace();
    if (maxmemory === 0) return false;
    const { due, bytesSinceSnapshot } = this.growth;
    const doneBytes = this.writtenBytes + this.options.undo.copiedBytes - this.copiedBefore;
    const leadBytesMax = Math.max(maxmemory / 2, due) + doneBytes * nodeLimits.snapshotLeadShare;
    return bytesSinceSnapshot > leadBytesMax;
  }

  /**
   * True if the log is already too long, or if pausing would fill the journal or force the view to
   * be spooled, which both cost clients far more.
   */
  private get isUrgent(): boolean {
    const hasGrown = this.growth.bytesSinceSnapshot >= this.scheduler.graceBytes;
    return (
      this.outlook.isOverdue || hasGrown || this.isLosingToJournal || this.view?.isLate === true
    );
  }

  /**
   * True if, at its speed so far, the snapshot would take more than half of the journal's remaining
   * space. The other half is for its commit and the compaction. With a large state, the journal
   * fills up before each snapshot is due, so hurrying wouldn't help.
   */
  private get isLosingToJournal(): boolean {
    const { logStore, stateBytes } = this.options;
    const { bytes, roomBytes } = logStore.backlog ?? { bytes: 0, roomBytes: 0 };
    if (2 * stateBytes() >= bytes + roomBytes) return false;
    const loggedPerByte = this.growth.bytesSinceSnapshot / this.writtenBytes;
    return loggedPerByte * (stateBytes() - this.writtenBytes) > roomBytes / 2;
  }

  /**
   * Each write takes an event loop iteration, in which clients may log several MiB. With one chunk
   * per write, the journal would fill up before the snapshot could free it.
   */
  private get chunksPerWrite(): number {
    if (!this.isLosingToJournal) return 1;
    const { backlogBytesPerChunk, chunksPerWriteMax } = nodeLimits;
    const chunks = Math.floor((this.options.logStore.backlog?.bytes ?? 0) / backlogBytesPerChunk);
    return Math.max(1, Math.min(chunks, chunksPerWriteMax));
  }

  /**
   * Pauses after a chunk, to leave most of the disk and CPU time to clients. The busier the node
   * is, the longer a chunk takes, and so does the pause.
   */
  private rest(tookMs: number): Promise<void> | null {
    if (this.isUrgent) return null;
    const restMs = Math.min(nodeLimits.snapshotRestMsMax, tookMs * nodeLimits.snapshotPauseFactor);
    return new Promise((resolve) => this.options.clock.after(restMs, resolve));
  }
}
