/** Creates the parts that implement shared users, and the handlers for other shards' requests. */

import type { Server } from '../../../server/server.js';
import type { OwnFacts } from '../own-facts.js';
import type { ShardHandlers } from '../peers/methods.js';
import type { PeerConnection, PeerConnections } from '../peers/peer-connections.js';
import { ShardError, type ShardLog } from '../shard-log.js';
import { unsharedOf } from './first-sharing.js';
import { LogoutExchange } from './logout-exchange.js';
import { OrderedChanges } from './ordered-changes.js';
import { endOutdatedLogins } from './outdated-logins.js';
import { SharedStore } from './shared-store.js';
import { SharingExchange } from './sharing-exchange.js';
import { SharingOrders } from './sharing-orders.js';

interface Given {
  readonly log: ShardLog;
  readonly peers: PeerConnections;
  readonly facts: OwnFacts;
}

export function createSharing(server: Server, given: Given) {
  const store = new SharedStore({ ...server, ...given });
  const exchange = new SharingExchange({ ...server, ...given, store });
  const parts = { ...server, ...given, store, exchange };
  const changes = new OrderedChanges(parts);
  server.acl.route = changes;
  const logouts = new LogoutExchange(parts);
  server.acl.logouts.spread = async () => (store.isShared ? logouts.sendToAll() : undefined);
  endOutdatedLogins(server, given.log, store);
  const answers = {
    logouts: (ended) => logouts.take(ended),
    sharing: (message) => exchange.answer(message),
    order: (order) => changes.order(order),
    appoint: (to) => exchange.appoint(to),
    unshared: () => unsharedOf(parts),
  } satisfies Partial<ShardHandlers>;
  return {
    store,
    exchange,
    answers,
    orders: new SharingOrders(parts),
    async syncUsers(other: PeerConnection): Promise<void> {
      await exchange.sync(other);
      await logouts.send(other);
    },
    /**
     * Refuses to be a migration's target until we have the shared users, because we might otherwise
     * serve the migrated keys to a login that the other shards have revoked.
     */
    ifCurrent<Answer>(answer: () => Answer): Answer {
      if (!store.isShared || !store.sharing.isJoining) return answer();
      throw new ShardError('TRYAGAIN the target has not got the shared users yet');
    },
  };
}
