/**
 * Parses sorted set ranges by rank, score or lexicographic order. ZRANGE selects the kind with
 * options, whereas older commands such as ZREVRANGEBYSCORE imply it in their names.
 */
import type { Args } from '../../../resp/args.js';
import type { SortedSetItems } from '../../keyspace/trees/sorted-set-items.js';
import { integerAt, notAnInteger, syntaxError } from '../../specs/spec-helpers.js';
import type { ItemRange } from '../../values/item-replies.js';
import { type ElementRange, rangeOf } from '../lists/list-values.js';
import { parseScoreLimit } from './scores.js';

export type RangeKind = 'rank' | 'score' | 'lex';

/** Resolves a parsed range to ranks, counted from the lowest member. */
export type FindRange = (set: SortedSetItems) => ElementRange;

const between = (from: number, end: number): ElementRange => ({
  from,
  count: Math.max(0, end - from),
});

/** Parses the limits in two arguments. Returns an error text if they are invalid. */
export function parseLimits(
  args: Args,
  kind: RangeKind,
  min: number,
  max: number,
): FindRange | string {
  if (kind === 'score') return scoreLimits(args, min, max);
  if (kind === 'lex') return nameLimits(args, min, max);
  const first = integerAt(args, min);
  const last = integerAt(args, max);
  if (first === null || last === null) return notAnInteger;
  return ({ count }) => rangeOf(first, last, count);
}

const roundBracket = 0x28;
const squareBracket = 0x5b;

/** Returns the first byte of an argument, or 0 if it is empty. */
const firstByte = (args: Args, at: number) =>
  args.length(at) === 0 ? 0 : args.bytes[args.start(at)]!;

function scoreLimits(args: Args, min: number, max: number): FindRange | string {
  // A leading `(` excludes the bound itself.
  const isAfter = firstByte(args, min) === roundBracket;
  const isBefore = firstByte(args, max) === roundBracket;
  const least = parseScoreLimit(args.bytes, args.start(min) + (isAfter ? 1 : 0), args.end(min));
  const most = parseScoreLimit(args.bytes, args.start(max) + (isBefore ? 1 : 0), args.end(max));
  if (Number.isNaN(least) || Number.isNaN(most)) return 'ERR min or max is not a float';
  return (set) => between(set.countBelow(least, isAfter), set.countBelow(most, !isBefore));
}

function nameLimits(args: Args, min: number, max: number): FindRange | string {
  const isValid = [min, max].every((at) => {
    const first = firstByte(args, at);
    return (
      first === roundBracket || first === squareBracket || args.is(at, '-') || args.is(at, '+')
    );
  });
  if (!isValid) return 'ERR min or max not valid string range item';
  return (set) => between(countBefore(set, args, min, false), countBefore(set, args, max, true));
}

/** Returns the rank where a lexicographic bound falls. `isMax` is true for the upper bound. */
function countBefore(set: SortedSetItems, args: Args, at: number, isMax: boolean): number {
  if (args.is(at, '-')) return 0;
  if (args.is(at, '+')) return set.count;
  const start = args.start(at);
  const isOpen = args.bytes[start] === roundBracket;
  const countsEqual = isMax !== isOpen;
  return set.countBefore(args.bytes, start + 1, args.end(at), countsEqual);
}

/** The options that a command's name implies. */
export interface FixedRange {
  readonly kind?: RangeKind;
  readonly isReversed?: boolean;
}

export interface WantedRange {
  readonly hasScores: boolean;
  /** Finds the members to return, in their order. */
  readonly find: (set: SortedSetItems) => ItemRange;
}

interface RangeOptions {
  kind: RangeKind | undefined;
  isReversed: boolean | undefined;
  hasScores: boolean;
  offset: number;
  /** Maximum number of members; negative for no limit. */
  limit: number;
}

/**
 * Parses `key min max [options]`, where the key is in argument `key`. Returns an error text if the
 * arguments are invalid. ZRANGESTORE, which stores its result, doesn't accept WITHSCORES.
 */
export function wantedRange(
  args: Args,
  key: number,
  fixed: FixedRange,
  result: 'reply' | 'store',
): WantedRange | string {
  const options = rangeOptions(args, key + 3, fixed, result);
  if (typeof options === 'string') return options;
  const { kind = 'rank', isReversed = false, hasScores, offset, limit } = options;
  if (limit !== -1 && kind === 'rank') {
    return `${syntaxError}, LIMIT is only supported in combination with either BYSCORE or BYLEX`;
  }
  if (hasScores && kind === 'lex') {
    return `${syntaxError}, WITHSCORES not supported in combination with BYLEX`;
  }
  // A reversed range gives its maximum first, unless it is by rank.
  const isSwapped = isReversed && kind !== 'rank';
  const limits = parseLimits(args, kind, key + (isSwapped ? 2 : 1), key + (isSwapped ? 1 : 2));
  if (typeof limits === 'string') return limits;
  const find = (set: SortedSetItems): ItemRange => {
    const { from, count } = limits(set);
    if (kind === 'rank')
      return { from: isReversed ? set.count - 1 - from : from, count, isReversed };
    const left = offset < 0 ? 0 : Math.max(0, count - offset);
    const first = isReversed ? from + count - 1 - offset : from + offset;
    return { from: first, count: limit < 0 ? left : Math.min(left, limit), isReversed };
  };
  return { hasScores, find };
}

function rangeOptions(
  args: Args,
  first: number,
  fixed: FixedRange,
  result: 'reply' | 'store',
): RangeOptions | string {
  const options: RangeOptions = {
    kind: fixed.kind,
    isReversed: fixed.isReversed,
    hasScores: false,
    offset: 0,
    limit: -1,
  };
  for (let at = first; at < args.count; at++) {
    if (result === 'reply' && args.is(at, 'WITHSCORES')) options.hasScores = true;
    else if (args.is(at, 'LIMIT') && at + 2 < args.count) {
      const offset = integerAt(args, at + 1);
      const limit = integerAt(args, at + 2);
      if (offset === null || limit === null) return notAnInteger;
      options.offset = offset;
      options.limit = limit;
      at += 2;
    } else if (options.isReversed === undefined && args.is(at, 'REV')) options.isReversed = true;
    else if (options.kind === undefined && args.is(at, 'BYLEX')) options.kind = 'lex';
    else if (options.kind === undefined && args.is(at, 'BYSCORE')) options.kind = 'score';
    else return syntaxError;
  }
  return options;
}
