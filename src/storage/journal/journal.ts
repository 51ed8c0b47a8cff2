/**
 * A ring of records in one preallocated file, which makes entries durable and keeps them until they
 * are in LevelDB or compacted. ../README.md explains why LevelDB's own log isn't enough.
 *
 * Several writes can be in flight, but they are reported in the order in which they started. After
 * a failed write, the file's state is unknown, so all later writes fail too. A record that is too
 * large for the ring extends the file temporarily (journal-size.ts), because LevelDB would copy it
 * several times and block the node.
 */
import { closeSync, constants, fdatasync, openSync, writev } from 'node:fs';
import { decodeVerifiedEntry, encodeEntry } from '../../codec/log-record.js';
import { assert, assertFollows, readFailed, TgError, writeFailed } from '../../errors.js';
import { limits } from '../../limits.js';
import type { Entry, LogIndex } from '../../raft/types.js';
import { FileBytes, lengthOf, readAt, withoutFirst } from '../files.js';
import { storageLimits } from '../limits.js';
import type { EntrySpan } from '../log-scan.js';
import { fileMode } from './journal-file.js';
import {
  encodeJournalRecord,
  endOf,
  type FoundRecord,
  type Generation,
  type JournalRecord,
  journalRecordBytes,
  journalRecordsAfter,
  recordEntries,
} from './journal-record.js';
import { type JournalOptions, JournalSize } from './journal-size.js';

/** A record that is still needed. */
interface Kept extends JournalRecord {
  /** A truncation lowers this, and leaves the record's bytes as they are. */
  lastIndex: LogIndex;
  /** Until this is set, the file may still hold older bytes here, so we don't read the record. */
  durable: boolean;
  /** Tells a read in progress that its bytes may have been overwritten. */
  released: boolean;
}

interface Write {
  /**
   * This write has reached the disk, but it isn't reported until all earlier ones have too.
   * Recovery stops at the first gap, so reporting it sooner could acknowledge an entry that a crash
   * loses.
   */
  done: boolean;
  readonly record: Kept;
  readonly resolve: () => void;
  readonly reject: (error: TgError) => void;
}

/**
 * On Linux, O_DSYNC makes each write durable without a second call. Elsewhere, it may leave the
 * data in the drive's cache, so we call fdatasync instead.
 */
const syncsByFlag = process.platform === 'linux';
const syncFlag = syncsByFlag ? constants.O_DSYNC : 0;
/** Records of this length or longer are read alone. */
const readAloneBytes = 32 * 1024;

export class Journal {
  /** The position in the file at which the next record is written. */
  private head = 0;
  /** The salts whose records are part of the log. New records use the last one. */
  private generations: readonly Generation[] = [];
  /** The records that must not be overwritten, oldest first. The first is the ring's tail. */
  private readonly kept: Kept[] = [];
  /** The total size of those records. */
  keptBytes = 0;
  private readonly writes: Write[] = [];
  private failed: TgError | null = null;
  /** The first entry whose write has failed. */
  private failedFrom: LogIndex = Number.POSITIVE_INFINITY;
  readonly size: JournalSize;

  private constructor(
    private readonly options: JournalOptions,
    private readonly fd: number,
    fileBytes: number,
  ) {
    this.size = new JournalSize(options, fileBytes, this.kept);
  }

  /**
   * Opens the file and preallocates the ring. With `onlyReads`, the file isn't preallocated or
   * resized until `size.accept()` is called, which must happen before the first write.
   */
  static async open(options: JournalOptions, { onlyReads = false } = {}): Promise<Journal> {
    const { file, fsync } = options;
    try {
      const fileBytes = await lengthOf(file);
      const flags = constants.O_RDWR | constants.O_CREAT;
      const fd = openSync(file, fsync ? flags | syncFlag : flags, fileMode);
      const journal = new Journal(options, fd, fileBytes);
      if (!onlyReads) await journal.size.accept();
      return journal;
    } catch (error) {
      throw writeFailed(file, error);
    }
  }

