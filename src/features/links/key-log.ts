/**
 * The log of changed keys: what each node records while other clusters copy keys from this one. All
 * nodes record the same, so a position means the same at each of them, and a link can continue
 * anywhere.
 *
 * The log consists of segments. The newest ones are in memory, and all of them in files, up to a
 * limit; then the oldest is deleted. Files are written some time later and never synced. So each
 * write ends with a mark that says up to which entry the log is complete. After a start the node
 * applies its log again from a snapshot on. If a mark reaches that far, recording continues after
 * it, and otherwise the log of changed keys begins again.
 */

import { copyBytes, equalBytes } from '../../statemachine/api/bytes.js';
import type { ChangeFiles } from '../../storage/change-files.js';
import { isAfter, type Position } from '../changes/change.js';
import { type KeyChange, KeyRecord, RecordKind, recordBytes, writeRecord } from './key-record.js';
import { linkLimits } from './limits.js';

/** Each file begins with the position before its first change: index f64, place f64. */
const fileHeadBytes = 16;
/** Longer keys are not compared with the next one. */
const comparedBytesMax = 1024;
const noBytes = new Uint8Array(0);

export const endOf = (index: number): Position => ({ index, place: Number.POSITIVE_INFINITY });

class Segment {
  /** Null if it is only in its file. */
  bytes: Buffer | null = null;
  used = fileHeadBytes;
  /** Number of bytes that are in the file. */
  stored = 0;
  next: Segment | null = null;
  isDropped = false;
  /** True if the whole log was replaced, so that nothing will follow this segment. */
  isReplaced = false;

  constructor(
    readonly file: number,
    /** All changes in this segment come after this position. */
    readonly from: Position,
  ) {}

  /** Allocates memory for a new segment. */
  begin(bytes: number): this {
    this.bytes = Buffer.allocUnsafe(Math.max(bytes, linkLimits.linkSegmentBytes));
    this.bytes.writeDoubleLE(this.from.index, 0);
    this.bytes.writeDoubleLE(this.from.place, 8);
    return this;
  }
}

export class KeyLog {
  private first: Segment;
  private newest: Segment;
  private last: Position = endOf(0);
  /**
   * The key of the newest change, which is often recorded twice. The length is -1 if it was too
   * long, or if only members have changed.
   */
  private readonly lastKey = new Uint8Array(comparedBytesMax);
  private lastLength = -1;
  private lastDatabase = 0;
  /** Everything up to this entry is recorded. Only maintained by store() and after a start. */
  through = 0;
  /** Ends when all files are written. Only one write is in progress. */
  private storing: Promise<void> = Promise.resolve();

  /** `files` is null if changes are only kept in memory. */
  constructor(
    private files: ChangeFiles | null,
    private readonly onError: (error: unknown) => void,
  ) {
    this.first = this.newest = new Segment(1, endOf(0)).begin(0);
  }

  /** Reads what the last process has recorded. */
  async open(): Promise<void> {
    await this.tryFiles(async (files) => {
      const segments: Segment[] = [];
      for (const { file, bytes } of await files.list()) {
        const head = await files.read(file, fileHeadBytes);
        if (head.length < fileHeadBytes) {
          // A new segment with this number would be appended to the torn beginning.
          await files.remove(file);
          continue;
        }
        const from = { index: head.readDoubleLE(0), place: head.readDoubleLE(8) };
        const segment = new Segment(file, from);
        segment.used = segment.stored = bytes;
        segments.push(segment);
      }
      // A file without a mark ends within an entry, which may have begun in the file before it.
      for (let newest = segments.pop(); newest !== undefined; newest = segments.pop()) {
        if (this.readMarks(newest, await files.read(newest.file))) {
          segments.push(newest);
          for (const [nth, segment] of segments.entries()) segment.next = segments[nth + 1] ?? null;
          this.first = segments[0]!;
          this.newest = newest;
          return this.turn(0);
        }
        await files.remove(newest.file);
      }
    });
  }

  /**
   * Finds the last mark. What follows it will be recorded again. Returns false if there is no mark.
   */
  private readMarks(segment: Segment, bytes: Buffer): boolean {
    const record = new KeyRecord();
    let isMarked = false;
    let last = segment.from;
    segment.used = fileHeadBytes;
    for (let at = fileHeadBytes; record.read(bytes, at, bytes.length); at += record.length) {
      if (record.kind !== RecordKind.mark) last = record.position;
      else {
        isMarked = true;
        this.through = record.position.index;
        this.last = last;
        segment.used = at + record.length;
      }
    }
    segment.stored = segment.used;
    segment.bytes = bytes;
    return isMarked;
  }

  /** The log has all changes after this position. */
  get floor(): Position {
    return this.first.from;
  }

  /** The position of the newest change. */
  get newestPosition(): Position {
    return this.last;
  }

  get byteLength(): number {
    let sum = 0;
    for (let each: Segment | null = this.first; each !== null; each = each.next) sum += each.used;
    return sum;
  }

  /** Forgets everything. The log then has the changes after `from`. */
  restart(from: Position): void {
    const { file } = this.newest;
    for (let each: Segment | null = this.first; each !== null; each = each.next) {
      each.isReplaced = true;
      this.drop(each);
    }
    this.first = this.newest = new Segment(file + 1, from).begin(0);
    this.last = from;
    this.lastLength = -1;
    this.through = from.index;
  }

  add(index: number, change: KeyChange): void {
    const isSame = this.last.index === index;
    if (isSame && this.repeats(change)) return;
    this.last = { index, place: isSame ? this.last.place + 1 : 1 };
    this.write(this.last, change);
    const { kind, database, bytes, start, end } = change;
    const isKept = kind === RecordKind.key && end - start <= comparedBytesMax;
    this.lastLength = isKept ? end - start : -1;
    if (isKept) copyBytes(this.lastKey, 0, bytes, start, end);
    this.lastDatabase = database;
  }

