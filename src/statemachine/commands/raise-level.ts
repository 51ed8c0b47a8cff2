/**
 * TGCACHE RAISE-LEVEL. It does nothing itself: like any command of a new level, it
 * is refused while a member is older, and otherwise the leader logs the level before it.
 */
import { newestLevel } from '../../levels.js';
import type { WriteSpec } from '../specs/command-spec.js';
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
      level: 6,
      levelOf: newestLevel,
      summary: 'Ends an upgrade at once, and returns the level of the cluster.',
      syntax: '',
    },
    noCheck,
    ({ level }, _args, reply) => reply.integer(level),
  ),
  container: 'tgcache',
  acl: ['admin', 'slow', 'dangerous'],
};
