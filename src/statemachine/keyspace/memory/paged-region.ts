/**
 * A region is a list of memory pages that holds one of the keyspace's structures, such as the
 * records or the slab. Regions are copy-on-write, so that a snapshot can be read while writes
 * continue.
 *
 * Each page is divided into granules, which are the unit of copying. Call guard() before changing
 * any bytes. If an open snapshot view still needs the granule, it gets a copy, so a view always
 * reads the bytes as they were when it was opened. Without views or savepoints, guard() only tests
 * `views.active`. A region grows by adding pages, never by copying them.
 */
import { assert } from '../../../errors.js';
import { machineLimits } from '../../limits.js';
import { LongMemory } from './long-memory.js';
import { type FreeArena, type MemorySize, PageMemory } from './page-memory.js';
import { PrefaultedMemory } from './prefaulted-memory.js';
import { type PageState, RegionUndo } from './undo-log.js';

const NO_BYTES = new Uint8Array(0);
const NO_WORDS = new Int32Array(0);
const NO_SHORTS = new Uint16Array(0);
const NO_VIEW = new DataView(NO_BYTES.buffer);

/** What regions need from an open view. */
export interface GranuleKeeper {
  /** The view's sequence number. A granule saved in this epoch or later needs no copy for it. */
  readonly epoch: number;
  /**
   * Returns false if the view has already read this granule, or if the region is newer than the
   * view.
   */
  needs(region: PagedRegion, page: number, granule: number): boolean;
  keep(region: PagedRegion, page: number, granule: number, bytes: Uint8Array): void;
}

/**
 * Packs many granule copies into each buffer. Views can need thousands of copies at once, which
 * would strain the allocator as separate buffers. The buffers double in size up to the size of an
 * arena (page-memory.ts), so that they don't fragment memory.
 *
 * They are resizable, because shrinking a buffer frees its memory without a garbage collection,
 * which an idle node rarely runs. Shrinking zeroes the memory first, so a buffer is only grown as
 * far as needed.
 */
class Copies {
  readonly buffers: ArrayBuffer[] = [];
  private buffer = new ArrayBuffer(0, { maxByteLength: 0 });
  private used = 0;

  add(bytes: Uint8Array): Uint8Array {
    const { length } = bytes;
    if (this.used + length > this.buffer.byteLength) this.makeRoom(length);
    const copy = new Uint8Array(this.buffer, this.used, length);
    copy.set(bytes);
    this.used += length;
    return copy;
  }

  private makeRoom(bytes: number): void {
    if (this.used + bytes > this.buffer.maxByteLength) this.nextBuffer(bytes);
    const { maxByteLength } = this.buffer;
    const step = Math.max(bytes, machineLimits.snapshotCopiesStepBytes);
    this.buffer.resize(Math.min(this.used + step, maxByteLength));
  }

  private nextBuffer(least: number): void {
    const doubled = Math.max(machineLimits.snapshotCopiesBytesMin, 2 * this.buffer.maxByteLength);
    const maxByteLength = Math.max(least, Math.min(doubled, machineLimits.pageArenaBytes));
    this.buffer = new ArrayBuffer(0, { maxByteLength });
    this.buffers.push(this.buffer);
    this.used = 0;
  }
}

/** Tracks a keyspace's open snapshot views. They are local to the node, and not replicated. */
export class OpenViews {
  /** True if regions must report changes: a view is open, or changes may be undone. */
  active = false;
  /** Incremented with each view. A granule marked with this number needs no further copy. */
  epoch = 0;
  /** Total number of bytes copied because they changed while a view was open. */
  cowBytesTotal = 0;
  /** The memory of states that were flushed while a view read them; 0 once all views are closed. */
  flushedBytes = 0;
  /** Number of open views. */
  count = 0;
  private views: GranuleKeeper[] = [];
  private canUndo = false;
  /**
   * The copies of each region. They are separate because a view reads one region after the other.
   */
  private readonly copies = new Map<PagedRegion, Copies>();
  /** Buffers of closed views, whose memory giveBack() frees. */
  private readonly unused: ArrayBuffer[] = [];

