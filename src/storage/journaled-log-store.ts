/**
 * The log of one group. Entries become durable in the journal. With the layout `leveldb` they move
 * on to LevelDB in batches; with `files` they stay until the log is compacted, unless the journal
 * is full. LevelDB also stores everything that is not an entry. At any time it contains the log up
 * to some entry, and the journal contains the rest, in the generations that are listed in LevelDB.
 * A write that invalidates records of the journal also stores new generations in the same batch.
 */
import { randomBytes } from 'node:crypto';
import { seal, unseal } from '../codec/sealed.js';
import { assert, TgError } from '../errors.js';
import { Level } from '../levels.js';
import { limits } from '../limits.js';
import type { LogStore } from '../ports.js';
import type { LogWrite } from '../raft/effects.js';
import type { Entry, LogIndex, RestoredLog, SnapshotMeta } from '../raft/types.js';
import { Journal } from './journal.js';
import { type Generation, saltBytes } from './journal-record.js';
import type { BatchOperation } from './leveldb-database.js';
import { journalKey } from './leveldb-keys.js';
import { LevelDbLogStore, type LevelDbLogStoreOptions } from './leveldb-log-store.js';
import { checkTables, type OnChecked } from './leveldb-tables.js';
import { storageLimits } from './limits.js';
import { LogOutline, noSalt, type TermStart } from './log-outline.js';
import { RecentEntries } from './recent-entries.js';

export interface JournaledLogStoreOptions extends LevelDbLogStoreOptions {
  readonly journalFile: string;
  readonly outlineFile: string;
}

/** With `files` the journal grows when this part of it is used. */
const growsFrom = 1 / 2;
/**
 * If the journal cannot grow, entries move to LevelDB when this part of it is used, until only
 * `growsFrom` is used.
 */
const movesFrom = 3 / 4;

/**
 * Stored before the generations by versions that keep an outline of the log. Older versions take it
 * for the salt of another generation without records, and omit it when they write.
 */
const outlineMark = Buffer.from('outline');

/** Versions that support only one generation must not open a log with several. */
const generationsVersion = 3;

/** Number of batches that one flush makes durable. */
const flushedBatches = 4;

export class JournaledLogStore implements LogStore {
  private readonly log: LevelDbLogStore;
  private journal: Journal | null = null;
  private outline: LogOutline | null = null;
  /** Operations on LevelDB run one after the other. */
  private turn: Promise<void> = Promise.resolve();
  /** Writes that could not start at once, and all writes after them. */
  private waiting: Promise<void> = Promise.resolve();
  private waitingCount = 0;
  private lastAppend: Promise<void> = Promise.resolve();
  /** Moves or growth that free space in the journal before it is needed. */
  private makingRoom: Promise<void> | null = null;
  /** Whether the journal is only a buffer before LevelDB. */
  private readonly isBuffer: boolean;
  private readonly recent = new RecentEntries();
  /** Starts the move of entries that are too few for a batch. */
  private moveTimer: NodeJS.Timeout | null = null;
  /** The entries up to this one have waited long enough for a batch. */
  private overdueThrough: LogIndex = 0;
  /** False while the log was only inspected. */
  private isAccepted = false;
  private mayFlush = false;
  private closing = false;
  /** The removal of compacted entries. */
  private removal: Promise<void> = Promise.resolve();
  private failed: unknown = null;

  constructor(private readonly options: JournaledLogStoreOptions) {
    this.log = new LevelDbLogStore(options);
    this.isBuffer = options.layout === 'leveldb';
  }

  async load(
    windowBytesMax: number,
    look?: (index: LogIndex, bytes: number) => void,
  ): Promise<RestoredLog> {
    const restored = await this.inspect(windowBytesMax, look);
    await this.accept();
    return restored;
  }

  async inspect(
    windowBytesMax: number,
    look?: (index: LogIndex, bytes: number) => void,
  ): Promise<RestoredLog> {
    const from = (index: LogIndex) => this.entriesFrom(index);
    if (this.journal !== null) {
      const laterThan = async () => ({ spans: [], from });
      // An entry that moved to LevelDB meanwhile would be found neither there nor in the journal.
      return this.inTurn(() => this.log.load(windowBytesMax, laterThan, this.outline!, look));
    }
    const journal = await this.openJournal();
    try {
      const { outline, generations } = await this.readGenerations();
      this.outline = outline;
      const laterThan = async (last: LogIndex) => ({
        spans: generations.length === 0 ? [] : await journal.recover(generations, last),
        from,
      });
      return await this.log.load(windowBytesMax, laterThan, outline, look);
    } catch (error) {
      this.journal = null;
      journal.close();
      throw error;
    }
  }

