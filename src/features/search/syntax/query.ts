/** A parsed query: its filter, its vector clauses and the terms that affect the score. */
import type { Condition } from '../fields/condition.js';
import type { VectorField } from '../fields/vector.js';
import type { Vector } from '../store/vector-buffer.js';

/** A vector clause. KNN has a count and an infinite radius, and VECTOR_RANGE has a null count. */
export interface Nearness {
  readonly field: VectorField;
  readonly vector: Vector;
  readonly count: number | null;
  readonly radius: number;
  /** The name of the distance in the reply, or null if it has none. */
  readonly alias: string | null;
}

export interface Query {
  readonly condition: Condition;
  /** Either one KNN clause, or any number of VECTOR_RANGE clauses that must all match. */
  readonly nears: readonly Nearness[];
  /** The terms that count for the score, with their weights. */
  readonly scored: ReadonlyMap<string, number>;
}

/** Returns the position of the distance with this name in `nears`, or -1. */
export function distanceNamed({ nears }: Query, name: string): number {
  return nears.findIndex(({ alias }) => alias === name);
}
