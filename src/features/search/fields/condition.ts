/** The Condition interface, which filters a set of rows, and its AND, OR and NOT combinators. */
import type { KeyReader } from '../documents.js';
import type { Steps } from '../steps.js';
import type { Postings } from '../store/postings.js';
import type { RowSet } from '../store/row-set.js';

/** The parts of an index that conditions can read. */
export interface IndexView {
  /** The number of rows, the total number of words in them, and the inverted index. */
  readonly rows: { readonly count: number; readonly words: number; readonly postings: Postings };
  /** Returns null if the key has changed. A later round then reevaluates its row. */
  open(row: number): KeyReader | null;
}

export interface Estimate {
  /** Approximate upper bound for the number of matches. */
  readonly rows: number;
  /** The cost, in units of the time that it takes to read one posting. */
  readonly work: number;
}

/** The estimated cost of reading a small key. */
export const KEY_WORK = 200;

export interface Condition {
  /** Returns the rows in `among` that match. The result may be `among` itself. */
  match(index: IndexView, among: RowSet): Steps<RowSet>;
  /** Estimates match() on `among` rows. This only affects the order of work, never the result. */
  estimate(index: IndexView, among: number): Steps<Estimate>;
}

export class AllOf implements Condition {
  private readonly parts: readonly Condition[];

  constructor(parts: readonly Condition[]) {
    this.parts = parts.flatMap((part) => (part instanceof AllOf ? part.parts : part));
  }

  *match(index: IndexView, among: RowSet): Steps<RowSet> {
    let left = among;
    for (const { part } of yield* this.cheapestFirst(index, among.size)) {
      if (left.size > 0) left = yield* part.match(index, left);
      yield;
    }
    return left;
  }

  *estimate(index: IndexView, among: number): Steps<Estimate> {
    let [rows, work] = [among, 0];
    for (const { alone } of yield* this.cheapestFirst(index, among)) {
      work += (alone.work * rows) / (among || 1);
      rows = Math.min(rows, alone.rows);
    }
    return { rows, work };
  }

  private *cheapestFirst(index: IndexView, among: number) {
    const all: { part: Condition; alone: Estimate }[] = [];
    for (const part of this.parts) all.push({ part, alone: yield* part.estimate(index, among) });
    return all.sort((one, other) => one.alone.work - other.alone.work);
  }
}

export class AnyOf implements Condition {
  constructor(private readonly parts: readonly Condition[]) {}

  *match(index: IndexView, among: RowSet): Steps<RowSet> {
    let rest = among;
    for (const part of this.parts) {
      if (rest.size > 0) rest = rest.without(yield* part.match(index, rest));
      yield;
    }
    return among.without(rest);
  }

  *estimate(index: IndexView, among: number): Steps<Estimate> {
    let [rows, work] = [0, 0];
    for (const part of this.parts) {
      const alone = yield* part.estimate(index, among);
      rows += alone.rows;
      // Each part also costs a pass over a bitmap with one bit per row, in without().
      work += alone.work + index.rows.count / 64;
    }
    return { rows: Math.min(rows, among), work };
  }
}

export class Not implements Condition {
  constructor(private readonly part: Condition) {}

  *match(index: IndexView, among: RowSet): Steps<RowSet> {
    yield;
    return among.without(yield* this.part.match(index, among));
  }

  *estimate(index: IndexView, among: number): Steps<Estimate> {
    return { rows: among, work: among + (yield* this.part.estimate(index, among)).work };
  }
}

export const everything: Condition = new AllOf([]);
export const nothing: Condition = new AnyOf([]);
