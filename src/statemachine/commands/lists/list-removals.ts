/** The commands that remove elements of lists, or move them to another list. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { ListItems } from '../../keyspace/trees/list-items.js';
import { largerThanMemory } from '../../specs/apply-write.js';
import { type ApplyContext, fewArguments, type WriteSpec } from '../../specs/command-spec.js';
import { ofType } from '../../specs/key-access.js';
import {
  integerAt,
  noCheck,
  notAnInteger,
  oneKey,
  syntaxError,
  twoKeys,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { chargeMove, destinationRefusal } from '../../values/bulk-moves.js';
import { countWithin, replyItem, replyItems } from '../../values/item-replies.js';
import { checkMultiplePop, type Ends, multiplePopIn } from '../../values/multiple-pop.js';
import { fitsMemory } from '../../values/tree-access.js';
import {
  changeList,
  elements,
  isElement,
  listCode,
  rangeOf,
  shrinking,
  stepsOfSearch,
} from './list-values.js';

const described = { group: 'list', level: Level.lists, flags: [] } as const;
const notPositive = 'ERR value is out of range, must be positive';

export function removeRange(
  context: ApplyContext,
  list: ListItems,
  from: number,
  count: number,
): void {
  list.removeRange(from, count, (...part) => context.keyspace.dropNodes(...part));
}

// LPOP, RPOP, LMPOP

function checkPop(name: string): WriteSpec['check'] {
  return (args) => {
    if (args.count > 3) return `ERR wrong number of arguments for '${name}' command`;
    return args.count === 3 && (integerAt(args, 2) ?? -1) < 0 ? notPositive : null;
  };
}

function pop(atStart: boolean): WriteSpec['apply'] {
  return (context, args, reply) => {
    const hasCount = args.count > 2;
    if (context.peek(args, 1) === ABSENT) return hasCount ? reply.nilArray() : reply.nil();
    changeList(
      context,
      args,
      reply,
      (list) => {
        const count = hasCount ? Math.min(integerAt(args, 2)!, list.count) : 1;
        if (hasCount) reply.array(count);
        return takeElements(context, list, atStart, count, reply);
      },
      shrinking,
    );
  };
}

/**
 * Replies with `count` elements from one end and removes them. Returns the event to report, or null
 * if there are none.
 */
export function takeElements(
  context: ApplyContext,
  list: ListItems,
  atStart: boolean,
  count: number,
  reply: ReplySink,
): string | null {
  if (count === 0) return null;
  const from = atStart ? 0 : list.count - 1;
  replyItems(context.keyspace, list.tree, elements, reply, { from, count, isReversed: !atStart });
  removeRange(context, list, atStart ? 0 : list.count - count, count);
  return atStart ? 'lpop' : 'rpop';
}

export const ends: Ends = ['LEFT', 'RIGHT'];

export function lmpop(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { key, isFirst: atStart, count } = multiplePopIn(context, args, ends);
  if (key === 0) return reply.nilArray();
  const take = (list: ListItems) => {
    const from = atStart ? 0 : list.count - 1;
    const range = { from, count: Math.min(count, list.count), isReversed: !atStart };
    const taken = countWithin(list.tree, range, context.answerBytes);
    reply.array(2);
    reply.bulk(args.bytes, args.start(key), args.end(key));
    reply.array(taken);
    return takeElements(context, list, atStart, taken, reply);
  };
  changeList(context, args, reply, take, shrinking, key);
}

// LTRIM, LREM

const checkRange = (args: Args) =>
  integerAt(args, 2) === null || integerAt(args, 3) === null ? notAnInteger : null;

function ltrim(context: ApplyContext, args: Args, reply: ReplySink): void {
  if (context.peek(args, 1) === ABSENT) return reply.ok();
  const trim = (list: ListItems) => {
    const { from, count } = rangeOf(integerAt(args, 2)!, integerAt(args, 3)!, list.count);
    removeRange(context, list, from + count, list.count - from - count);
    removeRange(context, list, 0, from);
    reply.ok();
    return 'ltrim';
  };
  changeList(context, args, reply, trim, shrinking);
}

function lrem(context: ApplyContext, args: Args, reply: ReplySink): void {
  if (context.peek(args, 1) === ABSENT) return reply.integer(0);
  const remove = (list: ListItems) => {
    const removed = removeEqual(context, list, args.view(3), integerAt(args, 2)!);
    reply.integer(removed);
    return removed > 0 ? 'lrem' : null;
  };
  changeList(context, args, reply, remove, shrinking);
}

const removalSteps = 10;

/**
 * Removes the first `wanted` matches, or the last ones if it is negative, or all if it is 0.
 * Adjacent matches are removed as one range. Returns the number removed.
 */
function removeEqual(
  context: ApplyContext,
  list: ListItems,
  element: Uint8Array,
  wanted: number,
): number {
  const { tree } = list;
  const { nodes } = tree;
  const step = wanted < 0 ? -1 : 1;
  const matchesMax = Math.abs(wanted) || list.count;
  let removed = 0;
  let equal = 0;
  let compared = 0;
  let index = wanted < 0 ? list.count - 1 : 0;
  tree.seekAt(index);
  while (removed + equal < matchesMax && index >= 0 && index < list.count) {
    tree.read();
    if (isElement(element, nodes.bytes, nodes.start, nodes.end)) equal++;
    else if (equal > 0) {
      // A run of matches has just ended, so remove it.
      if (step > 0) index -= equal;
      removeRange(context, list, step > 0 ? index : index + 1, equal);
      removed += equal;
      equal = 0;
      tree.seekAt(index);
    }
    compared++;
    index += step;
    if (step > 0) tree.next();
    else tree.previous();
  }
  context.keyspace.budget.visited(
    stepsOfSearch(context.keyspace.budget, list, element, compared) + removalSteps * removed,
  );
  if (equal > 0) removeRange(context, list, step > 0 ? index - equal : index + 1, equal);
  return removed + equal;
}

