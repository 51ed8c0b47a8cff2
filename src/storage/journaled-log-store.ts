/**
 * Stores a Raft group's log across the journal and LevelDB. Entries become durable in the journal,
 * and journal-mover.ts decides when they move on to LevelDB, which also stores everything that
 * isn't an entry. At any time, LevelDB has the log up to some entry, and the journal has the rest.
 *
 * LevelDB also lists which of the journal's generations are valid (see `Generation` in
 * journal-record.ts). A write that invalidates journal records updates that list in the same batch.
 */
import { randomBytes } from 'node:crypto';
import { seal, unseal } from '../codec/sealed.js';
import { assert, assertFollows } from '../errors.js';
import type { DiskShare, LogBacklog, LogStore } from '../ports.js';
import type { LogWrite } from '../raft/effects.js';
import type { Entry, LogIndex, RestoredLog, SnapshotMeta } from '../raft/types.js';
import { Journal } from './journal/journal.js';
import { JournalMover } from './journal/journal-mover.js';
import { countFitting, type Generation, saltBytes } from './journal/journal-record.js';
import type { BatchOperation } from './leveldb/leveldb-database.js';
import { journalKey } from './leveldb/leveldb-keys.js';
import { LevelDbLogStore, type LevelDbLogStoreOptions } from './leveldb/leveldb-log-store.js';
import { checkTables, type OnChecked } from './leveldb/leveldb-tables.js';
import { storageLimits } from './limits.js';
import { LogOutline, noSalt, type TermStart } from './log-outline.js';

export interface JournaledLogStoreOptions extends LevelDbLogStoreOptions {
  readonly journalFile: string;
  readonly outlineFile: string;
  /** Absent if no other node uses the disk. */
  readonly diskShare?: DiskShare;
}

/**
 * Releases that maintain a log outline (log-outline.ts) put this marker at the start of the list of
 * generations. Older releases read it as the salt of an empty generation, and drop it when they
 * rewrite the list, so its absence shows that the outline may be out of date.
 */
const outlineMark = Buffer.from('outline');

/**
 * The format version of the stored list of generations. Version 2 held a single salt. Code that
 * only knows that version refuses this one, instead of misreading a log with several generations.
 */
const generationsVersion = 3;

export class JournaledLogStore implements LogStore {
  private readonly log: LevelDbLogStore;
  private journal: Journal | null = null;
  private mover: JournalMover | null = null;
  private outline: LogOutline | null = null;
  /** The tail of the queue that runs LevelDB operations one at a time (see inTurn()). */
  private turn: Promise<void> = Promise.resolve();
  /** The tail of the queue of writes that couldn't start immediately. Later writes join it. */
  private waiting: Promise<void> = Promise.resolve();
  private waitingCount = 0;
  private lastAppend: Promise<void> = Promise.resolve();
  private readonly isBuffer: boolean;
  /** False until accept() has finished. A log that is only inspected isn't modified. */
  private isAccepted = false;
  private reservedBytes = 0;
  private expectedBytes = 0;
  private spaceBlocked: (through: LogIndex) => void = () => {};
  /** The most recent background deletion of compacted entries. */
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
      // Block moves during the scan, which would miss an entry that left the journal for LevelDB.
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

  /** Also cleans up after the previous process. */
  async accept(): Promise<void> {
    if (this.isAccepted) return;
    await this.options.database.endTrial();
    await this.options.identity.saveLayout();
    this.journal!.size.holdBacklog(this.journal!.keptBytes);
    await this.journal!.size.accept();
    await this.log.removeAfterGap();
    await this.beginAfterStart();
    await this.log.removeLeftovers();
    await this.mover!.start();
    this.isAccepted = true;
  }

  reserveSpace(bytes: number): void {
    this.reservedBytes = bytes;
  }

  expectLog(bytes: number): void {
    this.expectedBytes = bytes;
  }

  onSpaceBlocked(listener: (through: LogIndex) => void): void {
    this.spaceBlocked = listener;
  }

  get unmovedBytes(): number {
    return this.journal?.keptBytes ?? 0;
  }

  get backlog(): LogBacklog | null {
    return this.mover?.backlog ?? null;
  }

  get applying(): LogIndex {
    return this.options.durableIndex.applying;
  }

  recordApplying(index: LogIndex): void {
    this.options.durableIndex.recordApplying(index);
  }

  get copiedThrough(): LogIndex {
    return this.mover!.copiedThrough;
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
      this.mover!.keepRoom();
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
    const moverStops = this.mover!.stop();
    const journalStays = this.journal.size.stopGrowing();
    await this.waiting;
    await this.lastAppend;
    await moverStops;
    await this.turn;
    await this.removal.catch(() => {});
    await journalStays;
    try {
      if (this.isAccepted && this.failed === null) await this.mover!.drainAtStop();
    } finally {
      // Entries that are not in LevelDB stay in the journal for the next start.
      await this.journal.size.stopGrowing();
      this.journal.close();
      this.isAccepted = false;
      this.journal = null;
    }
  }

