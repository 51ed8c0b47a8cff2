/**
 * Scores text matches with BM25. Each term's inverse document frequency and the average document
 * length are computed once per search, so that scores from different rounds are comparable.
 */

import { countPostings, isFewRows } from '../fields/terms.js';
import type { SearchIndex } from '../index/search-index.js';
import type { Steps } from '../steps.js';
import { NO_TERM } from '../store/dictionary.js';
import { PAGE_LENGTH, PAGE_MASK, PAGE_SHIFT } from '../store/pages.js';
import type { RowSet } from '../store/row-set.js';

/** BM25's usual parameters for term frequency saturation and document length normalization. */
const [K1, B] = [1.2, 0.75];
/**
 * Partial scores are rounded to multiples of this, so that their sum doesn't depend on the order of
 * addition, which differs between nodes.
 */
const GRAIN = 2 ** -32;

export class Scores {
  /** Each term's weight from `scored`, multiplied by its inverse document frequency. */
  private readonly weights = new Map<string, number>();
  /** The average number of words per row. */
  private readonly usualWords: number;
  /** Scores are stored in this map if there are few rows, and in `pages` otherwise. */
  private few: Map<number, number> | null = null;
  private pages: Float64Array[] = [];

  constructor(
    private readonly index: SearchIndex,
    private readonly scored: ReadonlyMap<string, number>,
  ) {
    this.usualWords = index.rows.words / index.rows.count || 1;
  }

  /** Returns a row's score from the last call to compute(). */
  of(row: number): number {
    return (this.few ? this.few.get(row) : this.pages[row >>> PAGE_SHIFT]?.[row & PAGE_MASK]) ?? 0;
  }

  *compute(among: RowSet): Steps {
    const { postings } = this.index.rows;
    const weights = yield* this.weightsByTerm();
    this.few = among.size < 4 * PAGE_LENGTH ? new Map() : null;
    this.pages = [];
    if (isFewRows(this.index, among, countPostings(this.index, weights.keys()))) {
      const isScored = (term: number) => weights.has(term);
      for (const batch of among.batches()) {
        for (const row of batch) {
          const add = (term: number, times: number) => this.add(row, weights.get(term)!, times);
          yield* postings.eachTerm(row, isScored, add);
        }
      }
      return;
    }
    for (const [term, weight] of weights) {
      yield* postings.eachRow(term, among, (row, times) => this.add(row, weight, times));
    }
  }

  private *weightsByTerm(): Steps<Map<number, number>> {
    const { postings, count } = this.index.rows;
    const byTerm = new Map<number, number>();
    for (const [text, ofField] of this.scored) {
      const term = postings.dictionary.find(text);
      if (!this.weights.has(text)) {
        const rows = term === NO_TERM ? 0 : postings.countRows(term);
        this.weights.set(text, ofField * Math.log(1 + (count - rows + 0.5) / (rows + 0.5)));
      }
      if (term !== NO_TERM) byTerm.set(term, this.weights.get(text)!);
      yield;
    }
    return byTerm;
  }

  private add(row: number, weight: number, times: number): void {
    const length = this.index.rows.wordCounts.get(row) / this.usualWords;
    const part = (weight * times * (K1 + 1)) / (times + K1 * (1 - B + B * length));
    const score = this.of(row) + Math.round(part / GRAIN) * GRAIN;
    if (this.few !== null) this.few.set(row, score);
    else {
      this.pages[row >>> PAGE_SHIFT] ??= new Float64Array(PAGE_LENGTH);
      this.pages[row >>> PAGE_SHIFT]![row & PAGE_MASK] = score;
    }
  }
}
