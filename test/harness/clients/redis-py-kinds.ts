/** redis-py, in a process of its own. */

import { needs, pipPython, python } from '../processes/tools.js';
import type { CounterKind } from './counting-clients.js';
import type { ClientKind } from './fleet.js';
import { type Address, startClient } from './process-client.js';

/** `new-redis-py` follows MOVING and caches. `tls`: options of the client with TLS. */
function start(
  version: 'redis-py' | 'new-redis-py',
  mode: string,
  addresses: readonly Address[],
  tls = {},
) {
  needs(version);
  const env = { REDIS_TLS: JSON.stringify(tls) };
  const program = version === 'redis-py' ? python : pipPython;
  return startClient(program, 'redis_py_client.py', mode, addresses, env);
}

export const redisPyWithTls = (
  mode: 'plain' | 'cluster',
  addresses: readonly Address[],
  tls: object,
) => start('redis-py', mode, addresses, tls);

/** With its defaults, as the newest redis-py has them. */
export const redisPyStock: CounterKind = async (address) => {
  const { ask, get, close } = start('new-redis-py', 'stock', [address]);
  await ask('PING');
  return { incr: (key) => ask('INCR', key), get, close };
};

/** With its client-side cache. */
export function redisPyCached(address: Address) {
  return start('new-redis-py', 'cached', [address]);
}

const uncertain = 'UNCERTAIN|TRYAGAIN|CLUSTERDOWN|LOADING';
const mayFail = new RegExp(
  `^(ConnectionError|TimeoutError|MasterNotFoundError|BusyLoadingError): |: (${uncertain}) `,
);

export const redisPyPlain: ClientKind = {
  name: 'redis-py',
  connect: (_cluster, port) => start('redis-py', 'plain', [{ host: '127.0.0.1', port }]),
  mayFail,
};

export const redisPySentinel: ClientKind = {
  name: 'redis-py Sentinel',
  connect: (cluster) => start('redis-py', 'sentinel', cluster.addresses),
  mayFail,
};

export const redisPyCluster: ClientKind = {
  name: 'redis-py RedisCluster',
  connect: (cluster) => start('redis-py', 'cluster', cluster.addresses),
  // IndexError: 4.3.4 keeps a node that it knew as a replica a replica in its map, and misses a
  // primary when the node it knew as one is gone. The next command works.
  mayFail: new RegExp(`^(ClusterDownError|RedisClusterException|IndexError): |${mayFail.source}`),
};

export const newRedisPyCluster: ClientKind = {
  ...redisPyCluster,
  connect: (cluster) => start('new-redis-py', 'cluster', cluster.addresses),
};
