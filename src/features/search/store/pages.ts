/** Numbers in pages outside of the heap. Growing copies nothing, and shrinking frees pages. */

/** What the engine and the allocator need for each page, in addition to its content. */
const PAGE_OVERHEAD_BYTES = 224;
export const PAGE_SHIFT = 11;
export const PAGE_LENGTH = 1 << PAGE_SHIFT;
export const PAGE_MASK = PAGE_LENGTH - 1;

/** Half a page is spare, so that none comes and goes. */
export function hasSurplus(pages: readonly ArrayBufferView[], neededPages: number): boolean {
  return pages.length > neededPages + 1.5;
}

/** Counts the pages of one index, or of a part of it. */
export class Meter {
  bytes = 0;

  /** `whole` counts these pages too. */
  constructor(private readonly whole: Meter | null = null) {}

  add<Page extends ArrayBufferView>(page: Page): Page {
    this.bytes += page.byteLength + PAGE_OVERHEAD_BYTES;
    this.whole?.add(page);
    return page;
  }

  remove(page: ArrayBufferView): void {
    this.bytes -= page.byteLength + PAGE_OVERHEAD_BYTES;
    this.whole?.remove(page);
  }

  /** Frees the pages that are not needed. */
  shorten(pages: ArrayBufferView[], neededPages: number): void {
    while (hasSurplus(pages, neededPages)) this.remove(pages.pop()!);
  }
}

/** Only positions that were set may be read. */
export class Integers {
  private readonly pages: Int32Array[] = [];

  constructor(private readonly meter: Meter) {}

  get(at: number): number {
    return this.pages[at >>> PAGE_SHIFT]![at & PAGE_MASK]!;
  }

  /** The position is at most one after the last one. */
  set(at: number, value: number): void {
    const { pages } = this;
    if (at >>> PAGE_SHIFT === pages.length) pages.push(this.meter.add(new Int32Array(PAGE_LENGTH)));
    pages[at >>> PAGE_SHIFT]![at & PAGE_MASK] = value;
  }

  shorten(length: number): void {
    this.meter.shorten(this.pages, length / PAGE_LENGTH);
  }
}

/** Like Integers. With one class for both, the engine would treat all numbers as doubles. */
export class Doubles {
  readonly pages: Float64Array[] = [];

  constructor(private readonly meter: Meter) {}

  get(at: number): number {
    return this.pages[at >>> PAGE_SHIFT]![at & PAGE_MASK]!;
  }

  set(at: number, value: number): void {
    const { pages, meter } = this;
    if (at >>> PAGE_SHIFT === pages.length) pages.push(meter.add(new Float64Array(PAGE_LENGTH)));
    pages[at >>> PAGE_SHIFT]![at & PAGE_MASK] = value;
  }

  shorten(length: number): void {
    this.meter.shorten(this.pages, length / PAGE_LENGTH);
  }
}
