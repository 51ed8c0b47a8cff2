/**
 * Allocates a region's fixed-size pages. The first pages are separate buffers, so that a small
 * keyspace stays small. Later pages share large buffers (arenas), each of which the allocator maps
 * separately. That way, untouched memory costs nothing, short-lived allocations can't leave holes
 * between the pages, and an arena goes back to the system when it is garbage collected.
 *
 * Released pages are reused. If many stay unused, the region empties an arena by moving its
 * remaining pages (PagedRegion.returnMemory). All of this is local to the node, and isn't part of
 * the replicated state.
 */
import { machineLimits } from '../../limits.js';
import { prefault } from './prefaulted-memory.js';

/** Unused pages are kept as long as they amount to at most this fraction of the used ones. */
const spareShare = 1 / 64;

/**
 * The first arenas only use this fraction of their buffers. To give an arena back to the system,
 * its pages are first copied elsewhere. If one arena held most of a small keyspace, that would
 * briefly double its memory.
 */
const firstArenasShare = 1 / 4;

export type MemorySize = 'usedBytes' | 'allocatedBytes' | 'untouchedBytes';

/** Frees an arena immediately. Without it, the arena is left to the garbage collector. */
export type FreeArena = (arena: ArrayBuffer) => void;

interface Arena {
  readonly buffer: ArrayBuffer;
  readonly pagesMax: number;
  /** Number of pages that have ever been taken. The rest aren't backed by physical memory yet. */
  reached: number;
  /** Released pages. */
  readonly free: Uint8Array[];
}

/**
 * Returns the page without its trailing zeros. Many pages are barely used, and copying or clearing
 * only this part keeps the system from backing the rest with physical memory.
 */
function writtenPart(page: Uint8Array): Uint8Array {
  const words = new Int32Array(page.buffer, page.byteOffset, page.length >>> 2);
  let end = words.length;
  while (end > 0 && words[end - 1] === 0) end--;
  return page.subarray(0, end * 4);
}

export class PageMemory {
  private readonly pagesPerArena: number;
  /** The number of separate buffers. `spare` holds the ones that have been released. */
  private alone = 0;
  private readonly spare: Uint8Array[] = [];
  private readonly arenas = new Map<ArrayBufferLike, Arena>();
  /** The arenas that have released pages for reuse. */
  private readonly reusable = new Set<Arena>();
  /** The arena that provides new pages. */
  private newest: Arena | null = null;
  /** The arena whose pages are being moved to others. None of its pages is taken again. */
  private leaving: Arena | null = null;
  /** Number of pages that are taken, and of all pages that have memory. */
  private taken = 0;
  private allocated = 0;
  /** Pages that were allocated and prefaulted in advance. */
  private ready: Uint8Array[] = [];

  /** `aloneMax` is the maximum number of separate buffers. */
  constructor(
    private readonly pageBytes: number,
    private readonly aloneMax: number,
    arenaBytes: number = machineLimits.pageArenaBytes,
  ) {
    this.pagesPerArena = Math.ceil(arenaBytes / pageBytes);
  }

  get usedBytes(): number {
    return this.taken * this.pageBytes;
  }

  get allocatedBytes(): number {
    return this.allocated * this.pageBytes;
  }

  /** The size of the parts of the arenas that aren't backed by physical memory yet. */
  get untouchedBytes(): number {
    return (this.arenas.size * this.pagesPerArena + this.alone - this.allocated) * this.pageBytes;
  }

  /** Returns a page filled with zeros. */
  take(): Uint8Array {
    return this.ready.pop() ?? this.takeReleased() ?? this.takeNew();
  }

  /** Releases a page of an arena, and returns another one with the same content. */
  move(page: Uint8Array): Uint8Array {
    const copy = this.takeReleased() ?? this.takeNew();
    copy.set(writtenPart(page));
    this.give(page);
    return copy;
  }

  /**
   * Prepares a page in advance, so that a later take() is cheap. It touches the page, so that the
   * system backs it with memory.
   */
  makeReady(): void {
    const page = this.takeReleased() ?? this.takeNew();
    prefault(page, 0, page.length);
    this.ready.push(page);
  }

  /** Releases the prepared pages that were not taken. */
  endReady(): void {
    for (const page of this.ready.splice(0)) this.give(page);
  }

  private takeReleased(): Uint8Array | null {
    const page = this.spare.pop() ?? this.takeFromArena();
    if (page === null) return null;
    this.taken++;
    writtenPart(page).fill(0);
    return page;
  }

  private takeFromArena(): Uint8Array | null {
    for (const arena of this.reusable) {
      if (arena.free.length === 1) this.reusable.delete(arena);
      return arena.free.pop()!;
    }
    return null;
  }

  private takeNew(): Uint8Array {
    const { pageBytes } = this;
    this.taken++;
    this.allocated++;
    if (this.alone < this.aloneMax) {
      this.alone++;
      return new Uint8Array(pageBytes);
    }
    if (this.newest === null || this.newest.reached === this.newest.pagesMax) {
      const buffer = new ArrayBuffer(this.pagesPerArena * pageBytes);
      const share = this.allocated <= this.aloneMax + this.pagesPerArena ? firstArenasShare : 1;
      this.newest = {
        buffer,
        pagesMax: Math.ceil(share * this.pagesPerArena),
        reached: 0,
        free: [],
      };
      this.arenas.set(buffer, this.newest);
    }
    return new Uint8Array(this.newest.buffer, this.newest.reached++ * pageBytes, pageBytes);
  }

  /**
   * Releases a page that take() returned. For a page in an arena, a prefix of it is enough. The
   * page will be reused, so the caller must not keep a reference. Separate buffers are never freed:
   * a replacement would land at the end of the allocator's heap, and keep all free memory below it
   * from going back to the system.
   */
  give(page: Uint8Array): void {
    this.taken--;
    const arena = this.arenas.get(page.buffer);
    if (arena !== undefined) {
      arena.free.push(new Uint8Array(arena.buffer, page.byteOffset, this.pageBytes));
      if (arena !== this.leaving) this.reusable.add(arena);
    } else this.spare.push(page);
  }

  /** True if so many pages of arenas are unused that some should be returned. */
  get hasSurplus(): boolean {
    const unused = this.allocatedBytes - this.usedBytes - this.spare.length * this.pageBytes;
    const unusedMax = Math.max(machineLimits.sparePagesBytes, this.usedBytes * spareShare);
    return this.leaving !== null || unused > (this.taken === 0 ? 0 : unusedMax);
  }

  /**
   * Picks an arena to give up. If it is empty, this passes it to `free` and returns null.
   * Otherwise, it returns the arena, whose pages the caller must move first. Only call it if
   * `hasSurplus` is true.
   */
  returnArena(free?: FreeArena): ArrayBuffer | null {
    const arena = this.leaving ?? this.chooseLeaving();
    if (arena.free.length < arena.reached) return arena.buffer;
    this.arenas.delete(arena.buffer);
    this.allocated -= arena.reached;
    this.leaving = null;
    free?.(arena.buffer);
    return null;
  }

  /** Chooses the arena with the most unused pages. */
  private chooseLeaving(): Arena {
    const arena = [...this.reusable].reduce((best, each) =>
      each.free.length > best.free.length ? each : best,
    );
    this.reusable.delete(arena);
    if (this.newest === arena) this.newest = null;
    this.leaving = arena;
    return arena;
  }
}
