/**
 * Records what a script or transaction overwrites, so that it can be rolled back. Regions report
 * each change before they make it, and the first change to a unit, such as a record, copies that
 * unit here. Units are much smaller than the granules that snapshot views copy, because every
 * script pays for these copies, even if it only changes one key.
 *
 * Savepoints nest, and only the innermost one records. If its changes are kept, it hands the
 * enclosing savepoint the copies that it would have made itself.
 */
import type { Header } from './header.js';

/**
 * Consecutive units are copied together as a run, which follows a two-word head:
 *
 *   first unit << KIND_BITS | region kind,  page << COUNT_BITS | number of units
 *
 * A run never crosses a multiple of 32 units, which is one word of the bitmap in `marks`.
 */
const HEAD_WORDS = 2;
const KIND_BITS = 4;
const COUNT_BITS = 6;
/** Up to this many words, a loop is faster than creating a subarray to copy from. */
const LOOP_WORDS = 48;
/** The sizes of a savepoint's first buffer for copies, and of each further one. */
const FIRST_WORDS = 16 * 1024;
const PIECE_WORDS = 256 * 1024;
/** Larger bitmaps belong to large values, and aren't reused so that they don't outlive them. */
const REUSED_MARK_WORDS = 1024;
/** Replaces the bitmap of a page whose current memory didn't exist at the savepoint. */
const NEW = new Int32Array(0);
const NONE: ReadonlyMap<number, PageState> = new Map();

/** The memory of a page. */
export interface PageState {
  readonly bytes: Uint8Array;
  /** For each granule, the number of the newest snapshot view when it was last saved. */
  readonly epochs: Int32Array;
}

/** What the undo log needs from the region whose changes it keeps. */
export interface UndoableRegion {
  readonly kind: number;
  readonly undo: RegionUndo;
  readonly pageCount: number;
  readonly bytes: readonly Uint8Array[];
  readonly words: readonly Int32Array[];
  stateOf(page: number): PageState;
  restorePage(page: number, state: PageState): void;
  cutTo(count: number): void;
  release(bytes: Uint8Array): void;
}

export class UndoLog {
  /** The savepoints by depth. Those that have ended stay in the list for reuse. */
  private readonly savepoints: Savepoint[] = [];
  private depth = 0;

  constructor(
    private readonly regions: readonly UndoableRegion[],
    private readonly header: Header,
  ) {}

  begin(): void {
    const { savepoints, depth } = this;
    if (depth === savepoints.length) {
      savepoints.push(new Savepoint(this.regions, this.header, savepoints.at(-1) ?? null));
    }
    savepoints[this.depth++]!.begin();
  }

  /** Keeps the changes since the last begin(). They are final if no other savepoint is open. */
  end(): void {
    this.savepoints[--this.depth]!.end();
  }

  /** Undoes all changes since the last begin(). */
  undo(): void {
    this.savepoints[--this.depth]!.undo();
  }
}

/** Stores a savepoint's copies in a list of buffers (pieces). The first one is always reused. */
class Savepoint {
  private readonly regions: readonly SavedRegion[];
  private readonly first = new Int32Array(FIRST_WORDS);
  /** The pieces that are full, with the number of words in each. */
  private full: { readonly words: Int32Array; readonly end: number }[] = [];
  private piece = this.first;
  private used = 0;
  /** The header as it was at the savepoint. */
  private readonly headerBefore: Uint8Array;

  constructor(
    regions: readonly UndoableRegion[],
    private readonly header: Header,
    outer: Savepoint | null,
  ) {
    this.regions = regions.map(
      (region, at) => new SavedRegion(region, this, outer?.regions[at] ?? null),
    );
    this.headerBefore = new Uint8Array(header.bytes.length);
  }

  begin(): void {
    this.headerBefore.set(this.header.bytes);
    for (const region of this.regions) region.begin();
  }

  end(): void {
    this.visit(false);
    for (const region of this.regions) region.end();
    this.clear();
  }

  undo(): void {
    for (const region of this.regions) region.restorePages();
    this.visit(true);
    for (const region of this.regions) region.end();
    this.header.bytes.set(this.headerBefore);
    this.clear();
  }

