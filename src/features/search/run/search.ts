/**
 * Runs a search in rounds, so that it returns a consistent result without blocking writes. The
 * first round evaluates all rows while the node continues to apply writes. Each later round indexes
 * those writes and reevaluates only the rows that changed. Once a round completes without any
 * writes, its result is correct for that moment.
 */
import { type Charge, type KeyReader, keyName } from '../documents.js';
import { KEY_WORK } from '../fields/condition.js';
import type { Field } from '../fields/field.js';
import type { SearchIndex } from '../index/search-index.js';
import { searchLimits } from '../limits.js';
import { SearchError } from '../search-error.js';
import { type Comparator, type Steps, sorted } from '../steps.js';
import { RowSet } from '../store/row-set.js';
import type { Value } from '../syntax/expression-parser.js';
import type { Query } from '../syntax/query.js';
import { Neighbours } from './neighbours.js';
import { compareValues, Ranking, tooManyHits } from './ranking.js';
import { Scores } from './scores.js';

/** Approximate memory of a copied text, in addition to its bytes. */
const TEXT_OVERHEAD_BYTES = 64;

export interface Plan<Loaded> {
  readonly query: Query;
  /**
   * What to sort by. A number selects a vector distance (`query.nears`), or means unsorted if there
   * is no such distance. Ties are broken by record number, which is the same on all nodes.
   */
  readonly sortBy: Field | number | 'score';
  readonly isDescending: boolean;
  readonly needsScores: boolean;
  readonly offset: number;
  readonly limit: number;
  /** Copies the parts of a key that the reply needs. */
  load(key: KeyReader, hit: Hit<unknown>, charge: Charge): Steps<Loaded>;
}

export interface Hit<Loaded> {
  readonly row: number;
  readonly record: number;
  /** One distance per entry in `query.nears`. */
  readonly distances: readonly number[];
  readonly score: number;
  readonly sortValue: Value;
  /**
   * The key's name. It is set when the hit is loaded, along with `loaded` and their size, `bytes`.
   */
  key: string;
  loaded: Loaded | null;
  bytes: number;
}

export interface Result<Loaded> {
  readonly total: number;
  readonly hits: readonly Hit<Loaded>[];
  readonly bytes: number;
}

export function* search<Loaded>(index: SearchIndex, plan: Plan<Loaded>): Steps<Result<Loaded>> {
  const { searchSpareHits, searchHitsMax } = searchLimits;
  // Each retry keeps more spare matches.
  for (let spare: number = searchSpareHits; ; spare = Math.min(8 * spare, searchHitsMax)) {
    yield* index.catchUp();
    const result = yield* new Attempt(index, plan, spare).run();
    if (result !== null) return result;
  }
}

/** Predicts the cost of search(), in the units of `Estimate.work`. */
export function* estimateWork(index: SearchIndex, plan: Plan<unknown>): Steps<number> {
  const { query, limit } = plan;
  yield* index.catchUp();
  const { rows, work } = yield* query.condition.estimate(index, index.rows.count);
  // The factors are rough weights. Each match costs 4 units, plus one per 16 bytes of its vectors.
  // Sorting by text reads each ranked key once, and loading a hit counts as four key reads.
  const perRow = query.nears.reduce((sum, { field }) => sum + field.vectors.width / 16, 4);
  const ranked = Math.min(rows, query.nears[0]?.count ?? rows);
  const keys = (sortsByKeys(plan) ? ranked : 0) + 4 * Math.min(ranked, limit);
  return work + rows * perRow + keys * KEY_WORK;
}

function sortsByKeys({ sortBy }: Plan<unknown>): boolean {
  return typeof sortBy === 'object' && sortBy.sortsAs === 'text';
}

const noDistances: readonly number[] = [];

type AnyHit = Hit<unknown>;
const byDistance: Comparator<AnyHit> = (a, b) =>
  a.distances[0]! - b.distances[0]! || a.record - b.record;

class Attempt<Loaded> {
  private readonly matched: RowSet;
  private readonly ranking: Ranking<Hit<Loaded>>;
  private readonly scores: Scores | null;
  private readonly neighbours: readonly Neighbours[];
  private readonly order: Comparator<AnyHit>;
  /** The k of a KNN query, or null for other queries. */
  private readonly nearest: number | null;
  /** How many of the top matches are needed to produce the result. */
  private readonly needed: number;

  constructor(
    private readonly index: SearchIndex,
    private readonly plan: Plan<Loaded>,
    spare: number,
  ) {
    const { query, offset, limit, isDescending, needsScores } = plan;
    const { nears, scored } = query;
    this.nearest = nears[0]?.count ?? null;
    this.needed = this.nearest ?? (limit === 0 ? 0 : offset + limit);
    const most = Math.min(this.needed, searchLimits.searchHitsMax);
    // Add a sixteenth, so that larger results get more extra matches.
    const capacity = most + (most >>> 4) + spare;
    this.order = (a, b) =>
      compareValues(a.sortValue, b.sortValue, isDescending) || a.record - b.record;
    this.ranking = new Ranking<Hit<Loaded>>(
      this.nearest === null ? this.order : byDistance,
      capacity,
    );
    this.matched = new RowSet(index.rows.count);
    this.scores = needsScores && scored.size > 0 && limit > 0 ? new Scores(index, scored) : null;
    this.neighbours = nears.map(
      (near) => new Neighbours(index, near, near.count === null ? null : capacity),
    );
  }

