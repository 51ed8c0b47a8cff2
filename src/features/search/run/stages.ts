/**
 * The stages of FT.AGGREGATE. They work on copied values, so writes to the keys don't affect them.
 */
import { searchLimits } from '../limits.js';
import { SearchError } from '../search-error.js';
import { type Steps, sorted } from '../steps.js';
import { type Expression, numberOf, type Row } from '../syntax/expression-parser.js';
import { compareValues } from './ranking.js';

export type Stage = (rows: readonly Row[]) => Steps<readonly Row[]>;

export const reducerNames = ['COUNT', 'SUM', 'MIN', 'MAX', 'AVG'] as const;

export interface Reducer {
  readonly name: (typeof reducerNames)[number];
  /** The input column, which COUNT ignores. */
  readonly column: number;
}

export interface SortKey {
  readonly column: number;
  readonly isDescending: boolean;
}

/** Approximate memory of one value of a group. */
const VALUE_BYTES = 32;

export function* filterRows(rows: readonly Row[], test: Expression): Steps<Row[]> {
  const kept: Row[] = [];
  for (const row of rows) {
    if (test(row)) kept.push(row);
    yield;
  }
  return kept;
}

export function* applyToRows(
  rows: readonly Row[],
  column: number,
  compute: Expression,
): Steps<readonly Row[]> {
  for (const row of rows) {
    row[column] = compute(row);
    yield;
  }
  return rows;
}

/** Returns the first `most` rows in sorted order. */
export function sortRows(rows: readonly Row[], keys: readonly SortKey[], most: number) {
  const order = (one: Row, other: Row) => {
    for (const { column, isDescending } of keys) {
      const result = compareValues(one[column] ?? null, other[column] ?? null, isDescending);
      if (result !== 0) return result;
    }
    return 0;
  };
  return sorted(rows, order, most);
}

/** Returns a row for each group, with the values of `columns` and then those of the reducers. */
export function* groupRows(
  rows: readonly Row[],
  columns: readonly number[],
  reducers: readonly Reducer[],
): Steps<Row[]> {
  const keys = columns.map((column) => ({ column, isDescending: false }));
  const ordered = yield* sortRows(rows, keys, rows.length);
  const groups: Row[] = [];
  const groupsMax =
    searchLimits.searchReplyBytesMax / VALUE_BYTES / (keys.length + reducers.length);
  for (let from = 0, to = 0; from < ordered.length; from = to) {
    const first = ordered[from]!;
    const sums = reducers.map(() => new Summary());
    const isSame = (at: number) =>
      compareValues(ordered[to]![at] ?? null, first[at] ?? null, false) === 0;
    for (; to < ordered.length && columns.every(isSame); to++) {
      for (const [nth, { name, column }] of reducers.entries()) {
        sums[nth]!.add(name === 'COUNT' ? 1 : numberOf(ordered[to]![column] ?? null));
      }
      yield;
    }
    const reduced = reducers.map(({ name }, nth) => sums[nth]![name]);
    groups.push([...columns.map((column) => first[column] ?? null), ...reduced]);
    if (groups.length > groupsMax) throw new SearchError('ERR GROUPBY yields too many values');
  }
  return groups;
}

/**
 * Accumulates a group's values, ignoring non-numbers. If there are no numbers, all results are 0.
 */
class Summary {
  COUNT = 0;
  SUM = 0;
  MIN = 0;
  MAX = 0;

  get AVG(): number {
    return this.SUM / (this.COUNT || 1);
  }

  add(number: number): void {
    if (Number.isNaN(number)) return;
    if (this.COUNT === 0 || number < this.MIN) this.MIN = number;
    if (this.COUNT === 0 || number > this.MAX) this.MAX = number;
    this.SUM += number;
    this.COUNT++;
  }
}
