/**
 * The key log, which lists the keys that have changed, so that a link can send just those. All
 * nodes record the same changes at the same positions, so a link can resume on any node.
 *
 * The log is a list of segments. Each one has a file, and the newest are also kept in memory. When
 * the files exceed their size limit, the oldest is deleted. They are written in the background and
 * never synced, so each write ends with a *mark* that says up to which Raft entry the key log is
 * complete. After a restart, the node reapplies its Raft log from a snapshot. If the last mark
 * reaches that snapshot, recording continues after the mark. Otherwise, the key log starts over.
 */

import { copyBytes, equalBytes } from '../../statemachine/api/bytes.js';
import type { ChangeFiles } from '../../storage/change-files.js';
import { isAfter, type Position } from '../changes/change.js';
import { type KeyChange, KeyRecord, RecordKind, recordBytes, writeRecord } from './key-record.js';
import { linkLimits } from './limits.js';

/**
 * Each file starts with the position just before its first change: index (f64) and ordinal (f64).
 */
const fileHeadBytes = 16;
/** Keys longer than this aren't checked for consecutive duplicates. */
const comparedBytesMax = 1024;
const noBytes = new Uint8Array(0);

/** Returns the position after all of a log entry's changes. */
export const endOf = (index: number): Position => ({ index, ordinal: Number.POSITIVE_INFINITY });

class Segment {
  /** Null if the segment is only on disk. */
  bytes: Buffer | null = null;
  /** The number of bytes in the segment, including its header. */
  used = fileHeadBytes;
  /** The number of bytes that have been written to the file. */
  stored = 0;
  next: Segment | null = null;
  isDropped = false;
  /** True if the log has started over, so that no segment will ever follow this one. */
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
    this.bytes.writeDoubleLE(this.from.ordinal, 8);
    return this;
  }
}

export class KeyLog {
  private first: Segment;
  private newest: Segment;
  private last: Position = endOf(0);
  /**
   * The key of the latest change, kept because a command often reports the same key twice.
   * `lastLength` is -1 if that key was too long, or if only some of its members changed.
   */
  private readonly lastKey = new Uint8Array(comparedBytesMax);
  private lastLength = -1;
  private lastDatabase = 0;
  /** The Raft index up to which the log is known to be complete. `add` doesn't advance it. */
  through = 0;
  /** Serializes the writes to the files, and resolves when the last one is done. */
  private storing: Promise<void> = Promise.resolve();

  /** `files` is null if changes are only kept in memory. */
  constructor(
    private files: ChangeFiles | null,
    private readonly onError: (error: unknown) => void,
  ) {
    this.first = this.newest = new Segment(1, endOf(0)).begin(0);
  }

  /** Recovers the log from the files that the previous process wrote. */
  async open(): Promise<void> {
    await this.tryFiles(async (files) => {
      const segments: Segment[] = [];
      for (const { file, bytes } of await files.list()) {
        const head = await files.read(file, fileHeadBytes);
        if (head.length < fileHeadBytes) {
          // Delete a file with a torn header, or a new segment with its number would be appended to
          // it.
          await files.remove(file);
          continue;
        }
        const from = { index: head.readDoubleLE(0), ordinal: head.readDoubleLE(8) };
        const segment = new Segment(file, from);
        segment.used = segment.stored = bytes;
        segments.push(segment);
      }
      // Delete the newest files until one has a mark. A file without a mark may end in the middle
      // of an entry, and that entry may have begun in the file before it.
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
   * Cuts a segment off after its last mark, since whatever follows will be recorded again. Returns
   * false if it has no mark.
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

  /** Discards the whole log, which will then have the changes after `from`. */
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
    this.last = { index, ordinal: isSame ? this.last.ordinal + 1 : 1 };
    this.write(this.last, change);
    const { kind, database, bytes, start, end } = change;
    const isKept = kind === RecordKind.key && end - start <= comparedBytesMax;
    this.lastLength = isKept ? end - start : -1;
    if (isKept) copyBytes(this.lastKey, 0, bytes, start, end);
    this.lastDatabase = database;
  }

  /**
   * Returns true if a change duplicates the previous one. This must depend only on the changes
   * themselves, so that all nodes number them in the same way.
   */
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

  /** Starts a new segment, with space for at least `length` bytes. */
  private turn(length: number): void {
    const next = new Segment(this.newest.file + 1, this.last).begin(fileHeadBytes + length);
    this.newest.next = next;
    this.newest = next;
  }

  /** Appends a mark for this entry, and writes out what is new. */
  store(appliedIndex: number): Promise<void> {
    if (appliedIndex > this.through) {
      const mark = { database: 0, kind: RecordKind.mark, bytes: noBytes, start: 0, end: 0 };
      this.write(markPosition(appliedIndex), { ...mark, members: [] });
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

  /**
   * Frees the memory of all but the newest segments. If there are no files, the older ones are
   * lost.
   */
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

  /**
   * Runs a file operation. After any error, the log stops using files, so links may need a full
   * copy.
   */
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

  /**
   * Returns a cursor over the changes after this position, or null if some of them were discarded.
   */
  after(position: Position): KeyLogCursor | null {
    if (isAfter(this.floor, position)) return null;
    let segment = this.first;
    while (segment.next !== null && !isAfter(segment.next.from, position)) segment = segment.next;
    return new KeyLogCursor(segment, position, (file) => this.readFile(file));
  }
}

/** A mark uses the highest ordinal that a record can store. */
const markPosition = (index: number): Position => ({ index, ordinal: 2 ** 32 - 1 });

/**
 * Iterates over the changes. Call `load` before the first one, and whenever `needsLoad` is true.
 */
export class KeyLogCursor {
  /** The current change. In this file, a record is an item in the key log, not in the keyspace. */
  readonly record = new KeyRecord();
  /**
   * The current segment's contents, which stay readable here even if the log discards the segment.
   */
  private bytes: Buffer | null = null;
  private at = fileHeadBytes;
  private isUnreadable = false;

  constructor(
    private segment: Segment,
    /** All changes up to this position have been read. */
    public position: Position,
    private readonly read: (file: number) => Promise<Buffer | null>,
  ) {}

  /** True if the next changes were discarded or can't be read. */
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
      // The file may continue beyond `used`, with records that no mark covers.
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