  // The fast path, which handles almost all writes: appending straight to the journal.

  private fitsNow({ appends, entries }: LogWrite): boolean {
    if (!appends) return false;
    if (entries.length === 0) return true;
    const journal = this.journal!;
    if (entries.length > 1 && countForRecord(entries) < entries.length) return false;
    if (this.mover!.wrapsTooSoon(entries)) return false;
    return this.outline!.covers(entries) && journal.takes(entries) && journal.hasRoom(entries);
  }

  private append({ entries, hardState }: Pick<LogWrite, 'entries' | 'hardState'>): Promise<void> {
    const { durableIndex } = this.options;
    const durable = entries.length === 0 ? this.lastAppend : this.appendEntries(entries);
    const done = durable.then(() => {
      if (entries.length > 0) {
        const last = entries[entries.length - 1]!.index;
        assert(this.journal!.isDurableThrough(last), 'a write is reported before an earlier one');
        durableIndex.advance(last);
      }
      if (hardState !== null) durableIndex.recordCommit(hardState.commit);
      this.mover!.appended(entries);
    });
    this.lastAppend = done.catch((error: unknown) => this.fail(error));
    return done;
  }

  private appendEntries(entries: readonly Entry[]): Promise<void> {
    try {
      assertFollows(entries[0]!.index, this.journal!.last ?? this.log.last);
      return this.journal!.append(entries);
    } catch (error) {
      // A failed assertion fails the store like any other write, and in the same order.
      return this.lastAppend.then(() => Promise.reject(error));
    }
  }

  // The slow path: votes, truncations, new terms, and entries that don't fit in the journal.

  private async writeWhenPossible(write: LogWrite): Promise<void> {
    await this.lastAppend;
    if (!write.appends) await this.inTurn(() => this.writeAlone(write));
    const { entries, appends } = write;
    if (entries.length === 0) return appends ? this.append(write) : undefined;
    if (!this.outline!.covers(entries)) await this.outline!.extend(entries);
    for (let rest = entries; rest.length > 0; ) {
      const piece = rest.slice(0, countForRecord(rest));
      rest = rest.slice(piece.length);
      const hardState = appends && rest.length === 0 ? write.hardState : null;
      await this.writeRecord({ ...write, entries: piece, hardState, truncateFrom: null });
    }
  }

  private async writeRecord(write: LogWrite): Promise<void> {
    const journal = this.journal!;
    if (!journal.takes(write.entries)) {
      await this.mover!.moveAll();
      return this.inTurn(() => this.log.write(write));
    }
    if (this.mover!.wrapsTooSoon(write.entries)) await this.mover!.postponeWrap(write.entries);
    while (!journal.hasRoom(write.entries)) await this.mover!.makeRoomFor(write.entries);
    return this.append(write);
  }

  /**
   * Writes the vote and the truncation of a write, but not its entries. Those are written
   * afterwards, so a crash in between only loses the entries.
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
      storedThrough: () => this.log.lastFlushed,
    };
    this.journal = await Journal.open(options, { onlyReads: true });
    this.mover = new JournalMover({
      journal: this.journal,
      journalFile: options.file,
      log: this.log,
      isBuffer: this.isBuffer,
      mayFlush: this.isBuffer && this.options.fsync,
      reservedBytes: () => this.reservedBytes,
      expectedBytes: () => this.expectedBytes,
      nodesOnDisk: () => this.options.diskShare?.nodeCount ?? 1,
      onDrainBlocked: (through) => this.spaceBlocked(through),
      inTurn: (work) => this.inTurn(work),
      hasFailed: () => this.failed !== null,
      fail: (error) => this.fail(error),
    });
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
   * Starts a generation with a new salt, which invalidates the journal's entries after `through`.
   * `terms` lists where each term begins in the resulting log. `write` receives the operation that
   * stores the new generations, and must commit it in one atomic batch. No journal write may be in
   * progress.
   */
  private async beginGeneration(
    through: LogIndex,
    terms: readonly TermStart[],
    write: (named: BatchOperation[]) => Promise<void>,
  ): Promise<void> {
    const salt = randomBytes(saltBytes);
    const generations = this.journal!.generationsAfter(through, salt);
    this.journal!.assertMayBegin(generations, through);
    const value = sealGenerations(generations);
    const key = journalKey(this.options.group);
    await this.outline!.change({ salt, terms }, () => write([{ type: 'put', key, value }]));
    this.journal!.begin(generations, through);
    this.mover!.forgetRecent();
    // begin() may have cut the last record short at `through`. If LevelDB has all the entries that
    // remain in it, the journal can now reuse its space.
    this.journal!.release(this.log.last);
    this.mover!.keepRoom();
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

/**
 * Returns how many of these entries go into the next record. A very large write is split, so that
 * only a single entry can make a record too large to move, or to fit the normal ring. A crash
 * between two of its records leaves the same log as if they had been separate writes.
 */
function countForRecord(entries: readonly Entry[]): number {
  return countFitting(entries, storageLimits.movedRecordBytesMax);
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
