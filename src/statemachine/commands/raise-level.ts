/**
 * Implements TGCACHE RAISE-LEVEL, which finishes an upgrade by raising the cluster's level. The
 * command itself does nothing. Like any command that needs a new level, it is refused while a
 * member runs an older release, and otherwise the leader logs the level just before it.
 *
 * A node that needs a specific level for a feature logs this command with that number in place of
 * the word RAISE-LEVEL.
 */

import { Level, newestLevel } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { SpecBase, WriteSpec } from '../specs/command-spec.js';
import { noCheck, noKeys, writeSpec } from '../specs/spec-helpers.js';

export const raiseLevelSpec: WriteSpec = {
  ...writeSpec(
    482,
    'raise-level',
    2,
    {
      keys: noKeys,
      group: 'cluster',
      flags: ['admin', 'noscript', 'no_multi'],
      since: '7.2.4',
      level: Level.raiseLevelCommand,
      levelOf: (args) => Number(args.text(1)) || newestLevel(),
      summary: 'Finishes an upgrade immediately, and returns the cluster level.',
      syntax: '',
    },
    noCheck,
    ({ level }, _args, reply) => reply.integer(level),
  ),
  container: 'tgcache',
  acl: ['admin', 'slow', 'dangerous'],
};

/** Returns true if a client sent the command, rather than a node asking for a specific level. */
export function isOrderToRaise(spec: SpecBase, args: Args): boolean {
  return spec === raiseLevelSpec && args.is(1, 'RAISE-LEVEL');
}