  async accept(): Promise<void> {
    if (this.isAccepted) return;
    await this.options.database.endTrial();
    await this.options.identity.saveLayout();
    await this.journal!.accept();
    await this.log.removeAfterGap();
    await this.beginAfterStart();
    await this.log.removeLeftovers();
    // The journal has entries after a crash, and the whole log after a change of the layout.
    while (this.isBuffer && !this.beginsTooLong && (await this.move()));
    this.isAccepted = true;
  }

  useLevel(level: number): void {
    this.mayFlush = this.isBuffer && this.options.fsync && level >= Level.unsyncedLogDatabase;
  }

  get applying(): LogIndex {
    return this.options.durableIndex.applying;
  }

  recordApplying(index: LogIndex): void {
    this.options.durableIndex.recordApplying(index);
  }

  get copiedThrough(): LogIndex {
    return this.isBuffer ? this.log.last : Number.POSITIVE_INFINITY;
  }

  write(write: LogWrite): Promise<void> {
    if (this.failed !== null) return Promise.reject(this.failed);
    if (this.waitingCount === 0 && this.fitsNow(write)) return this.append(write);
    return this.afterOthers(() => this.writeWhenPossible(write));
  }

  async read(from: LogIndex, maxBytes: number): Promise<readonly Entry[]> {
    if (from > this.log.last) {
      const entries = await this.journal!.read(from, maxBytes);
      if (entries !== null) return entries;
    }
    // The entry may have been moved to LevelDB in the meantime.
    return this.log.read(from, maxBytes);
  }

  compact(through: LogIndex, snapshot: SnapshotMeta): Promise<void> {
    const termOf = async (index: LogIndex) => (await this.read(index, 1))[0]!.term;
    const compacted = this.inTurn(async () => {
      const superfluous = await this.log.compact(through, snapshot, termOf);
      this.journal!.release(this.log.last);
      this.outline!.forget(this.log.first - 1);
      return superfluous;
    });
    // The removal runs in parallel with other writes, because no new entry uses these keys.
    this.removal = compacted.then((superfluous) => this.log.remove(superfluous));
    return this.removal;
  }

  /**
   * Starts a new generation, because the records of the journal belong to another history or are
   * older than the snapshot.
   */
  reset(snapshot: SnapshotMeta): Promise<void> {
    const terms = [{ index: snapshot.lastIncludedIndex, term: snapshot.lastIncludedTerm }];
    const begin = () => this.beginGeneration(0, terms, (named) => this.log.reset(snapshot, named));
    return this.afterOthers(async () => {
      await this.lastAppend;
      await this.inTurn(begin);
    });
  }

  reclaim(): Promise<void> {
    return this.log.reclaim();
  }

  async checkFiles(rest: OnChecked): Promise<void> {
    await checkTables(this.options.database.path, rest);
  }

  async close(): Promise<void> {
    if (this.journal === null) return;
    this.closing = true;
    if (this.moveTimer !== null) clearTimeout(this.moveTimer);
    const journalStays = this.journal.stopGrowing();
    await this.waiting;
    await this.lastAppend;
    await this.makingRoom;
    await this.turn;
    await this.removal.catch(() => {});
    await journalStays;
    try {
      while (this.isAccepted && this.isBuffer && this.failed === null && (await this.move()));
    } finally {
      // Entries that are not in LevelDB stay in the journal for the next start.
      await this.journal.stopGrowing();
      this.journal.close();
      this.isAccepted = false;
      this.journal = null;
    }
  }

  // The methods below handle almost all writes.

  private fitsNow({ appends, entries }: LogWrite): boolean {
    if (!appends) return false;
    if (entries.length === 0) return true;
    const journal = this.journal!;
    return this.outline!.covers(entries) && journal.takes(entries) && journal.hasRoom(entries);
  }

  private append({ entries, hardState }: Pick<LogWrite, 'entries' | 'hardState'>): Promise<void> {
    const { durableIndex } = this.options;
    const durable = entries.length === 0 ? this.lastAppend : this.appendEntries(entries);
    const done = durable.then(() => {
      if (entries.length > 0) durableIndex.advance(entries[entries.length - 1]!.index);
      if (hardState !== null) durableIndex.recordCommit(hardState.commit);
      if (this.isBuffer) this.recent.add(entries);
      this.keepRoom();
    });
    this.lastAppend = done.catch((error: unknown) => this.fail(error));
    return done;
  }

  private appendEntries(entries: readonly Entry[]): Promise<void> {
    const first = entries[0]!.index;
    const last = this.journal!.last ?? this.log.last;
    if (first === last + 1) return this.journal!.append(entries);
    return Promise.reject(new TgError('INVARIANT', `entry ${first} after ${last}`));
  }

