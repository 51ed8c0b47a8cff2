/**
 * Manages the length of the journal's ring and of its file, which changes in two ways.
 *
 * *Growth* is permanent: it preallocates more of the file and raises `capacity`. An *extension* is
 * temporary: the ring continues beyond `capacity`, either for one large record or to hold a backlog
 * under heavy load, and the file is shortened again afterwards.
 */
import { assert, writeFailed } from '../../errors.js';
import type { LogIndex } from '../../raft/types.js';
import { lengthOf, shorten } from '../files.js';
import { storageLimits } from '../limits.js';
import { hasSpaceFor, lengthen } from './journal-file.js';
import { blockBytes, endOf, type JournalRecord } from './journal-record.js';

export interface JournalOptions {
  readonly file: string;
  /** The length of a new ring in bytes, a multiple of the block size. */
  readonly capacity: number;
  /** The length up to which the ring may grow. */
  readonly capacityMax: number;
  readonly fsync: boolean;
  /** The last entry that is durable outside the journal. No later one may be released. */
  readonly storedThrough?: () => LogIndex;
}

interface ReleasableRecord extends JournalRecord {
  readonly released: boolean;
}

/** The pause between two steps when the file grows. */
const growthRestMs = 2;

export class JournalSize {
  /** The ring's normal length. */
  capacity: number;
  /** Whether the extension lasts until endHold(), even without a large record. */
  isHeld = false;
  /**
   * Whether the file may be longer than `capacity`. This outlasts `extended`, because the file
   * can't be shortened while any record that we need lies beyond the normal end.
   */
  isExtended: boolean;
  /** The ring's temporary length during an extension, and otherwise 0. */
  private extended = 0;
  /** The end of the last block that has been written beyond `capacity`, or 0. */
  private reached: number;
  /** If any kept record lies beyond `capacity`, this is the newest of them. */
  private lastBeyond: ReleasableRecord | null = null;
  private mayGrow = true;
  private isGrowing = false;
  private isShortening = false;
  private shortening: Promise<void> = Promise.resolve();
  private growing: Promise<void> = Promise.resolve();
  /** Extensions that are waiting. Growing and shortening stop for them after the current step. */
  private waitingExtensions = 0;
  /**
   * Set once the log has passed its checks. Until then, we don't resize the file, because that
   * could cut off records that an operator needs to recover a damaged log.
   */
  private isAccepted = false;

  /** `kept` is the journal's live list of the records that it still needs. */
  constructor(
    private readonly options: JournalOptions,
    fileBytes: number,
    private readonly kept: readonly JournalRecord[],
  ) {
    // The file may have grown earlier. Records occupy only whole blocks.
    const bytes = Math.floor(fileBytes / blockBytes) * blockBytes;
    this.capacity = Math.max(options.capacity, Math.min(bytes, options.capacityMax));
    this.isExtended = bytes > this.capacity;
    this.reached = this.isExtended ? bytes : 0;
  }

  /** Preallocates the ring, and allows the file to be resized from now on. */
  async accept(): Promise<void> {
    const { file, fsync } = this.options;
    try {
      if (fsync) await lengthen(file, this.capacity);
    } catch (error) {
      throw writeFailed(file, error);
    }
    this.isAccepted = true;
  }

  /** The ring's current length. */
  get length(): number {
    return Math.max(this.capacity, this.extended);
  }

  /** The disk space that the file uses beyond its normal length. */
  get borrowedBytes(): number {
    return Math.max(0, this.reached - this.capacity);
  }

  /** Whether a record would take so long to write to LevelDB that it's worth an extension. */
  isLong(bytes: number): boolean {
    if (bytes > storageLimits.movedRecordBytesMax) return true;
    const { capacity, options } = this;
    // Once the ring has reached `capacityMax`, it can hold many large records without an extension,
    // so a record only counts as long if it exceeds a quarter of the ring.
    const isBelowMax = capacity < options.capacityMax;
    const thresholdBytes = isBelowMax ? 0 : Math.max(capacity / 4, storageLimits.journalMoveBytes);
    return bytes > Math.max(thresholdBytes, storageLimits.journalMoveBytes / 2);
  }

  /** Call it before each new record is written. */
  written(record: ReleasableRecord): void {
    const end = endOf(record);
    assert(this.isAccepted, 'the journal is written before the log has passed its checks');
    assert(record.at % blockBytes === 0, "a record doesn't begin at a block");
    assert(end <= this.length, 'a record ends beyond the ring');
    if (end <= this.capacity) return;
    assert(this.isExtended && !this.isResizing, 'a record lies where the file is being resized');
    this.reached = Math.max(this.reached, end);
    this.lastBeyond = record;
  }

  /** Call it with each record that recovery finds. */
  recovered(record: ReleasableRecord): void {
    if (!this.isExtended) return;
    this.extend(endOf(record));
    if (endOf(record) > this.capacity) this.lastBeyond = record;
  }