  /** The current size of the buffers that hold copies. */
  get cowBytesInUse(): number {
    const buffers = [...this.copies.values()].flatMap((copies) => copies.buffers);
    return [...buffers, ...this.unused].reduce((sum, { byteLength }) => sum + byteLength, 0);
  }

  /** Returns the epoch for a new view. */
  nextEpoch(): number {
    assert(this.count < machineLimits.snapshotViewsMax, 'too many open snapshot views');
    return ++this.epoch;
  }

  open(view: GranuleKeeper): void {
    this.views.push(view);
    this.count = this.views.length;
    this.active = true;
  }

  close(view: GranuleKeeper): void {
    this.views = this.views.filter((open) => open !== view);
    this.count = this.views.length;
    this.active = this.canUndo || this.count > 0;
    if (this.count > 0) return;
    this.flushedBytes = 0;
    for (const { buffers } of this.copies.values()) this.unused.push(...buffers);
    this.copies.clear();
  }

  /** Returns true if a view or the undo log may read a state that was created in this epoch. */
  mayRead(epoch: number): boolean {
    return this.canUndo || this.isViewed(epoch);
  }

  /** Accounts for a flushed state's memory, if an open view still reads that state. */
  flushed(epoch: number, bytes: number): void {
    if (this.isViewed(epoch)) this.flushedBytes += bytes;
  }

  private isViewed(epoch: number): boolean {
    return this.views.some((view) => view.epoch > epoch);
  }

  /** Sets whether a savepoint is open, so that changes must be recorded (undo-log.ts). */
  undoable(canUndo: boolean): void {
    this.canUndo = canUndo;
    this.active = canUndo || this.count > 0;
  }

  /**
   * Frees some of the memory of closed views, in less than a ms. Returns false when none is left.
   */
  giveBack(): boolean {
    const last = this.unused.at(-1);
    if (last === undefined) return false;
    last.resize(Math.max(0, last.byteLength - machineLimits.snapshotCopiesStepBytes));
    if (last.byteLength === 0) this.unused.pop();
    return this.unused.length > 0;
  }

  /**
   * Passes a granule last saved in `savedEpoch` to the views that need it, which share one copy.
   * Pass false for `copy` if its memory will never be written again, so that they can keep it.
   */
  save(
    region: PagedRegion,
    page: number,
    granule: number,
    savedEpoch: number,
    copy: boolean,
  ): void {
    let bytes: Uint8Array | null = null;
    for (const view of this.views) {
      if (view.epoch <= savedEpoch || !view.needs(region, page, granule)) continue;
      bytes ??= copy ? this.copyOf(region, page, granule) : region.granule(page, granule);
      view.keep(region, page, granule, bytes);
    }
  }

  private copyOf(region: PagedRegion, page: number, granule: number): Uint8Array {
    let copies = this.copies.get(region);
    if (copies === undefined) {
      copies = new Copies();
      this.copies.set(region, copies);
    }
    const bytes = region.granule(page, granule);
    this.cowBytesTotal += bytes.length;
    return copies.add(bytes);
  }
}

export interface RegionOptions {
  /** Size of the unit that is copied on its first change by a script (undo-log.ts). */
  readonly unitBytes?: number;
  /** Maximum number of pages that have a buffer of their own (page-memory.ts). */
  readonly pagesAlone?: number;
  /** The maximum total size of variable-length pages with their own buffers (long-memory.ts). */
  readonly longAloneBytes?: () => number;
}

export class PagedRegion {
  readonly bytes: Uint8Array[] = [];
  readonly words: Int32Array[] = [];
  readonly shorts: Uint16Array[] = [];
  /** Views of the pages for reading and writing words at unaligned offsets. */
  readonly unaligned: DataView[] = [];
  /** The epoch in which each granule of each page was last saved or created. */
  private readonly epochs: Int32Array[] = [];
  memory: PageMemory;
  private readonly long: LongMemory;
  readonly ready: PrefaultedMemory;
  /** Number of pages that are longer than the normal page size. */
  longPages = 0;
  readonly undo: RegionUndo;

