/**
 * A slab allocator for keys and values. Each 1 MiB page is divided into blocks of one size class
 * (size-classes.ts), and anything too large for a block gets a separate buffer, which the code
 * calls `large` or `own`. A key and its value share one block, with the key first. The choice of
 * block and the contents of free blocks only depend on the order of calls, so replicas agree.
 */

import { agreedLimits } from '../../../agreed-limits.js';
import { assert } from '../../../errors.js';
import { copyBytes } from '../../bytes/byte-ranges.js';
import { CapacityError, noFreePage } from '../../bytes/capacity-error.js';
import { CLASS_PAGES, type Header, Int, Num, SIZE_CLASSES } from './header.js';
import type { PagedInts, PagedRegion } from './paged-region.js';
import { BLOCK_BYTES_MAX, classBytes, sizeClassOf } from './size-classes.js';

export const SLAB_PAGE_BYTES = 1024 * 1024;
/** An address consists of the page (15 bits) and the offset in units of 8 bytes (17 bits). */
const UNIT_SHIFT = 3;
export const PAGE_SHIFT = 17;
export const OFFSET_MASK = (1 << PAGE_SHIFT) - 1;

/** The `large` argument for a block that is known to be in a page, not in a separate buffer. */
export const IN_PAGE = false;

/** The words that describe a page of the slab. They are part of the snapshot format. */
export const PageMeta = {
  /** Size class + 1, or 0 if the page has no memory. */
  sizeClass: 0,
  /** Number of blocks in use. */
  used: 1,
  /** First free block (last in, first out), as offset in units + 1. */
  freeBlock: 2,
  /** Number of blocks that have ever been used. The blocks after them are still zero. */
  reached: 3,
  /**
   * Neighbours in the list of pages with free blocks of this class, or in the list of free pages,
   * as page number + 1.
   */
  previous: 4,
  next: 5,
  /** 1 while compaction moves the blocks out of the page. It is then in no list. */
  isEvacuated: 6,
} as const;
export const PAGE_META_WORDS = 8;

/**
 * The words that describe a separate buffer: its length in units of 8 bytes (0 if free) and the
 * next free buffer + 1.
 */
export const LARGE_META_WORDS = 2;
/** The most spare capacity that a growing value's separate buffer gets. */
const OWN_GROWTH_BYTES_MAX = 1024 * 1024;

export class BlockStore {
  private readonly ints: Int32Array;
  private readonly nums: Float64Array;
  /** Number of blocks in a full page, by size class. */
  readonly pageBlocks = new Int32Array(SIZE_CLASSES);
  /**
   * The bytes allocated in slab pages, and in separate buffers, since the space reclaimer last
   * reset these counters. They aren't part of the replicated state.
   */
  newBytes = 0;
  newLongBytes = 0;
  /** Total size of everything that was freed since this object was created. */
  freedBytes = 0;
  /** A write that needs more open pages than this throws CapacityError, and is rolled back. */
  pagesAllowed = Number.POSITIVE_INFINITY;
  /** Likewise, a write is interrupted if it allocates more than this in separate buffers. */
  longBytesAllowed = Number.POSITIVE_INFINITY;

  constructor(
    readonly pages: PagedRegion,
    readonly pageMeta: PagedInts,
    readonly own: PagedRegion,
    readonly ownMeta: PagedInts,
    header: Header,
  ) {
    this.ints = header.ints;
    this.nums = header.nums;
    for (let sizeClass = 0; sizeClass < SIZE_CLASSES; sizeClass++) {
      const fitting = Math.floor(SLAB_PAGE_BYTES / classBytes(sizeClass));
      this.pageBlocks[sizeClass] = Math.min(fitting, agreedLimits.pageBlocksMax);
    }
  }

  get openPages(): number {
    return this.nums[Num.openPages]!;
  }

