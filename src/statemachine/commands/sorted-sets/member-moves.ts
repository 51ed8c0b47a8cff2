/** ZMOVE, BZMOVE and ZMOVEMEMBER, which move members with their scores to another sorted set. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { equalBytes } from '../../bytes/byte-ranges.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { MemberItem, SortedSetItems } from '../../keyspace/trees/sorted-set-items.js';
import { timeoutError } from '../../specs/blocking.js';
import { type ApplyContext, fewArguments, type WriteSpec } from '../../specs/command-spec.js';
import { ofType } from '../../specs/key-access.js';
import {
  integerAt,
  syntaxError,
  twoKeys,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { chargeMove, copyItems, destinationRefusal, moveCountAt } from '../../values/bulk-moves.js';
import { countWithin } from '../../values/item-replies.js';
import { type FindRange, parseLimits } from './member-ranges.js';
import { takeMembers } from './removals.js';
import { changeSortedSet, chooseEncoding, shrinking, sortedSetCode } from './sorted-set-values.js';

/** The work of removing, inserting and returning one member. */
const memberSteps = 40;

/**
 * Returns the destination's record, or ABSENT, and leaves the source open. Returns null after
 * replying if nothing can be moved.
 */
function beginMove(context: ApplyContext, args: Args, reply: ReplySink): number | null {
  const { keyspace } = context;
  const source = ofType(sortedSetCode, context, context.peek(args, 1), reply);
  if (source === null) return null;
  // As in Redis, the destination's type doesn't matter if the source is missing.
  const target =
    source === ABSENT ? ABSENT : ofType(sortedSetCode, context, context.peek(args, 2), reply);
  if (target === source) reply.nilArray();
  if (target === null || target === source) return null;
  keyspace.openTree(source, keyspace.collection(SortedSetItems));
  return target;
}

/** Returns true if this changes the destination. */
function putMember(
  set: SortedSetItems,
  score: number,
  bytes: Uint8Array,
  start: number,
  end: number,
): boolean {
  const before = set.score(bytes, start, end);
  if (before === score) return false;
  if (set.put(before, score, bytes, start, end)) chooseEncoding(set, end - start);
  return true;
}

// ZMOVE, BZMOVE

interface RangeMove {
  readonly isMax: boolean;
  /** The range of BYSCORE, or null to move members from one end. */
  readonly find: FindRange | null;
  readonly countMax: number;
}

const isEnd = (args: Args) => args.is(3, 'MIN') || args.is(3, 'MAX');

/** Parses the optional COUNT, which must be last. Returns an error text if that fails. */
function withCount(args: Args, at: number, find: FindRange | null): RangeMove | string {
  let countMax: number | string = find === null ? 1 : Number.POSITIVE_INFINITY;
  if (at < args.count) {
    if (args.count !== at + 2 || !args.is(at, 'COUNT')) return syntaxError;
    countMax = moveCountAt(args, at + 1);
  }
  return typeof countMax === 'string' ? countMax : { isMax: args.is(3, 'MAX'), find, countMax };
}

function parseMove(args: Args): RangeMove | string {
  if (!args.is(3, 'BYSCORE')) return isEnd(args) ? withCount(args, 4, null) : syntaxError;
  if (args.count < 6) return "ERR wrong number of arguments for 'zmove' command";
  const find = parseLimits(args, 'score', 4, 5);
  return typeof find === 'string' ? find : withCount(args, 6, find);
}

function parseBlockingMove(args: Args): RangeMove | string {
  return isEnd(args) ? (timeoutError(args, 4) ?? withCount(args, 5, null)) : syntaxError;
}

function moveRange(context: ApplyContext, args: Args, reply: ReplySink, move: RangeMove): void {
  const target = beginMove(context, args, reply);
  if (target === null) return;
  const { keyspace } = context;
  const { isMax, find, countMax } = move;
  const source = keyspace.collection(SortedSetItems);
  const found = find?.(source) ?? { from: isMax ? source.count - 1 : 0, count: source.count };
  if (found.count === 0) return reply.nilArray();
  const refusal = destinationRefusal(context, args, target);
  if (refusal !== null) return reply.error(refusal);
  const from = source.membersFrom + found.from;
  const wanted = { from, count: Math.min(countMax, found.count), isReversed: isMax };
  const count = countWithin(source.tree, wanted, context.answerBytes);
  const items = copyItems(context, source.tree, { ...wanted, count }, memberSteps, reply);
  if (items === null) return;
  const { excess } = keyspace.overshoot;
  changeSortedSet(context, args, reply, shrinking, (set) => {
    reply.array(count);
    const event = takeMembers(context, set, isMax, count, 'arrays', reply, found.from);
    return find === null ? event : 'zrem';
  });
  const put = (set: SortedSetItems) => {
    const { bytes, bounds } = items;
    const item = new MemberItem();
    let isChanged = false;
    for (let nth = 0; nth < count; nth++) {
      item.read(bytes, bounds[nth]!, bounds[nth + 1]!);
      if (putMember(set, item.score, bytes, item.start, item.end)) isChanged = true;
    }
    return isChanged ? 'zadd' : null;
  };
  changeSortedSet(context, args, reply, shrinking, put, 2);
  chargeMove(context, excess);
}

/** Returns the parts of a spec that follow from the command's parser. */
function rangeCommand(parse: (args: Args) => RangeMove | string) {
  const check: WriteSpec['check'] = (args) => {
    const move = parse(args);
    return typeof move === 'string' ? move : null;
  };
  const apply: WriteSpec['apply'] = (context, args, reply) =>
    moveRange(context, args, reply, parse(args) as RangeMove);
  const isQuick = (args: Args) => {
    const move = parse(args);
    return typeof move === 'string' || move.countMax <= fewArguments;
  };
  return { check, apply, isQuick };
}

