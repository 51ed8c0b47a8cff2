/**
 * Decides when a snapshot begins: when the log has grown, the disk needs the space, or someone asks
 * for one. It then has it written (snapshot-in-progress.ts) and the log compacted.
 */

import type { SnapshotInfo } from '../../group/group-report.js';
import type { LogIndex, NodeId } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';
import { type Kept, LogCompactor } from './log-compactor.js';
import { LogGrowth } from './log-growth.js';
import { SnapshotInProgress } from './snapshot-in-progress.js';
import type { SnapshotOptions } from './snapshot-options.js';
import { SnapshotScheduler } from './snapshot-scheduler.js';
import { SnapshotSender } from './snapshot-sender.js';
import { SnapshotSpace } from './snapshot-space.js';
import { StoredSnapshots } from './stored-snapshots.js';
import { ViewLimiter } from './view-limiter.js';

/** Minimum interval between attempts at a snapshot that would free the disk, if they fail. */
const spaceRetryMs = 1000;
export const noSnapshots: SnapshotInfo = {
  lastAtMs: null,
  lastMs: -1,
  currentMs: -1,
  taken: 0,
  changes: 0,
  failed: false,
  isOvertaken: false,
  earliest: null,
  disputedIndexes: [],
};

export class Snapshotter {
  /** Consistency checks use it too, because their views share the memory for snapshots. */
  readonly viewLimiter: ViewLimiter;
  private readonly growth: LogGrowth;
  private readonly sender: SnapshotSender;
  private readonly compactor: LogCompactor;
  private readonly scheduler: SnapshotScheduler;
  private readonly space: SnapshotSpace;
  private current: SnapshotInProgress | null = null;
  /** See untilSaved(). */
  private saved: Promise<void> = Promise.resolve();
  /** True if `current` will compact all the log that it covers. */
  private replacesLog = false;
  private history: Pick<SnapshotInfo, 'lastAtMs' | 'lastMs' | 'taken' | 'failed'> = noSnapshots;
  private changesAtSnapshot = 0;
  /** The earliest times at which the log store and a full disk may cause another snapshot. */
  private nextUnblockMs = Number.NEGATIVE_INFINITY;
  private spaceDueMs = Number.NEGATIVE_INFINITY;
  /** Index of the newest snapshot that was received from a leader. */
  private receivedIndex: LogIndex = 0;
  /** The number of reserve() calls that have not ended yet. */
  private reservations = 0;
  private stopped = false;

  constructor(private readonly options: SnapshotOptions) {
    const { clock, stateBytes, driver, isLoading } = options;
    const growth = new LogGrowth(options);
    this.growth = growth;
    this.viewLimiter = new ViewLimiter(options, growth);
    this.sender = new SnapshotSender(options, growth, new StoredSnapshots(options));
    this.compactor = new LogCompactor(options, growth, this.sender);
    this.space = new SnapshotSpace({ ...options, snapshotBytes: () => growth.nextSnapshotBytes });
    this.scheduler = new SnapshotScheduler({
      clock,
      logBytes: () => (isLoading() ? 0 : Math.max(growth.weightedLogBytes, growth.slowLogBytes)),
      due: () => growth.due,
      membersAhead: () => this.membersAhead(),
      stateBytes,
      hasShrunk: () => driver.core.lastApplied >= this.receivedIndex && growth.hasShrunk,
      begin: (isOverdue) => void (this.isReserved || this.start(isOverdue)),
    });
    options.logStore.onSpaceBlocked?.((through) => this.unblockSpace(through));
  }

  /**
   * Takes a snapshot that compacts the log through this entry. Such snapshots are spaced like those
   * of a quiet node, in case they fail or more entries like it keep coming.
   */
  private unblockSpace(through: LogIndex): void {
    const { clock, driver, isLoading, stateBytes } = this.options;
    if (isLoading() || driver.core.lastApplied < through) return;
    this.compactor.blockingIndex = through;
    if (this.isSaving || this.isReserved || clock.monotonicMs() < this.nextUnblockMs) return;
    const { quietCheckMs, quietSnapshotBytesPerMs } = nodeLimits;
    const pauseMs = Math.max(quietCheckMs, stateBytes() / quietSnapshotBytesPerMs);
    this.nextUnblockMs = clock.monotonicMs() + pauseMs;
    void this.start();
  }

