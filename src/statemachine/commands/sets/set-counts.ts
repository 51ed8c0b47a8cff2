/** SINTERCARD, SUNIONCARD and SDIFFCARD, which count a result's members without returning them. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReadSpec } from '../../specs/command-spec.js';
import { integerAt, readSpec, syntaxError } from '../../specs/spec-helpers.js';
import { sendLong } from '../../values/streamed-replies.js';
import { MergedCount } from './merged-replies.js';
import type { Operation } from './operands.js';
import { areLarge, visitResult } from './set-algebra.js';
import { SetMerge } from './set-merge.js';
import { findSets } from './set-values.js';

/** Returns the limit, where 0 means none, or an error text. The options begin at `first`. */
function limitIn(args: Args, first: number, operation: Operation): number | string {
  let limit = 0;
  for (let at = first; at < args.count; at++) {
    // APPROX permits an estimate, but the exact count needs little memory here.
    if (operation === 'union' && args.is(at, 'APPROX')) continue;
    if (!args.is(at, 'LIMIT') || at + 1 >= args.count) return syntaxError;
    limit = integerAt(args, ++at) ?? -1;
    if (limit < 0) return "ERR LIMIT can't be negative";
  }
  return limit;
}

function count(operation: Operation): ReadSpec['read'] {
  return (context, args, reply) => {
    const end = 2 + (integerAt(args, 1) ?? 0);
    if (end <= 2) return reply.error('ERR numkeys should be greater than 0');
    if (end > args.count)
      return reply.error("ERR Number of keys can't be greater than number of args");
    const limit = limitIn(args, end, operation);
    if (typeof limit === 'string') return reply.error(limit);
    const sets = findSets(context, args, 2, end, reply, operation);
    if (sets === null) return;
    if (areLarge(operation, sets)) {
      const merge = new SetMerge(context.keyspace, operation, sets, { isHeld: true });
      return sendLong(new MergedCount(merge, limit), reply);
    }
    let found = 0;
    const countMax = limit || Number.POSITIVE_INFINITY;
    // A union goes on to its next set even after the limit has been reached.
    visitResult(context.keyspace, operation, sets, () => ++found < countMax);
    reply.integer(Math.min(found, countMax));
  };
}

const described = {
  group: 'set',
  keys: { first: 2, last: -1, step: 1, countAt: 1 },
  flags: ['movablekeys'],
  syntax: 'numkeys key [key ...] [LIMIT limit]',
} as const;
const newer = { ...described, level: Level.redis812Commands, since: '8.10.0', complexity: 'O(N)' };

export const setCounts: readonly ReadSpec[] = [
  readSpec(
    239,
    'sintercard',
    -3,
    {
      ...described,
      level: Level.sets,
      since: '7.0.0',
      complexity: 'O(N*M)',
      summary: 'Counts the members that all sets share.',
    },
    count('inter'),
  ),
  readSpec(
    426,
    'sunioncard',
    -3,
    {
      ...newer,
      summary: 'Counts the members of a union.',
      syntax: 'numkeys key [key ...] [APPROX] [LIMIT limit]',
    },
    count('union'),
  ),
  readSpec(
    427,
    'sdiffcard',
    -3,
    { ...newer, summary: 'Counts the members of a difference.' },
    count('diff'),
  ),
];