  /**
   * Finds the complete records of these generations after entry `last`. Returns their entries
   * without the data.
   */
  async recover(generations: readonly Generation[], last: LogIndex): Promise<EntrySpan[]> {
    this.generations = generations;
    const found: EntrySpan[] = [];
    let through = last;
    for (const { spans, ...record } of await this.recordsAfter(generations, last)) {
      const kept = { ...record, durable: true, released: false };
      this.kept.push(kept);
      this.keptBytes += record.bytes;
      this.head = endOf(record);
      this.size.recovered(kept);
      for (const span of spans) found.push(...within(span, through, record.lastIndex));
      through = record.lastIndex;
    }
    this.size.endExtension();
    return found;
  }

  private async recordsAfter(
    generations: readonly Generation[],
    last: LogIndex,
  ): Promise<FoundRecord[]> {
    try {
      return await journalRecordsAfter(new FileBytes(this.fd), generations, last);
    } catch (error) {
      throw this.unreadable(error);
    }
  }

  /** The last entry in the journal, or null if it is empty. */
  get last(): LogIndex | null {
    return this.kept[this.kept.length - 1]?.lastIndex ?? null;
  }

  /** Whether no write with this entry or an earlier one is in progress or has failed. */
  isDurableThrough(index: LogIndex): boolean {
    return index < (this.writes[0]?.record.firstIndex ?? this.failedFrom);
  }

  get usedBytes(): number {
    const tail = this.kept[0]?.at;
    if (tail === undefined) return 0;
    return this.head > tail ? this.head - tail : Math.max(0, this.size.length - tail) + this.head;
  }

  /** The space that new records can use before the oldest one has to go. */
  get roomBytes(): number {
    const tail = this.kept[0]?.at;
    if (tail === undefined) return this.size.length;
    return this.head > tail ? Math.max(0, this.size.length - this.head) + tail : tail - this.head;
  }

  /** The used part of the ring, between 0 and 1. */
  get usedShare(): number {
    return this.usedBytes / this.size.length;
  }

  /**
   * Returns the list of generations for truncating the log after `through`: the existing ones end
   * there, and a new one with this salt follows.
   */
  generationsAfter(through: LogIndex, salt: Uint8Array): Generation[] {
    const counting = new Set(
      this.kept.filter(({ firstIndex }) => firstIndex <= through).map((record) => record.salt),
    );
    const older = this.generations
      .filter((generation) => counting.has(generation.salt))
      .map((generation) => ({ ...generation, through: Math.min(generation.through, through) }));
    return [...older, { salt, through: Number.MAX_SAFE_INTEGER }];
  }

  /**
   * Call this before new generations are stored. From then on, they alone decide which records a
   * start finds, so a mistake in them couldn't be undone.
   */
  assertMayBegin(generations: readonly Generation[], through: LogIndex): void {
    assert(this.writes.length === 0, 'a generation is stored during a write');
    const { salt } = generations.at(-1)!;
    const oldSalt = this.generations.at(-1)?.salt;
    assert(oldSalt === undefined || Buffer.compare(salt, oldSalt) !== 0, 'a salt is used again');
    const [oldest] = this.kept;
    if (oldest === undefined || oldest.firstIndex > through) return;
    assert(generations[0]!.salt === oldest.salt, "a kept record's generation is dropped");
    assert(
      generations.at(-2)?.through === Math.min(through, this.last!),
      "the older generations don't end where the log is cut",
    );
  }

  /** Applies generations that are already durable. Entries that they do not include are dropped. */
  begin(generations: readonly Generation[], through: LogIndex): void {
    assert(this.writes.length === 0, 'the journal restarts during a write');
    this.generations = generations;
    while ((this.kept[this.kept.length - 1]?.firstIndex ?? 0) > through) {
      this.drop(this.kept.pop()!);
    }
    const last = this.kept[this.kept.length - 1];
    if (last !== undefined) last.lastIndex = Math.min(last.lastIndex, through);
    this.size.truncated(last ?? null);
  }

  private drop(record: Kept): void {
    assert(record.durable, 'a record is released while it is being written');
    record.released = true;
    this.keptBytes -= record.bytes;
  }

  /**
   * Returns whether the journal accepts these entries: they either fit in a quarter of the ring, or
   * are long enough for an extension. Only a very small ring can refuse any, and the caller then
   * writes them to LevelDB instead.
   */
  takes(entries: readonly Entry[]): boolean {
    const bytes = journalRecordBytes(entries);
    return bytes <= this.size.capacity / 4 || this.size.isLong(bytes);
  }