  private keepRoom(): void {
    if (this.closing || this.failed !== null) return;
    if (this.isBuffer) this.watchDelay();
    if (this.makingRoom !== null) return;
    const made = this.isBuffer ? this.moveBatches() : this.growOrMove();
    if (made === null) return;
    // The next write reports the error.
    this.makingRoom = made
      .catch(() => {})
      .then(() => {
        this.makingRoom = null;
      });
  }

  /** Returns null if the journal has enough free space. */
  private growOrMove(): Promise<void> | null {
    const journal = this.journal!;
    if (journal.usedShare < (journal.canGrow ? growsFrom : movesFrom)) return null;
    if (journal.canGrow) return journal.grow();
    return this.moveWhile(() => journal.usedShare > growsFrom && !journal.beginsLong);
  }

  /** Returns null if no batch is due. */
  private moveBatches(): Promise<void> | null {
    return this.isBatchDue() ? this.moveWhile(() => this.isBatchDue()) : null;
  }

  private get moveBytes(): number {
    return storageLimits.journalMoveBytes * (this.mayFlush ? flushedBatches : 1);
  }

  private isBatchDue(): boolean {
    const isFull = this.journal!.usedBytes >= this.moveBytes;
    return (isFull || this.log.last < this.overdueThrough) && !this.beginsTooLong;
  }

  /** Whether the oldest record would take too much time or memory while LevelDB copies it. */
  private get beginsTooLong(): boolean {
    const { oldestBytes, oldestEntryBytes, usedBytes } = this.journal!;
    const { movedRecordBytesMax, unmovedBytesMax } = storageLimits;
    if (oldestBytes > movedRecordBytesMax) return true;
    return oldestEntryBytes > limits.movedEntryBytesMax && usedBytes < unmovedBytesMax;
  }

  /** Makes the entries of the journal overdue after some time. */
  private watchDelay(): void {
    if (this.moveTimer !== null || this.journal!.last === null) return;
    this.moveTimer = setTimeout(() => {
      this.moveTimer = null;
      this.overdueThrough = this.journal!.last ?? 0;
      this.keepRoom();
    }, storageLimits.journalDelayMs).unref();
  }

  private async moveWhile(isWanted: () => boolean): Promise<void> {
    while (isWanted() && !this.closing && (await this.move()));
  }

  /**
   * Moves the oldest entries of the journal to LevelDB, if that is still wanted after earlier
   * moves. Returns false if it moved none.
   */
  private move(isWanted = () => true): Promise<boolean> {
    return this.inTurn(async () => {
      if (!isWanted()) return false;
      const [from, bytes] = [this.log.last + 1, this.moveBytes];
      const entries = this.recent.take(from, bytes) ?? (await this.journal!.read(from, bytes));
      if (entries === null) return false;
      // Less than a batch is not worth a table of its own.
      const movedBytes = entries.reduce((sum, { data }) => sum + data.length, 0);
      if (this.mayFlush && movedBytes > storageLimits.journalMoveBytes)
        await this.log.addFlushed(entries);
      else await this.log.add(entries);
      this.journal!.release(this.log.last);
      return true;
    });
  }

  // The methods below handle all other writes.

  private async writeWhenPossible(write: LogWrite): Promise<void> {
    await this.lastAppend;
    if (!write.appends) await this.inTurn(() => this.writeAlone(write));
    const { entries, appends } = write;
    if (entries.length === 0) return appends ? this.append(write) : undefined;
    if (!this.outline!.covers(entries)) await this.outline!.extend(entries);
    const hardState = appends ? write.hardState : null;
    const journal = this.journal!;
    if (!journal.takes(entries)) {
      while (await this.move());
      this.recent.clear();
      const rest = { ...write, hardState, truncateFrom: null };
      return this.inTurn(() => this.log.write(rest));
    }
    while (!journal.hasRoom(entries)) {
      const { usedBytes } = journal;
      const leastBytes = this.isBuffer && this.beginsTooLong ? storageLimits.unmovedBytesMax : 0;
      // After a move that is in progress, the oldest record may be a long one, which should stay.
      if (!(await journal.extendFor(entries, leastBytes)))
        await this.move(() => journal.usedBytes === usedBytes);
    }
    return this.append({ ...write, hardState });
  }

  /**
   * Writes a vote, a truncation or both. The entries of the same write follow separately, and a
   * crash can lose only them.
   */
  private writeAlone(write: LogWrite): Promise<void> {
    const rest = { ...write, entries: [] };
    if (write.truncateFrom === null) return this.log.write(rest);
    const through = write.truncateFrom - 1;
    const terms = this.outline!.termsWith(through, write.entries);
    return this.beginGeneration(through, terms, (named) => this.log.write(rest, named));
  }