  constructor(
    private readonly views: OpenViews,
    /** The number of this region in the keyspace, which also gives its position in the snapshot. */
    readonly kind: number,
    readonly pageBytes: number,
    readonly granuleBytes: number,
    options: RegionOptions = {},
  ) {
    const { unitBytes = 64, pagesAlone = machineLimits.tablePagesAloneMax } = options;
    this.memory = new PageMemory(pageBytes, pagesAlone);
    this.long = new LongMemory(options.longAloneBytes ?? (() => 0));
    this.ready = new PrefaultedMemory(this.long);
    this.undo = new RegionUndo(this, unitBytes);
  }

  get pageCount(): number {
    return this.bytes.length;
  }

  private get pools(): readonly PageMemory[] {
    return [this.memory, ...this.long.pools.values()];
  }

  /** Returns one of PageMemory's size statistics, summed over all of this region's memory. */
  total(size: MemorySize): number {
    let sum = this.memory[size] + (size === 'untouchedBytes' ? 0 : this.long.aloneBytes);
    for (const pool of this.long.pools.values()) sum += pool[size];
    return sum;
  }

  get hasSurplus(): boolean {
    return this.pools.some((pool) => pool.hasSurplus);
  }

  /** True while changes may be undone. */
  get isUndoable(): boolean {
    return this.undo.isActive;
  }

  /** Adds a page filled with zeros. Its number is the next one, or that of a dropped page. */
  addPage(page: number, length = this.pageBytes): void {
    assert(page <= this.bytes.length, 'pages are added in order');
    this.mount(page, this.take(length));
  }

  /**
   * Gives a page new memory, filled with zeros. Returns the old words, which can be read until the
   * next page is added.
   */
  exchangePage(page: number, length: number): Int32Array {
    const [before, bytes] = [this.words[page]!, this.take(length)];
    this.dropPage(page);
    this.mount(page, bytes);
    return before;
  }

  private take(length: number): Uint8Array {
    return length === this.pageBytes ? this.memory.take() : this.memoryFor(length);
  }

  private mount(page: number, bytes: Uint8Array): void {
    const { length } = bytes;
    this.undo.keepPage(page);
    if (length > this.pageBytes) this.longPages++;
    const epochs = new Int32Array(Math.ceil(length / this.granuleBytes));
    // The views that are open now do not need this page, because it did not exist before.
    if (this.views.epoch > 0) epochs.fill(this.views.epoch);
    this.epochs[page] = epochs;
    this.setBytes(page, bytes);
  }

  private setBytes(page: number, bytes: Uint8Array): void {
    const { buffer, byteOffset, length } = bytes;
    this.bytes[page] = bytes;
    this.words[page] = new Int32Array(buffer, byteOffset, length >>> 2);
    this.shorts[page] = new Uint16Array(buffer, byteOffset, length >>> 1);
    this.unaligned[page] = new DataView(buffer, byteOffset, length);
  }

  private memoryFor(length: number): Uint8Array {
    return this.ready.take(length) ?? this.long.take(length);
  }

  /** Releases the memory of a page. Views that still need it get a copy, or keep it. */
  dropPage(page: number): void {
    const bytes = this.bytes[page]!;
    if (this.views.active) this.saveAll(page, !this.mayLend(page));
    if (!this.undo.keepPage(page)) this.release(bytes);
    if (bytes.length > this.pageBytes) this.longPages--;
    this.bytes[page] = NO_BYTES;
    this.words[page] = NO_WORDS;
    this.shorts[page] = NO_SHORTS;
    this.unaligned[page] = NO_VIEW;
    this.epochs[page] = NO_WORDS;
  }

  /** Makes a page's memory available for reuse. */
  release(bytes: Uint8Array): void {
    if (bytes.length === this.pageBytes) this.memory.give(bytes);
    else this.long.give(bytes);
  }

  stateOf(page: number): PageState {
    return { bytes: this.bytes[page]!, epochs: this.epochs[page]! };
  }

