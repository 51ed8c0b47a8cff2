/**
 * Ends logins that a shard accepted while its copy of the shared users was stale. A restored or
 * joining shard rechecks all logins once it has caught up. A user's logins also end if the user was
 * blocked and unblocked again without this shard seeing the block.
 */
import type { Server } from '../../../server/server.js';
import { missedBlocks, ownSlots } from '../../../statemachine/api/shards.js';
import type { ShardLog } from '../shard-log.js';
import type { SharedStore } from './shared-store.js';

export function endOutdatedLogins(
  { acl, sharedSettings }: Pick<Server, 'acl' | 'sharedSettings'>,
  log: ShardLog,
  store: SharedStore,
): void {
  let known = store.sharing;
  let wasOutdated = false;
  sharedSettings.onSettings(() => {
    const [{ state }, { sharing, isShared }] = [log, store];
    const blocked = sharedSettings.settingsKnown === 'loading' ? [] : missedBlocks(known, sharing);
    const others = wasOutdated && isShared ? 'check' : 'keep';
    known = sharing;
    // A shard that already owns slots when sharing is turned on accepted its logins legitimately.
    const isJoining =
      isShared && sharing.isJoining && (wasOutdated || ownSlots(state!).length === 0);
    wasOutdated = state?.isRestored === true || isJoining;
    if (others === 'keep' && blocked.length === 0) return;
    // Decide for each open login whether to end it, check it again or keep it.
    acl.lateLogins.judge(({ user }) => (blocked.includes(user.name) ? 'end' : others));
    acl.endLoggedOut();
  });
}
