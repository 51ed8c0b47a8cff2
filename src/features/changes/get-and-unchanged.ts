/**
 * Implements TGCACHE GET, which returns values with the log position at which they were read. A
 * client that caches the values can then tell which changes in the stream they already reflect.
 * TGCACHE UNCHANGED renews such a position for a guarded fill. With RELOADABLE, it also shows
 * whether SET can use that option without raising the cluster's level.
 */

import type { Group, SessionReadSpec } from '../../group/group.js';
import {
  checkPosition,
  isUnchangedSince,
  replyStrings,
} from '../../statemachine/api/typed-reads.js';
import { positionText } from './change.js';
import { ShardLabel } from './shard-label.js';

export interface PositionParts {
  readonly group: Group;
}

export function getCommand({ group }: PositionParts): SessionReadSpec {
  const label = new ShardLabel(group);
  return {
    kind: 'session-read',
    isAlwaysConfirmed: true,
    name: 'get',
    container: 'tgcache',
    arity: -3,
    group: 'string',
    acl: ['read', 'string', 'fast'],
    flags: ['readonly', 'fast', 'noscript', 'no_multi'],
    keys: { first: 2, last: -1, step: 1 },
    since: '7.2.4',
    summary: 'Returns the log position of the read, followed by the values of the keys.',
    complexity: 'O(N) with N keys.',
    syntax: 'key [key ...]',
    run(origin, context, args, reply) {
      // The position is the end of the last fully applied entry. This read may run between two
      // commands of the next entry, so the client must still receive that entry's changes.
      const position = positionText({
        index: group.appliedIndex,
        ordinal: Number.POSITIVE_INFINITY,
      });
      replyStrings(context, args, 2, reply, (sink) => {
        sink.array(args.count - 1);
        sink.text(position + label.suffixFor(args, 2));
      });
      origin.tracker?.read(this, args);
    },
  };
}

export function unchangedCommand(parts: PositionParts): SessionReadSpec {
  const { group } = parts;
  const label = new ShardLabel(group);
  return {
    kind: 'session-read',
    isAlwaysConfirmed: true,
    name: 'unchanged',
    container: 'tgcache',
    arity: -4,
    group: 'string',
    acl: ['read', 'string', 'fast'],
    flags: ['readonly', 'fast', 'noscript', 'no_multi'],
    keys: { first: 2, last: 2, step: 1 },
    since: '7.2.4',
    summary:
      'Returns the current log position if a key is unchanged since a given position, or nil.',
    complexity: 'O(N) with N keys removed since the position.',
    syntax: 'key position [RELOADABLE]',
    run(_origin, context, args, reply) {
      // 0.15.0's library adds this word to ask whether the shard knows that option of SET.
      const asksForMarks = args.count === 5 && args.is(4, 'RELOADABLE');
      if (args.count > 4 && !asksForMarks) return reply.error('ERR syntax error');
      const error = checkPosition(args, 3);
      if (error !== null) return reply.error(error);
      if (!isUnchangedSince(context, args, 2, 3)) return reply.nil();
      reply.text(group.appliedIndex + label.suffixFor(args, 2));
    },
  };
}
