/** LMOVEM and BLMOVEM, which move several elements from one list to another. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { ListItems } from '../../keyspace/trees/list-items.js';
import { timeoutError } from '../../specs/blocking.js';
import { type ApplyContext, fewArguments, type WriteSpec } from '../../specs/command-spec.js';
import { ofType } from '../../specs/key-access.js';
import { syntaxError, twoKeys, withKeyUses, writeSpec } from '../../specs/spec-helpers.js';
import { chargeMove, copyItems, destinationRefusal, moveCountAt } from '../../values/bulk-moves.js';
import { countWithin, replyItems } from '../../values/item-replies.js';
import { changeTree, type TreeKind } from '../../values/tree-access.js';
import { checkMove, removeRange } from './list-removals.js';
import { changeList, elements, listCode, shrinking } from './list-values.js';

interface Amount {
  readonly countMax: number;
  /** Nothing is moved unless the source has this many elements. */
  readonly countMin: number;
  /** True to push each element as it is popped (OBO), and false to keep their order (BULK). */
  readonly isOneByOne: boolean;
}

const oneElement: Amount = { countMax: 1, countMin: 1, isOneByOne: false };

/** Parses `[<COUNT | EXACTLY> count <OBO | BULK>]`. Returns an error text if that fails. */
function amountAt(args: Args, at: number): Amount | string {
  if (args.count === at) return oneElement;
  const isExact = args.is(at, 'EXACTLY');
  if (args.count !== at + 3 || !(isExact || args.is(at, 'COUNT'))) return syntaxError;
  const count = moveCountAt(args, at + 1);
  if (typeof count === 'string') return count;
  const isOneByOne = args.is(at + 2, 'OBO');
  if (!isOneByOne && !args.is(at + 2, 'BULK')) return syntaxError;
  return { countMax: count, countMin: isExact ? count : 1, isOneByOne };
}

function amountError(args: Args, at: number): string | null {
  const amount = amountAt(args, at);
  return typeof amount === 'string' ? amount : null;
}

/** The work of removing, inserting and returning one element. */
const elementSteps = 6;
const emptying: TreeKind = { ...shrinking, keepsEmpty: true };

function moveElements(context: ApplyContext, args: Args, reply: ReplySink, amount: Amount): void {
  const { keyspace } = context;
  const lists = keyspace.collection(ListItems);
  const source = ofType(listCode, context, context.peek(args, 1), reply);
  if (source === null) return;
  if (source !== ABSENT) keyspace.openTree(source, lists);
  if (source === ABSENT || lists.count < amount.countMin) return reply.nilArray();
  const target = ofType(listCode, context, context.peek(args, 2), reply);
  if (target === null) return;
  const refusal = destinationRefusal(context, args, target);
  if (refusal !== null) return reply.error(refusal);

  const fromStart = args.is(3, 'LEFT');
  const toStart = args.is(4, 'LEFT');
  const from = fromStart ? 0 : lists.count - 1;
  const wanted = { from, count: Math.min(amount.countMax, lists.count), isReversed: !fromStart };
  const count = Math.max(amount.countMin, countWithin(lists.tree, wanted, context.answerBytes));
  const popped = copyItems(context, lists.tree, { ...wanted, count }, elementSteps, reply);
  if (popped === null) return;
  const { excess } = keyspace.overshoot;

  // Remove the elements first, so that the move doesn't evict keys to make space for a second copy.
  // The source's events come last, as in Redis.
  changeTree(context, args, reply, emptying, lists, (list) => {
    removeRange(context, list, fromStart ? 0 : list.count - count, count);
    return [];
  });
  const isReversed = amount.isOneByOne ? toStart : !fromStart;
  const push = (list: ListItems) => {
    const first = toStart ? 0 : list.count;
    for (let nth = 0; nth < count; nth++) {
      const at = isReversed ? count - 1 - nth : nth;
      list.insert(first + nth, popped.bytes, popped.bounds[at]!, popped.bounds[at + 1]!);
    }
    reply.array(count);
    replyItems(keyspace, list.tree, elements, reply, { from: first, count });
    return toStart ? 'lpush' : 'rpush';
  };
  changeList(context, args, reply, push, shrinking, 2);
  // Creating the destination may have evicted the source.
  if (context.peek(args, 1) !== ABSENT)
    changeList(context, args, reply, () => (fromStart ? 'lpop' : 'rpop'), shrinking);
  chargeMove(context, excess);
}

const described = {
  group: 'list',
  level: Level.redis812Commands,
  movesElements: true,
  keys: withKeyUses(twoKeys, 'RW access delete', 'RW insert'),
  since: '8.10.0',
  complexity: 'O(N)',
} as const;
const endsSyntax = 'source destination <LEFT | RIGHT> <LEFT | RIGHT>';
const amountSyntax = '[<COUNT count | EXACTLY count> <OBO | BULK>]';

const checkedAmount = (args: Args, at: number) => amountAt(args, at) as Amount;

function movesFew(args: Args, at: number): boolean {
  const amount = amountAt(args, at);
  return typeof amount === 'string' || amount.countMax <= fewArguments;
}

export const listMoves: readonly WriteSpec[] = [
  writeSpec(
    469,
    'lmovem',
    -5,
    {
      ...described,
      flags: ['denyoom'],
      summary: 'Like LMOVE, for several elements.',
      syntax: `${endsSyntax} ${amountSyntax}`,
      isQuick: (args) => movesFew(args, 5),
    },
    (args) => checkMove(args) ?? amountError(args, 5),
    (context, args, reply) => moveElements(context, args, reply, checkedAmount(args, 5)),
  ),
  {
    ...writeSpec(
      470,
      'blmovem',
      -6,
      {
        ...described,
        acl: ['blocking'],
        flags: ['denyoom', 'blocking'],
        summary: 'Like LMOVEM, but blocks until there are enough elements (timeout in seconds).',
        syntax: `${endsSyntax} timeout ${amountSyntax}`,
        isQuick: (args) => movesFew(args, 6),
      },
      (args) => checkMove(args) ?? timeoutError(args, 5) ?? amountError(args, 6),
      (context, args, reply) => moveElements(context, args, reply, checkedAmount(args, 6)),
    ),
    waiting: {
      type: listCode,
      timeoutAt: 5,
      targetAt: 2,
      undoneBy: () => null,
      countIn: (args) => checkedAmount(args, 6).countMax,
      countMinIn: (args) => checkedAmount(args, 6).countMin,
    },
  },
];
