/** The commands that change sets: SADD, SREM, SPOP, SINTERSTORE and others. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { parseInt64 } from '../../bytes/numbers.js';
import { ABSENT, type StreamedView } from '../../keyspace/keyspace-view.js';
import { SetEncoding, SetItems } from '../../keyspace/trees/set-items.js';
import { type ApplyContext, fewArguments, type WriteSpec } from '../../specs/command-spec.js';
import { ofType, removeKey } from '../../specs/key-access.js';
import {
  allKeys,
  noCheck,
  oneKey,
  syntaxError,
  twoKeys,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { replyItems } from '../../values/item-replies.js';
import { admitsPicks, LivePositions } from '../../values/random-members.js';
import { changeTree, handleOf, storeTree } from '../../values/tree-access.js';
import { HashStrings } from '../hashes/hash-values.js';
import { stepsPerResult } from './merge-costs.js';
import {
  forEachMember,
  haveDeadlines,
  type Operand,
  type Operands,
  type Operation,
  openOperand,
  scoredByDeadline,
} from './operands.js';
import { areLarge, mainPart, resultOf, visitResult } from './set-algebra.js';
import { SetMerge } from './set-merge.js';
import { addMember, addUntil, findSets, growing, setCode, shrinking } from './set-values.js';

const described = { group: 'set', level: Level.sets } as const;

function sadd(context: ApplyContext, args: Args, reply: ReplySink): void {
  changeTree(context, args, reply, growing, context.keyspace.collection(SetItems), (set) => {
    let added = 0;
    for (let at = 2; at < args.count; at++) {
      if (addMember(set, args.bytes, args.start(at), args.end(at))) added++;
    }
    reply.integer(added);
    return added > 0 ? 'sadd' : null;
  });
}

function srem(context: ApplyContext, args: Args, reply: ReplySink): void {
  changeTree(context, args, reply, shrinking, context.keyspace.collection(SetItems), (set) => {
    let removed = 0;
    for (let at = 2; at < args.count && set.count > 0; at++) {
      if (set.delete(args.bytes, args.start(at), args.end(at))) removed++;
    }
    reply.integer(removed);
    return removed > 0 ? 'srem' : null;
  });
}

function smove(context: ApplyContext, args: Args, reply: ReplySink): void {
  const sets = context.keyspace.collection(SetItems);
  const member = [args.bytes, args.start(3), args.end(3)] as const;
  const [from, to] = [context.peek(args, 1), context.peek(args, 2)];
  if (from === ABSENT) return reply.integer(0);
  for (const record of [from, to]) if (ofType(setCode, context, record, reply) === null) return;
  context.keyspace.openTree(from, sets);
  const isHeld = sets.find(...member);
  reply.integer(isHeld ? 1 : 0);
  if (!isHeld || from === to) return;
  const { deadline } = sets;
  changeTree(context, args, reply, shrinking, sets, (set) => {
    set.delete(...member);
    return 'srem';
  });
  // The member's deadline, or its lack of one, replaces the one in the destination.
  const add = () => {
    const isNew = addUntil(sets, ...member, deadline);
    if (deadline !== 0) return isNew ? ['sadd', 'sexpire'] : 'sexpire';
    if (isNew) return 'sadd';
    if (sets.deadline === 0) return null;
    sets.setDeadline(...member, 0);
    return 'spersist';
  };
  // `shrinking` skips the memory check, which could refuse after the member has been removed.
  changeTree(context, args, reply, shrinking, sets, add, 2);
}

/** Returns how many members SPOP removes, or null if its count is invalid. */
function popped(args: Args): number | null {
  if (args.count === 2) return 1;
  const count = parseInt64(args.bytes, args.start(2), args.end(2));
  return count === null || count < 0 ? null : Number(count);
}

function checkPop(args: Args): string | null {
  if (args.count > 3) return syntaxError;
  return popped(args) === null ? 'ERR value is out of range, must be positive' : null;
}

function spop(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { keyspace } = context;
  const sets = keyspace.collection(SetItems);
  const record = ofType(setCode, context, context.peek(args, 1), reply);
  if (record === null) return;
  const hasNoCount = args.count === 2;
  const count = popped(args)!;
  if (record !== ABSENT) keyspace.openTree(record, sets);
  const live = record === ABSENT ? 0 : sets.liveCount;
  if (live === 0 || count === 0) return hasNoCount ? reply.nil() : reply.set(0);
  // Popping the whole set is streamed, but a partial pop is sent at once, so it must fit.
  if (!hasNoCount && count < live && !admitsPicks(keyspace, sets, count, reply)) return;
  if (!hasNoCount) reply.set(Math.min(count, live));
  if (count >= live) {
    replyItems(keyspace, sets.tree, new HashStrings(sets, 'fields'), reply, {
      from: 0,
      count: sets.count,
    });
    context.notify('s', 'spop', args, 1);
    return removeKey(context, args, 1, record);
  }
  changeTree(context, args, reply, shrinking, sets, (set) => {
    const { nodes } = set.tree;
    const positions = live < set.count ? livePicks(context, set, count) : null;
    for (let left = count; left > 0; left--) {
      set.at(positions === null ? context.random() % set.count : positions[left - 1]!);
      set.readField();
      reply.bulk(nodes.bytes, nodes.start, nodes.end);
      set.remove();
    }
    return 'spop';
  });
}