  /** Total size of the blocks that are in use, without the separate buffers. */
  get liveBytes(): number {
    return this.nums[Num.liveBytes]!;
  }

  /** Total size of the free blocks that have been used before. Snapshots contain them too. */
  get holeBytes(): number {
    return this.nums[Num.reachedBytes]! - this.nums[Num.liveBytes]!;
  }

  /** Recomputes the header's page and byte totals from the page metadata, after a restore. */
  recount(): void {
    const { nums } = this;
    for (const at of [Num.openPages, Num.liveBytes, Num.reachedBytes]) nums[at] = 0;
    nums[Num.longBytes] = this.own.bytes.reduce((sum, { length }) => sum + length, 0);
    for (let page = 0; page < this.ints[Int.slabPages]!; page++) {
      const sizeClass = this.meta(page, PageMeta.sizeClass) - 1;
      if (sizeClass < 0) continue;
      nums[Num.openPages]!++;
      nums[Num.liveBytes]! += this.meta(page, PageMeta.used) * classBytes(sizeClass);
      nums[Num.reachedBytes]! += this.meta(page, PageMeta.reached) * classBytes(sizeClass);
    }
  }

  isLarge(length: number): boolean {
    return length > BLOCK_BYTES_MAX;
  }

  /**
   * Returns the address of a block for `length` bytes. Its content is arbitrary, but the same on
   * all replicas. Pass `growing` if the value is being extended, so that a separate buffer gets
   * spare capacity.
   */
  allocate(length: number, growing = false): number {
    if (!this.isLarge(length)) return this.allocateBlock(sizeClassOf(length));
    this.longBytesAllowed -= length;
    if (this.longBytesAllowed < 0) throw new CapacityError(noFreePage);
    return this.allocateOwn(growing ? this.withSpareCapacity(length) : length);
  }

  /** Returns the size of the buffer for a growing value, which has some spare capacity. */
  withSpareCapacity(length: number): number {
    return length + Math.min(length >>> 2, OWN_GROWTH_BYTES_MAX);
  }

  free(address: number, large: boolean): void {
    if (large) this.freeOwn(address);
    else this.freeBlock(address);
  }

  buffer(address: number, large: boolean): Uint8Array {
    return large ? this.own.bytes[address]! : this.pages.bytes[address >>> PAGE_SHIFT]!;
  }

  start(address: number, large: boolean): number {
    return large ? 0 : (address & OFFSET_MASK) << UNIT_SHIFT;
  }

  capacity(address: number, large: boolean): number {
    if (large) return this.own.bytes[address]!.length;
    return classBytes(this.meta(address >>> PAGE_SHIFT, PageMeta.sizeClass) - 1);
  }

  /**
   * Does what PagedRegion.guard() does, for bytes from..to of a block. A large value may have a new
   * buffer afterwards.
   */
  guard(address: number, large: boolean, from: number, to: number, writesAll = false): void {
    if (large) {
      this.own.guard(address, from, to, writesAll);
      return;
    }
    const start = (address & OFFSET_MASK) << UNIT_SHIFT;
    if (to > from) this.pages.guardPart(address >>> PAGE_SHIFT, start + from, start + to);
  }

  /** Returns true if copy() can copy one of this page's blocks without opening a new page. */
  hasFreeBlockLike(page: number): boolean {
    return this.ints[CLASS_PAGES + this.meta(page, PageMeta.sizeClass) - 1] !== 0;
  }

  /** Returns the address of a new block of the same size, with the first `length` bytes. */
  copy(address: number, length: number): number {
    const other = this.allocateBlock(this.meta(address >>> PAGE_SHIFT, PageMeta.sizeClass) - 1);
    const start = this.start(address, false);
    this.guard(other, false, 0, length);
    const target = this.buffer(other, false);
    copyBytes(target, this.start(other, false), this.buffer(address, false), start, start + length);
    return other;
  }

