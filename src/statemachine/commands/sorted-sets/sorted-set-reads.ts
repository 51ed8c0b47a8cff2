/** The commands that read sorted sets: ZSCORE, ZRANK, ZRANGE, ZSCAN and others. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import { textOfDouble } from '../../../resp/double-text.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import type { SortedSetItems } from '../../keyspace/trees/sorted-set-items.js';
import { textOfNumber } from '../../lua/numbers.js';
import type { ReadContext, ReadSpec } from '../../specs/command-spec.js';
import { levelOfParser, levelOfRead } from '../../specs/newer-options.js';
import { oneKey, readSpec, syntaxError, withKeyUses } from '../../specs/spec-helpers.js';
import { randomWanted, replyRandom } from '../../values/random-members.js';
import { scanOptions } from '../../values/scan-options.js';
import { replyScan } from '../../values/tree-scan.js';
import { type FixedRange, parseLimits, type RangeKind, wantedRange } from './member-ranges.js';
import { Encoding, MemberStrings, openSortedSet, replyMembers } from './sorted-set-values.js';

const described = { group: 'sorted-set', level: Level.sortedSets } as const;
const slow = { ...described, flags: [] } as const;

/** Returns NaN if there is no such member. */
function scoreOf(set: SortedSetItems | null, args: Args, index: number): number {
  return set?.score(args.bytes, args.start(index), args.end(index)) ?? Number.NaN;
}

function replyScore(score: number, reply: ReplySink): void {
  if (Number.isNaN(score)) reply.nil();
  else reply.double(score);
}

function zcard(context: ReadContext, args: Args, reply: ReplySink): void {
  const set = openSortedSet(context, args, reply);
  if (set !== undefined) reply.integer(set?.count ?? 0);
}

function zscore(context: ReadContext, args: Args, reply: ReplySink): void {
  const set = openSortedSet(context, args, reply);
  if (set !== undefined) replyScore(scoreOf(set, args, 2), reply);
}

function zmscore(context: ReadContext, args: Args, reply: ReplySink): void {
  const set = openSortedSet(context, args, reply);
  if (set === undefined) return;
  reply.array(args.count - 2);
  for (let at = 2; at < args.count; at++) replyScore(scoreOf(set, args, at), reply);
}

/** ZRANK and ZREVRANK. */
function rank(name: string, isReversed: boolean): ReadSpec['read'] {
  return (context, args, reply) => {
    if (args.count > 4) return reply.error(`ERR wrong number of arguments for '${name}' command`);
    const hasScore = args.count > 3;
    if (hasScore && !args.is(3, 'WITHSCORE')) return reply.error(syntaxError);
    const set = openSortedSet(context, args, reply);
    if (set === undefined) return;
    if (!set?.find(args.bytes, args.start(2), args.end(2))) {
      return hasScore ? reply.nilArray() : reply.nil();
    }
    const before = set.rank();
    if (hasScore) reply.array(2);
    reply.integer(isReversed ? set.count - 1 - before : before);
    if (hasScore) reply.double(set.readScore());
  };
}

/** ZCOUNT and ZLEXCOUNT. */
function count(kind: RangeKind): ReadSpec['read'] {
  return (context, args, reply) => {
    const find = parseLimits(args, kind, 2, 3);
    if (typeof find === 'string') return reply.error(find);
    const set = openSortedSet(context, args, reply);
    if (set !== undefined) reply.integer(set === null ? 0 : find(set).count);
  };
}

/** ZRANGE, and the older commands that have some of its options in their names. */
function range(fixed: FixedRange): ReadSpec['read'] {
  return (context, args, reply) => {
    const wanted = wantedRange(args, 1, fixed, 'reply');
    if (typeof wanted === 'string') return reply.error(wanted);
    const set = openSortedSet(context, args, reply);
    if (set === undefined) return;
    if (set === null) return reply.array(0);
    const found = wanted.find(set);
    if (wanted.hasScores) reply.pairs(found.count);
    else reply.array(found.count);
    replyMembers(
      context,
      set,
      found,
      new MemberStrings(wanted.hasScores ? 'pairs' : 'member'),
      reply,
    );
  };
}

function zrandmember(context: ReadContext, args: Args, reply: ReplySink): void {
  const wanted = args.count === 2 ? null : randomWanted(context, args, 'WITHSCORES');
  if (typeof wanted === 'string') return reply.error(wanted);
  const set = openSortedSet(context, args, reply);
  if (set === undefined) return;
  if (wanted !== null) {
    if (set === null) return reply.array(0);
    return replyRandom(
      context,
      set,
      wanted,
      new MemberStrings(wanted.hasValues ? 'pairs' : 'member'),
      reply,
    );
  }
  if (set === null) return reply.nil();
  const from = context.random() % set.count;
  replyMembers(context, set, { from, count: 1 }, new MemberStrings('member'), reply);
}

/** As in Redis, ZSCAN prints a large set's scores with 17 significant digits. */
const longText = (score: number) => textOfNumber(score, 17);

