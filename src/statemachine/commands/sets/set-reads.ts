/** The commands that read sets: SMEMBERS, SISMEMBER, SINTER and others. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { parseInt64 } from '../../bytes/numbers.js';
import type { SetItems } from '../../keyspace/trees/set-items.js';
import type { ReadContext, ReadSpec } from '../../specs/command-spec.js';
import { replyLimited } from '../../specs/reply-limit.js';
import { allKeys, oneKey, readSpec, syntaxError, withKeyUses } from '../../specs/spec-helpers.js';
import { replyItem, replyItems } from '../../values/item-replies.js';
import { LivePositions, randomWanted, replyRandom } from '../../values/random-members.js';
import { sendLong } from '../../values/streamed-replies.js';
import { replyScan } from '../../values/tree-scan.js';
import { HashStrings } from '../hashes/hash-values.js';
import { MergedCount, MergedMembers } from './merged-replies.js';
import type { Operation } from './operands.js';
import { areLarge, resultOf, visitResult } from './set-algebra.js';
import { SetMerge } from './set-merge.js';
import { findSets, openSet } from './set-values.js';

const described = { group: 'set', level: Level.sets } as const;
const slow = { ...described, flags: [], complexity: 'O(N)' } as const;
/** The key spec for commands that don't return any members. */
const keys = withKeyUses(oneKey, 'RO');

/** Locates the member in each item. A set stores its members like a hash's fields. */
const members = (set: SetItems) => new HashStrings(set, 'fields');

function has(set: SetItems | null, args: Args, index: number): boolean {
  return set?.find(args.bytes, args.start(index), args.end(index)) ?? false;
}

function smembers(context: ReadContext, args: Args, reply: ReplySink): void {
  const set = openSet(context, args, reply);
  if (set === undefined) return;
  if (set === null) return reply.set(0);
  reply.set(set.liveCount);
  replyItems(context.keyspace, set.tree, members(set), reply, { from: 0, count: set.count });
}

function scard(context: ReadContext, args: Args, reply: ReplySink): void {
  const set = openSet(context, args, reply);
  if (set !== undefined) reply.integer(set?.liveCount ?? 0);
}

function sismember(context: ReadContext, args: Args, reply: ReplySink): void {
  const set = openSet(context, args, reply);
  if (set !== undefined) reply.integer(has(set, args, 2) ? 1 : 0);
}

function smismember(context: ReadContext, args: Args, reply: ReplySink): void {
  const set = openSet(context, args, reply);
  if (set === undefined) return;
  reply.array(args.count - 2);
  for (let at = 2; at < args.count; at++) reply.integer(has(set, args, at) ? 1 : 0);
}

function srandmember(context: ReadContext, args: Args, reply: ReplySink): void {
  if (args.count > 3) return reply.error(syntaxError);
  const wanted = args.count === 2 ? null : randomWanted(context, args);
  if (typeof wanted === 'string') return reply.error(wanted);
  const set = openSet(context, args, reply);
  if (set === undefined) return;
  if (wanted !== null) {
    if (set === null) reply.array(0);
    else replyRandom(context, set, wanted, members(set), reply);
  } else if (set === null || set.liveCount === 0) reply.nil();
  else {
    const strings = members(set);
    const { isExpired } = strings;
    set.at(
      isExpired
        ? new LivePositions(context, set, isExpired).random()
        : context.random() % set.count,
    );
    replyItem(context.keyspace, set.tree, strings, reply);
  }
}

function sscan(context: ReadContext, args: Args, reply: ReplySink): void {
  replyScan(context, args, reply, () => {
    const set = openSet(context, args, reply);
    const isCompact = !set?.isHashtable;
    return set && { items: set, tree: set.tree, strings: members(set), isCompact };
  });
}

/**
 * Creates SINTER, SUNION or SDIFF. Small sets are combined twice: once to count the members for the
 * reply's header, and once to send them.
 */
