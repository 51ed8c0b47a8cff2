/**
 * Keeps what a script changes, so that all of it can be undone. Regions report each change before
 * they make it. The first change of a unit, such as a record, copies it here. Views copy granules,
 * which are far longer, but a script pays for this even if it changes a single key.
 */
import type { Header } from './header.js';

/** Number of words before the copy of a unit: its region and number, and its page. */
const HEAD_WORDS = 2;
const KIND_BITS = 4;
const FIRST_WORDS = 16 * 1024;
const PIECE_WORDS = 256 * 1024;
/** Marks a page whose present memory did not exist before the script. */
const NEW = new Int32Array(0);
const NONE: ReadonlyMap<number, PageState> = new Map();

/** The memory of a page. */
export interface PageState {
  readonly bytes: Uint8Array;
  readonly epochs: Int32Array;
}

/** What the undo log needs from the region whose changes it keeps. */
export interface UndoableRegion {
  readonly kind: number;
  readonly pageCount: number;
  readonly bytes: readonly Uint8Array[];
  readonly words: readonly Int32Array[];
  stateOf(page: number): PageState;
  /** Gives the page the memory that it had before. */
  restorePage(page: number, state: PageState): void;
  /** Removes all pages from number `count` on. */
  cutTo(count: number): void;
  /** Allows that the memory of a page is reused. */
  release(bytes: Uint8Array): void;
}

/** Copies of units, in pieces of memory. The first piece serves all scripts. */
export class UndoLog {
  private readonly first = new Int32Array(FIRST_WORDS);
  /** The pieces that are full, with the number of words in each. */
  private full: { readonly words: Int32Array; readonly end: number }[] = [];
  private piece = this.first;
  private used = 0;
  private readonly nums: Float64Array;
  private readonly ints: Int32Array;
  private readonly timed: Int32Array;

  constructor(
    private readonly regions: readonly RegionUndo[],
    private readonly header: Header,
  ) {
    this.nums = new Float64Array(header.nums.length);
    this.ints = new Int32Array(header.ints.length);
    this.timed = new Int32Array(header.timed.length);
  }

  begin(): void {
    this.nums.set(this.header.nums);
    this.ints.set(this.header.ints);
    this.timed.set(this.header.timed);
    for (const region of this.regions) region.begin(this);
  }

  /** Makes the changes final. */
  end(): void {
    this.visit(false);
    for (const region of this.regions) region.end();
    this.clear();
  }

  /** Undoes all changes since begin(). */
  undo(): void {
    for (const region of this.regions) region.restorePages();
    this.visit(true);
    for (const region of this.regions) region.end();
    this.header.nums.set(this.nums);
    this.header.ints.set(this.ints);
    this.header.timed.set(this.timed);
    this.clear();
  }

  add(kind: number, page: number, unit: number, source: Int32Array, unitWords: number): void {
    if (this.used + HEAD_WORDS + unitWords > this.piece.length) this.nextPiece();
    const { piece } = this;
    let to = this.used;
    piece[to++] = (unit << KIND_BITS) | kind;
    piece[to++] = page;
    let from = unit * unitWords;
    // The last unit of a long value may be shorter.
    const end = Math.min(from + unitWords, source.length);
    while (from < end) piece[to++] = source[from++]!;
    this.used += HEAD_WORDS + unitWords;
  }

  private nextPiece(): void {
    this.full.push({ words: this.piece, end: this.used });
    this.piece = new Int32Array(PIECE_WORDS);
    this.used = 0;
  }

  /** Forgets all copies, and writes them back first if `restores` is true. */
  private visit(restores: boolean): void {
    for (const { words, end } of this.full) this.visitPiece(words, end, restores);
    this.visitPiece(this.piece, this.used, restores);
  }

  private visitPiece(words: Int32Array, end: number, restores: boolean): void {
    for (let at = 0; at < end; ) {
      const name = words[at]!;
      const undo = this.regions[(name & ((1 << KIND_BITS) - 1)) - 1]!;
      if (restores) undo.restore(words[at + 1]!, name >>> KIND_BITS, words, at + HEAD_WORDS);
      undo.forget(words[at + 1]!, name >>> KIND_BITS);
      at += HEAD_WORDS + undo.unitWords;
    }
  }

