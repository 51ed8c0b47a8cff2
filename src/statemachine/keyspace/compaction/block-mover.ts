/** Moves blocks out of evacuated pages: those of keys, and the nodes and long items of trees. */
import { agreedLimits } from '../../../agreed-limits.js';
import { SIZE_CLASSES } from '../memory/header.js';
import { type BlockStore, IN_PAGE, PAGE_SHIFT, PageMeta } from '../memory/slab.js';
import { LONG_HEAD_BYTES, type Nodes } from '../trees/nodes.js';
import { type Budget, Steps } from './steps.js';

export class BlockMover {
  private readonly blocks: BlockStore;

  constructor(
    private readonly nodes: Nodes,
    private readonly budget: Budget,
  ) {
    this.blocks = nodes.blocks;
  }

  /**
   * Returns true if a block with this many references should be moved. Moving a shared block gives
   * each reference its own copy, which could multiply the data. So it only moves if the copies
   * would fit in one page even if every block in its page had as many references.
   */
  mustMove(address: number, references = 1): boolean {
    const { blocks } = this;
    const page = address >>> PAGE_SHIFT;
    if (!blocks.isEvacuated(page)) return false;
    if (references === 1) return blocks.hasFreeBlockLike(page) || this.pagesLeft > 0;
    // The copy of a node may need copies of its children, which can have any size.
    if (this.pagesLeft < SIZE_CLASSES) return false;
    const fitting = blocks.pageBlocks[blocks.meta(page, PageMeta.sizeClass) - 1]!;
    return references * blocks.meta(page, PageMeta.used) <= fitting;
  }

  /** Half of the reserved pages are left for work that can't be refused, such as lazy freeing. */
  private get pagesLeft(): number {
    return (
      agreedLimits.slabPagesMax - Math.ceil(agreedLimits.reservedPages / 2) - this.blocks.openPages
    );
  }

  /** Moves a block of which `length` bytes are used, and returns its new address. */
  moveBlock(address: number, length: number): number {
    const moved = this.blocks.copy(address, length);
    this.blocks.free(address, IN_PAGE);
    this.charge(length);
    return moved;
  }

  private charge(movedBytes: number): void {
    this.budget.left -= Steps.move + movedBytes * Steps.perByte;
  }

  /** Moves the node if necessary, and returns its address. */
  moveNode(node: number): number {
    const { nodes } = this;
    this.budget.left -= Steps.read;
    if (!this.mustMove(node, nodes.references(node))) return node;
    // The copy of a shared node changes the counts in its children and long items.
    if (nodes.isShared(node)) this.budget.left -= nodes.count(node) * Steps.read;
    this.charge(nodes.capacity(node));
    return nodes.relocated(node);
  }

  /**
   * Moves the blocks below a node, starting at item number `from`, until the budget runs out. It
   * always handles at least one item. Returns the item to resume at, or null when it is done. Even
   * a shared node may be changed in place, because its items stay the same.
   */
  moveBelow(node: number, from: number): number | null {
    const { nodes, budget } = this;
    if (nodes.level(node) === 0) return this.moveLongItems(node, from);
    const count = nodes.count(node);
    const first = nodes.childContaining(node, from);
    for (let index = first, passed = nodes.passed; index < count; index++) {
      if (index > first && budget.left <= 0) return passed;
      if (nodes.isLong(node, index)) this.moveLongItem(node, index);
      const before = nodes.child(node, index);
      const child = this.moveNode(before);
      if (child !== before) nodes.setChild(node, index, child);
      const next = this.moveBelow(child, Math.max(0, from - passed));
      if (next !== null) return passed + next;
      passed += nodes.weight(node, index);
    }
    return null;
  }

  private moveLongItems(leaf: number, from: number): number | null {
    const { nodes, budget } = this;
    const count = nodes.count(leaf);
    for (let index = from; index < count; index++) {
      if (!nodes.isLong(leaf, index)) continue;
      if (index > from && budget.left <= 0) return index;
      this.moveLongItem(leaf, index);
    }
    budget.left -= (count * Steps.inspect) / 2;
    return null;
  }

  /** Moves a long item if necessary. */
  private moveLongItem(node: number, index: number): void {
    const { nodes, blocks } = this;
    const { address, length } = nodes.longItem(node, index);
    this.budget.left -= Steps.inspect;
    if (blocks.isLarge(LONG_HEAD_BYTES + length) || !this.mustMove(address)) return;
    if (!this.mustMove(address, nodes.longReferences(address))) return;
    this.charge(length);
    nodes.relocateLong(node, index);
  }
}