function hasSameKeys(args: Args): boolean {
  const { bytes } = args;
  const length = args.length(1);
  return (
    length === args.length(2) && equalBytes(bytes, args.start(1), bytes, args.start(2), length)
  );
}

// ZMOVEMEMBER

interface MemberMove {
  /** The position of the first member, and their number. */
  first: number;
  count: number;
  onlyNew: boolean;
  onlyExisting: boolean;
}

function parseMemberMove(args: Args): MemberMove | string {
  const move: MemberMove = { first: 0, count: 0, onlyNew: false, onlyExisting: false };
  for (let at = 3; at < args.count; at++) {
    if (args.is(at, 'NX') && !move.onlyNew) move.onlyNew = true;
    else if (args.is(at, 'XX') && !move.onlyExisting) move.onlyExisting = true;
    else if (args.is(at, 'MEMBERS') && move.first === 0 && at + 1 < args.count) {
      move.count = integerAt(args, at + 1) ?? 0;
      move.first = at + 2;
      if (move.count < 1) return 'ERR Number of members must be a positive integer';
      at += 1 + move.count;
      if (at >= args.count)
        return 'ERR The `num-members` parameter must match the number of arguments';
    } else return syntaxError;
  }
  if (move.first === 0) return 'ERR Mandatory argument MEMBERS is missing';
  const isContradictory = move.onlyNew && move.onlyExisting;
  return isContradictory ? 'ERR XX and NX options at the same time are not compatible' : move;
}

function zmovemember(context: ApplyContext, args: Args, reply: ReplySink): void {
  const target = beginMove(context, args, reply);
  if (target === null) return;
  const { keyspace } = context;
  const { bytes } = args;
  const { first, count, onlyNew, onlyExisting } = parseMemberMove(args) as MemberMove;
  const sets = keyspace.collection(SortedSetItems);
  const has = (at: number) => !Number.isNaN(sets.score(bytes, args.start(at), args.end(at)));
  let wanted: number[] = [];
  for (let at = first; at < first + count; at++) if (has(at)) wanted.push(at);
  if (onlyNew || onlyExisting) {
    if (target !== ABSENT) keyspace.openTree(target, sets);
    wanted = wanted.filter((at) => (target !== ABSENT && has(at)) === onlyExisting);
  }
  if (wanted.length === 0) return reply.nilArray();
  const refusal = destinationRefusal(context, args, target);
  if (refusal !== null) return reply.error(refusal);
  const { excess } = keyspace.overshoot;
  const moved: { at: number; score: number }[] = [];
  changeSortedSet(context, args, reply, shrinking, (set) => {
    for (const at of wanted) {
      const score = set.score(bytes, args.start(at), args.end(at));
      // A member that is listed twice is gone the second time.
      if (set.delete(bytes, args.start(at), args.end(at))) moved.push({ at, score });
    }
    return 'zrem';
  });
  const put = (set: SortedSetItems) => {
    let isChanged = false;
    reply.array(moved.length);
    for (const { at, score } of moved) {
      if (putMember(set, score, bytes, args.start(at), args.end(at))) isChanged = true;
      reply.array(2);
      reply.bulk(bytes, args.start(at), args.end(at));
      reply.double(score);
    }
    return isChanged ? 'zadd' : null;
  };
  changeSortedSet(context, args, reply, shrinking, put, 2);
  chargeMove(context, excess);
}

const described = {
  group: 'sorted-set',
  level: Level.redis812Commands,
  flags: ['denyoom'],
  movesElements: true,
  keys: withKeyUses(twoKeys, 'RW access delete', 'RW update'),
  since: '8.12.0',
  complexity: 'O(M*log(N))',
} as const;
const zmove = rangeCommand(parseMove);
const bzmove = rangeCommand(parseBlockingMove);

export const memberMoves: readonly WriteSpec[] = [
  writeSpec(
    471,
    'zmove',
    -4,
    {
      ...described,
      summary: 'Moves the lowest or highest members, or a range of scores, to another sorted set.',
      syntax: 'source destination <MIN | MAX | BYSCORE min max> [COUNT count]',
      isQuick: zmove.isQuick,
    },
    zmove.check,
    zmove.apply,
  ),
  {
    ...writeSpec(
      472,
      'bzmove',
      -5,
      {
        ...described,
        acl: ['blocking'],
        flags: ['denyoom', 'blocking'],
        summary: 'Like ZMOVE, but blocks while the source is empty (timeout in seconds).',
        syntax: 'source destination <MIN | MAX> timeout [COUNT count]',
        isQuick: bzmove.isQuick,
      },
      bzmove.check,
      bzmove.apply,
    ),
    waiting: {
      type: sortedSetCode,
      timeoutAt: 4,
      targetAt: 2,
      undoneBy: () => null,
      countIn: (args) => (parseBlockingMove(args) as RangeMove).countMax,
      findsNothing: hasSameKeys,
    },
  },
  writeSpec(
    425,
    'zmovemember',
    -6,
    {
      ...described,
      summary: 'Moves the given members to another sorted set.',
      syntax: 'source destination [NX | XX] MEMBERS num-members member [member ...]',
      isQuick: () => true,
    },
    (args) => {
      const move = parseMemberMove(args);
      return typeof move === 'string' ? move : null;
    },
    zmovemember,
  ),
];