  /** Resolves when no snapshot is being written any more. */
  stop(): Promise<void> {
    this.stopped = true;
    this.scheduler.stop();
    return this.saved;
  }

  /** Takes a snapshot early if the disk needs the space. Call it after each measurement. */
  checkSpace(): void {
    const { clock, isLoading, keyspace } = this.options;
    if (this.isSaving || isLoading() || keyspace().isReleased) return;
    if (this.isReserved && !this.space.isLastChance) return;
    if (!this.space.isDue(this.compactor.storedBytes)) return;
    if (this.history.failed && clock.monotonicMs() < this.spaceDueMs) return;
    this.spaceDueMs = clock.monotonicMs() + spaceRetryMs;
    void this.start();
  }

  /** See SnapshotInProgress. It is infinity while no snapshot is being written. */
  get bytesBeforeNext(): number {
    return this.current?.bytesBeforeNext ?? Number.POSITIVE_INFINITY;
  }

  /** What the snapshot in progress has yet to write, or null if there is none. */
  get unsavedBytes(): number | null {
    return this.current?.unsavedBytes ?? null;
  }

  /** Returns the snapshot statistics for INFO persistence. */
  info(): SnapshotInfo {
    const { clock, changes, undo } = this.options;
    return {
      ...this.history,
      currentMs: this.current === null ? -1 : clock.monotonicMs() - this.current.sinceMs,
      changes: changes() - this.changesAtSnapshot,
      disputedIndexes: undo.disputedIndexes,
      earliest: undo.earliest,
      isOvertaken: this.current?.isOvertaken ?? false,
    };
  }

  /** Returns true if applying the entry now would make the current snapshot's view too large. */
  mustDelayEntry(entryBytes: number): boolean {
    return this.current?.view?.mustDelayEntry(entryBytes) ?? false;
  }

  /**
   * Counts an applied entry and starts a snapshot if one is due. Starts none while the log is being
   * loaded, because the next start would have to apply the entries after it again.
   */
  applied(index: LogIndex, bytes: number, hasLongValues: boolean): void {
    this.growth.add(bytes, hasLongValues);
    this.compactor.applied(index);
    if (this.current === null) this.scheduler.logGrew();
    else this.current.view?.check();
  }

  /**
   * Called when a received snapshot is durable. Any snapshot of the old state is abandoned, because
   * it would keep that state in memory. Resolves when none is being written.
   */
  received(index: LogIndex): Promise<void> {
    this.receivedIndex = index;
    return this.saved;
  }

  /** Called when a received snapshot of this size has replaced the state and the log. */
  installed(bytes: number): void {
    this.growth.snapshotStored(bytes, bytes);
    this.compactor.logReplaced();
    this.growth.restart();
    this.changesAtSnapshot = this.options.changes();
  }

  /** Sends the newest snapshot to a follower. */
  send(to: NodeId): void {
    if (!this.stopped) this.sender.send(to);
  }

  /**
   * Postpones automatic snapshots, so that a backup or a consistency check can open a view without
   * waiting for one. Call the result exactly once to end the reservation.
   */
  reserve(): () => void {
    this.reservations++;
    return () => void this.reservations--;
  }

  /** Reservations only postpone snapshots up to a limit, so that the log can't fill the disk. */
  private get isReserved(): boolean {
    const { growth } = this;
    return (
      this.reservations > 0 && growth.weightedLogBytes < nodeLimits.reservedLogFactor * growth.due
    );
  }

  /** Returns the number of members that take their turn to write a snapshot before this node. */
  private membersAhead(): number {
    const { core } = this.options.driver;
    return core.configuration.members.filter(({ id }) => id < core.id).length;
  }

