/**
 * Pages of bytes, of which only the last ones are added and removed. Most are parts of resizable
 * buffers, which return their memory to the system at once. The allocator would keep it.
 */
import { hasSurplus, type Meter } from './pages.js';

/** These first pages come from the allocator, because the mappings of a process are limited. */
const ALLOCATED_PAGES = 64;
const PAGES_PER_BUFFER = 1024;

export class PageStack {
  readonly pages: Int8Array<ArrayBuffer>[] = [];

  constructor(
    private readonly meter: Meter,
    private readonly pageBytes: number,
  ) {}

  add(): void {
    this.pages.push(this.meter.add(this.nextPage()));
  }

  shorten(neededPages: number): void {
    while (hasSurplus(this.pages, neededPages)) {
      const page = this.pages.pop()!;
      this.meter.remove(page);
      if (page.buffer.resizable) page.buffer.resize(page.byteOffset);
    }
  }

  private nextPage(): Int8Array<ArrayBuffer> {
    const { pages, pageBytes } = this;
    if (pages.length < ALLOCATED_PAGES) return new Int8Array(pageBytes);
    const at = ((pages.length - ALLOCATED_PAGES) % PAGES_PER_BUFFER) * pageBytes;
    const maxByteLength = PAGES_PER_BUFFER * pageBytes;
    const buffer = at === 0 ? new ArrayBuffer(0, { maxByteLength }) : pages.at(-1)!.buffer;
    buffer.resize(at + pageBytes);
    return new Int8Array(buffer, at, pageBytes);
  }
}
