/** Implements ZADD and ZINCRBY, which add members to a sorted set or change their scores. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import type { SortedSetItems } from '../../keyspace/trees/sorted-set-items.js';
import type { ApplyContext, WriteSpec } from '../../specs/command-spec.js';
import { oneKey, syntaxError, withKeyUses, writeSpec } from '../../specs/spec-helpers.js';
import { notAFloat, parseScore } from './scores.js';
import { changeSortedSet, chooseEncoding, growing } from './sorted-set-values.js';

const notANumber = 'ERR resulting score is not a number (NaN)';

export interface AddOptions {
  onlyNew: boolean;
  onlyExisting: boolean;
  onlyGreater: boolean;
  onlyLess: boolean;
  /** True with CH, where the reply also counts the members whose scores changed. */
  countsChanged: boolean;
  increments: boolean;
  /** Position of the first score. A member follows each score. */
  first: number;
}

const optionNames: ReadonlyMap<string, Exclude<keyof AddOptions, 'first'>> = new Map([
  ['NX', 'onlyNew'],
  ['XX', 'onlyExisting'],
  ['GT', 'onlyGreater'],
  ['LT', 'onlyLess'],
  ['CH', 'countsChanged'],
  ['INCR', 'increments'],
]);
/**
 * An option has at most this many bytes, and starts with a letter, which is at least 0x41 (`A`).
 */
const optionLengthMax = 4;

function addOptions(args: Args): AddOptions {
  const options: AddOptions = {
    onlyNew: false,
    onlyExisting: false,
    onlyGreater: false,
    onlyLess: false,
    countsChanged: false,
    increments: false,
    first: 2,
  };
  for (; options.first < args.count; options.first++) {
    const { first } = options;
    if (args.length(first) > optionLengthMax || args.bytes[args.start(first)]! < 0x41) break;
    const name = optionNames.get(args.text(first).toUpperCase());
    if (name === undefined) break;
    options[name] = true;
  }
  return options;
}

function checkAdd(args: Args): string | null {
  const options = addOptions(args);
  const { onlyNew, onlyExisting, onlyGreater, onlyLess, first } = options;
  const rest = args.count - first;
  if (rest === 0 || rest % 2 !== 0) return syntaxError;
  if (onlyNew && onlyExisting) {
    return 'ERR XX and NX options at the same time are not compatible';
  }
  if (Number(onlyNew) + Number(onlyGreater) + Number(onlyLess) > 1) {
    return 'ERR GT, LT, and/or NX options at the same time are not compatible';
  }
  if (options.increments && rest > 2) {
    return 'ERR INCR option supports a single increment-element pair';
  }
  return checkScores(args, first);
}

function checkScores(args: Args, first: number): string | null {
  for (let at = first; at < args.count; at += 2) {
    if (Number.isNaN(scoreAt(args, at))) return notAFloat;
  }
  return null;
}

function scoreAt(args: Args, index: number): number {
  return parseScore(args.bytes, args.start(index), args.end(index));
}

function zadd(context: ApplyContext, args: Args, reply: ReplySink): void {
  const options = addOptions(args);
  if (options.increments) return increment(context, args, reply, options);
  addMembers(context, args, reply, options, 2, (at) => scoreAt(args, at));
}

/**
 * Adds members from groups of `step` arguments, where the member is last in its group. `score`
 * receives the index of a group's first argument.
 */
export function addMembers(
  context: ApplyContext,
  args: Args,
  reply: ReplySink,
  options: Readonly<AddOptions>,
  step: number,
  score: (at: number) => number,
): void {
  changeSortedSet(context, args, reply, growing, (set) => {
    let added = 0;
    let changed = 0;
    for (let at = options.first; at < args.count; at += step) {
      const member = at + step - 1;
      const before = set.score(args.bytes, args.start(member), args.end(member));
      const after = score(at);
      if (after === before || !isWanted(options, before, after)) continue;
      if (put(set, before, after, args, member)) added++;
      else changed++;
    }
    reply.integer(options.countsChanged ? added + changed : added);
    return added + changed > 0 ? 'zadd' : null;
  });
}

/** Applies NX, XX, GT and LT. `before` is NaN for a new member. */
function isWanted(options: AddOptions, before: number, score: number): boolean {
  if (Number.isNaN(before)) return !options.onlyExisting;
  if (options.onlyNew) return false;
  return !(options.onlyGreater && score <= before) && !(options.onlyLess && score >= before);
}

/**
 * Sets a member's score. Call it right after `set.score()` has looked that member up and returned
 * `before`, because it relies on that lookup. Returns true if the member is new.
 */
function put(
  set: SortedSetItems,
  before: number,
  score: number,
  args: Args,
  member: number,
): boolean {
  const isNew = set.put(before, score, args.bytes, args.start(member), args.end(member));
  if (isNew) chooseEncoding(set, args.length(member));
  return isNew;
}

function increment(
  context: ApplyContext,
  args: Args,
  reply: ReplySink,
  options: Readonly<AddOptions>,
): void {
  const { first } = options;
  changeSortedSet(context, args, reply, growing, (set) => {
    const before = set.score(args.bytes, args.start(first + 1), args.end(first + 1));
    const more = scoreAt(args, first);
    const score = Number.isNaN(before) ? more : before + more;
    if (Number.isNaN(score) && !options.onlyNew) {
      reply.error(notANumber);
      return null;
    }
    if (!isWanted(options, before, score)) {
      reply.nil();
      return null;
    }
    reply.double(score);
    if (score === before) return null;
    put(set, before, score, args, first + 1);
    return 'zincr';
  });
}

const zincrbyOptions: AddOptions = {
  onlyNew: false,
  onlyExisting: false,
  onlyGreater: false,
  onlyLess: false,
  countsChanged: false,
  increments: true,
  first: 2,
};

const described = {
  group: 'sorted-set',
  level: Level.sortedSets,
  flags: ['denyoom', 'fast'],
  since: '1.2.0',
} as const;

export const zaddCommands: readonly WriteSpec[] = [
  writeSpec(
    255,
    'zadd',
    -4,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RW update'),
      complexity: 'O(log(N))',
      summary: "Sets members' scores, adding any that are new.",
      syntax: 'key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]',
    },
    checkAdd,
    zadd,
  ),
  writeSpec(
    256,
    'zincrby',
    4,
    {
      ...described,
      complexity: 'O(log(N))',
      summary: "Adds a number to a member's score.",
      syntax: 'key increment member',
    },
    (args) => checkScores(args, 2),
    (context, args, reply) => increment(context, args, reply, zincrbyOptions),
  ),
];
