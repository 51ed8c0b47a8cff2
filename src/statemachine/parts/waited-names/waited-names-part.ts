/**
 * Registers the names of the keys that clients have blocked on as a part of the state machine. Such
 * keys are likely to be job queues, so they are never evicted. Nodes add names by logging KEEP.
 * HAND-OUT, the logged command that runs a blocked client's command such as BLPOP, also adds that
 * command's keys.
 */

import { Level } from '../../../levels.js';
import type { ProtectedNames } from '../../keyspace/eviction/protected-names.js';
import type { WriteSpec } from '../../specs/command-spec.js';
import { noCheck, noKeys, writeSpec } from '../../specs/spec-helpers.js';
import type { Part } from '../part.js';
import { storedNames } from './stored-names.js';

export const keepSpec: WriteSpec = {
  ...writeSpec(
    172,
    'keep',
    -1,
    {
      keys: noKeys,
      group: 'server',
      flags: ['noscript', 'no_multi', 'skip_slowlog'],
      since: '7.2.4',
      level: Level.blockingCommands,
      summary: 'Never evicts keys, because clients have waited for them.',
    },
    noCheck,
    ({ keyspace }, args, reply) => {
      for (let key = 1; key < args.count; key++)
        keyspace.protections.protectWaitedFor(args.view(key));
      reply.ok();
    },
  ),
  container: 'tgcache',
  isQuick: () => true,
};

export const waitedNamesPart: Part<ProtectedNames> = {
  commands: [keepSpec],
  create: ({ keyspace }) => keyspace.names,
  stored: storedNames,
};
