/**
 * The range condition behind NUMERIC and GEO queries. A sorted column holds the first value of each
 * row. Rows with several values are flagged by a special term, and are checked by reading their
 * keys.
 */
import type { KeyReader } from '../documents.js';
import type { Steps } from '../steps.js';
import { RowSet } from '../store/row-set.js';
import type { SortedNumbers } from '../store/sorted-numbers.js';
import { type Condition, type Estimate, type IndexView, KEY_WORK } from './condition.js';
import { Terms } from './terms.js';

/** The rough overhead of each candidate row. */
const CANDIDATE_WORK = 1 / 64;

export interface RangeTest {
  /** A prefilter: a row's first value can only match if its column value is in [low, high]. */
  readonly low: number;
  readonly high: number;
  /** Returns true if the row's first value is in the range. */
  fitsFirst(row: number): boolean;
  /** Returns true if any of the key's values is in the range. */
  fitsAny(key: KeyReader): boolean;
}

export class Range implements Condition {
  private readonly withSeveral: Terms;

  constructor(
    private readonly column: SortedNumbers,
    termOfSeveral: string,
    private readonly test: RangeTest,
  ) {
    this.withSeveral = new Terms([termOfSeveral]);
  }

  *match(index: IndexView, among: RowSet): Steps<RowSet> {
    const { test } = this;
    const found = new RowSet(index.rows.count);
    const visit = (row: number) => {
      if (among.has(row) && test.fitsFirst(row)) found.add(row);
    };
    // Use the sorted column if over an eighth of the rows are candidates, or else test each one.
    if (8 * among.size > index.rows.count) yield* this.column.eachRow(test.low, test.high, visit);
    else {
      for (const batch of among.batches()) {
        batch.forEach(visit);
        yield;
      }
    }
    for (const batch of (yield* this.withSeveral.match(index, among)).batches()) {
      for (const row of batch) {
        const key = index.open(row);
        if (key !== null && test.fitsAny(key)) found.add(row);
        yield;
      }
    }
    return found;
  }

  *estimate(index: IndexView, among: number): Steps<Estimate> {
    const first = Math.min(among, this.column.estimateCount(this.test.low, this.test.high));
    const { rows: several } = yield* this.withSeveral.estimate(index, among);
    return {
      rows: Math.min(among, first + several),
      work: among * CANDIDATE_WORK + first + KEY_WORK * several,
    };
  }
}
