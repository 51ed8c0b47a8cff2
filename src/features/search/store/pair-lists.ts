/**
 * Stores many growable lists of integer pairs off the heap. Each list belongs to an owner, which is
 * a small integer such as a row or a term number.
 *
 * A short list is a block in the pool for its size class. Freeing a block moves the pool's last
 * block into the hole, so the pools never need compaction. A long list has its own pages.
 */
import { assert } from '../../../errors.js';
import { Integers, type Meter } from './pages.js';

/** A run is the 2 ** RUN_SHIFT pairs that fit in the largest block, or in a long list's page. */
const RUN_SHIFT = 9;
export const RUN_PAIRS = 1 << RUN_SHIFT;
const POOL_PAGE_INTEGERS = 2048;
const capacities = [0, 1, 2, 4, 8, 16, 32, 48, 64, 96, 128, 256, RUN_PAIRS];
const poolByLength = Uint8Array.from({ length: RUN_PAIRS + 1 }, (_, length) =>
  capacities.findIndex((capacity) => capacity >= length),
);

/**
 * A list is only reallocated when its size class changes. For long lists, that's every half page.
 */
function sizeClassOf(length: number): number {
  if (length <= RUN_PAIRS) return poolByLength[length]!;
  return capacities.length + ((length - 1) >>> (RUN_SHIFT - 1));
}

/** The blocks of one size class. Each starts with its owner, so that the block can be moved. */
class Pool {
  count = 0;
  readonly pages: Int32Array[] = [];
  /** The number of integers per block. A page holds 2 ** `shift` blocks. */
  readonly width: number;
  readonly shift: number;

  constructor(capacity: number) {
    this.width = 1 + 2 * capacity;
    this.shift = Math.round(Math.log2(POOL_PAGE_INTEGERS / this.width));
  }

  page(block: number): Int32Array {
    return this.pages[block >>> this.shift]!;
  }

  start(block: number): number {
    return (block & ((1 << this.shift) - 1)) * this.width;
  }
}

interface LongList {
  owner: number;
  readonly pages: Int32Array[];
}

export class PairLists {
  /** The page in which locate() has found a pair. */
  page: Int32Array = new Int32Array(0);
  /** The length of each list, and its block or its position in `long`. */
  private readonly heads: Integers;
  private readonly pools = capacities.map((capacity) => new Pool(capacity));
  private readonly long: LongList[] = [];

  constructor(private readonly meter: Meter) {
    this.heads = new Integers(meter);
  }

  /** Gives a new owner an empty list. */
  create(owner: number): void {
    this.heads.set(2 * owner, 0);
  }

  length(owner: number): number {
    return this.heads.get(2 * owner);
  }

  /**
   * Sets `page` and returns the pair's offset in it. Pairs are contiguous up to the next multiple
   * of RUN_PAIRS.
   */
  locate(owner: number, nth: number): number {
    const length = this.length(owner);
    const block = this.heads.get(2 * owner + 1);
    if (length > RUN_PAIRS) {
      this.page = this.long[block]!.pages[nth >>> RUN_SHIFT]!;
      return 2 * (nth & (RUN_PAIRS - 1));
    }
    const pool = this.pools[poolByLength[length]!]!;
    this.page = pool.page(block);
    return pool.start(block) + 1 + 2 * nth;
  }

  set(owner: number, nth: number, first: number, second: number): void {
    const at = this.locate(owner, nth);
    this.page[at] = first;
    this.page[at + 1] = second;
  }

  setHalf(owner: number, nth: number, half: 0 | 1, value: number): void {
    const at = this.locate(owner, nth);
    this.page[at + half] = value;
  }

  /** Truncates or extends a list. New pairs are uninitialized. */
  resize(owner: number, length: number): void {
    const before = this.length(owner);
    if (sizeClassOf(before) === sizeClassOf(length)) this.heads.set(2 * owner, length);
    else this.reallocate(owner, before, length);
  }

  /** Passes a list to an owner whose list is empty. */
  move(from: number, to: number): void {
    assert(this.length(to) === 0, 'a list of an index would be overwritten');
    const length = this.length(from);
    this.heads.set(2 * to, length);
    const block = this.heads.get(2 * from + 1);
    this.heads.set(2 * to + 1, block);
    this.heads.set(2 * from, 0);
    if (length > RUN_PAIRS) this.long[block]!.owner = to;
    else if (length > 0) {
      const at = this.locate(to, 0);
      this.page[at - 1] = to;
    }
  }

  /** Frees the space for owners numbered `owners` and above, whose lists must be empty. */
  shorten(owners: number): void {
    this.heads.shorten(2 * owners);
  }

  private poolFor(length: number): Pool | null {
    return length > RUN_PAIRS ? null : this.pools[poolByLength[length]!]!;
  }

  private reallocate(owner: number, before: number, length: number): void {
    const from = this.poolFor(before);
    const to = this.poolFor(length);
    const block = this.heads.get(2 * owner + 1);
    const sourceAt = before === 0 ? 0 : this.locate(owner, 0);
    const source = this.page;
    if (before > 0) {
      const known = from === null ? this.long[block]!.owner : source[sourceAt - 1];
      assert(known === owner, 'a list of an index belongs to another owner');
    }
    this.heads.set(2 * owner, length);
    if (from === null && to === null) return this.fitPages(this.long[block]!.pages, length);
    if (length > 0) {
      if (to === null) this.allocateLong(owner, length);
      else this.allocate(to, owner);
      const at = this.locate(owner, 0);
      copy(source, sourceAt, this.page, at, 2 * Math.min(before, length));
    }
    if (from === null) this.freeLong(block);
    else if (before > 0) this.free(from, block);
  }

  private fitPages(pages: Int32Array[], length: number): void {
    while (pages.length * RUN_PAIRS < length) {
      pages.push(this.meter.add(new Int32Array(2 * RUN_PAIRS)));
    }
    this.meter.shorten(pages, length / RUN_PAIRS);
  }

  private allocateLong(owner: number, length: number): void {
    const pages: Int32Array[] = [];
    this.fitPages(pages, length);
    this.heads.set(2 * owner + 1, this.long.push({ owner, pages }) - 1);
  }

  private freeLong(position: number): void {
    for (const page of this.long[position]!.pages) this.meter.remove(page);
    const last = this.long.pop()!;
    if (position === this.long.length) return;
    this.long[position] = last;
    this.heads.set(2 * last.owner + 1, position);
  }

  private allocate(pool: Pool, owner: number): void {
    const block = pool.count++;
    const { pages, width, shift } = pool;
    while (
      block >>> shift === pages.length ||
      pool.start(block) + width > pool.page(block).length
    ) {
      this.meter.grow(pages, Int32Array, width << shift);
    }
    pool.page(block)[pool.start(block)] = owner;
    this.heads.set(2 * owner + 1, block);
  }

  private free(pool: Pool, block: number): void {
    const last = --pool.count;
    if (block !== last) {
      copy(pool.page(last), pool.start(last), pool.page(block), pool.start(block), pool.width);
      this.heads.set(2 * pool.page(block)[pool.start(block)]! + 1, block);
    }
    this.meter.shorten(pool.pages, last / (1 << pool.shift));
  }
}

function copy(from: Int32Array, fromAt: number, to: Int32Array, toAt: number, count: number): void {
  for (let nth = 0; nth < count; nth++) to[toAt + nth] = from[fromAt + nth]!;
}
