/**
 * Keeps the keyspace within what its fixed-width addresses and record numbers can represent. These
 * capacities act like `maxmemory` and `maxkeys`, and take effect well before a number would
 * overflow. The margin is a reserve for partly used pages, and for writes that have already been
 * accepted (within-capacity.ts). The smallest voter's memory is one more capacity, which the leader
 * logs (node/memory).
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { capacityText } from '../../bytes/capacity-error.js';
import { countedKeys, type Header, Int, Num } from '../memory/header.js';
import { type BlockStore, SLAB_PAGE_BYTES } from '../memory/slab.js';
import { chargeOf } from '../trees/item-tree.js';
import type { LazyFreeList } from '../trees/lazy-free-list.js';

export const memoryCapacitySetting = 'memory-capacity';
/** The headroom is the smallest voter's spare memory beyond its capacity for data. */
export const memoryHeadroomSetting = 'memory-headroom';

/** A key's memory in addition to its block: its record, and its share of the index and ghosts. */
const KEY_TABLE_BYTES = 62;
/** Separate buffers are rounded up to four sizes per doubling, which adds this on average. */
const LONG_ROUNDING = 9 / 8;
/** The number of copies of a large value in memory while it is stored or loaded from the log. */
const VALUE_COPIES = 6;
/** The fraction of the headroom that already accepted writes and gaps between blocks may use. */
const OVERDRAFT_SHARE = 1 / 4;

export const memoryFullText = capacityText(
  'the data fills what the memory-limit of the smallest voter allows; delete keys, raise ' +
    'memory-limit, or let maxmemory auto evict keys',
);

export function valueTooLargeText(bytesMax: number): string {
  return capacityText(
    `memory-limit leaves space for a command or value of at most ${bytesMax} bytes; split it, or ` +
      'raise memory-limit',
  );
}

/**
 * The most that changing one member can allocate in tree nodes. A member may have two items, and
 * each may lie below shared nodes that have to be copied.
 */
export const MEMBER_CHANGE_BYTES = 64 * 1024;

const sizeText = (bytes: number) =>
  bytes >= 2 ** 30 ? `${bytes / 2 ** 30} GiB` : `${bytes / 2 ** 20} MiB`;

const blocksLimitText = () =>
  `it holds at most ${sizeText(agreedLimits.blockBytesMax)} of keys, members and short values`;
const keysLimitText = () => `it holds at most ${agreedLimits.keysMax} keys`;

/** Returns true if `maxmemory` or `maxkeys` is set. Otherwise no key is ever evicted. */
export function isLimited({ nums }: Header): boolean {
  return nums[Num.maxmemory]! > 0 || nums[Num.maxkeys]! > 0;
}

/** Copies the limits that every write checks, as a small object is several times faster to read. */
function limitsOfWrites() {
  const { slabPagesMax, reservedPages, removalPages, blockBytesMax, chargedBytesMax } =
    agreedLimits;
  const { keysMax, reservedKeys, treeItemsMax, treeBytesMax } = agreedLimits;
  return {
    slabPagesMax,
    reservedPages,
    removalPages,
    blockBytesMax,
    chargedBytesMax,
    keysMax,
    reservedKeys,
    /** No tree with a smaller charge is full. */
    fullTreeBytesMin: Math.min(treeItemsMax * chargeOf(0), treeBytesMax),
  };
}

export class Capacity {
  limits = limitsOfWrites();

  constructor(
    private readonly header: Header,
    private readonly blocks: Pick<BlockStore, 'openPages' | 'liveBytes' | 'holeBytes'>,
    private readonly lazyFree: Pick<LazyFreeList, 'bytes'>,
  ) {}

  /** Call at the start of each entry, as tests change the limits of a running node. */
  readLimits(): void {
    this.limits = limitsOfWrites();
  }

  /** Number of pages that writes may still open if they add data. It may be negative. */
  get pagesToGrow(): number {
    return this.pagesToRemove - this.limits.removalPages;
  }

  /** The same for writes that remove members. */
  get pagesToRemove(): number {
    return this.limits.slabPagesMax - this.limits.reservedPages - this.blocks.openPages;
  }

  /**
   * Returns true if `count` blocks fit even if each needs a new page, and the key count and total
   * charge are below their limits. `lastRefusal` is then null.
   */
  hasRoomForBlocks(count: number): boolean {
    const { ints, nums } = this.header;
    const { keysMax, chargedBytesMax } = this.limits;
    return (
      count <= this.pagesToGrow &&
      ints[Int.size]! < keysMax &&
      nums[Num.usedBytes]! < chargedBytesMax
    );
  }

  /** How many expired members can be removed without any risk of running out of pages. */
  get removableMembers(): number {
    return Math.max(0, this.pagesToRemove) * (SLAB_PAGE_BYTES / MEMBER_CHANGE_BYTES);
  }

