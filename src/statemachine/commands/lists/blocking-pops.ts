/** BLPOP, BLMOVE and the other commands that wait until a list has elements. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import { timeoutError } from '../../specs/blocking.js';
import type { Waiting, WriteSpec } from '../../specs/command-spec.js';
import { twoKeys, withKeyUses, writeSpec } from '../../specs/spec-helpers.js';
import { checkMultiplePop, firstKeyIn, popCount, popsFirstEnd } from '../../values/multiple-pop.js';
import { checkMove, endAt, ends, lmpop, move, takeElements } from './list-removals.js';
import { changeList, listCode, shrinking } from './list-values.js';

const described = { group: 'list', level: Level.blockingCommands, acl: ['blocking'] } as const;
const moved = withKeyUses(twoKeys, 'RW access delete', 'RW insert');
/** How BLMOVE and BRPOPLPUSH block. Their element stays in a list, so it is never put back. */
const moves: Waiting = { type: listCode, timeoutAt: -1, targetAt: 2, undoneBy: () => null };

function pop(atStart: boolean): WriteSpec['apply'] {
  return (context, args, reply) => {
    const key = firstKeyIn(context, args, 1, args.count - 1);
    if (key === 0) return reply.nilArray();
    changeList(
      context,
      args,
      reply,
      (list) => {
        reply.array(2);
        reply.bulk(args.bytes, args.start(key), args.end(key));
        return takeElements(context, list, atStart, 1, reply);
      },
      shrinking,
      key,
    );
  };
}

/** Drops BLMPOP's leading timeout, so that the remaining arguments match LMPOP's. */
const withoutTimeout = (args: Args) => args.from(1);

export const blockingListPops: readonly WriteSpec[] = [
  ...(['blpop', 'brpop'] as const).map((name, at) => ({
    ...writeSpec(
      313 + at,
      name,
      -3,
      {
        ...described,
        flags: ['blocking'],
        keys: { first: 1, last: -2, step: 1, uses: ['RW access delete'] },
        since: '2.0.0',
        complexity: 'O(N)',
        summary:
          `Pops a list's ${at === 0 ? 'first' : 'last'} element, ` +
          'or blocks (timeout in seconds).',
        syntax: 'key [key ...] timeout',
        isQuick: () => true,
      },
      (args) => timeoutError(args, args.count - 1),
      pop(at === 0),
    ),
    waiting: {
      type: listCode,
      timeoutAt: -1,
      undoneBy: () => (at === 0 ? 'lpush' : 'rpush'),
    } satisfies Waiting,
  })),
  {
    ...writeSpec(
      315,
      'blmpop',
      -5,
      {
        ...described,
        flags: ['blocking', 'movablekeys'],
        keys: { first: 3, last: -1, step: 1, countAt: 2, uses: ['RW access delete'] },
        since: '7.0.0',
        complexity: 'O(N+M)',
        summary: 'Like LMPOP, but blocks while all the lists are empty (timeout in seconds).',
        syntax: 'timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]',
      },
      (args, level) => timeoutError(args, 1) ?? checkMultiplePop(ends)(withoutTimeout(args), level),
      (context, args, reply) => lmpop(context, withoutTimeout(args), reply),
    ),
    waiting: {
      type: listCode,
      timeoutAt: 1,
      countIn: (args) => popCount(withoutTimeout(args), ends),
      undoneBy: (args) => (popsFirstEnd(withoutTimeout(args), ends) ? 'lpush' : 'rpush'),
    },
  },
  {
    ...writeSpec(
      316,
      'blmove',
      6,
      {
        ...described,
        flags: ['denyoom', 'blocking'],
        movesElements: true,
        keys: moved,
        since: '6.2.0',
        summary: 'Like LMOVE, but blocks while the source is empty (timeout in seconds).',
        syntax: 'source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout',
        isQuick: () => true,
      },
      (args) => checkMove(args) ?? timeoutError(args, 5),
      (context, args, reply) => move(context, args, reply, endAt(args, 3), endAt(args, 4)),
    ),
    waiting: moves,
  },
  {
    ...writeSpec(
      317,
      'brpoplpush',
      4,
      {
        ...described,
        flags: ['denyoom', 'blocking'],
        movesElements: true,
        keys: moved,
        since: '2.2.0',
        summary: 'Like RPOPLPUSH, but blocks while the source is empty (timeout in seconds).',
        syntax: 'source destination timeout',
        isQuick: () => true,
      },
      (args) => timeoutError(args, 3),
      (context, args, reply) => move(context, args, reply, 'right', 'left'),
    ),
    waiting: moves,
  },
];