  /** Returns the pages of a class from which blocks are allocated. */
  pagesWithFreeBlocks(sizeClass: number): number[] {
    const pages: number[] = [];
    let page = this.ints[CLASS_PAGES + sizeClass]! - 1;
    for (; page >= 0; page = this.meta(page, PageMeta.next) - 1) pages.push(page);
    return pages;
  }

  /** Stops allocating from a page until endEvacuation(). The page must have free blocks. */
  evacuate(page: number): void {
    this.unlink(page, this.meta(page, PageMeta.sizeClass) - 1);
    this.setMeta(page, PageMeta.isEvacuated, 1);
  }

  isEvacuated(page: number): boolean {
    return this.meta(page, PageMeta.isEvacuated) !== 0;
  }

  /** Releases the page and returns true if it is empty. Otherwise it is used again. */
  endEvacuation(page: number): boolean {
    const sizeClass = this.meta(page, PageMeta.sizeClass) - 1;
    const isEmpty = this.meta(page, PageMeta.used) === 0;
    this.setMeta(page, PageMeta.isEvacuated, 0);
    if (isEmpty) this.releasePage(page, sizeClass);
    else this.link(page, sizeClass);
    return isEmpty;
  }

  /** Returns one word of a page's metadata (PageMeta). */
  meta(page: number, word: number): number {
    return this.pageMeta.get(page * PAGE_META_WORDS + word);
  }

  private setMeta(page: number, word: number, value: number): void {
    this.pageMeta.set(page * PAGE_META_WORDS + word, value);
  }

  private allocateBlock(sizeClass: number): number {
    const first = this.ints[CLASS_PAGES + sizeClass]!;
    const page = first === 0 ? this.openPage(sizeClass) : first - 1;
    const offset = this.takeBlock(page, sizeClass);
    const used = this.meta(page, PageMeta.used) + 1;
    this.setMeta(page, PageMeta.used, used);
    const size = classBytes(sizeClass);
    if (used === this.pageBlocks[sizeClass]) this.unlink(page, sizeClass);
    this.nums[Num.liveBytes]! += size;
    this.newBytes += size;
    return (page << PAGE_SHIFT) | offset;
  }

  /** Takes a free block of the page and returns its offset in units. */
  private takeBlock(page: number, sizeClass: number): number {
    const free = this.meta(page, PageMeta.freeBlock);
    if (free !== 0) {
      const words = this.pages.words[page]!;
      this.setMeta(page, PageMeta.freeBlock, words[((free - 1) << UNIT_SHIFT) >>> 2]!);
      return free - 1;
    }
    const reached = this.meta(page, PageMeta.reached);
    this.setMeta(page, PageMeta.reached, reached + 1);
    this.nums[Num.reachedBytes]! += classBytes(sizeClass);
    return (reached * classBytes(sizeClass)) >>> UNIT_SHIFT;
  }

  private freeBlock(address: number): void {
    const page = address >>> PAGE_SHIFT;
    const offset = address & OFFSET_MASK;
    const sizeClass = this.meta(page, PageMeta.sizeClass) - 1;
    const used = this.meta(page, PageMeta.used);
    const size = classBytes(sizeClass);
    if (used === this.pageBlocks[sizeClass]) this.link(page, sizeClass);
    this.nums[Num.liveBytes]! -= size;
    this.freedBytes += size;
    const start = offset << UNIT_SHIFT;
    this.pages.guardPart(page, start, start + 4);
    this.pages.words[page]![start >>> 2] = this.meta(page, PageMeta.freeBlock);
    this.setMeta(page, PageMeta.freeBlock, offset + 1);
    this.setMeta(page, PageMeta.used, used - 1);
    if (used === 1 && !this.isEvacuated(page)) this.closePage(page, sizeClass);
  }

