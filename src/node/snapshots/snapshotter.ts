/**
 * Writes snapshots while the node keeps serving clients, compacts the log that they cover, and
 * sends them to followers that lag too far. It opens a copy-on-write view in one step and then
 * reads it a chunk at a time, so the event loop is never blocked (requirements 42-48).
 */

import { isCorruption } from '../../errors.js';
import type { SnapshotInfo } from '../../group/group.js';
import { limits } from '../../limits.js';
import type { Logger } from '../../log.js';
import type { Clock, LogStore, SnapshotSpool, SnapshotStore, Transport } from '../../ports.js';
import type { GroupId, LogIndex, NodeId, SnapshotMeta } from '../../raft/types.js';
import type { Keyspace } from '../../statemachine/api/keys.js';
import type { StateView } from '../../statemachine/state-machine.js';
import type { RaftDriver } from '../consensus/raft-driver.js';
import { nodeLimits } from '../limits.js';
import { SnapshotScheduler } from './snapshot-scheduler.js';
import { SnapshotSpace, type SnapshotSpaceOptions, tightBytes } from './snapshot-space.js';
import { SpooledView } from './spooled-view.js';
import type { UndoKeeper } from './undo-keeper.js';

export interface SnapshotterOptions {
  readonly groupId: GroupId;
  readonly driver: RaftDriver;
  readonly logStore: LogStore;
  readonly snapshotStore: SnapshotStore;
  readonly undo: Pick<
    UndoKeeper,
    'stage' | 'copiedBytes' | 'earliest' | 'disputedIndexes' | 'drop'
  >;
  /** Returns the total time spent applying slow entries, such as long scripts. */
  readonly slowMs: () => number;
  readonly space: SnapshotSpaceOptions['space'];
  readonly transport: Transport;
  readonly clock: Clock;
  /** Opens a view of the state at the newest applied index. */
  readonly openView: () => StateView;
  /** Returns the approximate size of such a view. */
  readonly stateBytes: () => number;
  readonly keyspace: () => Pick<Keyspace, 'workOwed' | 'maxmemory' | 'isReleased'> & {
    readonly stats: Pick<Keyspace['stats'], 'snapshotBytes' | 'allocatedBytes' | 'cowBytesTotal'>;
  };
  /** Returns the memory that a view which is opened now may take. */
  readonly cowBytesMax: () => number;
  /** Returns the number of writes that have changed a key, which never decreases. */
  readonly changes: () => number;
  /** Returns the size of the log after which a snapshot is due. */
  readonly thresholdBytes: () => number;
  /** Size of the newest snapshot in the data directory, or 0 if there is none. */
  readonly loadedBytes: number;
  /** Returns true while the log from before this start is being applied. */
  readonly isLoading: () => boolean;
  /**
   * Returns true while this node's data is known to be wrong, so its snapshots must not be sent.
   */
  readonly isWrong: () => boolean;
  /** Called if the stored snapshot is damaged. */
  readonly onDamage: (error: Error) => void;
  readonly logger: Pick<Logger, 'info'>;
  readonly onError: (what: string, error: unknown) => void;
}

/** Minimum interval between two attempts to send a snapshot to the same follower. */
const retryMs = 500;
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

/** A snapshot that stays on the disk while it is read. */
export interface OpenSnapshot {
  readonly meta: SnapshotMeta;
  /** Total size of the chunks. */
  readonly bytes: number;
  readonly chunks: HeldChunks;
}

/** A log index, and the value of `appliedBytes` at that point. */
interface Mark {
  readonly index: LogIndex;
  readonly bytes: number;
}