  /**
   * Returns true if the blocks take more than `bytes`. Deleted values don't count. Otherwise, keys
   * would keep being evicted until those values were freed.
   */
  private holdsMoreThan(bytes: number): boolean {
    const { liveBytes } = this.blocks;
    return liveBytes > bytes && liveBytes - this.lazyFree.bytes - this.flushedBytes > bytes;
  }

  /** The memory limit for the data, which is infinite until the leader has logged one. */
  get memoryBytesMax(): number {
    return this.header.nums[Num.memoryCapacity] || Number.POSITIVE_INFINITY;
  }

  /**
   * The data's memory, which is the same on all nodes. It excludes gaps and deleted values, because
   * the next entries free those, and evicting a key would only add to them.
   */
  get memoryBytes(): number {
    return this.unfreedMemoryBytes - this.lazyFree.bytes - this.flushedBytes;
  }

  /** The memory of flushed keys, estimated by their charges, which count shared copies in full. */
  private get flushedBytes(): number {
    const charges = this.header.nums[Num.flushedBytes]!;
    return charges === 0 ? 0 : Math.min(charges, this.unfreedMemoryBytes);
  }

  private get unfreedMemoryBytes(): number {
    const { nums, ints } = this.header;
    const blocks = nums[Num.liveBytes]! + nums[Num.longBytes]! * LONG_ROUNDING;
    return blocks + ints[Int.size]! * KEY_TABLE_BYTES;
  }

  get freeMemoryBytes(): number {
    return Math.max(0, Math.floor(this.memoryBytesMax - this.memoryBytes));
  }

  /** The free memory if gaps and deleted values count as used. It may be negative. */
  get untouchedMemoryBytes(): number {
    return this.memoryBytesMax - this.unfreedMemoryBytes - this.blocks.holeBytes;
  }

  private get isMemoryFull(): boolean {
    return this.memoryBytes > this.memoryBytesMax;
  }

  /** How far the data may exceed its capacity until eviction or refusals catch up. */
  get overdraftBytes(): number {
    return this.header.nums[Num.memoryHeadroom]! * OVERDRAFT_SHARE;
  }

  /** True if the data, including gaps and deleted values, has also used up the overdraft. */
  get isOverdrawn(): boolean {
    const bytes = this.unfreedMemoryBytes + this.blocks.holeBytes - this.flushedBytes;
    return bytes > this.memoryBytesMax + this.overdraftBytes;
  }

  /** Size of the largest command or string that every voter can store now, and load again. */
  get valueBytesMax(): number {
    const spare = this.freeMemoryBytes + this.header.nums[Num.memoryHeadroom]!;
    return Math.floor(spare / VALUE_COPIES);
  }

  /** Returns true if this size is above `valueBytesMax`. It is quick for usual sizes. */
  isTooLarge(bytes: number): boolean {
    const headroom = this.header.nums[Num.memoryHeadroom]!;
    return bytes * VALUE_COPIES > headroom && bytes > this.valueBytesMax;
  }

  /** Returns true if a capacity is exceeded with this number of further keys. */
  isExceeded(moreKeys: number): boolean {
    const keys = countedKeys(this.header) + moreKeys;
    const { keysMax, blockBytesMax } = this.limits;
    return keys > keysMax || this.holdsMoreThan(blockBytesMax) || this.isMemoryFull;
  }

  /** True if at least three quarters of any capacity are in use. */
  get isNear(): boolean {
    const keys = countedKeys(this.header);
    if (this.memoryBytes * 4 >= this.memoryBytesMax * 3) return true;
    return (
      keys * 4 >= this.limits.keysMax * 3 || this.holdsMoreThan(this.limits.blockBytesMax * 0.75)
    );
  }

  /** The error for writes that need memory, if no key may be evicted. Null below the capacities. */
  get refusal(): string | null {
    if (this.isMemoryFull) return memoryFullText;
    if (countedKeys(this.header) >= this.limits.keysMax) return capacityText(keysLimitText());
    return this.holdsMoreThan(this.limits.blockBytesMax) ? capacityText(blocksLimitText()) : null;
  }

  /**
   * The error for any write that adds data, once the key count or the total charge has used up its
   * reserve. Null until then.
   */
  get lastRefusal(): string | null {
    const { ints, nums } = this.header;
    if (ints[Int.size]! >= this.limits.keysMax + this.limits.reservedKeys) {
      return capacityText(keysLimitText());
    }
    if (nums[Num.usedBytes]! < this.limits.chargedBytesMax) return null;
    return capacityText(`used_memory is at most ${agreedLimits.chargedBytesMax}, also with copies`);
  }
}