  private openPage(sizeClass: number): number {
    if (this.openPages >= this.pagesAllowed) throw new CapacityError(noFreePage);
    const { ints } = this;
    const free = ints[Int.freeSlabPage]!;
    const page = free === 0 ? ints[Int.slabPages]! : free - 1;
    if (free === 0) {
      assert(page < agreedLimits.slabPagesMax, 'the address space of the slab is used up');
      ints[Int.slabPages] = page + 1;
      this.pageMeta.reserve((page + 1) * PAGE_META_WORDS);
    } else {
      ints[Int.freeSlabPage] = this.meta(page, PageMeta.next);
    }
    this.pages.addPage(page);
    this.nums[Num.openPages]!++;
    this.setMeta(page, PageMeta.sizeClass, sizeClass + 1);
    this.setMeta(page, PageMeta.freeBlock, 0);
    this.setMeta(page, PageMeta.reached, 0);
    this.link(page, sizeClass);
    return page;
  }

  /**
   * Releases an empty page, except for the last one of its class. Otherwise a key that is often
   * created and deleted would cost a page each time.
   */
  private closePage(page: number, sizeClass: number): void {
    if (this.ints[CLASS_PAGES + sizeClass] === page + 1 && this.meta(page, PageMeta.next) === 0) {
      return;
    }
    this.unlink(page, sizeClass);
    this.releasePage(page, sizeClass);
  }

  private releasePage(page: number, sizeClass: number): void {
    this.pages.dropPage(page);
    this.nums[Num.openPages]!--;
    this.nums[Num.reachedBytes]! -= this.meta(page, PageMeta.reached) * classBytes(sizeClass);
    this.setMeta(page, PageMeta.sizeClass, 0);
    this.setMeta(page, PageMeta.next, this.ints[Int.freeSlabPage]!);
    this.ints[Int.freeSlabPage] = page + 1;
  }

  private link(page: number, sizeClass: number): void {
    const first = this.ints[CLASS_PAGES + sizeClass]!;
    this.setMeta(page, PageMeta.previous, 0);
    this.setMeta(page, PageMeta.next, first);
    if (first !== 0) this.setMeta(first - 1, PageMeta.previous, page + 1);
    this.ints[CLASS_PAGES + sizeClass] = page + 1;
  }

  private unlink(page: number, sizeClass: number): void {
    const previous = this.meta(page, PageMeta.previous);
    const next = this.meta(page, PageMeta.next);
    if (previous === 0) this.ints[CLASS_PAGES + sizeClass] = next;
    else this.setMeta(previous - 1, PageMeta.next, next);
    if (next !== 0) this.setMeta(next - 1, PageMeta.previous, previous);
    this.setMeta(page, PageMeta.previous, 0);
    this.setMeta(page, PageMeta.next, 0);
  }

  private allocateOwn(length: number): number {
    const { ints, ownMeta } = this;
    const free = ints[Int.freeLarge]!;
    const address = free === 0 ? ints[Int.largeLimit]! : free - 1;
    if (free === 0) {
      ints[Int.largeLimit] = address + 1;
      ownMeta.reserve((address + 1) * LARGE_META_WORDS);
    } else {
      ints[Int.freeLarge] = ownMeta.get(address * LARGE_META_WORDS + 1);
    }
    const units = Math.ceil(length / 8);
    ownMeta.set(address * LARGE_META_WORDS, units);
    ownMeta.set(address * LARGE_META_WORDS + 1, 0);
    this.own.addPage(address, units * 8);
    this.newLongBytes += units * 8;
    this.nums[Num.longBytes]! += units * 8;
    return address;
  }

  private freeOwn(address: number): void {
    this.freedBytes += this.capacity(address, true);
    this.nums[Num.longBytes]! -= this.capacity(address, true);
    this.own.dropPage(address);
    this.ownMeta.set(address * LARGE_META_WORDS, 0);
    this.ownMeta.set(address * LARGE_META_WORDS + 1, this.ints[Int.freeLarge]!);
    this.ints[Int.freeLarge] = address + 1;
  }
}
