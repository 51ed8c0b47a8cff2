/** A query after it was parsed. */
import type { Field } from './definition.js';
import type { StopWords } from './words.js';

export type Condition =
  | { readonly is: 'and' | 'or'; readonly parts: readonly Condition[] }
  | { readonly is: 'not'; readonly part: Condition }
  /** A row has one of these terms. */
  | { readonly is: 'terms'; readonly texts: readonly string[] }
  /** A row has a term that begins and ends in this way. */
  | { readonly is: 'affix'; readonly begin: string; readonly end: string }
  | Phrase
  | NumberRange;

export interface Phrase {
  readonly is: 'phrase';
  readonly fields: readonly Field[];
  readonly words: readonly string[];
  /** The stop words that may stand between them: all that the phrase does not name. */
  readonly skipped: StopWords;
}

export interface NumberRange {
  readonly is: 'range';
  readonly field: Field;
  readonly low: number;
  readonly high: number;
  readonly excludesLow: boolean;
  readonly excludesHigh: boolean;
}

/** KNN has a count and an infinite radius. VECTOR_RANGE has no count. */
export interface Nearness {
  readonly field: Field;
  readonly vector: Float32Array;
  readonly count: number | null;
  readonly radius: number;
  /** The name of the distance in the reply, or null if it has none. */
  readonly alias: string | null;
}

export interface Query {
  readonly condition: Condition;
  readonly near: Nearness | null;
  /** The terms that count for the score, with the weights of their fields. */
  readonly scored: ReadonlyMap<string, number>;
}

export const everything: Condition = { is: 'and', parts: [] };
export const nothing: Condition = { is: 'or', parts: [] };
