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
  let lastSharing = store.sharing;
  let wasOutdated = false;
  sharedSettings.onSettings(() => {
    const [{ state }, { sharing, isShared }] = [log, store];
    const blocked =
      sharedSettings.settingsKnown === 'loading' ? [] : missedBlocks(lastSharing, sharing);
    // What to do with all other users' logins: check their credentials again, or keep them.
    const others = wasOutdated && isShared ? 'check' : 'keep';
    lastSharing = sharing;
    // A joining shard's users only count as stale if it owns no slots yet. A shard that was already
    // serving slots when sharing was turned on had accepted its logins with valid users.
    const isJoining =
      isShared && sharing.isJoining && (wasOutdated || ownSlots(state!).length === 0);
    wasOutdated = state?.isRestored === true || isJoining;
    if (others === 'keep' && blocked.length === 0) return;
    acl.lateLogins.judge(({ user }) => (blocked.includes(user.name) ? 'end' : others));
    acl.endLoggedOut();
  });
}
