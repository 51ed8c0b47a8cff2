/** The commands that change lists. Those that remove elements are in list-removals.ts. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import type { ListItems } from '../../keyspace/trees/list-items.js';
import type { ApplyContext, WriteSpec } from '../../specs/command-spec.js';
import {
  integerAt,
  noCheck,
  notAnInteger,
  oneKey,
  syntaxError,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { listRemovals } from './list-removals.js';
import { changeList, isElement, stepsOfSearch } from './list-values.js';

const described = { group: 'list', level: Level.lists } as const;

/** Creates LPUSH or RPUSH, or LPUSHX or RPUSHX if `onlyIfHeld` requires the list to exist. */
function push(atStart: boolean, onlyIfHeld: boolean): WriteSpec['apply'] {
  return (context, args, reply) => {
    if (onlyIfHeld && context.peek(args, 1) === ABSENT) return reply.integer(0);
    changeList(context, args, reply, (list) => {
      for (let at = 2; at < args.count; at++) {
        list.insert(atStart ? 0 : list.count, args.bytes, args.start(at), args.end(at));
      }
      reply.integer(list.count);
      return atStart ? 'lpush' : 'rpush';
    });
  };
}

function lset(context: ApplyContext, args: Args, reply: ReplySink): void {
  if (context.peek(args, 1) === ABSENT) return reply.error('ERR no such key');
  changeList(context, args, reply, (list) => {
    const index = integerAt(args, 2);
    const at = index !== null && index < 0 ? list.count + index : index;
    if (at === null) reply.error(notAnInteger);
    else if (at < 0 || at >= list.count) reply.error('ERR index out of range');
    else {
      list.at(at);
      list.tree.replace(args.bytes, args.start(3), args.end(3));
      reply.ok();
      return 'lset';
    }
    return null;
  });
}

function checkInsert(args: Args): string | null {
  return args.is(2, 'BEFORE') || args.is(2, 'AFTER') ? null : syntaxError;
}

function linsert(context: ApplyContext, args: Args, reply: ReplySink): void {
  if (context.peek(args, 1) === ABSENT) return reply.integer(0);
  changeList(context, args, reply, (list) => {
    const pivot = indexOf(list, args.view(3));
    context.keyspace.budget.visited(
      stepsOfSearch(context.keyspace.budget, list, args.view(3), pivot < 0 ? list.count : pivot),
    );
    if (pivot < 0) {
      reply.integer(-1);
      return null;
    }
    const index = args.is(2, 'BEFORE') ? pivot : pivot + 1;
    list.insert(index, args.bytes, args.start(4), args.end(4));
    reply.integer(list.count);
    return 'linsert';
  });
}

/** Returns the index of the first equal element, or a negative number if there is none. */
function indexOf({ tree }: ListItems, element: Uint8Array): number {
  const { nodes } = tree;
  let index = 0;
  tree.seekAt(0);
  for (let more = tree.exists(); more; more = tree.next()) {
    tree.read();
    if (isElement(element, nodes.bytes, nodes.start, nodes.end)) return index;
    index++;
  }
  return -1;
}

const pushes = [
  ['lpush', 'Adds elements at the start of a list.'],
  ['rpush', 'Adds elements at the end of a list.'],
  ['lpushx', 'Adds elements at the start of an existing list.'],
  ['rpushx', 'Adds elements at the end of an existing list.'],
] as const;

export const listWrites: readonly WriteSpec[] = [
  ...pushes.map(([name, summary], at) =>
    writeSpec(
      300 + at,
      name,
      -3,
      {
        ...described,
        flags: ['denyoom', 'fast'],
        keys: withKeyUses(oneKey, 'RW insert'),
        since: name.endsWith('x') ? '2.2.0' : '1.0.0',
        complexity: 'O(N)',
        summary,
        syntax: 'key element [element ...]',
      },
      noCheck,
      push(name.startsWith('l'), name.endsWith('x')),
    ),
  ),
  writeSpec(
    304,
    'lset',
    4,
    {
      ...described,
      flags: ['denyoom'],
      keys: withKeyUses(oneKey, 'RW update'),
      complexity: 'O(log N)',
      summary: 'Replaces the list element at an index.',
      syntax: 'key index element',
      isQuick: () => true,
    },
    noCheck,
    lset,
  ),
  writeSpec(
    305,
    'linsert',
    5,
    {
      ...described,
      flags: ['denyoom'],
      keys: withKeyUses(oneKey, 'RW insert'),
      since: '2.2.0',
      complexity: 'O(N)',
      summary: 'Adds an element next to an existing one.',
      syntax: 'key <BEFORE | AFTER> pivot element',
    },
    checkInsert,
    linsert,
  ),
  ...listRemovals,
];