  /** Appends a run of `length` words from `source`. `name` and `extent` are its two head words. */
  add(name: number, extent: number, source: Int32Array, start: number, length: number): void {
    if (this.used + HEAD_WORDS + length > this.piece.length) this.nextPiece();
    const { piece } = this;
    let to = this.used;
    piece[to++] = name;
    piece[to++] = extent;
    // The last unit of a large value may be shorter.
    const end = Math.min(start + length, source.length);
    if (length > LOOP_WORDS) piece.set(source.subarray(start, end), to);
    else for (let from = start; from < end; from++) piece[to++] = source[from]!;
    this.used += HEAD_WORDS + length;
  }

  private nextPiece(): void {
    this.full.push({ words: this.piece, end: this.used });
    this.piece = new Int32Array(PIECE_WORDS);
    this.used = 0;
  }

  /**
   * Writes the copies back if `restores` is true, and otherwise hands them to the enclosing
   * savepoint. Either way, it clears their marks.
   */
  private visit(restores: boolean): void {
    for (const { words, end } of this.full) this.visitPiece(words, end, restores);
    this.visitPiece(this.piece, this.used, restores);
  }

  private visitPiece(words: Int32Array, end: number, restores: boolean): void {
    for (let at = 0; at < end; ) {
      const name = words[at]!;
      // Region kinds start at 1, because 0 stands for the header.
      const undo = this.regions[(name & ((1 << KIND_BITS) - 1)) - 1]!;
      const unit = name >>> KIND_BITS;
      const page = words[at + 1]! >>> COUNT_BITS;
      const count = words[at + 1]! & ((1 << COUNT_BITS) - 1);
      if (restores) undo.restore(page, unit, count, words, at + HEAD_WORDS);
      else undo.outer?.save(page, unit, count, words, at + HEAD_WORDS);
      undo.forget(page, unit);
      at += HEAD_WORDS + count * undo.unitWords;
    }
  }

  private clear(): void {
    if (this.full.length > 0) this.full = [];
    this.piece = this.first;
    this.used = 0;
  }
}

/** Receives the changes of one region. It does nothing while there is no savepoint. */
export class RegionUndo {
  readonly unitWords: number;
  /** What the innermost savepoint keeps of the region, or null. */
  saved: SavedRegion | null = null;
  /** Total size, in bytes, of what all savepoints keep. */
  keptBytes = 0;

  constructor(
    private readonly region: UndoableRegion,
    readonly unitBytes: number,
  ) {
    this.unitWords = unitBytes >>> 2;
  }

  get isActive(): boolean {
    return this.saved !== null;
  }

  /** Call before a unit changes. */
  save(page: number, unit: number): void {
    const { saved } = this;
    if (saved === null || saved.has(page, unit)) return;
    saved.save(page, unit, 1, this.region.words[page]!, unit * this.unitWords);
  }

  /** Call before the bytes from `start` to `end` change. */
  saveRange(page: number, start: number, end: number): void {
    if (this.saved === null) return;
    const first = (start / this.unitBytes) >>> 0;
    const count = (((end - 1) / this.unitBytes) >>> 0) - first + 1;
    this.saved.save(page, first, count, this.region.words[page]!, first * this.unitWords);
  }

  /**
   * Call before replacing or dropping a page's memory. Returns true if the savepoint keeps the
   * current memory, which must then be neither written nor reused.
   */
  keepPage(page: number): boolean {
    return this.saved?.keepPage(page, this.region.stateOf(page)) ?? false;
  }
}

/** What one savepoint keeps of one region. */
class SavedRegion {
  private keptBytes = 0;
  readonly unitWords: number;
  /** For each page that has changed, a bit for each unit that was copied. */
  private readonly marks: (Int32Array | undefined)[] = [];
  /** Number of pages at the savepoint. */
  private pageCount = 0;
  /** The original memory of the pages that have been replaced or dropped since the savepoint. */
  private kept: Map<number, PageState> | null = null;

  constructor(
    private readonly region: UndoableRegion,
    private readonly savepoint: Savepoint,
    readonly outer: SavedRegion | null,
  ) {
    this.unitWords = region.undo.unitWords;
  }

