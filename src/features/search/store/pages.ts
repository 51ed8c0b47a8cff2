/** Numbers in pages outside of the heap. Growing copies nothing, and shrinking frees pages. */
import { assert } from '../../../errors.js';

/** What the engine and the allocator need for each page, in addition to its content. */
const PAGE_OVERHEAD_BYTES = 224;
export const PAGE_SHIFT = 11;
export const PAGE_LENGTH = 1 << PAGE_SHIFT;
export const PAGE_MASK = PAGE_LENGTH - 1;
/** The first page begins with this part of its length, so that a small index stays small. */
const FIRST_PAGE_SHARE = 1 / 64;

type NumberPage = Int32Array | Float64Array | Uint16Array;

/** Half a page is spare, so that none comes and goes. */
export function hasSurplus(pages: readonly ArrayBufferView[], neededPages: number): boolean {
  return pages.length > neededPages + 1.5;
}

/** Counts the pages of one index, or of a part of it. */
export class Meter {
  bytes = 0;

  /** `whole` counts these pages too. */
  constructor(private whole: Meter | null = null) {}

  add<Page extends ArrayBufferView>(page: Page): Page {
    this.count(page.byteLength + PAGE_OVERHEAD_BYTES);
    return page;
  }

  remove(page: ArrayBufferView): void {
    this.count(-page.byteLength - PAGE_OVERHEAD_BYTES);
  }

  count(bytes: number): void {
    this.bytes += bytes;
    assert(this.bytes >= 0, 'an index has freed more pages than it had');
    this.whole?.count(bytes);
  }

  /** From now on these pages are no part of the whole. */
  detach(): void {
    this.whole?.count(-this.bytes);
    this.whole = null;
  }

  /** Lengthens the first page, or adds a whole one. Returns the length of all pages. */
  grow<Page extends NumberPage>(
    pages: Page[],
    Kind: new (length: number) => Page,
    pageLength = PAGE_LENGTH,
  ): number {
    const [first] = pages;
    if (first?.length === pageLength)
      return pageLength * pages.push(this.add(new Kind(pageLength)));
    const length =
      first === undefined ? Math.ceil(pageLength * FIRST_PAGE_SHARE) : 2 * first.length;
    const page = this.add(new Kind(Math.min(pageLength, length)));
    if (first !== undefined) {
      page.set(first);
      this.remove(first);
    }
    pages[0] = page;
    return page.length;
  }

  /** Frees the pages that are not needed. */
  shorten(pages: ArrayBufferView[], neededPages: number): void {
    while (hasSurplus(pages, neededPages)) this.remove(pages.pop()!);
  }
}

/** Only positions that were set may be read. */
abstract class Column<Page extends NumberPage> {
  readonly pages: Page[] = [];
  protected capacity = 0;

  constructor(private readonly meter: Meter) {}

  abstract get(at: number): number;
  /** The position is at most a few after the last one. */
  abstract set(at: number, value: number): void;

  shorten(length: number): void {
    this.meter.shorten(this.pages, length / PAGE_LENGTH);
    this.capacity = Math.min(this.capacity, this.pages.length * PAGE_LENGTH);
  }

  /** Removes a row, whose number the last one gets. */
  replaceRow(row: number, last: number): void {
    this.set(row, this.get(last));
    this.shorten(last);
  }

  protected reach(at: number, Kind: new (length: number) => Page): void {
    this.capacity = this.meter.grow(this.pages, Kind);
    assert(at < this.capacity, 'a column of an index has a gap');
  }
}

export class Integers extends Column<Int32Array> {
  get(at: number): number {
    return this.pages[at >>> PAGE_SHIFT]![at & PAGE_MASK]!;
  }

  set(at: number, value: number): void {
    if (at >= this.capacity) this.reach(at, Int32Array);
    this.pages[at >>> PAGE_SHIFT]![at & PAGE_MASK] = value;
  }
}

/** If it shared the methods of Integers, the engine would treat all numbers as doubles. */
export class Doubles extends Column<Float64Array> {
  get(at: number): number {
    return this.pages[at >>> PAGE_SHIFT]![at & PAGE_MASK]!;
  }

  set(at: number, value: number): void {
    if (at >= this.capacity) this.reach(at, Float64Array);
    this.pages[at >>> PAGE_SHIFT]![at & PAGE_MASK] = value;
  }
}
