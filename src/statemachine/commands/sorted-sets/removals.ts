/** The commands that remove members of sorted sets: ZREM, ZREMRANGEBYSCORE, ZPOPMIN and others. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import type { SortedSetItems } from '../../keyspace/trees/sorted-set-items.js';
import { type ApplyContext, fewArguments, type WriteSpec } from '../../specs/command-spec.js';
import {
  integerAt,
  noCheck,
  oneKey,
  syntaxError,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { countWithin } from '../../values/item-replies.js';
import { checkMultiplePop, type Ends, multiplePopIn } from '../../values/multiple-pop.js';
import { type FindRange, parseLimits, type RangeKind } from './member-ranges.js';
import {
  changeSortedSet,
  type MemberForm,
  MemberStrings,
  removeRange,
  replyMembers,
  shrinking,
} from './sorted-set-values.js';

const described = { group: 'sorted-set', level: Level.sortedSets } as const;

function zrem(context: ApplyContext, args: Args, reply: ReplySink): void {
  changeSortedSet(context, args, reply, shrinking, (set) => {
    let removed = 0;
    for (let at = 2; at < args.count && set.count > 0; at++) {
      if (set.delete(args.bytes, args.start(at), args.end(at))) removed++;
    }
    reply.integer(removed);
    return removed > 0 ? 'zrem' : null;
  });
}

/** ZREMRANGEBYRANK, ZREMRANGEBYSCORE and ZREMRANGEBYLEX. */
function removeBy(name: string, kind: RangeKind): WriteSpec['apply'] {
  return (context, args, reply) => {
    if (context.peek(args, 1) === ABSENT) return reply.integer(0);
    const find = parseLimits(args, kind, 2, 3) as FindRange;
    changeSortedSet(context, args, reply, shrinking, (set) => {
      const { from, count } = find(set);
      if (count > 0) removeRange(context, set, from, count);
      reply.integer(count);
      return count > 0 ? name : null;
    });
  };
}

function checkLimits(kind: RangeKind): WriteSpec['check'] {
  return (args) => {
    const find = parseLimits(args, kind, 2, 3);
    return typeof find === 'string' ? find : null;
  };
}

/**
 * Replies with members from one end, or from the rank `from`, and removes them. Returns the event
 * to report.
 */
export function takeMembers(
  context: ApplyContext,
  set: SortedSetItems,
  isMax: boolean,
  count: number,
  form: MemberForm,
  reply: ReplySink,
  from = isMax ? set.count - 1 : 0,
): string {
  replyMembers(context, set, { from, count, isReversed: isMax }, new MemberStrings(form), reply);
  removeRange(context, set, isMax ? from + 1 - count : from, count);
  return isMax ? 'zpopmax' : 'zpopmin';
}

function checkPop(args: Args): string | null {
  if (args.count > 3) return syntaxError;
  const isValid = args.count === 2 || (integerAt(args, 2) ?? -1) >= 0;
  return isValid ? null : 'ERR value is out of range, must be positive';
}

/** ZPOPMIN and ZPOPMAX. */
function pop(isMax: boolean): WriteSpec['apply'] {
  return (context, args, reply) => {
    if (context.peek(args, 1) === ABSENT) return reply.array(0);
    const hasNoCount = args.count === 2;
    changeSortedSet(context, args, reply, shrinking, (set) => {
      const count = hasNoCount ? 1 : Math.min(integerAt(args, 2)!, set.count);
      // Without a count, the reply is a flat [member, score] even in RESP3.
      if (hasNoCount) reply.array(2);
      else reply.pairs(count);
      if (count === 0) return null;
      return takeMembers(context, set, isMax, count, hasNoCount ? 'flat' : 'pairs', reply);
    });
  };
}

export const ends: Ends = ['MAX', 'MIN'];

export function zmpop(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { key, isFirst: isMax, count } = multiplePopIn(context, args, ends);
  if (key === 0) return reply.nilArray();
  const take = (set: SortedSetItems) => {
    const from = set.membersFrom + (isMax ? set.count - 1 : 0);
    const range = { from, count: Math.min(count, set.count), isReversed: isMax };
    const taken = countWithin(set.tree, range, context.answerBytes);
    reply.array(2);
    reply.bulk(args.bytes, args.start(key), args.end(key));
    reply.array(taken);
    return takeMembers(context, set, isMax, taken, 'arrays', reply);
  };
  changeSortedSet(context, args, reply, shrinking, take, key);
}

/** Each command's opcode, name, range kind, first Redis version and argument syntax. */
const rangeRemovals: readonly (readonly [number, string, RangeKind, string, string])[] = [
  [258, 'zremrangebyrank', 'rank', '2.0.0', 'start stop'],
  [259, 'zremrangebyscore', 'score', '1.2.0', 'min max'],
  [260, 'zremrangebylex', 'lex', '2.8.9', 'min max'],
];
const whatOf = { rank: 'ranks', score: 'scores', lex: 'names' } as const;

export const sortedSetRemovals: readonly WriteSpec[] = [
  writeSpec(
    257,
    'zrem',
    -3,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RW delete'),
      since: '1.2.0',
      complexity: 'O(M*log(N))',
      summary: 'Removes members from a sorted set.',
      syntax: 'key member [member ...]',
    },
    noCheck,
    zrem,
  ),
  ...rangeRemovals.map(([opcode, name, kind, since, limits]) =>
    writeSpec(
      opcode,
      name,
      4,
      {
        ...described,
        flags: [],
        keys: withKeyUses(oneKey, 'RW delete'),
        since,
        complexity: 'O(log(N)+M)',
        summary: `Deletes the members within a range of ${whatOf[kind]}.`,
        syntax: `key ${limits}`,
      },
      checkLimits(kind),
      removeBy(name, kind),
    ),
  ),
  ...(['zpopmin', 'zpopmax'] as const).map((name, at) =>
    writeSpec(
      261 + at,
      name,
      -2,
      {
        ...described,
        keys: withKeyUses(oneKey, 'RW access delete'),
        since: '5.0.0',
        complexity: 'O(log(N)*M)',
        summary: `Removes and returns members with the ${at === 0 ? 'lowest' : 'highest'} scores.`,
        syntax: 'key [count]',
        isQuick: (args) => args.count === 2 || (integerAt(args, 2) ?? 0) <= fewArguments,
      },
      checkPop,
      pop(at === 1),
    ),
  ),
  writeSpec(
    263,
    'zmpop',
    -4,
    {
      ...described,
      flags: ['movablekeys'],
      keys: { first: 2, last: -1, step: 1, countAt: 1, uses: ['RW access delete'] },
      since: '7.0.0',
      complexity: 'O(K)+O(M*log(N))',
      summary: "Pops the lowest or highest members from the first sorted set that isn't empty.",
      syntax: 'numkeys key [key ...] <MIN | MAX> [COUNT count]',
    },
    checkMultiplePop(ends),
    zmpop,
  ),
];
