/**
 * Implements TGCACHE RELAY-CHECK, with which a relay finds out whether clearing its prefix would
 * lose anything. As a read, it also shows whether a shard has pairings without raising its level.
 */
import type { SessionReadSpec } from '../../group/group.js';
import { Level } from '../../levels.js';
import { ABSENT, isTentative } from '../../statemachine/api/keys.js';

const noPairingsError =
  `ERR pairings need level ${Level.pairedRelays}: upgrade all nodes, and send ` +
  'TGCACHE RAISE-LEVEL';

export const checkCommand: SessionReadSpec = {
  kind: 'session-read',
  isAlwaysConfirmed: true,
  name: 'relay-check',
  container: 'tgcache',
  arity: 3,
  group: 'generic',
  acl: ['read', 'keyspace', 'fast'],
  flags: ['readonly', 'fast', 'noscript', 'no_multi'],
  keys: { first: 2, last: 2, step: 1 },
  since: '7.2.4',
  summary:
    'Returns 1 if a key is missing, marked as reloadable or already relayed, and otherwise 0.',
  complexity: 'O(1)',
  syntax: 'key',
  run(_origin, context, args, reply) {
    const { keyspace, database, level } = context;
    if (level < Level.pairedRelays) return reply.error(noPairingsError);
    const record = context.peek(args, 2);
    const deadline = keyspace.relayed.covering(args, 2, database);
    const isRelayed = deadline !== undefined && !isTentative(deadline);
    reply.integer(Number(record === ABSENT || isRelayed || keyspace.isMarkedReloadable(record)));
  },
};
