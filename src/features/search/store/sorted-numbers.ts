/**
 * A numeric column that supports range queries. It holds one number per row, or NaN if there is
 * none. Each page keeps its own sorted list of rows, so a range query takes at most two binary
 * searches per page, and a write only shifts the 4 KiB lists of the pages that it changes.
 */
import { assert } from '../../../errors.js';
import { BATCH, type Steps } from '../steps.js';
import { Doubles, type Meter, PAGE_LENGTH, PAGE_MASK, PAGE_SHIFT } from './pages.js';

/** An estimate looks at this number of pages. */
const SAMPLED_PAGES = 16;

export class SortedNumbers {
  private rows = 0;
  private readonly numbers: Doubles;
  /** For each page, the positions that have a number, ordered by number and then by position. */
  private readonly orders: Uint16Array[] = [];
  /** For each page, the number of positions that `orders` lists. */
  private readonly counts: number[] = [];
  /** The number of rows that `orders` has space for. */
  private capacity = 0;

  constructor(private readonly meter: Meter) {
    this.numbers = new Doubles(meter);
  }

  get(row: number): number {
    return this.numbers.get(row);
  }

  /** Sets an existing row, or appends the next one. */
  set(row: number, number: number): void {
    const page = row >>> PAGE_SHIFT;
    const at = row & PAGE_MASK;
    if (row === this.rows) {
      if (this.rows++ === this.capacity) this.capacity = this.meter.grow(this.orders, Uint16Array);
      if (at === 0) this.counts.push(0);
    } else if (Object.is(this.get(row), number)) return;
    else this.unlist(row);
    this.numbers.set(row, number);
    if (Number.isNaN(number)) return;
    const rank = this.rankOf(page, number, at);
    const count = this.counts[page]!++;
    if (rank < count) this.orders[page]!.copyWithin(rank + 1, rank, count);
    this.orders[page]![rank] = at;
  }

  /** Removes a row by giving its number to the last row. */
  replaceRow(row: number, last: number): void {
    assert(last === this.rows - 1, 'a column has another number of rows than its index');
    this.set(row, this.get(last));
    this.unlist(--this.rows);
    if ((last & PAGE_MASK) === 0) this.counts.pop();
    this.numbers.shorten(last);
    this.meter.shorten(this.orders, last / PAGE_LENGTH);
    this.capacity = Math.min(this.capacity, this.orders.length * PAGE_LENGTH);
  }

  /** Visits the rows with numbers from `low` to `high`. */
  *eachRow(low: number, high: number, visit: (row: number) => void): Steps {
    for (let page = 0, work = 0; page < this.counts.length; page++) {
      // Yield after about BATCH rows. A page's binary searches count as eight rows.
      work += 8 + this.visitPage(page, low, high, visit);
      if (work < BATCH) continue;
      work = 0;
      yield;
    }
  }

  estimateCount(low: number, high: number): number {
    const stride = Math.ceil(this.counts.length / SAMPLED_PAGES);
    let count = 0;
    for (let page = 0; page < this.counts.length; page += stride) {
      count += this.rankOf(page, high, PAGE_LENGTH) - this.rankOf(page, low, 0);
    }
    return Math.max(0, count * stride);
  }

  private visitPage(page: number, low: number, high: number, visit: (row: number) => void): number {
    const order = this.orders[page]!;
    const to = this.rankOf(page, high, PAGE_LENGTH);
    const from = to === 0 ? 0 : Math.min(to, this.rankOf(page, low, 0));
    for (let rank = from; rank < to; rank++) visit(page * PAGE_LENGTH + order[rank]!);
    return to - from;
  }

  private unlist(row: number): void {
    const number = this.get(row);
    if (Number.isNaN(number)) return;
    const page = row >>> PAGE_SHIFT;
    const rank = this.rankOf(page, number, row & PAGE_MASK);
    assert(this.orders[page]![rank] === (row & PAGE_MASK), 'a page of numbers is out of order');
    this.orders[page]!.copyWithin(rank, rank + 1, this.counts[page]!--);
  }

  /** Returns how many of a page's rows sort before the pair (number, position). */
  private rankOf(page: number, number: number, position: number): number {
    const order = this.orders[page]!;
    const numbers = this.numbers.pages[page]!;
    let from = 0;
    let to = this.counts[page]!;
    // Timestamps and counters tend to grow with the row number, so most pages lie entirely above or
    // below the number.
    if (to === 0 || number < numbers[order[0]!]!) return 0;
    if (number > numbers[order[to - 1]!]!) return to;
    while (from < to) {
      const middle = (from + to) >>> 1;
      const at = order[middle]!;
      if (numbers[at]! < number || (numbers[at] === number && at < position)) from = middle + 1;
      else to = middle;
    }
    return from;
  }
}