  private clear(): void {
    if (this.full.length > 0) this.full = [];
    this.piece = this.first;
    this.used = 0;
  }
}

/** What one region has to keep. It does nothing while no script can be undone. */
export class RegionUndo {
  /** Total size, in bytes, of what was kept since begin(). */
  keptBytes = 0;
  readonly unitWords: number;
  private log: UndoLog | null = null;
  /** For each page that a script has changed, a bit for each unit that was copied. */
  private readonly marks: (Int32Array | undefined)[] = [];
  /** Number of pages when the script began. */
  private pageCount = 0;
  /** The memory of pages that have other memory now, or none. */
  private kept: Map<number, PageState> | null = null;

  constructor(
    private readonly region: UndoableRegion,
    readonly unitBytes: number,
  ) {
    this.unitWords = unitBytes >>> 2;
  }

  get isActive(): boolean {
    return this.log !== null;
  }

  begin(log: UndoLog): void {
    this.log = log;
    this.pageCount = this.region.pageCount;
    this.keptBytes = 0;
  }

  /** Call before a unit changes. */
  save(page: number, unit: number): void {
    const { log } = this;
    if (log === null) return;
    const marks = this.marks[page] ?? this.open(page);
    const bit = 1 << (unit & 31);
    if (marks === NEW || (marks[unit >>> 5]! & bit) !== 0) return;
    marks[unit >>> 5]! |= bit;
    log.add(this.region.kind, page, unit, this.region.words[page]!, this.unitWords);
    this.keptBytes += this.unitBytes;
  }

  /** Call before the bytes from `start` to `end` change. */
  saveRange(page: number, start: number, end: number): void {
    if (this.log === null) return;
    const last = Math.floor((end - 1) / this.unitBytes);
    for (let unit = Math.floor(start / this.unitBytes); unit <= last; unit++) this.save(page, unit);
  }

  private open(page: number): Int32Array {
    const isNew = page >= this.pageCount;
    const units = Math.ceil(this.region.bytes[page]!.length / this.unitBytes);
    const marks = isNew ? NEW : new Int32Array(Math.ceil(units / 32));
    this.marks[page] = marks;
    return marks;
  }

  /**
   * Call before the page gets other memory. Returns true if its present memory is kept, which must
   * then neither be written nor reused.
   */
  keepPage(page: number): boolean {
    if (this.log === null) {
      // The marks were made for the length of the present memory.
      if (page < this.marks.length) this.marks[page] = undefined;
      return false;
    }
    if (page >= this.pageCount || this.marks[page] === NEW) return false;
    this.kept ??= new Map();
    const state = this.region.stateOf(page);
    this.kept.set(page, state);
    this.marks[page] = NEW;
    this.keptBytes += state.bytes.length;
    return true;
  }

  forget(page: number, unit: number): void {
    const marks = this.marks[page];
    if (marks !== undefined && marks !== NEW) marks[unit >>> 5] = 0;
  }

  restorePages(): void {
    const { region } = this;
    region.cutTo(this.pageCount);
    for (const [page, state] of this.kept ?? NONE) region.restorePage(page, state);
    this.forgetPages();
  }

  restore(page: number, unit: number, words: Int32Array, at: number): void {
    const target = this.region.words[page]!;
    const start = unit * this.unitWords;
    const length = Math.min(this.unitWords, target.length - start);
    for (let word = 0; word < length; word++) target[start + word] = words[at + word]!;
  }

  end(): void {
    this.log = null;
    if (this.kept !== null) for (const { bytes } of this.kept.values()) this.region.release(bytes);
    this.forgetPages();
  }

  private forgetPages(): void {
    if (this.kept !== null) for (const page of this.kept.keys()) this.marks[page] = undefined;
    if (this.marks.length > this.pageCount) this.marks.length = this.pageCount;
    this.kept = null;
  }
}
