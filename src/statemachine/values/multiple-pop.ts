/** Parses the arguments of LMPOP and ZMPOP: `numkeys key [key ...] <end> [COUNT count]`. */
import type { Args } from '../../resp/args.js';
import { ABSENT } from '../keyspace/keyspace-view.js';
import type { ApplyContext, WriteSpec } from '../specs/command-spec.js';
import { integerAt, syntaxError } from '../specs/spec-helpers.js';

/** The keywords for a collection's two ends, such as LEFT and RIGHT. */
export type Ends = readonly [first: string, second: string];

interface MultiplePop {
  /** Position of the argument after the last key. */
  readonly end: number;
  /** True if the first of the two words was given. */
  readonly isFirst: boolean;
  readonly count: number;
}

/** Returns an error text if the arguments are invalid. */
function parse(args: Args, [first, second]: Ends): MultiplePop | string {
  const numberOfKeys = integerAt(args, 1) ?? 0;
  if (numberOfKeys < 1) return 'ERR numkeys should be greater than 0';
  const end = numberOfKeys + 2;
  if (end >= args.count) return syntaxError;
  const isFirst = args.is(end, first);
  if (!isFirst && !args.is(end, second)) return syntaxError;
  if (args.count === end + 1) return { end, isFirst, count: 1 };
  if (args.count === end + 2 || !args.is(end + 1, 'COUNT')) return syntaxError;
  const count = integerAt(args, end + 2) ?? 0;
  if (count < 1) return 'ERR count should be greater than 0';
  return args.count === end + 3 ? { end, isFirst, count } : syntaxError;
}

export function checkMultiplePop(ends: Ends): WriteSpec['check'] {
  return (args) => {
    const wanted = parse(args, ends);
    return typeof wanted === 'string' ? wanted : null;
  };
}

/** Returns true if the arguments name the first of the two ends. */
export function popsFirstEnd(args: Args, ends: Ends): boolean {
  return (parse(args, ends) as MultiplePop).isFirst;
}

/** Returns the maximum number of elements to remove. */
export function popCount(args: Args, ends: Ends): number {
  return (parse(args, ends) as MultiplePop).count;
}

/** Returns the position of the first existing key from `from` to before `end`; 0 if none exists. */
export function firstKeyIn(context: ApplyContext, args: Args, from: number, end: number): number {
  for (let key = from; key < end; key++) if (context.peek(args, key) !== ABSENT) return key;
  return 0;
}

/** Returns what to remove, and the position of the first key that exists; 0 if there is none. */
export function multiplePopIn(context: ApplyContext, args: Args, ends: Ends) {
  const { end, isFirst, count } = parse(args, ends) as MultiplePop;
  return { key: firstKeyIn(context, args, 2, end), isFirst, count };
}
