/**
 * Maps keyspace records to an index's rows, and tracks which records are dirty ("marked") and must
 * be reindexed. An index may only cover a few of the keys, so a sparsely used page of this table is
 * stored as a sorted list instead of an array.
 */
import { Integers, type Meter, PAGE_LENGTH, PAGE_MASK, PAGE_SHIFT } from './pages.js';
import { PairLists } from './pair-lists.js';

export const NO_ROW = -1;
/** Stored instead of a row if the index covers the key, but one of its values is invalid. */
export const FAILED = -2;
/** The most entries that a page can have while it is stored as a sorted list. */
const LISTED_MAX = 64;
const POINTER_BYTES = 8;

export class RecordTable {
  markedCount = 0;
  /**
   * Each entry is `(row + 1) << 1 | isMarked`. A page's last integer counts its non-zero entries.
   */
  private readonly pages: (Int32Array | null)[] = [];
  /** The sorted (record, entry) pairs of each sparse page. Such a page is null in `pages`. */
  private readonly lists: PairLists;
  private readonly marked: Integers;

  constructor(readonly meter: Meter) {
    this.lists = new PairLists(meter);
    this.marked = new Integers(meter);
  }

  /** No record with this number or higher has a row. */
  get limit(): number {
    return this.pages.length * PAGE_LENGTH;
  }

  rowOf(record: number): number {
    return (this.get(record) >> 1) - 1;
  }

  setRow(record: number, row: number): void {
    this.set(record, ((row + 1) << 1) | (this.get(record) & 1));
  }

  isMarked(record: number): boolean {
    return (this.get(record) & 1) === 1;
  }

  mark(record: number): void {
    if (this.isMarked(record)) return;
    this.set(record, this.get(record) | 1);
    this.marked.set(this.markedCount++, record);
  }

  takeMarked(): number {
    const record = this.marked.get(--this.markedCount);
    this.marked.shorten(this.markedCount);
    this.set(record, this.get(record) & ~1);
    return record;
  }

  private get(record: number): number {
    if (record >= this.limit) return 0;
    const number = record >>> PAGE_SHIFT;
    const page = this.pages[number];
    if (page) return page[record & PAGE_MASK]!;
    const { lists } = this;
    const rank = this.rankOf(record);
    if (rank === lists.length(number)) return 0;
    const at = lists.locate(number, rank);
    return lists.page[at] === record ? lists.page[at + 1]! : 0;
  }

  private set(record: number, value: number): void {
    const before = this.get(record);
    if (value === before) return;
    const number = record >>> PAGE_SHIFT;
    while (this.pages.length <= number) {
      this.lists.create(this.pages.push(null) - 1);
      this.meter.count(POINTER_BYTES);
    }
    const added = Number(value !== 0) - Number(before !== 0);
    if (this.pages[number] === null && this.lists.length(number) + added <= LISTED_MAX) {
      return this.setListed(record, value, added);
    }
    const page = this.pages[number] ?? this.makePage(number);
    page[record & PAGE_MASK] = value;
    page[PAGE_LENGTH]! += added;
    if (page[PAGE_LENGTH] !== 0) return;
    this.meter.remove(page);
    this.pages[number] = null;
  }

  /** Returns how many records come before this one in the list of its page. */
  private rankOf(record: number): number {
    const { lists } = this;
    let from = 0;
    let to = lists.length(record >>> PAGE_SHIFT);
    const start = to === 0 ? 0 : lists.locate(record >>> PAGE_SHIFT, 0);
    while (from < to) {
      const middle = (from + to) >>> 1;
      if (lists.page[start + 2 * middle]! < record) from = middle + 1;
      else to = middle;
    }
    return from;
  }

  private setListed(record: number, value: number, added: number): void {
    const { lists } = this;
    const number = record >>> PAGE_SHIFT;
    const length = lists.length(number);
    const rank = this.rankOf(record);
    if (added > 0) lists.resize(number, length + 1);
    const at = lists.locate(number, rank);
    const end = at + 2 * (length - rank);
    if (added > 0) lists.page.copyWithin(at + 2, at, end);
    if (added >= 0) return lists.set(number, rank, record, value);
    lists.page.copyWithin(at, at + 2, end);
    lists.resize(number, length - 1);
  }

  private makePage(number: number): Int32Array {
    const { lists } = this;
    const page = this.meter.add(new Int32Array(PAGE_LENGTH + 1));
    for (let nth = 0; nth < LISTED_MAX; nth++) {
      const at = lists.locate(number, nth);
      page[lists.page[at]! & PAGE_MASK] = lists.page[at + 1]!;
    }
    page[PAGE_LENGTH] = LISTED_MAX;
    lists.resize(number, 0);
    this.pages[number] = page;
    return page;
  }
}
