/** Parses the options of ZUNION, ZINTER, ZDIFF, ZINTERCARD and their STORE variants. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import { integerAt, notAnInteger, syntaxError } from '../../specs/spec-helpers.js';
import type { Operation } from '../sets/operands.js';
import type { Aggregate } from '../sets/set-merge.js';
import { parseScore } from './scores.js';

/** A weighted score is NaN for infinity times 0. MIN and MAX ignore such a score. */
const numberOr = (value: number, otherwise: number) => (Number.isNaN(value) ? otherwise : value);

const aggregates: Readonly<Record<string, Aggregate>> = {
  SUM: (one, other) => one + other || 0,
  MIN: (one, other) => Math.min(one, numberOr(other, one)),
  MAX: (one, other) => Math.max(one, numberOr(other, one)),
};

/** The kind of command: the result is returned, stored, or only counted. */
export type MergeUse = 'reply' | 'store' | 'count';

export interface MergeOptions {
  /** Factor for the scores of each key. */
  readonly weights: readonly number[];
  readonly aggregate: Aggregate;
  /** True with AGGREGATE COUNT, which becomes SetMergeOptions.isCounted. */
  readonly isCounted: boolean;
  readonly hasScores: boolean;
  /** Maximum number of members to count; 0 means no limit. */
  readonly limit: number;
}

/** Parses the `numkeys` argument at `countAt`, or returns an error text for the command `name`. */
export function keysWanted(args: Args, countAt: number, name: string): number | string {
  const count = integerAt(args, countAt);
  if (count === null) return notAnInteger;
  if (count < 1) return `ERR at least 1 input key is needed for '${name}' command`;
  return count > args.count - countAt - 1 ? syntaxError : count;
}

/** Parses the options from argument `first` on. Returns an error text if they are invalid. */
export function mergeOptions(
  args: Args,
  first: number,
  keyCount: number,
  operation: Operation,
  use: MergeUse,
  level: number,
): MergeOptions | string {
  let weights: readonly number[] = Array.from({ length: keyCount }, () => 1);
  let aggregate = aggregates.SUM!;
  let [isCounted, hasScores, limit] = [false, false, 0];
  const hasWeights = operation !== 'diff' && use !== 'count';
  for (let at = first; at < args.count; at++) {
    const left = args.count - at - 1;
    if (hasWeights && left >= keyCount && args.is(at, 'WEIGHTS')) {
      const from = at + 1;
      weights = weights.map((_, nth) => scoreAt(args, from + nth));
      if (weights.some(Number.isNaN)) return 'ERR weight value is not a float';
      at += keyCount;
    } else if (hasWeights && left >= 1 && args.is(at, 'AGGREGATE')) {
      isCounted = level >= Level.redis8Options && args.is(at + 1, 'COUNT');
      const found = isCounted ? 'SUM' : Object.keys(aggregates).find((it) => args.is(at + 1, it));
      if (found === undefined) return syntaxError;
      aggregate = aggregates[found]!;
      at++;
    } else if (use === 'reply' && args.is(at, 'WITHSCORES')) hasScores = true;
    else if (use === 'count' && left >= 1 && args.is(at, 'LIMIT')) {
      limit = integerAt(args, ++at) ?? -1;
      if (limit < 0) return "ERR LIMIT can't be negative";
    } else return syntaxError;
  }
  return { weights, aggregate, isCounted, hasScores, limit };
}

function scoreAt(args: Args, index: number): number {
  return parseScore(args.bytes, args.start(index), args.end(index));
}
