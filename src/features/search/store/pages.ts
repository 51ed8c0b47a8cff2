/**
 * Growable numeric arrays that are stored in off-heap pages, and the Meter that accounts for their
 * memory. Growing adds a page instead of copying the array, and shrinking frees pages.
 */
import { assert } from '../../../errors.js';

/** The memory that V8 and the allocator use per page, in addition to its contents. */
const PAGE_OVERHEAD_BYTES = 224;
export const PAGE_SHIFT = 11;
export const PAGE_LENGTH = 1 << PAGE_SHIFT;
export const PAGE_MASK = PAGE_LENGTH - 1;
/** The first page starts at this fraction of its full size, so that a small index stays small. */
const FIRST_PAGE_SHARE = 1 / 64;

type NumberPage = Int32Array | Float64Array | Uint16Array;

/** Returns true if a page can be freed. Half a page of slack prevents thrashing at a boundary. */
export function hasSurplus(pages: readonly ArrayBufferView[], neededPages: number): boolean {
  // The 1.5 is the page to free, plus the slack.
  return pages.length > neededPages + 1.5;
}

/** Accounts for the memory of one index, or part of one. */
export class Meter {
  bytes = 0;

  /** `whole` is a parent meter, whose total includes this one. */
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

  /** Subtracts this meter from its parent, and stops reporting to it. */
  detach(): void {
    this.whole?.count(-this.bytes);
    this.whole = null;
  }

  /**
   * Doubles the first page until it is full size, and then adds pages. Returns the total capacity.
   */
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

/** A paged array, usually with one number per row. Only read positions that have been set. */
abstract class Column<Page extends NumberPage> {
  readonly pages: Page[] = [];
  protected capacity = 0;

  constructor(private readonly meter: Meter) {}

  abstract get(at: number): number;
  /** Columns grow by appending, so `at` must be at most a few positions past the end. */
  abstract set(at: number, value: number): void;

  shorten(length: number): void {
    this.meter.shorten(this.pages, length / PAGE_LENGTH);
    this.capacity = Math.min(this.capacity, this.pages.length * PAGE_LENGTH);
  }

  /** Removes a row by giving its number to the last row. */
  replaceRow(row: number, last: number): void {
    this.set(row, this.get(last));
    this.shorten(last);
  }

  /** Grows the column so that it includes position `at`. */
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

/** This duplicates Integers, because with shared methods V8 would treat all values as doubles. */
export class Doubles extends Column<Float64Array> {
  get(at: number): number {
    return this.pages[at >>> PAGE_SHIFT]![at & PAGE_MASK]!;
  }

  set(at: number, value: number): void {
    if (at >= this.capacity) this.reach(at, Float64Array);
    this.pages[at >>> PAGE_SHIFT]![at & PAGE_MASK] = value;
  }
}
