/**
 * Allocates variable-length pages, such as those that hold large values. The first few, and very
 * large ones, get separate buffers. Those are never reused, so a reader may hold on to them.
 * However, the allocator doesn't return the gaps between such buffers to the system, so further
 * pages come from pools (page-memory.ts), with four sizes per doubling. All of this is local to the
 * node, and isn't part of the replicated state.
 */
import { roundedBytes } from '../../../size-classes.js';
import { machineLimits } from '../../limits.js';
import { PageMemory } from './page-memory.js';

/** Smaller pages aren't pooled, because they are rare or waste little memory. */
const POOLED_BYTES_MIN = 32 * 1024;

export class LongMemory {
  /** The pools by page size. `owners` finds the pool that a buffer belongs to. */
  readonly pools = new Map<number, PageMemory>();
  private readonly owners = new WeakMap<ArrayBufferLike, PageMemory>();
  /** Total size of the separate buffers that are in use. */
  aloneBytes = 0;

  /** `aloneBytesMax` returns the total size of separate buffers above which pages are pooled. */
  constructor(private readonly aloneBytesMax: () => number) {}

  /** Returns memory filled with zeros. */
  take(length: number): Uint8Array {
    // A pooled page may be copied elsewhere (move()), so that its arena can be emptied and freed.
    // Above `pooledValueBytesMax`, that copy would stall the node.
    const fitsPool = length > POOLED_BYTES_MIN && length <= machineLimits.pooledValueBytesMax;
    if (fitsPool && this.aloneBytes + length > this.aloneBytesMax()) {
      const pool = this.poolFor(length);
      return this.own(pool, pool.take(), length);
    }
    this.aloneBytes += length;
    return new Uint8Array(length);
  }

  private poolFor(length: number): PageMemory {
    const size = roundedBytes(length);
    const { unsharedPageBytesMin, pageArenaBytes } = machineLimits;
    const arenaBytes = size >= unsharedPageBytesMin ? size : pageArenaBytes;
    const aloneMax = 0;
    const pool = this.pools.get(size) ?? new PageMemory(size, aloneMax, arenaBytes);
    this.pools.set(size, pool);
    return pool;
  }

  /** Records which pool a page came from, and returns its first `length` bytes. */
  private own(pool: PageMemory, page: Uint8Array, length: number): Uint8Array {
    this.owners.set(page.buffer, pool);
    return page.subarray(0, length);
  }

  /** Returns true if the memory may be reused after give(), so that no reference may be kept. */
  isPooled({ buffer }: Uint8Array): boolean {
    return this.owners.has(buffer);
  }

  /** Releases memory that take() returned. `bytes` may be just a prefix of it. */
  give(bytes: Uint8Array): void {
    const pool = this.owners.get(bytes.buffer);
    if (pool === undefined) this.aloneBytes -= bytes.buffer.byteLength;
    else pool.give(bytes);
  }

  /**
   * Copies a pooled page to other memory in its pool, releases the original and returns the copy.
   */
  move(bytes: Uint8Array): Uint8Array {
    const pool = this.owners.get(bytes.buffer)!;
    return this.own(pool, pool.move(bytes), bytes.length);
  }
}
