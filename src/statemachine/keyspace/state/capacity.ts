/**
 * The capacities of the keyspace, which follow from the widths of addresses and slots. They act
 * like `maxmemory` and `maxkeys`, well before a width is used up. What lies between is the reserve
 * for pages that are partly used, and for writes that were accepted already (within-capacity.ts).
 * The memory of the smallest voter is one more capacity, which the leader logs (node/memory).
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { capacityText, noFreePage } from '../../bytes/capacity-error.js';
import { countedKeys, type Header, Int, Num } from '../memory/header.js';
import { type BlockStore, SLAB_PAGE_BYTES } from '../memory/slab.js';
import { chargeOf } from '../trees/item-tree.js';
import type { LazyFreeList } from '../trees/lazy-free-list.js';

export const memoryCapacitySetting = 'memory-capacity';
export const memoryHeadroomSetting = 'memory-headroom';

/** What a key takes beside its block: its record, and its share of the index and the ghosts. */
const KEY_TABLE_BYTES = 62;
/** Separate buffers are rounded up to four sizes per doubling, which adds this on average. */
const LONG_ROUNDING = 9 / 8;
/** A large value is in memory this many times while it is stored, or loaded from the log. */
const VALUE_COPIES = 6;
/** The share of the headroom for writes that were accepted already, and for gaps. */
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
 * Maximum size of the nodes that the change of one member allocates: each of its two items may be
 * below shared nodes, which are copied.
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

/** Returns the limits that each write needs. A small object is several times as fast to read. */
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

  /** Returns true if there is a page for each of these blocks, and `lastRefusal` is null. */
  hasRoomForBlocks(count: number): boolean {
    const { ints, nums } = this.header;
    const { keysMax, chargedBytesMax } = this.limits;
    return (
      count <= this.pagesToGrow &&
      ints[Int.size]! < keysMax &&
      nums[Num.usedBytes]! < chargedBytesMax
    );
  }

  /** Number of expired members for whose removal the pages are certainly enough. */
  get removableMembers(): number {
    return Math.max(0, this.pagesToRemove) * (SLAB_PAGE_BYTES / MEMBER_CHANGE_BYTES);
  }

  /**
   * Returns true if the blocks take more than `bytes`. Those of deleted values do not count, or one
   * key after the other would be evicted until they are freed.
   */
  private holdsMoreThan(bytes: number): boolean {
    const { liveBytes } = this.blocks;
    return liveBytes > bytes && liveBytes - this.lazyFree.bytes - this.flushedBytes > bytes;
  }

  /** What the data may take; infinite unless the leader has logged it. */
  get memoryBytesMax(): number {
    return this.header.nums[Num.memoryCapacity] || Number.POSITIVE_INFINITY;
  }

  /**
   * The memory of the data, equal on all nodes. It leaves out gaps and deleted values, which the
   * next entries free, and which evicting a key would only increase.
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

  /** What is free if gaps and deleted values count as used. It may be negative. */
  get untouchedMemoryBytes(): number {
    return this.memoryBytesMax - this.unfreedMemoryBytes - this.blocks.holeBytes;
  }

  private get isMemoryFull(): boolean {
    return this.memoryBytes > this.memoryBytesMax;
  }

  /** What the data may take beyond its capacity, until keys are evicted or writes are refused. */
  get overdraftBytes(): number {
    return this.header.nums[Num.memoryHeadroom]! * OVERDRAFT_SHARE;
  }

  /** True if the data, with its gaps and deleted values, has used that up too. */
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

  /** True from three quarters of a capacity on. */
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

  /** The error for every write that adds data, once a number has used up its reserve, or null. */
  get lastRefusal(): string | null {
    const { ints, nums } = this.header;
    if (ints[Int.size]! >= this.limits.keysMax + this.limits.reservedKeys) {
      return capacityText(keysLimitText());
    }
    if (nums[Num.usedBytes]! < this.limits.chargedBytesMax) return null;
    return capacityText(`used_memory is at most ${agreedLimits.chargedBytesMax}, also with copies`);
  }

  /** The error with which a leader protects members below `Level.nodeCapacities`, or null. */
  get earlyRefusal(): string | null {
    return this.pagesToGrow > 0 ? this.lastRefusal : noFreePage;
  }
}
