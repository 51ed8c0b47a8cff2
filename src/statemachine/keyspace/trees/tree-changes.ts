/**
 * Computes the removals and insertions that bring a copy of a tree up to date, regardless of which
 * commands changed the tree. This lets a large value be copied in steps while writes continue.
 *
 * We don't hold the copy itself, only a list of pieces that records which leaves it was made from.
 * Like a streamed reply (held-tree.ts), we are notified before a block changes, and then save that
 * leaf's old items. update() skips the unchanged leaves, and diffs the saved items against the new
 * leaves. None of this is replicated state.
 */

import { textOfBytes } from '../../bytes/latin1.js';
import { machineLimits } from '../../limits.js';
import { IN_PAGE } from '../memory/slab.js';
import { LONG_HEAD_BYTES, type NodeKeeper, Nodes } from './nodes.js';

/** Receives the edits to apply to a copy. Each index assumes that earlier edits were applied. */
export interface Splices {
  /** Returns true if further insertions should wait for the next update. */
  isFull(): boolean;
  remove(at: number, count: number): void;
  /** Inserts item number `index` of `leaf` into the copy at index `at`. */
  insert(at: number, leaf: number, index: number): void;
}

/**
 * Identifies an item for diffing: by its text if it is short, or by a serial number for its block
 * if it is long (nodes.ts).
 */
type Item = string | number;

/** Consecutive items of a copy. */
interface Piece {
  /** The leaf with exactly these items, or null if it has changed. */
  leaf: number | null;
  readonly count: number;
  /** The saved items, once `leaf` is null. If they're null too, the whole piece is replaced. */
  items: readonly Item[] | null;
}

/** Describes a copy's contents. A new copy is an empty array. */
export type TreeCopy = readonly Piece[];

/** An update in progress. `at` is the total number of items in `pieces` so far. */
interface Update {
  readonly pieces: Piece[];
  readonly splices: Splices;
  at: number;
  isEqual: boolean;
}

export function leavesOf(nodes: Nodes, node: number, leaves: number[] = []): number[] {
  const level = nodes.level(node);
  if (level === 0) leaves.push(node);
  for (let index = 0, count = level > 0 ? nodes.count(node) : 0; index < count; index++) {
    const child = nodes.child(node, index);
    if (level === 1) leaves.push(child);
    else leavesOf(nodes, child, leaves);
  }
  return leaves;
}

/**
 * Returns a number that identifies a block. A slab block and a separate buffer can have the same
 * address, so adding 0.5 tells them apart.
 */
const nameOf = (address: number, large: boolean) => (large ? address + 0.5 : address | 0);

export class TreeChanges implements NodeKeeper {
  /** A separate Nodes object, because a command may be using the shared one's current item. */
  private readonly nodes: Nodes;
  /** The pieces whose leaves haven't changed since they were copied, by the leaf's address. */
  private readonly unchanged = new Map<number, Piece>();
  /** The serial number of each long item, by the nameOf() of its block. */
  private readonly longItems = new Map<number, number>();
  private nextLongItem = 0;
  /** The pieces whose old items have been saved, oldest first. */
  private readonly noted = new Set<Piece>();

  constructor({ blocks, bytesMax }: Nodes) {
    this.nodes = new Nodes(blocks, bytesMax);
  }

  /** Saves the block's items if it is a leaf that the copy was made from. */
  keep(address: number, large: boolean): void {
    const name = nameOf(address, large);
    this.longItems.delete(name);
    const piece = this.unchanged.get(name);
    if (piece === undefined) return;
    this.unchanged.delete(name);
    piece.leaf = null;
    piece.items = this.itemsOf(address);
    this.noted.add(piece);
    if (this.noted.size <= machineLimits.changedLeavesMax) return;
    const [oldest] = this.noted;
    oldest!.items = null;
    this.noted.delete(oldest!);
  }

  /**
   * Applies edits until the copy matches the tree or `splices` is full. Call it between log
   * entries, and repeat until `isEqual` is true.
   */
  update(copy: TreeCopy, root: number, splices: Splices): { copy: TreeCopy; isEqual: boolean } {
    // A forgotten long item looks new, so it is sent again.
    if (this.longItems.size > machineLimits.changedLongItemsMax) this.longItems.clear();
    const update: Update = { pieces: [], splices, at: 0, isEqual: true };
    const leaves = leavesOf(this.nodes, root);
    let [from, firstNew] = [0, 0];
    for (let nth = 0; nth < leaves.length && from < copy.length; nth++) {
      const leaf = leaves[nth]!;
      const piece = copy[from]!.leaf === leaf ? copy[from] : this.unchanged.get(leaf);
      const found = piece === undefined ? -1 : copy.indexOf(piece, from);
      if (found < 0) continue;
      if (found > from || nth > firstNew) {
        this.replace(update, copy.slice(from, found), leaves.slice(firstNew, nth));
      }
      add(update, piece!);
      from = found + 1;
      firstNew = nth + 1;
    }
    this.replace(update, copy.slice(from), leaves.slice(firstNew));
    return { copy: update.pieces, isEqual: update.isEqual };
  }