  /**
   * Takes a snapshot immediately, at a client's request. Resolves to true when it is durable.
   * Returns null if another one is in progress.
   */
  takeNow(): Promise<boolean> | null {
    if (this.isSaving || this.stopped) return null;
    return this.start().then(() => !this.history.failed && !this.stopped);
  }

  /** Like takeNow(), but none of the log before the snapshot stays on the disk. */
  async replaceFiles(): Promise<boolean> {
    const taken = this.takeNow();
    this.replacesLog = taken !== null;
    const isSaved = await taken;
    this.replacesLog = false;
    return isSaved === true;
  }

  get isSaving(): boolean {
    return this.current !== null;
  }

  get isStopped(): boolean {
    return this.stopped;
  }

  /** Resolves when the newest snapshot that has opened its view is written or has failed. */
  untilSaved(): Promise<void> {
    return this.saved;
  }

  /** Resolves when the snapshot is written or has failed. */
  private start(isOverdue = false): Promise<void> {
    if (this.isSaving || this.stopped) return this.saved;
    const { isTight, leftBytes } = this.space;
    const freeAfterBytes = leftBytes + this.compactor.storedBytes;
    const outlook = { isOverdue: isOverdue || isTight, isTight, freeAfterBytes };
    const current = new SnapshotInProgress(this.options, this.growth, this.scheduler, outlook);
    this.current = current;
    this.growth.restart();
    // Waits for the end of this iteration, so that the view has the state of exactly one index.
    return new Promise((resolve) => {
      this.options.clock.endOfIteration(() => {
        if (!this.stopped) this.saved = this.saveOrReport(current);
        resolve(this.saved);
      });
    });
  }

  private async saveOrReport(current: SnapshotInProgress): Promise<void> {
    try {
      await this.save(current);
    } catch (error) {
      this.history = { ...this.history, failed: true };
      this.options.onError('a snapshot could not be saved', error);
    } finally {
      this.current = null;
    }
  }

  private async save(current: SnapshotInProgress): Promise<void> {
    const { driver, snapshotStore } = this.options;
    const meta = driver.snapshotMeta();
    const isWanted = () => meta.lastIncludedIndex >= this.receivedIndex;
    if (!isWanted()) return this.succeeded(current);
    const view = this.viewLimiter.openSnapshotView();
    const changes = this.options.changes();
    const keyspaceBytes = this.options.keyspace().stats.snapshotBytes;
    let compacted: Promise<void> | null = null;
    try {
      const isWritten = await current.write(meta, view, isWanted, () => this.stopped);
      // A received snapshot has made this one unnecessary, unless the node is stopping.
      if (!isWritten) return this.stopped ? undefined : this.succeeded(current);
      this.growth.snapshotStored(current.writtenBytes, keyspaceBytes);
      this.changesAtSnapshot = changes;
      this.succeeded(current);
      // Releasing the view and deleting the old snapshot can each take seconds on a busy node, so
      // the compaction, which frees the journal, waits for neither.
      const compaction = this.stopped
        ? Promise.resolve()
        : this.compactor.compact(meta, this.keptAfter(current));
      compacted = compaction.finally(() => snapshotStore.removeOld?.());
      // Prevent an unhandled rejection while the view is being closed.
      compacted.catch(() => {});
    } finally {
      await view.close().finally(() => compacted);
    }
  }

  private keptAfter({ leavesSpaceForTail }: SnapshotInProgress): Kept {
    if (this.replacesLog) return 'nothing';
    return leavesSpaceForTail ? 'tail' : 'held entries';
  }

  private succeeded({ sinceMs }: SnapshotInProgress): void {
    const { clock } = this.options;
    const [lastAtMs, lastMs] = [clock.wallMs(), clock.monotonicMs() - sinceMs];
    this.history = { lastAtMs, lastMs, taken: this.history.taken + 1, failed: false };
  }
}