/**
 * Picks members of a set that also has expired ones. The positions are in ascending order, so they
 * stay valid if the members are removed from the last one backward.
 */
function livePicks(context: ApplyContext, set: SetItems, count: number): Float64Array {
  const positions = new LivePositions(context, set, set.expiredTest());
  // Finding them may take a pass over the expired members.
  context.keyspace.budget.visited(set.count - positions.count);
  return Float64Array.from(positions.distinct(count)).sort();
}

/** SINTERSTORE, SUNIONSTORE and SDIFFSTORE. */
function store(operation: Operation): WriteSpec['apply'] {
  return (context, args, reply) => {
    const { keyspace } = context;
    const sources = findSets(context, args, 2, args.count, reply, operation, 'store');
    if (sources === null) return;
    const result = keyspace.collection(SetItems);
    const main = mainPart(operation, sources);
    if (main === null) result.create();
    if (main !== null) changeCopy(keyspace, operation, main, sources, result);
    else if (areLarge(operation, sources) || haveDeadlines(sources)) {
      const refusal = createMerged(keyspace, operation, sources, result);
      if (refusal !== null) {
        keyspace.dropTree(handleOf(result));
        return reply.error(refusal);
      }
    } else {
      visitResult(keyspace, operation, sources, (...member) => {
        addMember(result, ...member);
        return true;
      });
    }
    storeTree(context, args, reply, 1, result, growing, `s${operation}store`);
  };
}

/** Builds the result by copying `main`, and then adding or removing the other sets' members. */
function changeCopy(
  keyspace: StreamedView,
  operation: Operation,
  main: Operand,
  sources: Operands,
  result: SetItems,
): void {
  result.openCopy(openOperand(keyspace, main));
  for (const set of sources) {
    if (set === null || set === main) continue;
    forEachMember(keyspace, set, (bytes, start, end) => {
      if (operation === 'union') addMember(result, bytes, start, end);
      else result.delete(bytes, start, end);
    });
  }
}

/** Of two deadlines, where 0 means none, returns the earlier one that exists. */
const earlier = (one: number, other: number) => Math.min(one || other, other || one);

/**
 * Builds the result by merging the sets. Returns the budget's error text, or null. As in Redis, a
 * member gets its latest deadline in a union and its earliest in an intersection, and the sets in
 * which it has none don't count.
 */
function createMerged(
  keyspace: StreamedView,
  operation: Operation,
  sources: Operands,
  result: SetItems,
): string | null {
  const { budget } = keyspace;
  const steps = stepsPerResult(budget, operation, sources);
  const countMax = budget.stepsLeft / steps;
  const isTimed = haveDeadlines(sources);
  const merge = new SetMerge(keyspace, operation, isTimed ? scoredByDeadline(sources) : sources, {
    isHeld: false,
    aggregate: operation === 'inter' ? earlier : Math.max,
  });
  const refusal =
    merge.visitAll(({ bytes, start, end }, score) => {
      const deadline = isTimed ? score : 0;
      const isLarge = result.isSorted && result.encoding === SetEncoding.hashtable;
      // Members arrive in hash order, so no search is needed. Byte 0 of a MemberKey is skipped.
      if (isLarge && deadline === 0) result.addLast(bytes, 1, end);
      else addUntil(result, bytes, start, end, deadline);
      return result.count <= countMax;
    }) ?? budget.refusal(result.count * steps, 0);
  if (refusal !== null) budget.addToTransaction(result.count * steps);
  return refusal;
}

export const setWrites: readonly WriteSpec[] = [
  writeSpec(
    220,
    'sadd',
    -3,
    {
      ...described,
      flags: ['denyoom', 'fast'],
      keys: withKeyUses(oneKey, 'RW insert'),
      complexity: 'O(N)',
      summary: 'Adds members to a set.',
      syntax: 'key member [member ...]',
    },
    noCheck,
    sadd,
  ),
  writeSpec(
    221,
    'srem',
    -3,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RW delete'),
      complexity: 'O(N)',
      summary: 'Removes members from a set.',
      syntax: 'key member [member ...]',
    },
    noCheck,
    srem,
  ),
  writeSpec(
    222,
    'smove',
    4,
    {
      ...described,
      keys: withKeyUses(twoKeys, 'RW access delete', 'RW insert'),
      summary: 'Transfers a member between two sets.',
      syntax: 'source destination member',
    },
    noCheck,
    smove,
  ),
  writeSpec(
    223,
    'spop',
    -2,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RW access delete'),
      complexity: 'O(N)',
      summary: 'Removes random members from a set and returns them.',
      syntax: 'key [count]',
      isQuick: (args) => (popped(args) ?? 0) <= fewArguments,
    },
    checkPop,
    spop,
  ),
  ...(['inter', 'union', 'diff'] as const).map((operation, at) =>
    writeSpec(
      224 + at,
      `s${operation}store`,
      -3,
      {
        ...described,
        flags: ['denyoom'],
        keys: withKeyUses(allKeys, operation === 'inter' ? 'RW update' : 'OW update', 'RO access'),
        complexity: operation === 'inter' ? 'O(N*M)' : 'O(N)',
        summary: `Stores ${resultOf[operation]} of sets in a key.`,
        syntax: 'destination key [key ...]',
      },
      noCheck,
      store(operation),
    ),
  ),
];