/**
 * Tells the option parser, which all SCAN commands share, what is being scanned. It only accepts
 * NOSCORES for 'scores'. So below the level that added that option, we pass 'members' instead.
 */
const scanned = (level: number) => (level < Level.redis8Options ? 'members' : 'scores');

function zscan(context: ReadContext, args: Args, reply: ReplySink): void {
  const open = () => {
    const set = openSortedSet(context, args, reply);
    if (!set) return set;
    const isCompact = set.encoding === Encoding.listpack;
    const numberText = isCompact ? textOfDouble : longText;
    const strings = new MemberStrings('flat');
    return { items: set, tree: set.tree, strings, numberText, isCompact };
  };
  replyScan(context, args, reply, open, scanned(levelOfRead(context)));
}

const withScores = '[WITHSCORES]';
const limit = '[LIMIT offset count]';
const rangeComplexity = 'O(log(N)+M)';

/** ZRANGE and its older forms: opcode, name, implied options, summary, Redis version, syntax. */
const ranges: readonly (readonly [number, string, FixedRange, string, string, string])[] = [
  [
    247,
    'zrange',
    {},
    'in a range of ranks, scores or names',
    '1.2.0',
    `start stop [BYSCORE | BYLEX] [REV] ${limit} ${withScores}`,
  ],
  [
    248,
    'zrevrange',
    { kind: 'rank', isReversed: true },
    'between two ranks, highest first',
    '1.2.0',
    `start stop ${withScores}`,
  ],
  [
    249,
    'zrangebyscore',
    { kind: 'score', isReversed: false },
    'between two scores, lowest first',
    '1.0.5',
    `min max ${withScores} ${limit}`,
  ],
  [
    250,
    'zrevrangebyscore',
    { kind: 'score', isReversed: true },
    'between two scores, highest first',
    '2.2.0',
    `max min ${withScores} ${limit}`,
  ],
  [
    251,
    'zrangebylex',
    { kind: 'lex', isReversed: false },
    'between two names, in byte order',
    '2.8.9',
    `min max ${limit}`,
  ],
  [
    252,
    'zrevrangebylex',
    { kind: 'lex', isReversed: true },
    'between two names, in reverse byte order',
    '2.8.9',
    `max min ${limit}`,
  ],
];

export const sortedSetReads: readonly ReadSpec[] = [
  readSpec(
    240,
    'zcard',
    2,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RO'),
      since: '1.2.0',
      summary: "Counts a sorted set's members.",
    },
    zcard,
  ),
  readSpec(
    241,
    'zscore',
    3,
    {
      ...described,
      since: '1.2.0',
      summary: "Reads one member's score.",
      syntax: 'key member',
    },
    zscore,
  ),
  readSpec(
    242,
    'zmscore',
    -3,
    {
      ...described,
      since: '6.2.0',
      complexity: 'O(N)',
      summary: "Reads several members' scores.",
      syntax: 'key member [member ...]',
    },
    zmscore,
  ),
  ...(['zrank', 'zrevrank'] as const).map((name, at) =>
    readSpec(
      243 + at,
      name,
      -3,
      {
        ...described,
        since: '2.0.0',
        complexity: 'O(log(N))',
        summary: `Returns a member's rank, where 0 is the ${['lowest', 'highest'][at]} score.`,
        syntax: 'key member [WITHSCORE]',
      },
      rank(name, at === 1),
    ),
  ),
  readSpec(
    245,
    'zcount',
    4,
    {
      ...described,
      since: '2.0.0',
      complexity: 'O(log(N))',
      summary: 'Counts the members between two scores.',
      syntax: 'key min max',
    },
    count('score'),
  ),
  readSpec(
    246,
    'zlexcount',
    4,
    {
      ...described,
      since: '2.8.9',
      complexity: 'O(log(N))',
      summary: 'Counts the members between two names, compared byte by byte.',
      syntax: 'key min max',
    },
    count('lex'),
  ),
  ...ranges.map(([opcode, name, fixed, what, since, syntax]) =>
    readSpec(
      opcode,
      name,
      -4,
      {
        ...slow,
        since,
        complexity: rangeComplexity,
        summary: `Reads a sorted set's members ${what}.`,
        syntax: `key ${syntax}`,
      },
      range(fixed),
    ),
  ),
  readSpec(
    253,
    'zrandmember',
    -2,
    {
      ...slow,
      since: '6.2.0',
      complexity: 'O(N)',
      summary: 'Returns random members of a sorted set.',
      syntax: `key [count ${withScores}]`,
    },
    zrandmember,
  ),
  readSpec(
    254,
    'zscan',
    -3,
    {
      ...slow,
      since: '2.8.0',
      summary: 'Reads a sorted set one page at a time.',
      syntax: 'key cursor [MATCH pattern] [COUNT count] [NOSCORES]',
      levelOf: levelOfParser((args, level) => scanOptions(args, 3, scanned(level))),
    },
    zscan,
  ),
];