  /** Depends only on the changes, so that all nodes give them the same numbers. */
  private repeats({ kind, database, bytes, start, end }: KeyChange): boolean {
    const { lastKey, lastLength } = this;
    if (lastLength !== end - start || kind !== RecordKind.key) return false;
    return database === this.lastDatabase && equalBytes(bytes, start, lastKey, 0, lastLength);
  }

  private write(position: Position, change: KeyChange): void {
    const length = recordBytes(change);
    if (this.newest.bytes === null || this.newest.used + length > this.newest.bytes.length) {
      this.turn(length);
    }
    const { newest } = this;
    writeRecord(newest.bytes!, newest.used, position, change);
    newest.used += length;
  }

  /** Begins the next segment. */
  private turn(length: number): void {
    const next = new Segment(this.newest.file + 1, this.last).begin(fileHeadBytes + length);
    this.newest.next = next;
    this.newest = next;
  }

  /** Writes new changes to the files, and a mark that the log is complete up to this entry. */
  store(appliedIndex: number): Promise<void> {
    if (appliedIndex > this.through) {
      const mark = { database: 0, kind: RecordKind.mark, bytes: noBytes, start: 0, end: 0 };
      this.write(endPlace(appliedIndex), { ...mark, members: [] });
      this.through = appliedIndex;
    }
    this.storing = this.storing.then(() => this.storeAll());
    return this.storing;
  }

  private async storeAll(): Promise<void> {
    await this.tryFiles(async (files) => {
      for (let each: Segment | null = this.first; each !== null; each = each.next) {
        const { bytes, stored, used } = each;
        if (bytes === null || stored === used) continue;
        await files.append(each.file, bytes.subarray(stored, used));
        each.stored = used;
        if (each.isDropped) await files.remove(each.file);
      }
    });
    this.limitMemory();
    while (this.first !== this.newest && this.byteLength > linkLimits.linkLogBytesMax)
      this.dropFirst();
  }

  /** Keeps only the newest segments in memory. Without files the others are lost. */
  private limitMemory(): void {
    const segments: Segment[] = [];
    for (let each = this.first; each !== this.newest; each = each.next!) segments.push(each);
    const inMemory = segments.filter(({ bytes }) => bytes !== null);
    const spare = inMemory.length - linkLimits.linkSegmentsInMemory;
    for (const segment of inMemory.slice(0, Math.max(0, spare))) {
      if (this.files === null) this.dropFirst();
      else if (segment.stored === segment.used) segment.bytes = null;
    }
  }

  private dropFirst(): void {
    const { first } = this;
    this.first = first.next!;
    this.drop(first);
  }

  private drop(segment: Segment): void {
    segment.isDropped = true;
    segment.bytes = null;
    if (segment.stored > 0) void this.tryFiles((files) => files.remove(segment.file));
  }

  /** After an error the files are not used any more, so links may have to copy all keys again. */
  private async tryFiles(use: (files: ChangeFiles) => Promise<void>): Promise<void> {
    const { files } = this;
    if (files === null) return;
    try {
      await use(files);
    } catch (error) {
      if (this.files !== null) this.onError(error);
      this.files = null;
    }
  }

  private async readFile(file: number): Promise<Buffer | null> {
    let bytes: Buffer | null = null;
    await this.tryFiles(async (files) => {
      bytes = await files.read(file);
    });
    return bytes;
  }

  /** Returns a cursor for the changes after this position, or null if the log lacks some. */
  after(position: Position): KeyLogCursor | null {
    if (isAfter(this.floor, position)) return null;
    let segment = this.first;
    while (segment.next !== null && !isAfter(segment.next.from, position)) segment = segment.next;
    return new KeyLogCursor(segment, position, (file) => this.readFile(file));
  }
}

/** The number of a mark is higher than that of any change. */
const endPlace = (index: number): Position => ({ index, place: 2 ** 32 - 1 });

/** Reads changes one after the other. Call load() before the first one, and when `needsLoad`. */
export class KeyLogCursor {
  readonly record = new KeyRecord();
  /** The segment that is being read; other cursors and the log may have discarded it. */
  private bytes: Buffer | null = null;
  private at = fileHeadBytes;
  private isUnreadable = false;

  constructor(
    private segment: Segment,
    /** All changes up to this position have been read. */
    public position: Position,
    private readonly read: (file: number) => Promise<Buffer | null>,
  ) {}

  /** True if the next changes were deleted. */
  get isLost(): boolean {
    const { isReplaced, isDropped } = this.segment;
    return this.isUnreadable || isReplaced || (isDropped && this.bytes === null);
  }

  get needsLoad(): boolean {
    return this.bytes === null;
  }

  async load(): Promise<void> {
    const { segment } = this;
    this.bytes = segment.bytes ?? (segment.isDropped ? null : await this.read(segment.file));
    this.isUnreadable = this.bytes === null;
  }

  /**
   * Moves to the next change, which is then in `record`. Returns false at the end of the log, or if
   * the next segment has to be loaded first.
   */
  next(): boolean {
    const { record } = this;
    for (;;) {
      if (this.bytes === null) return false;
      // The file may be longer than what is known to be valid.
      if (!record.read(this.bytes, this.at, Math.min(this.segment.used, this.bytes.length))) {
        if (this.segment.next === null) return false;
        this.segment = this.segment.next;
        this.bytes = this.segment.bytes;
        this.at = fileHeadBytes;
        continue;
      }
      this.at += record.length;
      const { position } = record;
      if (record.kind === RecordKind.mark || !isAfter(position, this.position)) continue;
      this.position = position;
      return true;
    }
  }
}