  /**
   * Replaces the `old` pieces with the contents of `leaves`. Removals come first, so that a sorted
   * copy stays sorted and never contains a member twice.
   */
  private replace(update: Update, old: TreeCopy, leaves: readonly number[]): void {
    if (update.splices.isFull() && old.length + leaves.length > 0) {
      for (const piece of old) add(update, piece);
      update.isEqual = false;
      return;
    }
    const kept = this.removeOthers(update, old, leaves);
    for (const [nth, leaf] of leaves.entries()) {
      if (nth >= kept.length && update.splices.isFull()) {
        update.isEqual = false;
        return;
      }
      this.fill(update, leaf, kept[nth] ?? []);
    }
  }

  /**
   * Removes the old items that aren't in `leaves`. For each leaf that it compares, it returns which
   * of its items the copy already has. To bound the work, it only compares four leaves per old
   * piece whose items are known. Later leaves count as entirely new.
   */
  private removeOthers(update: Update, old: TreeCopy, leaves: readonly number[]): boolean[][] {
    const [indexes, repeated] = [new Map<Item, number>(), new Map<number, Item>()];
    // An unchanged leaf can still leave the tree, if a write copied it or cut it out. Its items can
    // then be read from the leaf itself.
    const readsUnchanged =
      old.length <= Math.min(4 * leaves.length, machineLimits.changedLeavesMax);
    let [count, knownPieces] = [0, 0];
    for (const piece of old) {
      const { leaf } = piece;
      const items = leaf !== null && readsUnchanged ? this.itemsOf(leaf) : piece.items;
      this.noted.delete(piece);
      if (items !== null) knownPieces++;
      items?.forEach((item, index) => {
        if (indexes.has(item)) repeated.set(count + index, item);
        else indexes.set(item, count + index);
      });
      count += piece.count;
    }
    let [next, at] = [0, update.at];
    const stays = (item: Item): boolean => {
      const index = repeated.get(next) === item ? next : (indexes.get(item) ?? -1);
      if (index < next) return false;
      if (index > next) update.splices.remove(at, index - next);
      next = index + 1;
      at++;
      return true;
    };
    const kept = leaves.slice(0, 4 * knownPieces).map((leaf) => this.itemsOf(leaf).map(stays));
    if (count > next) update.splices.remove(at, count - next);
    return kept;
  }

  /** Inserts a leaf's missing items. If `splices` fills up, some may be left for later. */
  private fill(update: Update, leaf: number, has: boolean[]): void {
    const { nodes, unchanged } = this;
    const { splices } = update;
    const count = nodes.count(leaf);
    let [present, isStopped] = [0, splices.isFull()];
    for (let index = 0; index < count; index++) {
      if (!has[index]) {
        isStopped ||= nodes.isLong(leaf, index) && splices.isFull();
        if (isStopped) continue;
        splices.insert(update.at + present, leaf, index);
        has[index] = true;
      }
      present++;
    }
    if (present === count) {
      if (!unchanged.has(leaf)) unchanged.set(leaf, { leaf, count, items: null });
      return add(update, unchanged.get(leaf)!);
    }
    const items = this.itemsOf(leaf).filter((_, index) => has[index]);
    add(update, { leaf: null, count: present, items });
    update.isEqual = false;
  }

  private itemsOf(leaf: number): Item[] {
    const { nodes, longItems } = this;
    const start = nodes.blocks.start(leaf, IN_PAGE);
    const text = textOfBytes(nodes.blocks.buffer(leaf, IN_PAGE), start, start + nodes.needed(leaf));
    const items: Item[] = [];
    for (let index = 0, count = nodes.count(leaf); index < count; index++) {
      if (nodes.isLong(leaf, index)) {
        const { address, length } = nodes.longItem(leaf, index);
        const name = nameOf(address, nodes.blocks.isLarge(LONG_HEAD_BYTES + length));
        if (!longItems.has(name)) longItems.set(name, this.nextLongItem++);
        items.push(longItems.get(name)!);
      } else {
        nodes.read(leaf, index);
        items.push(text.slice(nodes.start - start, nodes.end - start));
      }
    }
    return items;
  }
}

function add(update: Update, piece: Piece): void {
  update.pieces.push(piece);
  update.at += piece.count;
}
