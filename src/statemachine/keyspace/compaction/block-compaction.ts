/**
 * Empties sparse slab pages so that they can be released. Blocks don't point back to their owners,
 * so a pass has three phases: it marks the sparse pages as evacuated, visits every key and tree to
 * move their blocks out of those pages, and releases the pages that are then empty.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { Int, Num } from '../memory/header.js';
import { Field } from '../records/record-table.js';
import type { KeyspaceState } from '../state/keyspace-state.js';
import { isTree, rootIn, setRootIn } from '../trees/collection.js';
import { BlockMover } from './block-mover.js';
import { sparsePages } from './sparse-pages.js';
import { type Budget, Steps } from './steps.js';

/** A pass begins when the holes have grown by this share of the blocks in use. */
const holeShare = 1 / 32;
/**
 * After this many consecutive passes that left at least half of their pages in use, the remaining
 * blocks are considered immovable. One such pass isn't enough, because it may have missed blocks
 * that writes moved in the meantime. Releasing exactly half, such as one page out of two, doesn't
 * count as success. The previous pass may have opened that page to hold the blocks that it moved,
 * in which case the two passes have gained nothing.
 */
const futilePassesMax = 2;
/** Immovable blocks are retried once the total charge drops below this fraction of what it was. */
const retryShare = 7 / 8;

export class BlockCompaction {
  private readonly nums: Float64Array;
  private readonly mover: BlockMover;

  constructor(
    private readonly state: KeyspaceState,
    private readonly budget: Budget,
  ) {
    this.nums = state.header.nums;
    this.mover = new BlockMover(state.nodes, budget);
  }

  private get isInPass(): boolean {
    return this.nums[Num.movingRecord] !== 0 || this.nums[Num.closingPage] !== 0;
  }

  /** How much the holes must have grown for another pass to be worth its cost. */
  private get worthwhileBytes(): number {
    return Math.max(agreedLimits.compactionBytesMin, this.state.blocks.liveBytes * holeShare);
  }

  /** True if a pass is running or should begin. */
  get isOwed(): boolean {
    if (this.isInPass) return true;
    const { nums } = this;
    const hasShrunk = nums[Num.usedBytes]! < nums[Num.settledUsedBytes]! * retryShare;
    const settled = hasShrunk ? 0 : nums[Num.settledHoleBytes]!;
    return this.state.blocks.holeBytes - settled > this.worthwhileBytes;
  }

  /**
   * Call for each entry. It lowers the size of the accepted holes as they get filled, so that they
   * count as new if they reappear.
   */
  followShrinking(): void {
    const { nums } = this;
    nums[Num.settledHoleBytes] = Math.min(nums[Num.settledHoleBytes]!, this.state.blocks.holeBytes);
  }

  step(): void {
    if (this.nums[Num.movingRecord] !== 0) this.moveBlocks();
    else if (this.nums[Num.closingPage] !== 0) this.closePages();
    else this.beginPass();
  }

  private beginPass(): void {
    const { nums } = this;
    const { blocks } = this.state;
    const { pages, gainBytes } = sparsePages(blocks);
    this.budget.left -= blocks.openPages * Steps.read;
    nums[Num.settledHoleBytes] = blocks.holeBytes;
    nums[Num.settledUsedBytes] = nums[Num.usedBytes]!;
    // Skip the pass unless it would recover at least half of the growth that triggers one.
    if (2 * gainBytes < this.worthwhileBytes) return;
    for (const page of pages) blocks.evacuate(page);
    nums[Num.movingRecord] = 1;
    nums[Num.passScore] = 0;
  }

  private moveBlocks(): void {
    const { nums, budget } = this;
    const { records, header } = this.state;
    const end = header.ints[Int.recordLimit]!;
    let record = (nums[Num.movingRecord]! - 1) | 0;
    for (; record < end && budget.left > 0; record++) {
      budget.left -= Steps.inspect;
      if (records.isHeld(record) && !this.moveBlocksOf(record)) break;
      nums[Num.movingItem] = 0;
    }
    nums[Num.movingRecord] = record < end ? record + 1 : 0;
    if (record >= end) nums[Num.closingPage] = 1;
  }

  /** Moves a key's blocks. Returns false if the steps ran out before its tree was finished. */
  private moveBlocksOf(record: number): boolean {
    const { records, blocks } = this.state;
    const { mover, nums } = this;
    const isLarge = records.isLarge(record);
    const keyLength = records.keyLength(record);
    let address = records.get(record, Field.address);
    if (!isLarge && mover.mustMove(address)) {
      address = mover.moveBlock(address, keyLength + records.get(record, Field.valueLength));
      records.set(record, Field.address, address);
    }
    if (!isTree(records.typeOf(record))) return true;
    const handleAt = blocks.start(address, isLarge) + keyLength;
    const before = rootIn(blocks.buffer(address, isLarge), handleAt);
    this.budget.left -= Steps.read;
    const root = mover.moveNode(before);
    if (root !== before) {
      // The handle follows the key, and starts with the root's 4-byte address.
      blocks.guard(address, isLarge, keyLength, keyLength + 4);
      setRootIn(blocks.buffer(address, isLarge), handleAt, root);
    }
    const next = mover.moveBelow(root, nums[Num.movingItem]!);
    nums[Num.movingItem] = next ?? 0;
    return next === null;
  }

  private closePages(): void {
    const { nums, budget } = this;
    const { blocks, header } = this.state;
    const end = header.ints[Int.slabPages]!;
    let page = (nums[Num.closingPage]! - 1) | 0;
    for (; page < end && budget.left > 0; page++) {
      budget.left -= Steps.inspect;
      if (!blocks.isEvacuated(page)) continue;
      const isReleased = blocks.endEvacuation(page);
      budget.left -= isReleased ? Steps.page : Steps.move;
      nums[Num.passScore]! += isReleased ? 1 : -1;
    }
    nums[Num.closingPage] = page < end ? page + 1 : 0;
    if (page >= end) this.endPass();
  }

  /**
   * Makes the remaining holes count as new, so that another pass can follow. After too many futile
   * passes, they stay settled instead.
   */
  private endPass(): void {
    const { nums } = this;
    nums[Num.futilePasses] = nums[Num.passScore]! > 0 ? 0 : nums[Num.futilePasses]! + 1;
    if (nums[Num.futilePasses]! < futilePassesMax) nums[Num.settledHoleBytes] = 0;
    else nums[Num.futilePasses] = 0;
  }
}