export class Snapshotter {
  /** The total size of the entries applied since this process started. */
  private appliedBytes = 0;
  /** Samples of `appliedBytes` by log index, for converting a size of the log into an index. */
  private marks: Mark[] = [];
  /** The part of the log since the last snapshot that consists of large values. */
  private longValueBytes = 0;
  private bytesAtSnapshot = 0;
  /** Where the stored log begins, in terms of `appliedBytes`, if its tail has the usual size. */
  private bytesAtLogStart: number;
  private slowMsAtSnapshot = 0;
  /** The total size of the undo copies that had been written when the last snapshot began. */
  private copiedAtSnapshot = 0;
  private lastSnapshotBytes: number;
  /**
   * The keyspace's part of the last snapshot, or its whole size if this process didn't write it.
   */
  private lastKeyspaceBytes: number;
  private saving = false;
  /**
   * True if the snapshot in progress will compact all the log that it covers, without keeping a
   * tail.
   */
  private replacesLog = false;
  /** The log store can't give back disk space while it has this entry, so no tail includes it. */
  private blockingIndex: LogIndex = 0;
  /** The earliest time at which the log store may ask for another snapshot. */
  private nextUnblockMs = Number.NEGATIVE_INFINITY;
  /** The number of backups and consistency checks that are postponing automatic snapshots. */
  reservations = 0;
  /** Size of the chunks of the snapshot in progress so far. */
  private writtenBytes = 0;
  /** An overdue snapshot doesn't pause. */
  private isOverdue = false;
  private view: SpooledView | null = null;
  private saved: Promise<void> = Promise.resolve();
  private readonly sendingTo = new Set<NodeId>();
  /** For each follower that was sent a snapshot, a mark from the start of that transfer. */
  private readonly holds = new Map<NodeId, Mark>();
  /** Index of the newest snapshot that was received from a leader. */
  private receivedIndex: LogIndex = 0;
  private stopped = false;
  private snapshotsTaken = 0;
  private changesAtSnapshot = 0;
  private lastAtMs: number | null = null;
  private lastMs = -1;
  private lastFailed = false;
  private savingSinceMs = 0;
  private readonly scheduler: SnapshotScheduler;
  private readonly space: SnapshotSpace;
  /** The expected size of the snapshot in progress. */
  private expectedBytes = 0;
  /** True if the disk is short of space, so that this snapshot keeps no tail. */
  private dropsTail = false;
  /** What would be free after the snapshot in progress, without a tail or any further entries. */
  private freeAfterBytes = Number.POSITIVE_INFINITY;
  private spaceDueMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly options: SnapshotterOptions) {
    const { clock, stateBytes, loadedBytes } = options;
    this.lastSnapshotBytes = loadedBytes;
    this.lastKeyspaceBytes = loadedBytes;
    this.bytesAtLogStart = loadedBytes > 0 ? -nodeLimits.logTailBytes : 0;
    this.space = new SnapshotSpace({ ...options, snapshotBytes: () => this.nextSnapshotBytes });
    this.scheduler = new SnapshotScheduler({
      clock,
      logBytes: () =>
        options.isLoading() ? 0 : Math.max(this.weightedLogBytes, this.slowLogBytes),
      due: () => this.due,
      membersAhead: () => this.membersAhead(),
      stateBytes,
      hasShrunk: () => this.hasShrunk,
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
    this.blockingIndex = through;
    if (this.saving || this.isReserved || clock.monotonicMs() < this.nextUnblockMs) return;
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
    if (this.saving || isLoading() || keyspace().isReleased) return;
    if (this.isReserved && !this.space.isLastChance) return;
    if (!this.space.isDue(this.storedBytes)) return;
    if (this.lastFailed && clock.monotonicMs() < this.spaceDueMs) return;
    this.spaceDueMs = clock.monotonicMs() + spaceRetryMs;
    void this.start();
  }

  /** The size of the last snapshot and the log, which a new snapshot would replace. */
  private get storedBytes(): number {
    return this.lastSnapshotBytes + this.appliedBytes - this.bytesAtLogStart;
  }

  /**
   * How much more may be logged during the snapshot in progress, if the next one is still to fit.
   * It is infinity while none is being written.
   */
  get bytesBeforeNext(): number {
    if (!this.saving) return Number.POSITIVE_INFINITY;
    const loggedBytes = this.appliedBytes - this.bytesAtSnapshot;
    return this.freeAfterBytes - loggedBytes - this.nextSnapshotBytes;
  }

  /** What the snapshot in progress has yet to write, or null if there is none. */
  get unsavedBytes(): number | null {
    return this.saving ? Math.max(0, this.expectedBytes - this.writtenBytes) : null;
  }

  /** Assumes that the state other than the keys is as large as in the last snapshot. */
  private get nextSnapshotBytes(): number {
    const otherBytes = Math.max(0, this.lastSnapshotBytes - this.lastKeyspaceBytes);
    const { keyspace, stateBytes } = this.options;
    return Math.max(stateBytes(), keyspace().stats.snapshotBytes + otherBytes);
  }

  /** Returns the snapshot statistics for INFO persistence. */
  info(): SnapshotInfo {
    return {
      lastAtMs: this.lastAtMs,
      lastMs: this.lastMs,
      currentMs: this.saving ? this.options.clock.monotonicMs() - this.savingSinceMs : -1,
      taken: this.snapshotsTaken,
      changes: this.options.changes() - this.changesAtSnapshot,
      failed: this.lastFailed,
      disputedIndexes: this.options.undo.disputedIndexes,
      earliest: this.options.undo.earliest,
      // Very large entries would stay in the journal until a snapshot covers them.
      isOvertaken: this.saving && this.appliedBytes - this.bytesAtSnapshot > this.leadBytesMax,
    };
  }

  /** Returns whether applying an entry would let the snapshot in progress take too much memory. */
  holdsEntry(entryBytes: number): boolean {
    return this.view?.holdsEntry(entryBytes) ?? false;
  }

  /** How many bytes may be logged during the snapshot in progress before it `isOvertaken`. */
  private get leadBytesMax(): number {
    const { maxmemory } = this.options.keyspace();
    if (maxmemory === 0) return Number.POSITIVE_INFINITY;
    const doneBytes = this.writtenBytes + this.options.undo.copiedBytes - this.copiedAtSnapshot;
    return Math.max(maxmemory / 2, this.due) + doneBytes * nodeLimits.snapshotLeadShare;
  }

  /**
   * Counts an applied entry and starts a snapshot if one is due. Starts none while the log is being
   * loaded, because the next start would have to apply the entries after it again.
   */
  applied(index: LogIndex, bytes: number, hasLongValues: boolean): void {
    this.appliedBytes += bytes;
    // Entries that are too large to move get no discount, because they stay in the journal until a
    // snapshot covers them.
    if (hasLongValues && bytes <= limits.movedEntryBytesMax) this.longValueBytes += bytes;
    const last = this.marks[this.marks.length - 1];
    if (last === undefined || this.appliedBytes - last.bytes >= nodeLimits.logMarkBytes) {
      this.marks.push({ index, bytes: this.appliedBytes });
    }
    if (this.saving) this.view?.check();
    else this.scheduler.logGrew();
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
    this.lastSnapshotBytes = bytes;
    this.lastKeyspaceBytes = bytes;
    this.bytesAtLogStart = this.appliedBytes;
    this.resetCounts();
    this.changesAtSnapshot = this.options.changes();
  }

  private resetCounts(): void {
    this.bytesAtSnapshot = this.appliedBytes;
    this.longValueBytes = 0;
    this.slowMsAtSnapshot = this.options.slowMs();
    this.copiedAtSnapshot = this.options.undo.copiedBytes;
  }

  /** The larger of `thresholdBytes` and half the size of the last snapshot. */
  private get due(): number {
    return Math.max(this.options.thresholdBytes(), this.lastSnapshotBytes / 2);
  }

  /**
   * The log's size since the last snapshot. Large values count less, because they replay quickly.
   */
  private get weightedLogBytes(): number {
    const { longValueWeight, uncountedLogBytesMax } = nodeLimits;
    const uncountedMax = Math.min(2 * this.lastSnapshotBytes, uncountedLogBytesMax);
    const uncounted = Math.min(uncountedMax, this.longValueBytes * (1 - longValueWeight));
    return this.appliedBytes - this.bytesAtSnapshot - uncounted;
  }

  /**
   * Converts the time of slow entries since the last snapshot into an equivalent log size, which
   * reaches `due` when that time calls for a snapshot.
   */
  private get slowLogBytes(): number {
    const { slowMs, stateBytes } = this.options;
    const ms = slowMs() - this.slowMsAtSnapshot;
    if (ms < nodeLimits.slowLogMsMin) return 0;
    const dueMs = Math.max(nodeLimits.slowLogMsMin, stateBytes() / nodeLimits.slowLogBytesPerMs);
    return this.due * (ms / dueMs);
  }

  /**
   * True while reservations postpone snapshots. That is limited, so that the log can't fill the
   * disk.
   */
  private get isReserved(): boolean {
    return this.reservations > 0 && this.weightedLogBytes < nodeLimits.reservedLogFactor * this.due;
  }

  /**
   * True if the last snapshot is far larger than a new one would be. It waits until the keyspace
   * has finished its background work (`workOwed`), such as eviction and compaction.
   */
  private get hasShrunk(): boolean {
    if (this.options.driver.core.lastApplied < this.receivedIndex) return false;
    const {
      stats: { snapshotBytes },
      workOwed,
    } = this.options.keyspace();
    const savedBytes = this.lastKeyspaceBytes - snapshotBytes;
    return !workOwed && savedBytes > Math.max(snapshotBytes / 2, nodeLimits.shrunkSnapshotBytesMin);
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
    if (this.saving || this.stopped) return null;
    return this.start().then(() => !this.lastFailed && !this.stopped);
  }

  /**
   * Opens a snapshot that includes everything that was applied before the call, and writes one if
   * necessary. Returns null if that fails. Call `return` on its chunks if they are not read to the
   * end.
   */
  async open(): Promise<OpenSnapshot | null> {
    const { driver, snapshotStore, clock } = this.options;
    const index = driver.core.lastApplied;
    while (!this.stopped && !this.options.isWrong()) {
      const meta = await snapshotStore.latest();
      if (meta !== null && meta.lastIncludedIndex >= index) return this.read(meta);
      const taken = this.takeNow();
      if (taken !== null && !(await taken)) return null;
      if (taken !== null) continue;
      // The snapshot in progress may have begun before the last entries were applied.
      await new Promise<void>((resolve) => clock.nextIteration(resolve));
      await this.saved;
    }
    return null;
  }

  /** Like takeNow(), but none of the log before the snapshot stays on the disk. */
  async replaceFiles(): Promise<boolean> {
    const taken = this.takeNow();
    this.replacesLog = taken !== null;
    const isSaved = await taken;
    this.replacesLog = false;
    return isSaved === true;
  }

  dropUndo(): Promise<boolean> {
    return this.options.undo.drop();
  }

  get isSaving(): boolean {
    return this.saving;
  }

  /**
   * Like open(), but resolves as soon as the snapshot's index is chosen, so that entries applied
   * afterward aren't included. Resolves to null if another snapshot is in progress.
   */
  async fix(): Promise<{ readonly opened: Promise<OpenSnapshot | null> } | null> {
    const { driver, clock } = this.options;
    const { snapshotIndex, lastApplied } = driver.core.status();
    if (snapshotIndex >= lastApplied) return { opened: this.openAt(snapshotIndex) };
    const taken = this.takeNow();
    if (taken === null) return null;
    // This runs directly after start() has opened the view.
    const index = await new Promise<LogIndex>((resolve) =>
      clock.endOfIteration(() => resolve(driver.snapshotMeta().lastIncludedIndex)),
    );
    return { opened: taken.then((isSaved) => (isSaved ? this.openAt(index) : null)) };
  }

  /** Returns null if another snapshot has replaced the one at this index. */
  private async openAt(index: LogIndex): Promise<OpenSnapshot | null> {
    const meta = await this.options.snapshotStore.latest();
    return meta?.lastIncludedIndex === index ? this.read(meta) : null;
  }

  private async read(meta: SnapshotMeta): Promise<OpenSnapshot> {
    const { snapshotStore } = this.options;
    const chunks = new HeldChunks(this.passOn(meta));
    return { meta, bytes: await snapshotStore.byteLength(meta), chunks };
  }

  /** Reads a stored snapshot for another node or for a backup. */
  private async *passOn(meta: SnapshotMeta): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of this.options.snapshotStore.read(meta)) {
        if (this.options.isWrong())
          throw new Error("this node's data needs repair: use another node");
        yield chunk;
      }
    } catch (error) {
      if (!isCorruption(error)) throw error;
      this.options.onDamage(error);
      throw new Error('the snapshot is damaged, and is being replaced: try again', {
        cause: error,
      });
    }
  }

  /** Resolves when the snapshot is written or has failed. */
  private start(isOverdue = false): Promise<void> {
    if (this.saving || this.stopped) return this.saved;
    this.saving = true;
    this.writtenBytes = 0;
    this.expectedBytes = this.nextSnapshotBytes;
    this.dropsTail = this.space.isTight;
    this.freeAfterBytes = this.space.leftBytes + this.storedBytes;
    this.isOverdue = isOverdue || this.dropsTail;
    this.savingSinceMs = this.options.clock.monotonicMs();
    this.resetCounts();
    // Waits for the end of this iteration, so that the view has the state of exactly one index.
    return new Promise((resolve) => {
      this.options.clock.endOfIteration(() => {
        if (!this.stopped) this.saved = this.saveOrReport();
        resolve(this.saved);
      });
    });
  }

  private async saveOrReport(): Promise<void> {
    try {
      await this.save();
    } catch (error) {
      this.lastFailed = true;
      this.options.onError('a snapshot could not be saved', error);
    } finally {
      this.saving = false;
    }
  }

  private async save(): Promise<void> {
    const { driver, undo, clock, snapshotStore } = this.options;
    const meta = driver.snapshotMeta();
    const isOutdated = () => meta.lastIncludedIndex < this.receivedIndex;
    if (isOutdated()) return this.succeeded();
    const view = this.openView();
    this.view = view;
    const changes = this.options.changes();
    const keyspaceBytes = this.options.keyspace().stats.snapshotBytes;
    let compacted: Promise<void> | null = null;
    try {
      const { stateBytes } = this.options;
      const writer = await undo.stage(meta, stateBytes());
      try {
        for await (const chunk of view.chunks()) {
          if (this.stopped) return await writer.abort();
          if (isOutdated()) {
            await writer.abort();
            return this.succeeded();
          }
          this.writtenBytes += chunk.length;
          const fromMs = clock.monotonicMs();
          await writer.write(chunk, this.chunksPerWrite);
          await this.rest(clock.monotonicMs() - fromMs);
        }
        this.view = null;
        await writer.commit({ keepsOlder: true });
      } catch (error) {
        await writer.abort();
        throw error;
      }
      this.lastSnapshotBytes = this.writtenBytes;
      this.lastKeyspaceBytes = keyspaceBytes;
      this.changesAtSnapshot = changes;
      this.succeeded();
      // Releasing the view and deleting the old snapshot can each take seconds on a busy node, so
      // the compaction, which frees the journal, waits for neither.
      compacted = this.compact(meta).finally(() => snapshotStore.removeOld?.());
      // Prevent an unhandled rejection while the view is being closed.
      compacted.catch(() => {});
    } finally {
      this.view = null;
      await view.close().finally(() => compacted);
    }
  }

  private openView(): SpooledView {
    const { keyspace, snapshotStore, openView, onError } = this.options;
    const { allocatedBytes } = keyspace().stats;
    return this.limitViewMemory(openView(), () =>
      snapshotStore.openSpool(allocatedBytes).catch((error: unknown) => {
        onError("can't use a temporary file for the snapshot, so it will use more memory", error);
        return null;
      }),
    );
  }

  /** Keeps a view that has just been opened within the memory plan. */
  limitViewMemory(view: StateView, openSpool: () => Promise<SnapshotSpool | null>): SpooledView {
    const { keyspace, clock } = this.options;
    const { snapshotBytes, cowBytesTotal } = keyspace().stats;
    const { appliedBytes } = this;
    return new SpooledView({
      view,
      clock,
      openSpool,
      // The view keeps large values alive without copying them, so only the log's growth shows that
      // they are being replaced.
      changedBytes: () =>
        Math.max(keyspace().stats.cowBytesTotal - cowBytesTotal, this.appliedBytes - appliedBytes),
      changedBytesMax: Math.min(this.options.cowBytesMax(), nodeLimits.viewChangedBytesMax),
      viewBytes: snapshotBytes,
    });
  }

  private succeeded(): void {
    this.snapshotsTaken++;
    this.lastFailed = false;
    this.lastAtMs = this.options.clock.wallMs();
    this.lastMs = this.options.clock.monotonicMs() - this.savingSinceMs;
  }

  /**
   * True if the log is already too long, or if pausing would fill the journal or force the view to
   * be spooled, which both cost clients far more.
   */
  private get isUrgent(): boolean {
    const hasGrown = this.appliedBytes - this.bytesAtSnapshot >= this.scheduler.graceBytes;
    return this.isOverdue || hasGrown || this.isLosingToJournal || this.view?.isLate === true;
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
    const loggedPerByte = (this.appliedBytes - this.bytesAtSnapshot) / this.writtenBytes;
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
    if (this.stopped || this.isUrgent) return null;
    const restMs = Math.min(nodeLimits.snapshotRestMsMax, tookMs * nodeLimits.snapshotPauseFactor);
    return new Promise((resolve) => this.options.clock.after(restMs, resolve));
  }

  /**
   * Compacts the log but keeps its newest part, so that a short disconnection of a follower does
   * not require a snapshot.
   */
  private async compact(meta: SnapshotMeta): Promise<void> {
    const { driver, logStore } = this.options;
    if (this.stopped) return;
    this.dropsTail ||= this.bytesBeforeNext < nodeLimits.logTailBytes + tightBytes;
    const tailStart = this.dropsTail
      ? meta.lastIncludedIndex
      : Math.max(this.tailStart(), this.blockingIndex);
    const kept = this.replacesLog ? [] : [tailStart, this.heldFrom()];
    const through = Math.min(meta.lastIncludedIndex, ...kept);
    const hasTail = !this.replacesLog && !this.dropsTail;
    await logStore.compact(through, meta);
    this.bytesAtLogStart = this.bytesAtSnapshot - (hasTail ? nodeLimits.logTailBytes : 0);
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
    const isLarge = this.lastSnapshotBytes >= largeSnapshotBytesMin;
    const longest = this.indexBefore(logTailBytes + (isLarge ? this.lastSnapshotBytes : 0));
    this.marks = this.marks.filter(({ index }) => index >= longest);
    const needed = this.options.driver.core
      .status()
      .peers.filter(({ matchIndex }) => matchIndex === 0 || matchIndex > longest)
      .map(({ matchIndex }) => Math.max(longest, matchIndex - 1));
    return Math.min(this.indexBefore(logTailBytes), ...needed);
  }

  /** Returns an index after which at least this much of the log was applied, or 0. */
  private indexBefore(bytes: number): LogIndex {
    return this.marks.filter((mark) => mark.bytes <= this.appliedBytes - bytes).at(-1)?.index ?? 0;
  }

  /**
   * Returns the index from which the log must be kept for followers that were sent a snapshot.
   * Otherwise a slow follower would need one snapshot after another (requirement 48). Disconnected
   * followers do not count, and the size is limited.
   */
  private heldFrom(): LogIndex {
    const status = this.options.driver.core.status();
    const { logHeldBytesMin, logHeldSnapshots } = nodeLimits;
    const heldBytesMax = Math.max(logHeldBytesMin, logHeldSnapshots * this.lastSnapshotBytes);
    let from = Number.POSITIVE_INFINITY;
    for (const [to, hold] of this.holds) {
      const peer = status.peers.find(({ id }) => id === to);
      const reached = Math.max(hold.index, peer?.matchIndex ?? 0);
      const hasCaughtUp = reached >= status.commitIndex && !this.sendingTo.has(to);
      const overdue = this.appliedBytes - hold.bytes > heldBytesMax;
      if (hasCaughtUp || overdue || peer?.recentlyActive !== true) this.holds.delete(to);
      // The term of the follower's last entry is needed too.
      else from = Math.min(from, reached - 1);
    }
    return from;
  }

  /** Sends the newest snapshot to a follower. */
  send(to: NodeId): void {
    if (this.sendingTo.has(to) || this.stopped) return;
    this.sendingTo.add(to);
    this.stream(to)
      .catch((error: unknown) => {
        this.options.onError(`the snapshot could not be sent to ${to}`, error);
        return null;
      })
      .then((meta) => {
        // Waits after a failure, or every heartbeat answer of a follower that refuses snapshots
        // would start another transfer.
        if (meta === null) this.options.clock.after(retryMs, () => this.sent(to, null));
        else this.sent(to, meta);
      });
  }

  private sent(to: NodeId, meta: SnapshotMeta | null): void {
    this.sendingTo.delete(to);
    this.options.driver.act((core) => core.snapshotSent(to, meta !== null, meta));
  }

  private async stream(to: NodeId): Promise<SnapshotMeta | null> {
    const { snapshotStore, transport, driver, groupId, clock, logger } = this.options;
    const meta = await snapshotStore.latest();
    if (meta === null || this.options.isWrong()) return null;
    this.holds.set(to, { index: meta.lastIncludedIndex, bytes: this.appliedBytes });
    const about = { to, index: meta.lastIncludedIndex, bytes: this.lastSnapshotBytes };
    const fromMs = clock.monotonicMs();
    await transport.sendSnapshot(to, groupId, driver.core.term, meta, this.passOn(meta));
    const ms = Math.round(clock.monotonicMs() - fromMs);
    logger.info(
      { ...about, ms },
      'sent a snapshot to a node that needed entries that are no longer in the log',
    );
    return meta;
  }
}

/**
 * The chunks of a stored snapshot. Reading begins at once, because the store may delete a snapshot
 * that is not being read.
 */
export class HeldChunks implements AsyncIterableIterator<Uint8Array, void, void> {
  private readonly chunks: AsyncIterator<Uint8Array, void, void>;
  private first: Promise<IteratorResult<Uint8Array, void>> | null;

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.chunks = chunks[Symbol.asyncIterator]();
    this.first = this.chunks.next();
    // The reader gets the error, if there is one.
    this.first.catch(() => {});
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<Uint8Array, void>> {
    const { first } = this;
    this.first = null;
    return first ?? this.chunks.next();
  }

  async return(): Promise<IteratorResult<Uint8Array, void>> {
    await this.chunks.return?.();
    return { done: true, value: undefined };
  }
}
