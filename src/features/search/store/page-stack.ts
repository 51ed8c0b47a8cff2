/**
 * A stack of equally sized byte pages. Most pages are slices of resizable buffers, because
 * shrinking those returns memory to the operating system immediately, whereas the allocator would
 * hold on to it.
 */
import { hasSurplus, type Meter } from './pages.js';

/**
 * This many pages are allocated as ordinary arrays first. Each resizable buffer needs its own
 * memory mapping, and a process can only have so many, so small stacks shouldn't use any.
 */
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

  /** Frees the pages beyond `neededPages`, except for a little slack. */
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
