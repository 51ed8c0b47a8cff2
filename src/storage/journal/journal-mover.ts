/**
 * Keeps space free in the journal, by moving its oldest entries to LevelDB or by making it longer.
 *
 * With the `leveldb` layout, entries normally move in batches soon after they are written. With
 * `files`, they only move when the journal is nearly full. Under sustained heavy load, both layouts
 * *hold* entries in a temporarily extended journal, because the next snapshot will probably replace
 * them. Once the load is light or the disk needs the space, the backlog drains and the file
 * shrinks.
 */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { assert, assertFollows } from '../../errors.js';
import { limits } from '../../limits.js';
import type { LogBacklog } from '../../ports.js';
import type { Entry, LogIndex } from '../../raft/types.js';
import { diskSpace } from '../files.js';
import type { LevelDbLogStore } from '../leveldb/leveldb-log-store.js';
import { storageLimits } from '../limits.js';
import type { Journal } from './journal.js';
import { blockBytes, journalRecordBytes } from './journal-record.js';
import {
  borrowableBytes,
  borrowableForOversized,
  hasSpaceToDrain,
  type Space,
} from './journal-space.js';
import { RecentEntries } from './recent-entries.js';
import { WriteLoad } from './write-load.js';

export interface JournalMoverOptions {
  readonly journal: Journal;
  readonly journalFile: string;
  readonly log: Pick<LevelDbLogStore, 'last' | 'add' | 'addFlushed'>;
  /** True with the `leveldb` layout, where the journal is normally just a buffer. */
  readonly isBuffer: boolean;
  /** Whether batches may skip their sync, and be flushed to tables together. */
  readonly mayFlush: boolean;
  /** The disk space that the rest of the node may need. */
  readonly reservedBytes: () => number;
  /** The size that the log can reach before a snapshot shortens it. */
  readonly expectedBytes: () => number;
  /** The number of nodes that divide the disk among them. */
  readonly nodesOnDisk: () => number;
  /** Called once per period while only a compaction through this entry can finish a drain. */
  readonly onDrainBlocked: (through: LogIndex) => void;
  /** Runs work after all earlier operations on LevelDB. If it fails, the store has failed. */
  readonly inTurn: <T>(work: () => Promise<T>) => Promise<T>;
  readonly hasFailed: () => boolean;
  readonly fail: (error: unknown) => void;
}

/** With `files`, the journal grows once this share of it is in use. */
const growsFrom = 1 / 2;
/** If it can't grow, entries move to LevelDB from this share on, until it's back at `growsFrom`. */
const movesFrom = 3 / 4;
/** Number of batches that one flush makes durable. */
const flushedBatches = 4;
/**
 * A journal that holds entries is this much longer than their peak size, because snapshots don't
 * come at even intervals. It may also exceed its share of the disk by this factor before it drains.
 */
const slack = 5 / 4;
/** Oversized records may multiply by this factor between one snapshot and the next. */
const oversizedGrowth = 4;

/** `draining` lasts from the end of `holding` until the file has its normal length again. */
type Mode = 'normal' | 'holding' | 'draining';

export class JournalMover {
  private readonly journal: Journal;
  private readonly recent = new RecentEntries();
  /** The first entry of the move in progress, if that uses the bytes of `recent`. */
  private borrowedFrom: LogIndex = Number.POSITIVE_INFINITY;
  /** The buffer into which a backlog is read, one batch after another. */
  private backlogMemory: Buffer | null = null;
  /** The move or growth in progress in the background. */
  private makingRoom: Promise<void> | null = null;
  /** Starts the move of entries that are too few for a batch. */
  private moveTimer: NodeJS.Timeout | null = null;
  /** The entries up to this one have waited long enough for a batch. */
  private overdueThrough: LogIndex = 0;
  private load = new WriteLoad(false);
  private periodTimer: NodeJS.Timeout | null = null;
  private checkingSpace: Promise<void> | null = null;
  private mode: Mode = 'normal';
  /** The length that the disk had space for at the last check. */
  private lengthMax = 0;
  private isRunning = false;

  constructor(private readonly options: JournalMoverOptions) {
    this.journal = options.journal;
  }

  /**
   * Entries that aren't in `recent` are read back from the journal, so their memory isn't needed.
   */
  get copiedThrough(): LogIndex {
    return Math.min(this.recent.first, this.borrowedFrom) - 1;
  }

  get backlog(): LogBacklog | null {
    if (this.mode !== 'holding') return null;
    const { keptBytes, roomBytes, isStraight, size } = this.journal;
    // A ring that has wrapped can't be extended.
    const extensibleBytes = isStraight ? Math.max(0, this.lengthMax - size.length) : 0;
    return { bytes: keptBytes, roomBytes: roomBytes + extensibleBytes };
  }

