/**
 * TGCACHE RAISE-LEVEL. It does nothing itself: like any command of a new level, it
 * is refused while a member is older, and otherwise the leader logs the level before it.
 * A node that needs a level for a feature logs it with that number in the place of its name.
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
      summary: 'Ends an upgrade at once, and returns the level of the cluster.',
      syntax: '',
    },
    noCheck,
    ({ level }, _args, reply) => reply.integer(level),
  ),
  container: 'tgcache',
  acl: ['admin', 'slow', 'dangerous'],
};

/** Returns whether a client has sent TGCACHE RAISE-LEVEL. */
export function isOrderToRaise(spec: SpecBase, args: Args): boolean {
  return spec === raiseLevelSpec && args.is(1, 'RAISE-LEVEL');
}
