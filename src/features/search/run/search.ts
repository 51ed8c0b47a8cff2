/**
 * Runs a search in rounds. The first one judges all rows, while the node continues to apply writes.
 * Each further one indexes these writes, and judges the rows that they have changed. If no write
 * came during a round, the result is that of the keys at its end. So no step needs to be long.
 */
import { type Charge, type KeyReader, keyName } from '../documents.js';
import type { SearchIndex } from '../index/search-index.js';
import { searchLimits } from '../limits.js';
import { SearchError } from '../search-error.js';
import { type Order, type Steps, sorted } from '../steps.js';
import { RowSet } from '../store/row-set.js';
import { type Field, sortsInLowerCase } from '../syntax/definition.js';
import type { Value } from '../syntax/filter-parser.js';
import type { Query } from '../syntax/query.js';
import { lowerCase } from '../syntax/words.js';
import { matching } from './matching.js';
import { Neighbours } from './neighbours.js';
import { compareValues, Ranking, tooManyHits } from './ranking.js';
import { Scores } from './scores.js';

/** Texts are ordered by this many bytes at their start. */
const SORTED_BYTES_MAX = 256;
/** Approximate memory of a copied text, in addition to its bytes. */
const TEXT_OVERHEAD_BYTES = 64;

export interface Plan<Loaded> {
  readonly query: Query;
  /** Matches that are equal in this are in the order of their slots, which all nodes share. */
  readonly sortBy: Field | 'distance' | 'score';
  readonly isDescending: boolean;
  readonly needsScores: boolean;
  readonly offset: number;
  readonly limit: number;
  /** Copies what the reply needs of a key. */
  load(key: KeyReader, hit: Hit<unknown>, charge: Charge): Steps<Loaded>;
}

export interface Hit<Loaded> {
  readonly row: number;
  readonly slot: number;
  readonly distance: number;
  readonly score: number;
  readonly sortValue: Value;
  /** The name of the key, what was copied of it, and the size of both, once it is loaded. */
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
  for (let spare: number = searchSpareHits; ; spare = Math.min(8 * spare, searchHitsMax)) {
    yield* index.catchUp();
    const result = yield* new Attempt(index, plan, spare).run();
    if (result !== null) return result;
  }
}

type AnyHit = Hit<unknown>;
const byDistance: Order<AnyHit> = (a, b) => a.distance - b.distance || a.slot - b.slot;

class Attempt<Loaded> {
  private readonly matched: RowSet;
  private readonly ranking: Ranking<Hit<Loaded>>;
  private readonly scores: Scores | null;
  private readonly neighbours: Neighbours | null;
  private readonly order: Order<AnyHit>;
  /** The count of KNN, or null. */
  private readonly nearest: number | null;
  /** Number of the best matches that decide the result. */
  private readonly needed: number;

  constructor(
    private readonly index: SearchIndex,
    private readonly plan: Plan<Loaded>,
    spare: number,
  ) {
    const { query, offset, limit, isDescending, needsScores } = plan;
    const { near, scored } = query;
    this.nearest = near?.count ?? null;
    this.needed = this.nearest ?? (limit === 0 ? 0 : offset + limit);
    const most = Math.min(this.needed, searchLimits.searchHitsMax);
    const capacity = most + (most >>> 4) + spare;
    this.order = (a, b) => compareValues(a.sortValue, b.sortValue, isDescending) || a.slot - b.slot;
    this.ranking = new Ranking<Hit<Loaded>>(
      this.nearest === null ? this.order : byDistance,
      capacity,
    );
    this.matched = new RowSet(index.rows.count);
    this.scores = needsScores && scored.size > 0 && limit > 0 ? new Scores(index, scored) : null;
    this.neighbours = near && new Neighbours(index, near, this.nearest === null ? null : capacity);
  }

  /** Returns null if the search must begin again. */
  *run(): Steps<Result<Loaded> | null> {
    const { index, ranking, nearest, needed } = this;
    const { offset, limit } = this.plan;
    const { walks } = index;
    for (let rows = RowSet.all(index.rows.count); index.walks === walks; ) {
      yield* this.judge(rows);
      const isCut = nearest !== null && this.neighbours!.radius < Number.POSITIVE_INFINITY;
      // Too many of the best have changed, so matches that were left out may count now.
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

  /** Also counts the bytes of the others. One pass does both, as each round repeats it. */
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

  private *judge(among: RowSet): Steps {
    const { neighbours, ranking, scores } = this;
    const { query, sortBy } = this.plan;
    let rows = yield* matching(this.index, query.condition, among);
    if (neighbours !== null) rows = yield* neighbours.candidates(rows);
    if (scores !== null) yield* scores.compute(rows);
    const readsKeys =
      neighbours !== null || (typeof sortBy === 'object' && sortBy.type !== 'NUMERIC');
    for (const batch of readsKeys ? rows.batches(1) : rows.batches()) {
      for (let nth = 0; nth < batch.length; nth++) this.offer(batch[nth]!);
      if (ranking.isCrowded) yield* ranking.settle();
      yield;
    }
    yield* ranking.settle();
  }

  private offer(row: number): void {
    const distance = this.neighbours === null ? 0 : this.neighbours.distanceOf(row);
    if (distance === null) return;
    this.matched.add(row);
    if (this.needed === 0) return;
    const { sortBy } = this.plan;
    const score = this.scores?.of(row) ?? 0;
    let sortValue: Value = sortBy === 'distance' ? distance : score;
    if (typeof sortBy === 'object') sortValue = this.sortValueOf(row, sortBy);
    const slot = this.index.rows.slots.get(row);
    this.ranking.offer({ row, slot, distance, score, sortValue, key: '', loaded: null, bytes: 0 });
  }

  private sortValueOf(row: number, field: Field): Value {
    const { numbers, locators } = this.index.rows;
    if (field.type === 'NUMERIC') {
      const number = numbers.get(field)!.get(row);
      return Number.isNaN(number) ? null : number;
    }
    const whole = this.index.open(row)?.values(locators.get(field)!, 'TAG')[0];
    if (whole === undefined) return null;
    const text = sortsInLowerCase(field) ? lowerCase(whole) : whole;
    if (text.length <= SORTED_BYTES_MAX) return text;
    // A slice would keep the whole text in memory.
    return Buffer.from(text.slice(0, SORTED_BYTES_MAX), 'latin1').toString('latin1');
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
    hit.key = keyName(index.keyspace(), hit.slot);
    charge(hit.key.length);
    for (const steps = this.plan.load(key, hit, charge); index.isReadable(hit.row); yield) {
      const step = steps.next();
      if (!step.done) continue;
      hit.loaded = step.value;
      return;
    }
  }
}