  /** Moves what the last process left behind, or holds it for now if that would delay the start. */
  async start(): Promise<void> {
    if (this.journal.size.isHeld) {
      this.enter('holding');
      // Assume that the load is heavy until it has been measured.
      this.load = new WriteLoad(true);
    } else {
      while (this.options.isBuffer && !this.beginsTooLong && (await this.move()));
      // The last process may have died in a drain, leaving a few records far beyond the normal end.
      const { size, keptBytes } = this.journal;
      if (size.isExtended && size.borrowedBytes - keptBytes > storageLimits.holdStepBytes) {
        this.enter('draining');
      }
    }
    this.isRunning = true;
    this.watchLoad();
  }

  /** Resolves when no background work is in progress any more. */
  async stop(): Promise<void> {
    this.isRunning = false;
    for (const timer of [this.moveTimer, this.periodTimer]) if (timer !== null) clearTimeout(timer);
    await this.checkingSpace;
    await this.makingRoom;
  }

  /** Moves entries for a limited time before the node exits. The next start finds the rest. */
  async drainAtStop(): Promise<void> {
    const endMs = performance.now() + storageLimits.stopDrainMsMax;
    if (this.journal.size.isHeld && !this.mayDrain(await this.readSpace())) return;
    while (this.options.isBuffer && performance.now() < endMs && (await this.move()));
    this.returnSpace();
  }

  /** Call it when entries have become durable in the journal. */
  appended(entries: readonly Entry[]): void {
    this.load.add(entries.reduce((sum, { data }) => sum + data.length, 0));
    const movesSoon = this.options.isBuffer && this.mode !== 'holding' && !this.journal.size.isHeld;
    if (movesSoon) this.recent.add(entries);
    else this.recent.clear();
    this.keepRoom();
  }

  /** Call it when the log no longer continues from the entries that were appended last. */
  forgetRecent(): void {
    this.recent.clear();
    this.overdueThrough = 0;
  }

  /** Starts whatever background work is due. */
  keepRoom(): void {
    if (!this.isRunning || this.options.hasFailed()) return;
    this.watchLoad();
    if (this.mode === 'normal' && this.journal.size.isHeld) this.enter('draining');
    if (this.mode === 'draining') this.returnSpace();
    if (this.options.isBuffer && this.mode !== 'holding') this.watchDelay();
    if (this.makingRoom !== null) return;
    const made = this.nextWork();
    if (made === null) return;
    // The next write reports the error.
    this.makingRoom = made.catch(this.options.fail).then(() => {
      this.makingRoom = null;
    });
  }

  /**
   * Returns whether these entries would wrap the ring while it may be too short for the log. If it
   * then filled up, an oversized record would have to move, which takes five times its size in
   * memory.
   */
  wrapsTooSoon(entries: readonly Entry[]): boolean {
    const { journal } = this;
    if (!journal.passesEnd(entries)) return false;
    return journal.size.length < this.lengthForOversized(storageLimits.heldJournalBytesMax);
  }

  /** Extends the ring for these entries, if the disk has the space. */
  async postponeWrap(entries: readonly Entry[]): Promise<void> {
    const { size } = this.journal;
    const space = await this.readSpace();
    const wanted = this.lengthForOversized(this.lengthLimit(space));
    const allowed = size.capacity + borrowableForOversized(space, size.borrowedBytes);
    await this.journal.extendFor(entries, { lengthMax: wholeBlocks(Math.min(wanted, allowed)) });
  }

  /**
   * Returns the length that lets the oversized records stay until a snapshot, or 0 if there are
   * none. `ordinaryBytes` is the limit for all other records.
   */
  private lengthForOversized(ordinaryBytes: number): number {
    const bytes = this.oversizedBytes;
    if (bytes === 0) return 0;
    return Math.min(this.options.expectedBytes(), ordinaryBytes + bytes * oversizedGrowth);
  }

