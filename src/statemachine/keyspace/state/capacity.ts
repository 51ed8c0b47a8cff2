/**
 * The capacities of the keyspace, which follow from the widths of addresses and slots. They act
 * like `maxmemory` and `maxkeys`, well before a width is used up. What lies between is the reserve
 * for pages that are partly used, and for writes that were accepted already (within-capacity.ts).
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { capacityText, noFreePage } from '../../bytes/capacity-error.js';
import { type Header, Int, Num } from '../memory/header.js';
import { type BlockStore, SLAB_PAGE_BYTES } from '../memory/slab.js';
import type { Graves } from '../trees/graves.js';
import { chargeOf } from '../trees/item-tree.js';

/** Members below this level apply every write, and evict nothing for a capacity (levels.ts). */
export const capacityLevel = 6;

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
    private readonly blocks: Pick<BlockStore, 'openPages' | 'liveBytes'>,
    private readonly graves: Pick<Graves, 'bytes'>,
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
    return liveBytes > bytes && liveBytes - this.graves.bytes > bytes;
  }

  /** Returns true if a capacity is exceeded with this number of further keys. */
  isExceeded(moreKeys: number): boolean {
    const keys = this.header.ints[Int.size]! + moreKeys;
    return keys > this.limits.keysMax || this.holdsMoreThan(this.limits.blockBytesMax);
  }

  /** True from three quarters of a capacity on. */
  get isNear(): boolean {
    const keys = this.header.ints[Int.size]!;
    return (
      keys * 4 >= this.limits.keysMax * 3 || this.holdsMoreThan(this.limits.blockBytesMax * 0.75)
    );
  }

  /** The error for writes that need memory, if no key may be evicted. Null below the capacities. */
  get refusal(): string | null {
    if (this.header.ints[Int.size]! >= this.limits.keysMax) return capacityText(keysLimitText());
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

  /** The error with which a leader protects members below `capacityLevel`, or null. */
  get earlyRefusal(): string | null {
    return this.pagesToGrow > 0 ? this.lastRefusal : noFreePage;
  }
}
