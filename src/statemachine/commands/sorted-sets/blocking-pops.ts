/** BZPOPMIN, BZPOPMAX and BZMPOP, which wait until a sorted set has members. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import { timeoutError } from '../../specs/blocking.js';
import type { Waiting, WriteSpec } from '../../specs/command-spec.js';
import { writeSpec } from '../../specs/spec-helpers.js';
import { checkMultiplePop, firstKeyIn, popCount } from '../../values/multiple-pop.js';
import { ends, takeMembers, zmpop } from './removals.js';
import { changeSortedSet, shrinking, sortedSetCode } from './sorted-set-values.js';

const described = {
  group: 'sorted-set',
  level: Level.blockingCommands,
  acl: ['blocking'],
} as const;
const waiting: Waiting = { type: sortedSetCode, timeoutAt: -1, undoneBy: () => 'zadd' };

function pop(isMax: boolean): WriteSpec['apply'] {
  return (context, args, reply) => {
    const key = firstKeyIn(context, args, 1, args.count - 1);
    if (key === 0) return reply.nilArray();
    changeSortedSet(
      context,
      args,
      reply,
      shrinking,
      (set) => {
        reply.array(3);
        reply.bulk(args.bytes, args.start(key), args.end(key));
        return takeMembers(context, set, isMax, 1, 'flat', reply);
      },
      key,
    );
  };
}

/** Drops BZMPOP's leading timeout, so that the remaining arguments match ZMPOP's. */
const withoutTimeout = (args: Args) => args.from(1);

export const blockingSortedSetPops: readonly WriteSpec[] = [
  ...(['bzpopmin', 'bzpopmax'] as const).map((name, at) => ({
    ...writeSpec(
      272 + at,
      name,
      -3,
      {
        ...described,
        flags: ['fast', 'blocking'],
        keys: { first: 1, last: -2, step: 1, uses: ['RW access delete'] },
        since: '5.0.0',
        complexity: 'O(log(N))',
        summary:
          `Pops the ${at === 0 ? 'lowest' : 'highest'}-scoring member, ` +
          'or blocks (timeout in seconds).',
        syntax: 'key [key ...] timeout',
      },
      (args) => timeoutError(args, args.count - 1),
      pop(at === 1),
    ),
    waiting,
  })),
  {
    ...writeSpec(
      274,
      'bzmpop',
      -5,
      {
        ...described,
        flags: ['blocking', 'movablekeys'],
        keys: { first: 3, last: -1, step: 1, countAt: 2, uses: ['RW access delete'] },
        since: '7.0.0',
        complexity: 'O(K)+O(M*log(N))',
        summary: 'Like ZMPOP, but blocks while all the sorted sets are empty (timeout in seconds).',
        syntax: 'timeout numkeys key [key ...] <MIN | MAX> [COUNT count]',
      },
      (args, level) => timeoutError(args, 1) ?? checkMultiplePop(ends)(withoutTimeout(args), level),
      (context, args, reply) => zmpop(context, withoutTimeout(args), reply),
    ),
    waiting: { ...waiting, timeoutAt: 1, countIn: (args) => popCount(withoutTimeout(args), ends) },
  },
];