function combine(operation: Operation): ReadSpec['read'] {
  return (context, args, reply) => {
    const sets = findSets(context, args, 1, args.count, reply, operation);
    if (sets === null) return;
    const { keyspace } = context;
    if (areLarge(operation, sets)) {
      const merge = new SetMerge(keyspace, operation, sets, { isHeld: true });
      return sendLong(new MergedMembers(merge), reply);
    }
    let [count, length] = [0, 0];
    visitResult(keyspace, operation, sets, (_bytes, start, end) => {
      count++;
      length += end - start;
      return true;
    });
    replyLimited(keyspace, length, reply, (sink) => {
      sink.set(count);
      visitResult(keyspace, operation, sets, (bytes, start, end) => {
        sink.bulk(bytes, start, end);
        return true;
      });
    });
  };
}

/** Returns the limit of SINTERCARD, where 0 means none, or an error text. */
function cardLimit(args: Args, numberOfKeys: number): number | string {
  let limit = 0;
  for (let at = 2 + numberOfKeys; at < args.count; at += 2) {
    if (!args.is(at, 'LIMIT') || at + 1 >= args.count) return syntaxError;
    const parsed = parseInt64(args.bytes, args.start(at + 1), args.end(at + 1));
    if (parsed === null || parsed < 0) return "ERR LIMIT can't be negative";
    limit = Number(parsed);
  }
  return limit;
}

function sintercard(context: ReadContext, args: Args, reply: ReplySink): void {
  const numberOfKeys = parseInt64(args.bytes, args.start(1), args.end(1));
  if (numberOfKeys === null || numberOfKeys < 1) {
    return reply.error('ERR numkeys should be greater than 0');
  }
  if (numberOfKeys > args.count - 2) {
    return reply.error("ERR Number of keys can't be greater than number of args");
  }
  const limit = cardLimit(args, Number(numberOfKeys));
  if (typeof limit === 'string') return reply.error(limit);
  const sets = findSets(context, args, 2, 2 + Number(numberOfKeys), reply, 'inter');
  if (sets === null) return;
  if (areLarge('inter', sets)) {
    const merge = new SetMerge(context.keyspace, 'inter', sets, { isHeld: true });
    return sendLong(new MergedCount(merge, limit), reply);
  }
  let count = 0;
  visitResult(context.keyspace, 'inter', sets, () => ++count !== limit);
  reply.integer(count);
}

export const setReads: readonly ReadSpec[] = [
  readSpec(230, 'smembers', 2, { ...slow, summary: 'Reads a whole set.' }, smembers),
  readSpec(
    231,
    'scard',
    2,
    { ...described, keys, summary: 'Counts how many members a set contains.' },
    scard,
  ),
  readSpec(
    232,
    'sismember',
    3,
    { ...described, keys, summary: 'Returns whether a set has a member.', syntax: 'key member' },
    sismember,
  ),
  readSpec(
    233,
    'smismember',
    -3,
    {
      ...described,
      since: '6.2.0',
      complexity: 'O(N)',
      summary: 'Checks whether a set contains each of several members.',
      syntax: 'key member [member ...]',
    },
    smismember,
  ),
  readSpec(
    234,
    'srandmember',
    -2,
    { ...slow, summary: 'Returns random members of a set.', syntax: 'key [count]' },
    srandmember,
  ),
  readSpec(
    235,
    'sscan',
    -3,
    {
      ...slow,
      since: '2.8.0',
      complexity: 'O(1)',
      summary: 'Reads a set one page at a time.',
      syntax: 'key cursor [MATCH pattern] [COUNT count]',
    },
    sscan,
  ),
  ...(['inter', 'union', 'diff'] as const).map((operation, at) =>
    readSpec(
      236 + at,
      `s${operation}`,
      -2,
      {
        ...slow,
        keys: allKeys,
        complexity: operation === 'inter' ? 'O(N*M)' : 'O(N)',
        summary: `Returns ${resultOf[operation]} of sets.`,
        syntax: 'key [key ...]',
      },
      combine(operation),
    ),
  ),
  readSpec(
    239,
    'sintercard',
    -3,
    {
      ...slow,
      keys: { first: 2, last: -1, step: 1, countAt: 1 },
      flags: ['movablekeys'],
      since: '7.0.0',
      complexity: 'O(N*M)',
      summary: 'Counts the members that all sets share.',
      syntax: 'numkeys key [key ...] [LIMIT limit]',
    },
    sintercard,
  ),
];
