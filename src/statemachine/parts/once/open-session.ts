/**
 * The logged form of TGCACHE SESSION, which opens a session. The state machine has no randomness,
 * so the client's node generates the session's secret and adds it as an argument. The secret also
 * says whether the session is ordered.
 */

import { Level } from '../../../levels.js';
import { noCheck, noKeys, writeSpec } from '../../specs/spec-helpers.js';
import { orderedMark } from './attempts.js';
import { noSpaceToHold } from './held-answers.js';
import { Sessions } from './sessions.js';

export const openSessionSpec = {
  ...writeSpec(
    160,
    'session',
    // The arity describes the command as clients send it, with ORDERED in place of the secret.
    -2,
    {
      keys: noKeys,
      group: 'server',
      flags: ['fast', 'noscript', 'no_multi'],
      since: '7.2.4',
      level: Level.onceSessions,
      levelOf: (args) =>
        args.count > 2 && args.text(2).startsWith(orderedMark)
          ? Level.orderedSessions
          : Level.onceSessions,
      summary: 'Opens a session for TGCACHE ONCE, and returns its name.',
      syntax: '[ORDERED]',
    },
    noCheck,
    ({ parts, nowMs }, args, reply) => {
      const name = parts.get(Sessions).open(args.text(2), nowMs);
      if (name === null) reply.error(noSpaceToHold);
      else reply.text(name);
    },
  ),
  container: 'tgcache',
  acl: ['write', 'fast', 'connection'],
} as const;