  /** The oldest record's length, or 0 if the journal is empty. */
  get oldestBytes(): number {
    return this.kept[0]?.bytes ?? 0;
  }

  /** The average length of the oldest record's entries, or 0 if the journal is empty. */
  get oldestEntryBytes(): number {
    const [oldest] = this.kept;
    return oldest === undefined ? 0 : oldest.bytes / (oldest.lastIndex - oldest.firstIndex + 1);
  }

  /** Whether the oldest record is so long that we'd rather not move it to LevelDB. */
  get beginsLong(): boolean {
    return this.size.isLong(this.oldestBytes);
  }

  /** The records that are too large to move to LevelDB, oldest first. */
  get oversized(): readonly JournalRecord[] {
    return this.kept.filter(({ bytes }) => bytes > storageLimits.movedRecordBytesMax);
  }

  /**
   * Whether an extension could be worthwhile for these entries: either their record or the oldest
   * one is long, and no records wrap around the end of the ring.
   */
  mayExtendFor(entries: readonly Entry[]): boolean {
    return this.isStraight && (this.size.isLong(journalRecordBytes(entries)) || this.beginsLong);
  }

  /** Whether these entries don't fit between the newest record and the end of a straight ring. */
  passesEnd(entries: readonly Entry[]): boolean {
    return this.isStraight && this.head + journalRecordBytes(entries) > this.size.length;
  }

  /**
   * Extends the ring for these entries. Returns false if the oldest records must be moved instead.
   * The ring only exceeds `lengthMax` if it is empty and the entries still don't fit. `lengthMin`
   * lets the caller keep it from wrapping too soon.
   */
  extendFor(
    entries: readonly Entry[],
    { lengthMin = 0, lengthMax = Number.POSITIVE_INFINITY } = {},
  ): Promise<boolean> {
    return this.size.whenResized(() => {
      const protectsOversized = this.isStraight && this.oversized.length > 0;
      if (!protectsOversized && !this.mayExtendFor(entries)) return false;
      if (this.kept.length === 0) this.head = 0;
      const end = this.head + journalRecordBytes(entries);
      if (end > lengthMax && this.kept.length > 0) return false;
      // Half of the space stays free for further records.
      this.size.extend(Math.max(end, Math.min(Math.max(2 * end, lengthMin), lengthMax)));
      return true;
    });
  }

  /** Returns whether these entries fit without overwriting a record that is still needed. */
  hasRoom(entries: readonly Entry[]): boolean {
    return this.offsetFor(journalRecordBytes(entries)) !== null;
  }

  /**
   * Resolves when these entries and all earlier ones are durable. The thread pool writes them, so
   * that a node whose disk hangs can still say so.
   */
  append(entries: readonly Entry[]): Promise<void> {
    if (this.failed !== null) return Promise.reject(this.failed);
    const bytes = journalRecordBytes(entries);
    const at = this.offsetFor(bytes);
    const generation = this.generations[this.generations.length - 1];
    assert(at !== null && generation !== undefined, 'the journal has no room');
    const { salt } = generation;
    const firstIndex = entries[0]!.index;
    const lastIndex = entries[entries.length - 1]!.index;
    const record = { at, bytes, firstIndex, lastIndex, salt, durable: false, released: false };
    assertFollows(firstIndex, this.last ?? firstIndex - 1);
    assert(lastIndex - firstIndex + 1 === entries.length, "a record's indexes aren't contiguous");
    assert(lastIndex <= generation.through, 'a record is written to a generation that has ended');
    // Recovery relies on this bound to tell an interrupted write from a lost one.
    assert(this.writes.length < limits.logWritesMax, 'too many journal writes are in progress');
    assert(this.isClear(record), 'a write would overlap a kept record');
    this.size.written(record);
    this.kept.push(record);
    this.keptBytes += bytes;
    this.head = at + bytes;
    const pieces = encodeJournalRecord(salt, entries);
    return new Promise((resolve, reject) => {
      const write = { done: false, record, resolve, reject };
      this.writes.push(write);
      this.start(pieces, at, bytes, write);
    });
  }

