/**
 * Stores a Redis set. While it is small and has only integers, they are in ascending order, as in
 * Redis.
 */
import { copyBytes } from '../../bytes/byte-ranges.js';
import { parseInt64 } from '../../bytes/numbers.js';
import { HashItems } from './hash-items.js';
import { HASH_BYTES } from './member-items.js';

/** The code of the type, as stored in the keyspace. */
export const SET_CODE = 9;

/**
 * The values of Collection.encoding for sets. `intsN` is an intset with N bytes per integer. A set
 * gets one of the last two with its first deadline, and never goes back.
 */
export const SetEncoding = {
  ints2: 0,
  ints4: 1,
  ints8: 2,
  listpack: 3,
  hashtable: 4,
  listpackex: 5,
  timedHashtable: 6,
} as const;

export class SetItems extends HashItems {
  /** True if a member has ever had a deadline, which a copy of the set may still have. */
  get hasHadDeadlines(): boolean {
    return this.encoding >= SetEncoding.listpackex;
  }

  get isHashtable(): boolean {
    return this.encoding === SetEncoding.hashtable || this.encoding === SetEncoding.timedHashtable;
  }

  get hasInts(): boolean {
    return this.encoding <= SetEncoding.ints8;
  }

  /**
   * Adds a member and returns true if it is new. If it isn't, the tree doesn't change and needn't
   * be saved. Set `encoding` first, because it determines where the member goes.
   */
  add(bytes: Uint8Array, from: number, to: number): boolean {
    const isHeld = this.find(bytes, from, to);
    if (!isHeld) this.putVisible(isHeld, bytes, from, to, bytes, 0, 0);
    return !isHeld;
  }

  /**
   * Appends a complete item, including its hash code, to a large set without searching. The item
   * must sort after all others, and the previous change must also have been an append.
   */
  addLast(item: Uint8Array, from: number, to: number): void {
    this.reserve(to - from);
    copyBytes(this.item, 0, item, from, to);
    this.tree.insertNext(this.item, 0, to - from);
    this.count++;
  }

  /** Keeps the integers sorted, by finding the position with a binary search. */
  protected override choosePosition(): void {
    if (!this.hasInts) return super.choosePosition();
    const { tree, nodes } = this;
    // An integer is short, so its length takes one byte.
    const value = parseInt64(this.item, HASH_BYTES + 1, this.fieldEnd)!;
    let [low, high] = [0, this.count];
    while (low < high) {
      const middle = (low + high) >>> 1;
      nodes.read(tree.root, middle);
      if (parseInt64(nodes.bytes, nodes.start + 1, nodes.end)! < value) low = middle + 1;
      else high = middle;
    }
    tree.seekAt(low);
  }
}
