/**
 * The inverted index, which records how often each term occurs in each row. Every posting is stored
 * twice, in its term's list and in its row's list, and each copy holds the other's position. So a
 * row can be removed without searching, and without leaving tombstones.
 */
import { assert } from '../../../errors.js';
import { endsBatch, type Steps } from '../steps.js';
import { Dictionary, NO_TERM } from './dictionary.js';
import { type Meter, PAGE_LENGTH } from './pages.js';
import { PairLists, RUN_PAIRS } from './pair-lists.js';
import type { RowSet } from './row-set.js';

/** The bits that count a term's occurrences in a row. The count stops at TIMES_MAX. */
const TIMES_BITS = 10;
const TIMES_MAX = (1 << TIMES_BITS) - 1;

export class Postings {
  /** The number of postings. */
  size = 0;
  readonly dictionary: Dictionary;
  /** Per term, pairs of (row, position in that row's list << TIMES_BITS | occurrences). */
  private readonly byTerm: PairLists;
  /** Per row, pairs of (term, position in that term's list). */
  private readonly byRow: PairLists;

  constructor(
    readonly meter: Meter,
    seed: number,
  ) {
    this.dictionary = new Dictionary(meter, seed);
    this.byTerm = new PairLists(meter);
    this.byRow = new PairLists(meter);
  }

  createRow(row: number): void {
    this.byRow.create(row);
  }

  /** Adds one occurrence of a term. A row's terms must all be added before any other row's. */
  add(row: number, mark: string, text = ''): void {
    const { byTerm, byRow, dictionary } = this;
    let term = dictionary.find(mark, text);
    if (term === NO_TERM) {
      term = dictionary.add(mark + text);
      byTerm.create(term);
    }
    const rows = byTerm.length(term);
    if (rows > 0) {
      const at = byTerm.locate(term, rows - 1);
      if (byTerm.page[at] === row) {
        if ((byTerm.page[at + 1]! & TIMES_MAX) < TIMES_MAX) byTerm.page[at + 1]!++;
        return;
      }
    }
    const terms = byRow.length(row);
    assert(terms < 2 ** (32 - TIMES_BITS), 'a row has more terms than a posting can number');
    byTerm.resize(term, rows + 1);
    byTerm.set(term, rows, row, (terms << TIMES_BITS) | 1);
    byRow.resize(row, terms + 1);
    byRow.set(row, terms, term, rows);
    this.size++;
  }

  *clearRow(row: number): Steps {
    const { byRow } = this;
    for (let nth = byRow.length(row) - 1; nth >= 0; nth--) {
      const at = byRow.locate(row, nth);
      this.remove(row, byRow.page[at]!, byRow.page[at + 1]!);
      if (endsBatch(nth)) yield;
    }
    byRow.resize(row, 0);
    const { size, limit } = this.dictionary;
    if (limit > 1.5 * size + PAGE_LENGTH) yield* this.closeGaps();
  }

  /** Removes a row that has been cleared, by giving its number to the last row. */
  *replaceRow(row: number, last: number): Steps {
    assert(last > 0 || this.size + this.dictionary.size === 0, 'postings have outlived all rows');
    yield* renumber(this.byRow, this.byTerm, last, row, 0);
    this.byRow.shorten(last);
  }

  countRows(term: number): number {
    return this.byTerm.length(term);
  }

  /** Calls `visit` for each row in `among` that contains the term. */
  *eachRow(term: number, among: RowSet, visit: (row: number, times: number) => void): Steps {
    for (let first = 0; first < this.countRows(term); first += RUN_PAIRS) {
      const start = this.byTerm.locate(term, first);
      visitRun(this.byTerm.page, start, this.endOfRun(term, first, start), among, visit);
      yield;
    }
  }

  /** Adds each row in `among` that contains the term to `found`. */
  *collect(term: number, among: RowSet, found: RowSet): Steps {
    for (let first = 0; first < this.countRows(term); first += RUN_PAIRS) {
      const start = this.byTerm.locate(term, first);
      found.addPairs(this.byTerm.page, start, this.endOfRun(term, first, start), among);
      yield;
    }
  }

  /** Calls `visit` for the wanted terms of a row. */
  *eachTerm(
    row: number,
    isWanted: (term: number) => boolean,
    visit: (term: number, times: number) => void,
  ): Steps {
    const { byRow, byTerm } = this;
    for (let nth = byRow.length(row) - 1; nth >= 0; nth--) {
      const at = byRow.locate(row, nth);
      const term = byRow.page[at]!;
      if (isWanted(term)) {
        const other = byTerm.locate(term, byRow.page[at + 1]!);
        visit(term, byTerm.page[other + 1]! & TIMES_MAX);
      }
      if (nth % RUN_PAIRS === 0) yield;
    }
  }

  private endOfRun(term: number, first: number, start: number): number {
    return start + 2 * Math.min(RUN_PAIRS, this.countRows(term) - first);
  }

  private remove(owner: number, term: number, position: number): void {
    const { byTerm } = this;
    const last = byTerm.length(term) - 1;
    assert(position <= last, 'a row has a posting that its term lacks');
    const postingAt = byTerm.locate(term, position);
    assert(byTerm.page[postingAt] === owner, 'a row refers to the posting of another row');
    if (position !== last) {
      const at = byTerm.locate(term, last);
      const row = byTerm.page[at]!;
      const link = byTerm.page[at + 1]!;
      byTerm.set(term, position, row, link);
      this.byRow.setHalf(row, link >>> TIMES_BITS, 1, position);
    }
    byTerm.resize(term, last);
    if (last === 0) this.dictionary.remove(term);
    this.size--;
  }

  /** Renumbers the terms to remove gaps, so that the pages at the end can be freed. */
  private *closeGaps(): Steps {
    const { dictionary } = this;
    for (let term = dictionary.size, gap = 0; term < dictionary.limit; term++) {
      if (endsBatch(term)) yield;
      if (!dictionary.has(term)) continue;
      for (; dictionary.has(gap); gap++) if (endsBatch(gap)) yield;
      dictionary.move(term, gap);
      yield* renumber(this.byTerm, this.byRow, term, gap, TIMES_BITS);
      yield;
    }
    dictionary.shorten();
    this.byTerm.shorten(dictionary.size);
  }
}

function visitRun(
  page: Int32Array,
  start: number,
  end: number,
  among: RowSet,
  visit: (row: number, times: number) => void,
): void {
  for (let at = start; at < end; at += 2) {
    if (among.has(page[at]!)) visit(page[at]!, page[at + 1]! & TIMES_MAX);
  }
}

/**
 * Gives a term or a row a new number. It moves list `from` in `own` to `to`, and updates the
 * matching pairs in `others`. `shift` strips the occurrence count from a stored position.
 */
function* renumber(own: PairLists, others: PairLists, from: number, to: number, shift: number) {
  for (let nth = own.length(from) - 1; nth >= 0; nth--) {
    const at = own.locate(from, nth);
    others.setHalf(own.page[at]!, own.page[at + 1]! >>> shift, 0, to);
    if (endsBatch(nth)) yield;
  }
  own.move(from, to);
}