  /** Returns null if the search has to restart. */
  *run(): Steps<Result<Loaded> | null> {
    const { index, ranking, nearest, needed } = this;
    const { offset, limit } = this.plan;
    const { walks } = index;
    for (let rows = RowSet.all(index.rows.count); index.walks === walks; ) {
      yield* this.judge(rows);
      // True if a KNN scan has narrowed its radius, so that `matched` may omit more distant rows.
      const isCut = nearest !== null && this.neighbours[0]!.radius < Number.POSITIVE_INFINITY;
      // If too many of the top matches have changed, discarded ones may now belong in the result,
      // so the search has to restart.
      const wanted = isCut ? needed : Math.min(needed, this.matched.size);
      if (wanted > searchLimits.searchHitsMax) throw tooManyHits();
      if (ranking.best.length < wanted) return null;
      const best =
        nearest === null ? ranking.best : yield* sorted(ranking.best.slice(0, nearest), this.order);
      const hits = best.slice(offset, offset + limit);
      for (const hit of this.findUnloaded(hits)) yield* this.load(hit);
      const total = nearest === null ? this.matched.size : best.length;
      if (index.isCurrent) return { total, hits, bytes: index.copiedBytes };
      rows = yield* this.takeChanges();
    }
    return null;
  }

  /** Also totals the loaded hits' bytes. This runs every round, so it does both in one pass. */
  private findUnloaded(hits: readonly Hit<Loaded>[]): Hit<Loaded>[] {
    const unloaded: Hit<Loaded>[] = [];
    this.index.copiedBytes = 0;
    for (const hit of hits) {
      if (hit.loaded === null) unloaded.push(hit);
      else this.index.copiedBytes += hit.bytes;
    }
    return unloaded;
  }

  /** Updates the index, forgets the rows that have changed, and returns those that still exist. */
  private *takeChanges(): Steps<RowSet> {
    const { index } = this;
    const changed = new RowSet(index.rows.count);
    index.changed = changed;
    try {
      yield* index.catchUp();
    } finally {
      index.changed = null;
    }
    this.ranking.remove(changed);
    for (const batch of changed.batches()) {
      for (const row of batch) {
        this.matched.delete(row);
        if (row >= index.rows.count) changed.delete(row);
      }
      yield;
    }
    return changed;
  }

  /** Evaluates the query on these rows, and adds the matches to the ranking. */
  private *judge(among: RowSet): Steps {
    const { neighbours, ranking, scores } = this;
    let rows = yield* this.plan.query.condition.match(this.index, among);
    for (const each of neighbours) rows = yield* each.candidates(rows);
    if (scores !== null) yield* scores.compute(rows);
    const readsKeys = neighbours.length > 0 || sortsByKeys(this.plan);
    // Reading a key is slow, so in that case yield after every row.
    for (const batch of readsKeys ? rows.batches(1) : rows.batches()) {
      for (let nth = 0; nth < batch.length; nth++) this.offer(batch[nth]!);
      if (ranking.isCrowded) yield* ranking.settle();
      yield;
    }
    yield* ranking.settle();
  }

  private offer(row: number): void {
    let distances = noDistances;
    for (let nth = 0; nth < this.neighbours.length; nth++) {
      const distance = this.neighbours[nth]!.distanceOf(row);
      if (distance === null) return;
      distances = [...distances, distance];
    }
    this.matched.add(row);
    if (this.needed === 0) return;
    const { sortBy } = this.plan;
    const score = this.scores?.of(row) ?? 0;
    let sortValue: Value = typeof sortBy === 'number' ? (distances[sortBy] ?? 0) : score;
    if (typeof sortBy === 'object') sortValue = sortBy.sortValue(this.index, row);
    const { bar } = this.ranking;
    // In a large search, most matches are rejected here, before an object is allocated for them.
    const isSorted = bar !== null && this.nearest === null;
    if (isSorted && compareValues(sortValue, bar.sortValue, this.plan.isDescending) > 0) return;
    const record = this.index.rows.records.get(row);
    this.ranking.offer({
      row,
      record,
      distances,
      score,
      sortValue,
      key: '',
      loaded: null,
      bytes: 0,
    });
  }

  /** Gives up if the key changes, because the next round replaces this hit. */
  private *load(hit: Hit<Loaded>): Steps {
    const { index } = this;
    yield;
    const key = index.open(hit.row);
    if (key === null) return;
    const charge: Charge = (bytes) => {
      hit.bytes += bytes + TEXT_OVERHEAD_BYTES;
      index.copiedBytes += bytes + TEXT_OVERHEAD_BYTES;
      const most = searchLimits.searchReplyBytesMax;
      if (index.copiedBytes <= most) return;
      throw new SearchError(
        `ERR a search reads at most ${most} bytes: ask for fewer keys or fields`,
      );
    };
    hit.key = keyName(index.keyspace(), hit.record);
    charge(hit.key.length);
    for (const steps = this.plan.load(key, hit, charge); index.isReadable(hit.row); yield) {
      const step = steps.next();
      if (!step.done) continue;
      hit.loaded = step.value;
      return;
    }
  }
}
