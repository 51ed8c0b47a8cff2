/** The commands that read lists: LRANGE, LINDEX, LLEN. LPOS is in list-search.ts. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import type { ReadContext, ReadSpec } from '../../specs/command-spec.js';
import {
  integerAt,
  notAnInteger,
  oneKey,
  readSpec,
  withKeyUses,
} from '../../specs/spec-helpers.js';
import { replyItem, replyItems } from '../../values/item-replies.js';
import { lpos } from './list-search.js';
import { elements, openList, rangeOf } from './list-values.js';

const described = { group: 'list', level: Level.lists } as const;
const slow = { ...described, flags: [], complexity: 'O(N)' } as const;

function llen(context: ReadContext, args: Args, reply: ReplySink): void {
  const list = openList(context, args, reply);
  if (list !== undefined) reply.integer(list?.count ?? 0);
}

function lrange(context: ReadContext, args: Args, reply: ReplySink): void {
  const [first, last] = [integerAt(args, 2), integerAt(args, 3)];
  if (first === null || last === null) return reply.error(notAnInteger);
  const list = openList(context, args, reply);
  if (list === undefined) return;
  const range = rangeOf(first, last, list?.count ?? 0);
  reply.array(range.count);
  if (list !== null) replyItems(context.keyspace, list.tree, elements, reply, range);
}

function lindex(context: ReadContext, args: Args, reply: ReplySink): void {
  const list = openList(context, args, reply);
  if (list === undefined) return;
  if (list === null) return reply.nil();
  const index = integerAt(args, 2);
  if (index === null) return reply.error(notAnInteger);
  const at = index < 0 ? list.count + index : index;
  if (at < 0 || at >= list.count) return reply.nil();
  list.at(at);
  replyItem(context.keyspace, list.tree, elements, reply);
}

export const listReads: readonly ReadSpec[] = [
  readSpec(
    320,
    'llen',
    2,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RO'),
      summary: "Counts a list's elements.",
    },
    llen,
  ),
  readSpec(
    321,
    'lrange',
    4,
    { ...slow, summary: "Reads a list's elements between two indexes.", syntax: 'key start stop' },
    lrange,
  ),
  readSpec(
    322,
    'lindex',
    3,
    {
      ...slow,
      complexity: 'O(log N)',
      summary: 'Returns an element of a list by its index.',
      syntax: 'key index',
    },
    lindex,
  ),
  readSpec(
    323,
    'lpos',
    -3,
    {
      ...slow,
      since: '6.0.6',
      summary: 'Finds the positions at which a list holds a given value.',
      syntax: 'key element [RANK rank] [COUNT num-matches] [MAXLEN len]',
    },
    lpos,
  ),
];