  private get oversizedBytes(): number {
    return this.journal.oversized.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Takes one step towards space for these entries. No append may be in progress. */
  async makeRoomFor(entries: readonly Entry[]): Promise<void> {
    const { journal } = this;
    const { usedBytes } = journal;
    // After a move that is in progress, the oldest record may be a large one, which should stay.
    if (!(await this.extendFor(entries))) await this.move(() => journal.usedBytes === usedBytes);
  }

  private async extendFor(entries: readonly Entry[]): Promise<boolean> {
    const { journal } = this;
    if (!journal.mayExtendFor(entries)) return false;
    const { movedRecordBytesMax, unmovedBytesMax } = storageLimits;
    const limitBytes = this.lengthLimit(await this.readSpace());
    // Oversized records can't go anywhere else, so they don't count toward the limit. A new one
    // counts twice, because a gap of almost its size may be left unused at the start of the ring.
    const newBytes = journalRecordBytes(entries);
    const oversizedBytes =
      this.oversizedBytes + (newBytes > movedRecordBytesMax ? 2 * newBytes : 0);
    return journal.extendFor(entries, {
      lengthMin: this.options.isBuffer && this.beginsTooLong ? unmovedBytesMax : 0,
      lengthMax: limitBytes + oversizedBytes,
    });
  }

  /** Empties the journal. */
  async moveAll(): Promise<void> {
    while (await this.move());
    this.recent.clear();
  }

  /** Returns null if nothing needs to be done. */
  private nextWork(): Promise<void> | null {
    const { journal } = this;
    if (this.mode === 'holding' && this.shouldExtend) {
      return this.hold(Math.min(this.lengthMax, this.wantedLength + storageLimits.holdStepBytes));
    }
    if (this.mode !== 'normal' || this.options.isBuffer) {
      return this.isMoveDue() ? this.moveWhile(() => this.isMoveDue()) : null;
    }
    if (journal.usedShare < (journal.canGrow ? growsFrom : movesFrom)) return null;
    if (journal.canGrow) return journal.size.grow();
    return this.moveWhile(
      () => this.mode === 'normal' && journal.usedShare > growsFrom && !journal.beginsLong,
    );
  }

  private hold(bytes: number): Promise<void> {
    assert(this.mode === 'holding', 'the journal is extended for a backlog that should drain');
    assert(bytes <= storageLimits.heldJournalBytesMax, 'the journal is extended beyond its limit');
    return this.journal.size.hold(bytes);
  }

  private get wantedLength(): number {
    return this.journal.keptBytes * slack + storageLimits.holdStepBytes;
  }

  private get shouldExtend(): boolean {
    return this.journal.size.length < Math.min(this.wantedLength, this.lengthMax);
  }

  private isMoveDue(): boolean {
    const { journal, options } = this;
    if (this.mode === 'draining') return !this.beginsOversized;
    if (this.beginsTooLong) return false;
    if (this.mode === 'holding') {
      // An extension doesn't help while the ring is wrapped, so we may have to move entries first.
      return journal.roomBytes < Math.min(journal.size.length / 4, storageLimits.holdStepBytes / 2);
    }
    if (!options.isBuffer) return false;
    return journal.usedBytes >= this.moveBytes || options.log.last < this.overdueThrough;
  }

  private get moveBytes(): number {
    return storageLimits.journalMoveBytes * (this.options.mayFlush ? flushedBatches : 1);
  }

  /** Whether copying the oldest record to LevelDB would block the node. */
  private get beginsOversized(): boolean {
    return this.journal.oldestBytes > storageLimits.movedRecordBytesMax;
  }

  /** Whether the oldest record would take too much time or memory while LevelDB copies it. */
  private get beginsTooLong(): boolean {
    if (this.beginsOversized) return true;
    const { oldestEntryBytes, usedBytes } = this.journal;
    const isLarge = oldestEntryBytes > limits.movedEntryBytesMax;
    return isLarge && usedBytes < storageLimits.unmovedBytesMax;
  }

  /** Makes the journal's entries overdue after some time. */
  private watchDelay(): void {
    if (this.moveTimer !== null || this.journal.last === null) return;
    this.moveTimer = setTimeout(() => {
      this.moveTimer = null;
      this.overdueThrough = this.journal.last ?? 0;
      this.keepRoom();
    }, storageLimits.journalDelayMs).unref();
  }

  private async moveWhile(isWanted: () => boolean): Promise<void> {
    while (isWanted() && this.isRunning) {
      const startMs = performance.now();
      if (!(await this.move())) return;
      if (this.mode === 'holding' && this.shouldExtend) return;
      if (this.mode !== 'draining') continue;
      this.returnSpace();
      // A backlog isn't urgent under light load, so it leaves half of the time to clients.
      if (this.journal.size.isHeld && !this.load.isHeavy) await sleep(performance.now() - startMs);
    }
  }

  /**
   * Moves the journal's oldest entries to LevelDB, if that is still wanted after earlier moves.
   * Returns false if it moved none.
   */
  private move(isWanted = () => true): Promise<boolean> {
    const { log, inTurn, mayFlush } = this.options;
    return inTurn(async () => {
      if (!isWanted()) return false;
      const from = log.last + 1;
      const recent = this.recent.take(from, this.moveBytes);
      if (recent !== null) this.borrowedFrom = from;
      const isWaiting = from <= (this.journal.last ?? 0) && this.journal.isDurableThrough(from);
      const entries = recent ?? (await this.readBack(from));
      assert(entries !== null || !isWaiting, "the journal doesn't continue where LevelDB ends");
      if (entries === null) return false;
      assert(this.journal.isDurableThrough(entries.at(-1)!.index), 'an entry moves too early');
      // Less than a batch isn't worth its own table.
      const bytes = entries.reduce((sum, { data }) => sum + data.length, 0);
      if (mayFlush && bytes > storageLimits.journalMoveBytes) await log.addFlushed(entries);
      else await log.add(entries);
      assertFollows(from + entries.length, log.last);
      this.borrowedFrom = Number.POSITIVE_INFINITY;
      this.journal.release(log.last);
      return true;
    });
  }

  private async readBack(from: LogIndex): Promise<Entry[] | null> {
    const { journal, moveBytes } = this;
    if (!journal.size.isHeld) return journal.read(from, moveBytes);
    if (this.backlogMemory?.length !== moveBytes) {
      this.backlogMemory = Buffer.allocUnsafeSlow(moveBytes);
    }
    return (await journal.readInto(this.backlogMemory, from)) ?? journal.read(from, moveBytes);
  }

  // The methods below switch between the modes.

  private enter(mode: Mode): void {
    const { isExtended, isHeld } = this.journal.size;
    assert(mode !== 'normal' || !(isExtended || isHeld), 'a drain ends with an extended journal');
    this.mode = mode;
  }

  private watchLoad(): void {
    const isIdle = this.load.isIdle && this.mode === 'normal' && this.makingRoom === null;
    if (this.periodTimer !== null || isIdle) return;
    this.periodTimer = setTimeout(() => {
      this.checkingSpace = this.endPeriod().catch(this.options.fail);
    }, storageLimits.loadPeriodMs).unref();
  }

  private async endPeriod(): Promise<void> {
    this.load.endPeriod();
    if (this.load.isHeavy || this.mode === 'holding') this.chooseMode(await this.readSpace());
    this.periodTimer = null;
    this.keepRoom();
    // Under heavy load, regular snapshots remove such records soon enough.
    const isBlocked = this.mode === 'draining' && this.beginsOversized && !this.load.isHeavy;
    if (isBlocked && this.isRunning) {
      this.options.onDrainBlocked(this.journal.oversized.at(-1)!.lastIndex);
    }
  }

  /**
   * If the file system can't be asked, we assume that it's full, and so borrow nothing. The server
   * asks it too, for its metrics, and logs the failure.
   */
  private async readSpace(): Promise<Space> {
    const full = { freeBytes: 0, totalBytes: 0 };
    const space = await diskSpace(path.dirname(this.options.journalFile)).catch(() => full);
    // If the file system doesn't report its size, we assume that there is no limit.
    const unknown = { freeBytes: Number.POSITIVE_INFINITY, totalBytes: 0 };
    const { freeBytes, totalBytes } = space ?? unknown;
    const count = this.options.nodesOnDisk();
    const reservedBytes = this.options.reservedBytes();
    return { freeBytes: freeBytes / count, totalBytes: totalBytes / count, reservedBytes };
  }

  /** Returns the greatest length that the ring may be extended to, in whole blocks. */
  private lengthLimit(space: Space): number {
    const { capacity, borrowedBytes } = this.journal.size;
    const allowedBytes = capacity + borrowableBytes(space, borrowedBytes);
    return wholeBlocks(Math.min(storageLimits.heldJournalBytesMax, allowedBytes));
  }

  private chooseMode(space: Space): void {
    const { journal } = this;
    const { holdStepBytes } = storageLimits;
    const borrowable = borrowableBytes(space, journal.size.borrowedBytes);
    this.lengthMax = this.lengthLimit(space);
    const isWorthwhile = this.load.isHeavy && borrowable >= holdStepBytes;
    if (this.mode !== 'holding') {
      if (isWorthwhile && journal.size.borrowedBytes <= borrowable) this.enter('holding');
      return;
    }
    const mayStay = isWorthwhile && journal.size.borrowedBytes <= borrowable * slack;
    if (mayStay || !this.mayDrain(space)) return;
    this.enter('draining');
    if (!this.load.isHeavy) journal.size.keepGrowth();
  }

  private mayDrain(space: Space): boolean {
    const { keptBytes } = this.journal;
    const { capacity, borrowedBytes } = this.journal.size;
    return keptBytes <= capacity || hasSpaceToDrain(space, keptBytes, borrowedBytes);
  }

  /**
   * Ends the extension once the backlog fits the normal ring with space to spare. Any earlier, new
   * writes could have to wait for hundreds of MiB to move.
   */
  private returnSpace(): void {
    const { journal } = this;
    if (journal.keptBytes > journal.size.capacity * growsFrom) return;
    assert(this.mode === 'draining' || !this.isRunning, 'the journal shrinks while it is holding');
    journal.size.endHold();
    this.backlogMemory = null;
    if (!journal.size.isExtended) this.enter('normal');
  }
}

function wholeBlocks(bytes: number): number {
  return bytes - (bytes % blockBytes);
}
