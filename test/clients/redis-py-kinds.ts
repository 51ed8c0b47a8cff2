/** redis-py, in a process of its own. */
import type { CounterKind } from '../system/counting-clients.js';
import type { ClientKind } from './fleet.js';
import { type Address, programWith, startClient } from './process-client.js';

/** An interpreter that has this module: Debian's package belongs to Debian's interpreter. */
export const withModule = (name: string) =>
  programWith(['/usr/bin/python3', 'python3'], ['-c', `import ${name}`]);

export const python = withModule('redis.cluster');
/** With a redis-py that follows MOVING and caches: newer than Debian's. */
export const newPython = withModule('redis.maint_notifications');

/** `tls`: options of the client with TLS. */
const start = (program: string, mode: string, addresses: readonly Address[], tls = {}) =>
  startClient(program, 'redis_py_client.py', mode, addresses, { REDIS_TLS: JSON.stringify(tls) });

export const redisPyWithTls = (
  mode: 'plain' | 'cluster',
  addresses: readonly Address[],
  tls: object,
) => start(python!, mode, addresses, tls);

/** With its defaults, as the newest redis-py has them. */
export const redisPyStock: CounterKind = async (address) => {
  const { ask, get, close } = start(newPython!, 'stock', [address]);
  await ask('PING');
  return { incr: (key) => ask('INCR', key), get, close };
};

/** With its client-side cache. */
export function redisPyCached(address: Address) {
  return start(newPython!, 'cached', [address]);
}

const uncertain = 'UNCERTAIN|TRYAGAIN|CLUSTERDOWN|LOADING';
const mayFail = new RegExp(
  `^(ConnectionError|TimeoutError|MasterNotFoundError|BusyLoadingError): |: (${uncertain}) `,
);

export const redisPyPlain: ClientKind = {
  name: 'redis-py',
  connect: (_cluster, port) => start(python!, 'plain', [{ host: '127.0.0.1', port }]),
  mayFail,
};

export const redisPySentinel: ClientKind = {
  name: 'redis-py Sentinel',
  connect: (cluster) => start(python!, 'sentinel', cluster.addresses),
  mayFail,
};

export const redisPyCluster: ClientKind = {
  name: 'redis-py RedisCluster',
  connect: (cluster) => start(python!, 'cluster', cluster.addresses),
  // IndexError: 4.3.4 keeps a node that it knew as a replica a replica in its map, and misses a
  // primary when the node it knew as one is gone. The next command works.
  mayFail: new RegExp(`^(ClusterDownError|RedisClusterException|IndexError): |${mayFail.source}`),
};
