/** A bitset of an index's rows, which holds the candidates and matches of a query. */
import { BATCH } from '../steps.js';

export class RowSet {
  size = 0;
  private words: Int32Array;

  constructor(rows: number) {
    this.words = new Int32Array((rows >>> 5) + 1);
  }

  static all(rows: number): RowSet {
    const set = new RowSet(rows);
    set.words.fill(-1);
    set.words[rows >>> 5] = ~(-1 << (rows & 31));
    set.size = rows;
    return set;
  }

  has(row: number): boolean {
    return row >>> 5 < this.words.length && (this.words[row >>> 5]! & (1 << (row & 31))) !== 0;
  }

  add(row: number): void {
    if (this.has(row)) return;
    if (row >>> 5 >= this.words.length) {
      const before = this.words;
      this.words = new Int32Array(2 * (row >>> 5));
      this.words.set(before);
    }
    this.words[row >>> 5]! |= 1 << (row & 31);
    this.size++;
  }

  /**
   * Adds the rows from a run of postings, if they are in `among`. Each posting is a pair of numbers
   * that starts with its row. This set must already be large enough for all rows. The loop avoids
   * branching on membership, because the CPU couldn't predict it.
   */
  addPairs(pairs: Int32Array, start: number, end: number, among: RowSet): void {
    const { words } = this;
    const allowed = among.words;
    let added = 0;
    for (let at = start; at < end; at += 2) {
      const row = pairs[at]!;
      if (row >>> 5 >= allowed.length) continue;
      const bit = ((allowed[row >>> 5]! & ~words[row >>> 5]!) >>> row) & 1;
      words[row >>> 5]! |= bit << row;
      added += bit;
    }
    this.size += added;
  }

  delete(row: number): void {
    if (!this.has(row)) return;
    this.words[row >>> 5]! &= ~(1 << (row & 31));
    this.size--;
  }

  /** Returns the rows that are not in `subset`. */
  without(subset: RowSet): RowSet {
    const rest = new RowSet(0);
    rest.words = this.words.slice();
    const end = Math.min(this.words.length, subset.words.length);
    for (let at = 0; at < end; at++) rest.words[at]! &= ~subset.words[at]!;
    rest.size = this.size - subset.size;
    return rest;
  }

  /** Returns the rows in ascending order. Each batch is valid until the next one. */
  *batches(most = BATCH): Generator<Int32Array> {
    const batch = new Int32Array(Math.min(most, this.size));
    for (let left = this.size, from = 0; left > 0; left -= batch.length) {
      const part = left < batch.length ? batch.subarray(0, left) : batch;
      from = this.fill(part, from);
      yield part;
    }
  }

  /** Fills the batch with rows starting at `from`, and returns where to continue. */
  private fill(batch: Int32Array, from: number): number {
    const { words } = this;
    let at = from >>> 5;
    let word = words[at]! & (-1 << (from & 31));
    for (let nth = 0; nth < batch.length; nth++) {
      while (word === 0) word = words[++at]!;
      batch[nth] = 32 * at + 31 - Math.clz32(word & -word);
      word &= word - 1;
    }
    return batch[batch.length - 1]! + 1;
  }
}
