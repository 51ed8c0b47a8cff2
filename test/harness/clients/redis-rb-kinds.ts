/** redis-rb, the client of Rails and Sidekiq. */
import { needs } from '../processes/tools.js';
import type { ClientKind } from './fleet.js';
import { type Address, startClient } from './process-client.js';

function start(mode: string, addresses: readonly Address[]) {
  needs('redis-rb');
  return startClient('ruby', 'redis_rb_client.rb', mode, addresses);
}

const documented = 'UNCERTAIN|TRYAGAIN|CLUSTERDOWN|LOADING';
const lost = 'CannotConnectError|ConnectionError|TimeoutError|Cluster::InitialSetupError';

/** Errno: as the system gives it, when a node goes while the client connects. */
const mayFail = new RegExp(`^(Redis::(${lost})|Errno::\\w+): |: (${documented}) `);

export const redisRbCluster: ClientKind = {
  name: 'redis-rb with cluster',
  connect: (cluster) => start('cluster', cluster.addresses),
  mayFail,
};

export const redisRbSentinel: ClientKind = {
  name: 'redis-rb with sentinels',
  connect: (cluster) => start('sentinel', cluster.addresses),
  mayFail,
};
