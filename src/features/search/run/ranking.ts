/**
 * Keeps the top k matches of a search while keys change. `bar` is the best match that has been
 * discarded, and we always hold exactly the matches that rank before it. So the ranking stays
 * correct when matches are removed and added, as long as enough remain.
 */
import { searchLimits } from '../limits.js';
import { SearchError } from '../search-error.js';
import { type Comparator, inserted, type Steps, sorted } from '../steps.js';
import type { RowSet } from '../store/row-set.js';
import type { Value } from '../syntax/expression-parser.js';

/** Missing values come last in both directions, after NaN. A number is less than any text. */
export function compareValues(one: Value, other: Value, isDescending: boolean): number {
  if (typeof one === 'number' && typeof other === 'number') {
    if (one < other) return isDescending ? 1 : -1;
    if (one > other) return isDescending ? -1 : 1;
  }
  if (one === other) return 0;
  if (one === null || other === null) return one === null ? 1 : -1;
  if (Number.isNaN(one) || Number.isNaN(other)) {
    return Number(Number.isNaN(one)) - Number(Number.isNaN(other));
  }
  const isLess = typeof one === typeof other ? one < other : typeof one === 'number';
  return isLess === isDescending ? 1 : -1;
}

export class Ranking<Hit extends { readonly row: number }> {
  /** The best matches, in order. Call settle() first to include recent offers. */
  best: Hit[] = [];
  /** The best match that was left out, or null if none was. */
  bar: Hit | null = null;
  private offered: Hit[] = [];

  constructor(
    private readonly order: Comparator<Hit>,
    private readonly capacity: number,
  ) {}

  /** True once enough offers have piled up that it is time to call settle(). */
  get isCrowded(): boolean {
    return this.offered.length > Math.max(128, this.capacity);
  }

  offer(hit: Hit): void {
    if (this.bar === null || this.order(hit, this.bar) < 0) this.offered.push(hit);
  }

  remove(rows: RowSet): void {
    const { best } = this;
    let kept = 0;
    for (const hit of best) if (!rows.has(hit.row)) best[kept++] = hit;
    best.length = kept;
  }

  /** Merges the offered matches into `best`. */
  *settle(): Steps {
    const { order, capacity, offered } = this;
    if (offered.length === 0) return;
    this.offered = [];
    const added = yield* sorted(offered, order, capacity + 1);
    this.best = yield* inserted(this.best, added, order, capacity + 1);
    if (this.best.length > capacity) this.bar = this.best.pop()!;
  }
}

export function tooManyHits(): SearchError {
  return new SearchError(
    `ERR a search orders or aggregates at most ${searchLimits.searchHitsMax} matches`,
  );
}