  begin(): void {
    this.region.undo.saved = this;
    this.pageCount = this.region.pageCount;
  }

  /** Returns true if the unit has been copied. */
  has(page: number, unit: number): boolean {
    if (page >= this.marks.length) return false;
    const marks = this.marks[page];
    const word = unit >>> 5;
    return marks !== undefined && word < marks.length && (marks[word]! & (1 << (unit & 31))) !== 0;
  }

  /** Copies `count` units from `start` of the source, unless they are new or have been copied. */
  save(page: number, first: number, count: number, source: Int32Array, start: number): void {
    let marks = this.marks[page];
    if (marks === NEW || page >= this.pageCount) return;
    const end = first + count;
    const lastWord = (end - 1) >>> 5;
    if (marks === undefined || lastWord >= marks.length) marks = this.widen(page, lastWord);
    const { unitWords } = this;
    for (let word = first >>> 5; word <= lastWord; word++) {
      const base = word << 5;
      let missing =
        bitsBetween(Math.max(first - base, 0), Math.min(end - base, 32)) & ~marks[word]!;
      marks[word]! |= missing;
      while (missing !== 0) {
        const skipped = lowestBit(missing);
        // Adding the lowest bit of a run clears the run, and sets the bit after it.
        const carried = (missing + (1 << skipped)) | 0;
        const run = (carried === 0 ? 32 : lowestBit(carried)) - skipped;
        const unit = base + skipped;
        const name = (unit << KIND_BITS) | this.region.kind;
        const from = start + (unit - first) * unitWords;
        this.savepoint.add(name, (page << COUNT_BITS) | run, source, from, run * unitWords);
        this.count(4 * run * unitWords);
        missing &= carried;
      }
    }
  }

  private count(bytes: number): void {
    this.keptBytes += bytes;
    this.region.undo.keptBytes += bytes;
  }

  /** Grows a page's bitmap to include `word`. It has no fixed size, as pages vary in length. */
  private widen(page: number, word: number): Int32Array {
    const marks = new Int32Array(1 << (32 - Math.clz32(word)));
    marks.set(this.marks[page] ?? NEW);
    this.marks[page] = marks;
    return marks;
  }

  /** Keeps a page's memory for undo. Returns false if that memory is newer than the savepoint. */
  keepPage(page: number, state: PageState): boolean {
    if (page >= this.pageCount || this.marks[page] === NEW) return false;
    this.kept ??= new Map();
    this.kept.set(page, state);
    this.marks[page] = NEW;
    this.count(state.bytes.length);
    return true;
  }

  /** Clears the marks of the run that starts at this unit, so that they can be used again. */
  forget(page: number, unit: number): void {
    const marks = this.marks[page];
    if (marks === undefined || marks === NEW) return;
    if (marks.length > REUSED_MARK_WORDS) this.marks[page] = undefined;
    else marks[unit >>> 5] = 0;
  }

  restorePages(): void {
    const { region } = this;
    region.cutTo(this.pageCount);
    for (const [page, state] of this.kept ?? NONE) region.restorePage(page, state);
    this.forgetPages();
  }

  restore(page: number, unit: number, count: number, words: Int32Array, at: number): void {
    const target = this.region.words[page]!;
    const start = unit * this.unitWords;
    const length = Math.min(count * this.unitWords, target.length - start);
    for (let word = 0; word < length; word++) target[start + word] = words[at + word]!;
  }

  end(): void {
    const { region, outer, kept } = this;
    region.undo.saved = outer;
    this.count(-this.keptBytes);
    if (kept !== null) {
      for (const [page, state] of kept)
        if (!outer?.keepPage(page, state)) region.release(state.bytes);
    }
    this.forgetPages();
  }

  private forgetPages(): void {
    if (this.kept !== null) for (const page of this.kept.keys()) this.marks[page] = undefined;
    if (this.marks.length > this.pageCount) this.marks.length = this.pageCount;
    this.kept = null;
  }
}

/** Returns a word with the bits from `from` to before `end`. There must be at least one. */
function bitsBetween(from: number, end: number): number {
  return (-1 >>> (32 - end + from)) << from;
}

function lowestBit(bits: number): number {
  return 31 - Math.clz32(bits & -bits);
}