  /** Gives the page back its earlier memory, for an undo. No view has read its current memory. */
  restorePage(page: number, { bytes, epochs }: PageState): void {
    this.forgetMemory(page);
    this.epochs[page] = epochs;
    this.setBytes(page, bytes);
    if (bytes.length > this.pageBytes) this.longPages++;
    // A streamed reply may have taken over the memory of a large value.
    if (bytes.length > 0 && this.mayLend(page)) this.replace(page);
  }

  /** Removes all pages from number `count` on, which no view needs. */
  cutTo(count: number): void {
    for (let page = count; page < this.pageCount; page++) this.forgetMemory(page);
    for (const array of [this.bytes, this.words, this.shorts, this.unaligned, this.epochs]) {
      array.length = Math.min(array.length, count);
    }
  }

  /** Reuses the memory of a region that nothing reads any more. This region must still be empty. */
  takeOver({ bytes, memory }: PagedRegion): void {
    for (const page of bytes.splice(0)) if (page.length === this.pageBytes) memory.give(page);
    this.memory = memory;
  }

  private forgetMemory(page: number): void {
    const bytes = this.bytes[page]!;
    this.release(bytes);
    if (bytes.length > this.pageBytes) this.longPages--;
  }

  /**
   * Does one step of LocalMemory.returnSurplus(): it moves one page out of an arena, or drops the
   * arena once it is empty. Returns false if there is nothing to do. `free` is only used for arenas
   * of large values. With values of mixed sizes, arenas for one size are constantly dropped and
   * others allocated, and each would otherwise cost a full collection.
   */
  returnMemory(free?: FreeArena): boolean {
    for (const pool of this.pools) {
      if (!pool.hasSurplus) continue;
      const arena = pool.returnArena(pool === this.memory ? undefined : free);
      if (arena === null) return true;
      const page = this.bytes.findIndex(({ buffer }) => buffer === arena);
      if (page < 0) continue;
      this.setBytes(page, (pool === this.memory ? pool : this.long).move(this.bytes[page]!));
      return true;
    }
    return false;
  }

  private saveAll(page: number, copy: boolean): void {
    const epochs = this.epochs[page]!;
    for (let granule = 0; granule < epochs.length; granule++) {
      this.views.save(this, page, granule, epochs[granule]!, copy);
    }
  }

  /**
   * Call before changing bytes start..end of a page. If most of a variable-length page changes, the
   * views or the undo log may keep its memory, and the page gets new memory. So only read `bytes`
   * and `words` after this call. Pass `writesAll` if you will overwrite the entire range, so that
   * it needn't be copied to the new memory.
   */
  guard(page: number, start: number, end: number, writesAll = false): void {
    if (!this.views.active || end <= start) return;
    if (this.isMostOf(page, end - start)) return this.renew(page, writesAll ? start : end, end);
    this.guardPart(page, start, end);
  }

  /** A faster guard() for a range that isn't empty and is only a small part of its page. */
  guardPart(page: number, start: number, end: number): void {
    if (!this.views.active) return;
    this.undo.saveRange(page, start, end);
    if (this.views.count > 0) this.guardGranules(page, start, end);
  }

  private guardGranules(page: number, start: number, end: number): void {
    const last = Math.floor((end - 1) / this.granuleBytes);
    for (let granule = Math.floor(start / this.granuleBytes); granule <= last; granule++) {
      this.guardGranule(page, granule);
    }
  }

  private isMostOf(page: number, bytes: number): boolean {
    if (bytes > this.pageBytes) return true;
    return this.isOfOwnLength(page) && 2 * bytes > this.bytes[page]!.length;
  }

  /**
   * Saves a whole page for the views and the undo log. If they keep its memory, the page gets new
   * memory, into which the bytes from `unusedFrom` to `unusedEnd` aren't copied.
   */
  private renew(page: number, unusedFrom: number, unusedEnd: number): void {
    const epochs = this.epochs[page]!;
    const { epoch } = this.views;
    const isKept = this.undo.keepPage(page);
    if (!isKept && epochs.every((saved) => saved === epoch)) return;
    const isLent = this.mayLend(page);
    this.saveAll(page, !isLent);
    epochs.fill(epoch);
    if (isKept) this.copyToNew(page, unusedFrom, unusedEnd);
    else if (isLent) this.replace(page, unusedFrom, unusedEnd);
  }

