/** The commands that read sets: SMEMBERS, SISMEMBER, SINTER and others. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import type { SetItems } from '../../keyspace/trees/set-items.js';
import type { ReadContext, ReadSpec } from '../../specs/command-spec.js';
import { replyLimited } from '../../specs/reply-limit.js';
import { allKeys, oneKey, readSpec, syntaxError, withKeyUses } from '../../specs/spec-helpers.js';
import { replyItem, replyItems } from '../../values/item-replies.js';
import { LivePositions, randomWanted, replyRandom } from '../../values/random-members.js';
import { sendLong } from '../../values/streamed-replies.js';
import { replyScan } from '../../values/tree-scan.js';
import { HashStrings } from '../hashes/hash-values.js';
import { MergedMembers } from './merged-replies.js';
import type { Operation } from './operands.js';
import { areLarge, resultOf, visitResult } from './set-algebra.js';
import { setCounts } from './set-counts.js';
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
  ...setCounts,
];