  /** Call it with the newest record that a truncation has left. */
  truncated(newest: ReleasableRecord | null): void {
    if (this.lastBeyond?.released === true) this.lastBeyond = newest;
  }

  private get isResizing(): boolean {
    return this.isGrowing || this.isShortening;
  }

  /**
   * Call it from whenResized(). The new part isn't preallocated, so it uses no disk space until
   * records are written there.
   */
  extend(bytes: number): void {
    assert(!this.isResizing, 'the ring is extended while the file is being resized');
    this.extended = Math.max(this.extended, bytes);
    this.isExtended = true;
  }

  /** Runs `change` once nothing can zero or cut off the part of the file beyond the ring. */
  async whenResized<T>(change: () => T): Promise<T> {
    this.waitingExtensions++;
    let growing: Promise<void>;
    let shortening: Promise<void>;
    do {
      [growing, shortening] = [this.growing, this.shortening];
      await growing;
      await shortening;
    } while (growing !== this.growing || shortening !== this.shortening);
    this.waitingExtensions--;
    return change();
  }

  /** Extends the ring to this length until endHold(). */
  hold(bytes: number): Promise<void> {
    return this.whenResized(() => {
      this.isHeld = true;
      this.extend(Math.ceil(bytes / blockBytes) * blockBytes);
    });
  }

  /** Holds the last process's extension, if the recovered records don't fit the normal ring. */
  holdBacklog(keptBytes: number): void {
    this.isHeld = this.isExtended && keptBytes > this.capacity;
    if (this.isHeld) this.extend(this.reached);
  }

  /** Makes the written part of the extension permanent, as far as the ring may grow. */
  keepGrowth(): void {
    if (!this.isHeld) return;
    this.capacity = Math.max(this.capacity, Math.min(this.reached, this.options.capacityMax));
  }

  endHold(): void {
    this.isHeld = false;
    this.endExtension();
  }

  /** Restores the ring's normal length, and then the file's, once nothing needs the extension. */
  endExtension(): void {
    if (!this.isExtended || !this.isAccepted || this.isHeld) return;
    if (this.kept.some(({ bytes }) => this.isLong(bytes))) return;
    this.extended = 0;
    if (this.kept.some((record) => endOf(record) > this.capacity)) return;
    this.startShortening();
  }

  private startShortening(): void {
    const { lastBeyond } = this;
    assert(this.isAccepted, 'the file is shortened before the log has passed its checks');
    assert(!this.isResizing, 'the file is resized twice at once');
    assert(!this.isHeld && this.extended === 0, 'the file is shortened under an extended ring');
    assert(
      lastBeyond === null || lastBeyond.released || endOf(lastBeyond) <= this.capacity,
      'shortening the file would cut off a kept record',
    );
    this.isExtended = false;
    this.shortening = this.shortenFile();
  }

  private async shortenFile(): Promise<void> {
    const { file } = this.options;
    this.isShortening = true;
    try {
      const isDone = await shorten(file, this.capacity, () => this.waitingExtensions === 0);
      this.reached = isDone ? 0 : await lengthOf(file);
      this.isExtended = !isDone;
    } catch {
      // The file is shortened after the next extension.
    }
    this.isShortening = false;
  }

  get canGrow(): boolean {
    const isNormal = !this.isExtended && !this.isShortening;
    return this.mayGrow && isNormal && this.capacity < this.options.capacityMax;
  }

  /**
   * Doubles the ring's length. If the disk has too little space, the length stays the same from
   * then on. Call it again only after the previous call has resolved.
   */
  grow(): Promise<void> {
    assert(!this.isResizing && !this.isExtended, 'the ring grows while its length is temporary');
    this.growing = this.growTwofold();
    return this.growing;
  }

  private async growTwofold(): Promise<void> {
    const { file, fsync, capacityMax } = this.options;
    const capacity = Math.min(capacityMax, 2 * this.capacity);
    this.isGrowing = true;
    try {
      if (!(await hasSpaceFor(file, capacity - this.capacity))) this.mayGrow = false;
      if (!this.mayGrow) return;
      if (!fsync) this.capacity = capacity;
      else await lengthen(file, capacity, (bytes) => this.lengthened(bytes));
    } catch {
      this.mayGrow = false;
      // If this fails, the file only stays longer than the ring.
      await shorten(file, this.capacity).catch(() => {});
    } finally {
      this.isGrowing = false;
    }
  }

  /**
   * Called after each step of growth, and returns whether to continue. The pause lets log writes
   * through, because their syncs wait for the sync of the new length.
   */
  private async lengthened(bytes: number): Promise<boolean> {
    this.capacity = bytes;
    await new Promise((resolve) => setTimeout(resolve, growthRestMs));
    return this.mayGrow && this.waitingExtensions === 0;
  }

  /** Stops all growth, even if it's in progress. Resolves once the file's length is stable. */
  async stopGrowing(): Promise<void> {
    this.mayGrow = false;
    await this.growing;
    await this.shortening;
  }
}
