/** Creates the sending and receiving ends of HTTP forwarding between shards. */

import type { Client } from '../../../server/clients/client.js';
import { clusterSecrets } from '../../../settings/cluster-secrets.js';
import type { FeatureHost } from '../../feature.js';
import { http } from '../../http/feature.js';
import { PeerConnections } from '../peers/peer-connections.js';
import type { ShardLog } from '../shard-log.js';
import { Forwarder, forwardsHttp } from './forwarder.js';
import { Receiver } from './receiver.js';

export type Forwarding = ReturnType<typeof createForwarding>;

export function createForwarding({ server, machine, config, use }: FeatureHost, log: ShardLog) {
  // Forwarding has its own connections, which stay open so that a stopping node can still finish
  // its HTTP requests.
  const peers = new PeerConnections({
    ...server,
    machine,
    log: { known: () => log.known(), isStopped: false },
    secrets: clusterSecrets(config.settings),
  });
  const forwarder = new Forwarder(server.clock, log, peers);
  const receiver = new Receiver(server.clock, log, (socket) => use(http).serveForwarded(socket));
  return {
    receiver,
    otherShards: () => (forwardsHttp(log.state) ? forwarder.current() : null),
    check() {
      forwarder.check();
      receiver.check();
    },
    forget: (client: Client) => receiver.forget(client),
    stop: () => forwarder.stop(),
  };
}