  /** Returns at least one entry, beginning with `from`, or null if the journal does not have it. */
  async read(from: LogIndex, maxBytes: number): Promise<Entry[] | null> {
    const records = this.recordsFrom(from, maxBytes);
    const runs = runsOf(records);
    const buffers = await Promise.all(runs.map((run) => this.readRun(run)));
    if (records.some(({ released }) => released)) return null;
    const entries: Entry[] = [];
    let bytes = 0;
    for (const [at, run] of runs.entries()) {
      const inRun = run.flatMap((record) => this.entriesOf(record, buffers[at]!, run[0]!.at));
      for (const entry of inRun) {
        if (entry.index < from) continue;
        bytes += entry.data.length;
        if (entries.length > 0 && bytes > maxBytes) return entries;
        entries.push(withoutBuffer(entry, buffers[at]!));
      }
    }
    return entries.length === 0 ? null : entries;
  }

  /**
   * Like read(), but returns whole records, as views of `memory`. Returns null if not even the
   * first one fits.
   */
  async readInto(memory: Buffer, from: LogIndex): Promise<Entry[] | null> {
    const run: Kept[] = [];
    for (const record of this.recordsFrom(from, memory.length)) {
      const isNext = run.length === 0 || endOf(run.at(-1)!) === record.at;
      if (!isNext || endOf(record) - (run[0] ?? record).at > memory.length) break;
      run.push(record);
    }
    if (run.length === 0) return null;
    const bytes = await this.readRun(run, memory);
    if (run.some(({ released }) => released)) return null;
    const entries = run.flatMap((record) => this.entriesOf(record, bytes, run[0]!.at));
    return entries.filter(({ index }) => index >= from);
  }

  /** Releases the entries up to this one, so that their space can be used again. */
  release(through: LogIndex): void {
    const count = this.countThrough(through);
    const storedThrough = this.options.storedThrough?.() ?? through;
    assert(
      count === 0 || this.kept[count - 1]!.lastIndex <= storedThrough,
      'a record is released before its entries are durable elsewhere',
    );
    for (const record of this.kept.splice(0, count)) this.drop(record);
    assert((this.kept.length === 0) === (this.keptBytes === 0), 'the kept bytes are miscounted');
    this.size.endExtension();
  }

  /**
   * Whether the ring can grow. If records wrap around its end, more space after the end would not
   * help.
   */
  get canGrow(): boolean {
    return this.size.canGrow && this.isStraight;
  }

  /** Whether no records wrap around the end of the ring. */
  get isStraight(): boolean {
    return this.head > (this.kept[0]?.at ?? -1);
  }

  /**
   * Whether a new record leaves the kept ones intact. This only looks at the records themselves, so
   * that it doesn't share a mistake with offsetFor() or `head`.
   */
  private isClear(record: JournalRecord): boolean {
    const oldest = this.kept[0];
    const newest = this.kept[this.kept.length - 1];
    if (oldest === undefined || newest === undefined) return true;
    const followsNewest = record.at >= endOf(newest);
    const precedesOldest = endOf(record) <= oldest.at;
    const isWrapped = newest.at < oldest.at;
    return isWrapped ? followsNewest && precedesOldest : followsNewest || precedesOldest;
  }

  close(): void {
    assert(this.writes.length === 0, 'the journal is closed during a write');
    // After a failed write others may still be in progress, so the file stays open until the
    // process ends.
    if (this.failed === null) closeSync(this.fd);
  }

  /**
   * Returns the position for a record, or null if there is no space. Records follow each other. A
   * record that does not fit at the end is written at the beginning.
   */
  private offsetFor(bytes: number): number | null {
    const { head } = this;
    const end = this.size.length;
    const fits = head + bytes <= end;
    const tail = this.kept[0]?.at;
    if (tail === undefined) return fits ? head : bytes <= end ? 0 : null;
    // The head never reaches the tail from behind, because a full ring would then look empty.
    if (head <= tail) return fits && head + bytes < tail ? head : null;
    if (fits) return head;
    return bytes < Math.min(tail, end) ? 0 : null;
  }

  /**
   * When the disk fills up, writev returns a short count rather than an error. Writing the rest
   * then either succeeds or reports the cause.
   */
  private start(pieces: readonly Uint8Array[], at: number, bytes: number, write: Write): void {
    writev(this.fd, pieces, at, (error, written) => {
      if (error !== null) return this.fail(error);
      if (written === 0) return this.fail(new Error(`none of ${bytes} bytes was written`));
      if (written < bytes) {
        return this.start(withoutFirst(written, pieces), at + written, bytes - written, write);
      }
      if (!this.options.fsync || syncsByFlag) return this.ended(write);
      fdatasync(this.fd, (failure) => (failure === null ? this.ended(write) : this.fail(failure)));
    });
  }

