/**
 * Provides memory for the pages of a region. The first pages are separate buffers, which use free
 * parts of the process's heap. Later pages share large buffers (arenas), which the allocator maps
 * separately. Otherwise, short-lived allocations between the pages would leave holes, which cost a
 * large keyspace a tenth of its memory. Mapped memory that is not used yet costs nothing.
 */
import { limits } from '../../limits.js';
import { prefault } from './prefaulted-memory.js';

export class PageMemory {
  private readonly pagesPerArena: number;
  private alone = 0;
  private arena: ArrayBuffer | null = null;
  private used = 0;
  /** Pages that were allocated and prefaulted in advance. */
  private ready: Uint8Array[] = [];
  /** Released separate buffers. Without them, each change of size would leave garbage. */
  private readonly spare: Uint8Array[] = [];
  /** Released pages by arena. */
  private readonly free = new Map<ArrayBufferLike, Uint8Array[]>();

  constructor(private readonly pageBytes: number) {
    this.pagesPerArena = Math.ceil(limits.pageArenaBytes / pageBytes);
  }

  /** Returns a page filled with zeros. */
  take(): Uint8Array {
    return this.ready.pop() ?? this.takeNew();
  }

  /** Prepares a page in advance, so that a later take() is cheap. */
  makeReady(): void {
    const page = this.takeNew();
    prefault(page, 0, page.length);
    this.ready.push(page);
  }

  /** Releases the prepared pages that were not taken. */
  endReady(): void {
    for (const page of this.ready.splice(0)) this.give(page);
  }

  private takeNew(): Uint8Array {
    const given = this.spare.pop() ?? this.takeFree();
    if (given !== null) return given.fill(0);
    if (this.alone * this.pageBytes < limits.pagesAloneBytes) {
      this.alone++;
      return new Uint8Array(this.pageBytes);
    }
    if (this.arena === null || this.used === this.pagesPerArena) {
      this.arena = new ArrayBuffer(this.pagesPerArena * this.pageBytes);
      this.used = 0;
    }
    return new Uint8Array(this.arena, this.used++ * this.pageBytes, this.pageBytes);
  }

  /**
   * Returns true if the page is part of an arena. It may be reused after give(), so no reference
   * may be kept.
   */
  isShared(page: Uint8Array): boolean {
    return page.byteLength < page.buffer.byteLength;
  }

  /** Releases a page that take() returned. `isKept` is true if a view may still read it. */
  give(page: Uint8Array, isKept = false, spareBytesMax = limits.sparePagesBytes): void {
    if (!this.isShared(page)) {
      const mayStay = (this.spare.length + 1) * this.pageBytes <= spareBytesMax;
      if (mayStay && !isKept) this.spare.push(page);
      else this.alone--;
      return;
    }
    const pages = this.free.get(page.buffer) ?? [];
    pages.push(page);
    // An arena without used pages is released as a whole.
    if (pages.length < this.pagesPerArena) this.free.set(page.buffer, pages);
    else {
      this.free.delete(page.buffer);
      if (this.arena === page.buffer) this.arena = null;
    }
  }

  private takeFree(): Uint8Array | null {
    for (const [arena, pages] of this.free) {
      const page = pages.pop()!;
      if (pages.length === 0) this.free.delete(arena);
      return page;
    }
    return null;
  }
}
