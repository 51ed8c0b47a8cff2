/** A query after it was parsed. */
import type { Condition } from '../fields/condition.js';
import type { VectorField } from '../fields/vector.js';
import type { Vector } from '../store/vector-buffer.js';

/** KNN has a count and an infinite radius. VECTOR_RANGE has no count. */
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
  /** One KNN, or any number of VECTOR_RANGE, which must all hold. */
  readonly nears: readonly Nearness[];
  /** The terms that count for the score, with their weights. */
  readonly scored: ReadonlyMap<string, number>;
}

/** Returns the position of the distance with this name in `nears`, or -1. */
export function distanceNamed({ nears }: Query, name: string): number {
  return nears.findIndex(({ alias }) => alias === name);
}