  private ended(write: Write): void {
    assert(!write.done, 'a journal write ends twice');
    write.done = true;
    while (this.writes[0]?.done === true) {
      const first = this.writes.shift()!;
      first.record.durable = true;
      first.resolve();
    }
  }

  private fail(error: Error): void {
    this.failed ??= writeFailed(this.options.file, error);
    this.failedFrom = this.writes[0]?.record.firstIndex ?? this.failedFrom;
    for (const write of this.writes.splice(0)) write.reject(this.failed);
  }

  /** Counts the records that have no entry after this one, by binary search. */
  private countThrough(index: LogIndex): number {
    let [low, high] = [0, this.kept.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.kept[middle]!.lastIndex <= index) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns consecutive durable records, starting with the one that contains entry `from`. */
  private recordsFrom(from: LogIndex, maxBytes: number): Kept[] {
    const { kept } = this;
    let at = this.countThrough(from - 1);
    if (at === kept.length || kept[at]!.firstIndex > from) return [];
    const records: Kept[] = [];
    for (let bytes = 0; kept[at]?.durable === true && bytes <= maxBytes; at++) {
      // Stop before a very large record, because its entry would exceed `maxBytes` anyway, so
      // reading it would be wasted work.
      const isTooLong = kept[at]!.bytes > Math.max(maxBytes, storageLimits.movedRecordBytesMax);
      if (isTooLong && records.length > 0) break;
      records.push(kept[at]!);
      bytes += kept[at]!.bytes;
    }
    return records;
  }

  private readRun(run: readonly Kept[], memory?: Buffer): Promise<Buffer> {
    const from = run[0]!.at;
    const bytes = run[run.length - 1]!.at + run[run.length - 1]!.bytes - from;
    const buffer = memory?.subarray(0, bytes) ?? Buffer.allocUnsafeSlow(bytes);
    return readAt(this.fd, buffer, from).catch((error: unknown) => {
      throw this.unreadable(error);
    });
  }

  private entriesOf(record: Kept, run: Buffer, runAt: number): Entry[] {
    const entries = recordEntries(run, record.at - runAt, record.salt);
    // If the disk has lost a write, an intact record from an earlier lap may be there instead.
    if (entries?.[0]?.index !== record.firstIndex) {
      throw this.unreadable(`entry ${record.firstIndex} is damaged`);
    }
    return entries.filter(({ index }) => index <= record.lastIndex);
  }

  private unreadable(cause: unknown): TgError {
    const isDamage = cause instanceof TgError && cause.code === 'CORRUPT';
    return readFailed(this.options.file, isDamage ? cause.message : cause);
  }
}

/** Clips a span to the entries in (after, through]. Returns an empty list if none are left. */
function within(span: EntrySpan, after: LogIndex, through: LogIndex): EntrySpan[] {
  if (span.first > after && span.last <= through) return [span];
  const [first, last] = [Math.max(span.first, after + 1), Math.min(span.last, through)];
  return first > last ? [] : [{ ...span, first, last, bytes: 0 }];
}

/**
 * Copies a small entry, because a view would keep the whole buffer in memory. Its record's checksum
 * has already been verified.
 */
function withoutBuffer(entry: Entry, buffer: Buffer): Entry {
  const bytes = encodeEntry(entry);
  return bytes.length > buffer.length / 2 ? entry : decodeVerifiedEntry(new Uint8Array(bytes));
}

/**
 * Groups records so that one read can load each group. Short ones that are adjacent in the file are
 * read together. A longer one gets a buffer of its own, which its entry can keep without a copy.
 */
function runsOf(records: readonly Kept[]): Kept[][] {
  const runs: Kept[][] = [];
  let before: Kept | null = null;
  for (const record of records) {
    const isNext = before !== null && endOf(before) === record.at;
    const areShort = Math.max(before?.bytes ?? 0, record.bytes) < readAloneBytes;
    if (isNext && areShort) runs.at(-1)!.push(record);
    else runs.push([record]);
    before = record;
  }
  return runs;
}