  /** Returns true for a variable-length page, whose size isn't the region's usual one. */
  private isOfOwnLength(page: number): boolean {
    return this.bytes[page]!.length !== this.pageBytes;
  }

  /** Returns true if the memory of the page is never reused, so that readers may keep it. */
  mayLend(page: number): boolean {
    return this.isOfOwnLength(page) && !this.long.isPooled(this.bytes[page]!);
  }

  /**
   * Moves the page to new memory, and leaves the old memory to the readers that borrowed it. The
   * bytes from `unusedFrom` to `unusedEnd` aren't copied.
   */
  replace(page: number, unusedFrom = 0, unusedEnd = 0): void {
    this.long.give(this.bytes[page]!);
    this.copyToNew(page, unusedFrom, unusedEnd);
  }

  private copyToNew(page: number, unusedFrom: number, unusedEnd: number): void {
    const before = this.bytes[page]!;
    const bytes = this.memoryFor(before.length);
    bytes.set(before.subarray(0, unusedFrom));
    bytes.set(before.subarray(unusedEnd), unusedEnd);
    this.setBytes(page, bytes);
  }

  /** Call before changing one of the undo log's units (undo-log.ts), which lies in `granule`. */
  guardUnit(page: number, unit: number, granule: number): void {
    this.undo.save(page, unit);
    if (this.views.count > 0) this.guardGranule(page, granule);
  }

  private guardGranule(page: number, granule: number): void {
    const epochs = this.epochs[page]!;
    const saved = epochs[granule]!;
    if (saved === this.views.epoch) return;
    epochs[granule] = this.views.epoch;
    this.views.save(this, page, granule, saved, true);
  }

  granuleCount(page: number): number {
    return this.epochs[page]!.length;
  }

  granule(page: number, granule: number): Uint8Array {
    const start = granule * this.granuleBytes;
    const bytes = this.bytes[page]!;
    return bytes.subarray(start, Math.min(start + this.granuleBytes, bytes.length));
  }
}

/** A growing array of 32-bit integers in a region. New elements are zero. */
export class PagedInts {
  private readonly shift: number;
  private readonly mask: number;
  private readonly granuleShift: number;
  private readonly unitShift: number;

  constructor(
    private readonly views: OpenViews,
    readonly region: PagedRegion,
  ) {
    this.shift = 31 - Math.clz32(region.pageBytes >>> 2);
    this.mask = (1 << this.shift) - 1;
    this.granuleShift = 31 - Math.clz32(region.granuleBytes >>> 2);
    this.unitShift = 31 - Math.clz32(region.undo.unitWords);
    assert(1 << this.shift === region.pageBytes >>> 2, 'a page holds a power of two of integers');
  }

  /** Ensures that elements 0..count-1 exist. Call it whenever the array grows. */
  reserve(count: number): void {
    while (this.region.pageCount << this.shift < count) this.region.addPage(this.region.pageCount);
  }

  /**
   * Releases the pages after element `count`, but keeps one spare page in case the array grows
   * again soon. When it does grow, the elements after `count` have arbitrary contents.
   */
  trim(count: number): void {
    const { region } = this;
    const last = region.pageCount - 1;
    if (last <= (count >>> this.shift) + 1 || region.isUndoable) return;
    for (let page = last; page > (count >>> this.shift) + 1; page--) {
      region.dropPage(page);
      region.cutTo(page);
    }
  }

  get(at: number): number {
    return this.region.words[at >>> this.shift]![at & this.mask]!;
  }

  set(at: number, value: number): void {
    const page = at >>> this.shift;
    const inPage = at & this.mask;
    if (this.views.active) {
      this.region.guardUnit(page, inPage >>> this.unitShift, inPage >>> this.granuleShift);
    }
    this.region.words[page]![inPage] = value;
  }
}