// LMOVE, RPOPLPUSH

export const checkMove = (args: Args) =>
  [3, 4].every((at) => args.is(at, 'LEFT') || args.is(at, 'RIGHT')) ? null : syntaxError;

type ListEnd = 'left' | 'right';

/** Returns the end that an argument names. It must be LEFT or RIGHT. */
export const endAt = (args: Args, index: number): ListEnd =>
  args.is(index, 'LEFT') ? 'left' : 'right';

/**
 * Moves an element from the list in argument 1 to the list in argument 2. As in Redis, the
 * destination's events are emitted first.
 */
export function move(
  context: ApplyContext,
  args: Args,
  reply: ReplySink,
  fromEnd: ListEnd,
  toEnd: ListEnd,
): void {
  const fromStart = fromEnd === 'left';
  const toStart = toEnd === 'left';
  const { keyspace } = context;
  const lists = keyspace.collection(ListItems);
  const source = context.peek(args, 1);
  const target = context.peek(args, 2);
  if (source === ABSENT) return reply.nil();
  if (ofType(listCode, context, source, reply) === null) return;
  if (ofType(listCode, context, target, reply) === null) return;
  keyspace.openTree(source, lists);
  lists.at(fromStart ? 0 : lists.count - 1);
  lists.tree.read();
  const { bytes, start, end } = lists.tree.nodes;
  const element = bytes.slice(start, end);
  const refusal = source === target ? null : moveRefusal(context, args, target, element.length);
  if (refusal !== null) return reply.error(refusal);
  const { excess } = keyspace.overshoot;
  replyItem(keyspace, lists.tree, elements, reply);
  const take = (list: ListItems) => {
    removeRange(context, list, fromStart ? 0 : list.count - 1, 1);
    return fromStart ? 'lpop' : 'rpop';
  };
  const put = (list: ListItems) => {
    if (source === target) take(list);
    list.insert(toStart ? 0 : list.count, element, 0, element.length);
    return toStart ? 'lpush' : 'rpush';
  };
  // `shrinking` skips the memory check, which was done above with the element's real size.
  changeList(context, args, reply, put, shrinking, 2);
  if (source === target) context.notify('l', fromStart ? 'lpop' : 'rpop', args, 1);
  // Growing the destination may have evicted the source list.
  else if (context.peek(args, 1) !== ABSENT) changeList(context, args, reply, take, shrinking);
  chargeMove(context, excess);
}

/** Returns an error text if there is no memory for moving an element of this length. */
function moveRefusal(
  context: ApplyContext,
  args: Args,
  target: number,
  length: number,
): string | null {
  if (context.level >= Level.movesWhenFull) return destinationRefusal(context, args, target);
  const fits = fitsMemory(context, target, length);
  return fits ? null : context.keyspace.budget.noteLimit(largerThanMemory);
}

export const listRemovals: readonly WriteSpec[] = [
  ...(['lpop', 'rpop'] as const).map((name, at) =>
    writeSpec(
      306 + at,
      name,
      -2,
      {
        ...described,
        flags: ['fast'],
        keys: withKeyUses(oneKey, 'RW access delete'),
        complexity: 'O(N)',
        summary: `Removes and returns the ${at === 0 ? 'first' : 'last'} elements of a list.`,
        syntax: 'key [count]',
      },
      checkPop(name),
      pop(at === 0),
    ),
  ),
  writeSpec(
    308,
    'lmpop',
    -4,
    {
      ...described,
      flags: ['movablekeys'],
      keys: { first: 2, last: -1, step: 1, countAt: 1, uses: ['RW access delete'] },
      since: '7.0.0',
      complexity: 'O(N+M)',
      summary: "Pops elements from the first of several lists that isn't empty.",
      syntax: 'numkeys key [key ...] <LEFT | RIGHT> [COUNT count]',
      isQuick: (args) => args.count <= fewArguments,
    },
    checkMultiplePop(ends),
    lmpop,
  ),
  writeSpec(
    309,
    'ltrim',
    4,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RW delete'),
      complexity: 'O(N)',
      summary: "Keeps only a list's elements between two indexes.",
      syntax: 'key start stop',
      isQuick: () => true,
    },
    checkRange,
    ltrim,
  ),
  writeSpec(
    310,
    'lrem',
    4,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RW delete'),
      complexity: 'O(N+M)',
      summary: 'Removes some or all occurrences of a value from a list.',
      syntax: 'key count element',
    },
    (args) => (integerAt(args, 2) === null ? notAnInteger : null),
    lrem,
  ),
  writeSpec(
    311,
    'lmove',
    5,
    {
      ...described,
      flags: ['denyoom'],
      movesElements: true,
      keys: withKeyUses(twoKeys, 'RW access delete', 'RW insert'),
      since: '6.2.0',
      summary:
        'Moves an element from either end of a list to either end of another, and returns it.',
      syntax: 'source destination <LEFT | RIGHT> <LEFT | RIGHT>',
      isQuick: () => true,
    },
    checkMove,
    (context, args, reply) => move(context, args, reply, endAt(args, 3), endAt(args, 4)),
  ),
  writeSpec(
    312,
    'rpoplpush',
    3,
    {
      ...described,
      flags: ['denyoom'],
      movesElements: true,
      keys: withKeyUses(twoKeys, 'RW access delete', 'RW insert'),
      since: '1.2.0',
      summary: "Pops a list's tail, and pushes it onto another list's head.",
      syntax: 'source destination',
      isQuick: () => true,
    },
    noCheck,
    (context, args, reply) => move(context, args, reply, 'right', 'left'),
  ),
];