  private afterOthers(work: () => Promise<void>): Promise<void> {
    this.waitingCount++;
    const done = this.waiting
      .then(() => this.unlessFailed(work))
      .finally(() => {
        this.waitingCount--;
      });
    this.waiting = done.catch((error: unknown) => this.fail(error));
    return done;
  }

  private inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.turn.then(() => this.unlessFailed(work));
    this.turn = done.then(
      () => {},
      (error: unknown) => this.fail(error),
    );
    return done;
  }

  /** After a failed write, later ones would leave a gap in the log. */
  private unlessFailed<T>(work: () => Promise<T>): Promise<T> {
    return this.failed === null ? work() : Promise.reject(this.failed);
  }

  /** The caller gets the error, and every later write fails with it too. */
  private fail(error: unknown): void {
    this.failed ??= error;
  }

  // The methods below open the journal and start generations.

  private async openJournal(): Promise<Journal> {
    const options = {
      file: this.options.journalFile,
      capacity: storageLimits.journalBytes,
      capacityMax: this.isBuffer ? storageLimits.journalBytes : storageLimits.journalBytesMax,
      fsync: this.options.fsync,
    };
    this.journal = await Journal.open(options, true);
    return this.journal;
  }

  private async readGenerations(): Promise<{
    readonly outline: LogOutline;
    readonly generations: readonly Generation[];
  }> {
    const { database, group, outlineFile } = this.options;
    const stored = await database.get(journalKey(group));
    if (stored === null)
      return { outline: await LogOutline.open(outlineFile, noSalt), generations: [] };
    const what = `${database.path}: the generations of the journal`;
    const { generations, marked } = unsealGenerations(stored, what);
    const { salt } = generations[generations.length - 1]!;
    const outline = await LogOutline.open(outlineFile, { salt, marked });
    return { outline, generations };
  }

  /** Starts a new generation, so that records that a crash interrupted never become valid. */
  private async beginAfterStart(): Promise<void> {
    const { durableIndex } = this.options;
    const end = this.journal!.last ?? this.log.last;
    if (end === 0) await this.log.addMissingHardState();
    await this.beginGeneration(end, this.outline!.termsWith(end, []), (named) =>
      this.log.writeMarks(named),
    );
    if (end > 0) durableIndex.advance(end);
  }

  /**
   * Invalidates the entries of the journal after `through`. `write` stores the new generations in
   * one atomic write, while no write to the journal is in progress. `terms` describes the log after
   * that.
   */
  private async beginGeneration(
    through: LogIndex,
    terms: readonly TermStart[],
    write: (named: BatchOperation[]) => Promise<void>,
  ): Promise<void> {
    const salt = randomBytes(saltBytes);
    const generations = this.journal!.generationsAfter(through, salt);
    const value = sealGenerations(generations);
    const key = journalKey(this.options.group);
    await this.outline!.change({ salt, terms }, () => write([{ type: 'put', key, value }]));
    this.journal!.begin(generations, through);
    this.recent.clear();
    this.overdueThrough = 0;
    // A record is released even if LevelDB contains only a part of it.
    this.journal!.release(this.log.last);
  }

  /** Yields the entries that only the journal contains. They are read in pieces. */
  private async *entriesFrom(from: LogIndex): AsyncGenerator<Entry> {
    for (let next = from; ; ) {
      const entries = await this.journal!.read(next, storageLimits.journalMoveBytes);
      if (entries === null) {
        const last = this.journal!.last ?? from - 1;
        assert(next > last, `the journal ends at entry ${last}, not at ${next - 1}`);
        return;
      }
      yield* entries;
      next += entries.length;
    }
  }
}

function sealGenerations(generations: readonly Generation[]): Uint8Array {
  return seal(
    [outlineMark, 0, ...generations.flatMap(({ salt, through }) => [salt, through])],
    generationsVersion,
  );
}

function unsealGenerations(
  bytes: Uint8Array,
  what: string,
): { readonly generations: Generation[]; readonly marked: boolean } {
  const fields = unseal(bytes, what, generationsVersion);
  const generations: Generation[] = [];
  for (let at = 0; at < fields.length; at += 2) {
    // Version 2 contained only one salt.
    const through = (fields[at + 1] ?? Number.MAX_SAFE_INTEGER) as LogIndex;
    generations.push({ salt: fields[at] as Uint8Array, through });
  }
  const marked = generations[0]!.salt.length === outlineMark.length;
  return { generations: marked ? generations.slice(1) : generations, marked };
}
