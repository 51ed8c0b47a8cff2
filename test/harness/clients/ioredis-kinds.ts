/** ioredis in each of its modes. */
import { Cluster, Redis } from 'ioredis';
import type { ClientKind, StockClient } from './fleet.js';

export const ioredisLosses =
  /^Connection is closed\.$|ECONN(RESET|REFUSED)|max retries per request|EPIPE/;

function stock(client: Redis | Cluster): StockClient {
  // Errors of connections come as events too; the commands tell them.
  client.on('error', () => {});
  return {
    set: (key, value) => client.set(key, value),
    get: (key) => client.get(key),
    close: () => client.disconnect(),
  };
}

export function ioredisAt(port: number): StockClient {
  return stock(new Redis({ host: '127.0.0.1', port }));
}

export const ioredisPlain: ClientKind = {
  name: 'ioredis',
  connect: (_cluster, port) => ioredisAt(port),
  mayFail: ioredisLosses,
};

const clusterLosses =
  /ClusterAllFailed|None of startup nodes|Failed to refresh slots|Connection is closed\.|Too many/;

export const ioredisCluster: ClientKind = {
  name: 'ioredis Cluster',
  connect: (cluster) => stock(new Cluster(cluster.addresses)),
  mayFail: clusterLosses,
};

/** Over several slots, and not of writes alone: it follows MOVED only with all of a pipeline. */
export const ioredisClusterPipelines: ClientKind = {
  name: 'ioredis Cluster with pipelines',
  connect: (cluster) => {
    const client = new Cluster(cluster.addresses);
    const set = async (key: string, value: string) => {
      const pipeline = client.pipeline().set(`${key}:beside`, value).set(key, value);
      const replies = await pipeline.publish('written', key).exec();
      for (const [error] of replies ?? []) if (error !== null) throw error;
    };
    return { ...stock(client), set };
  },
  // It does not retry a pipeline that was partly answered when its connection ended.
  mayFail: new RegExp(`${clusterLosses.source}|Command aborted due to connection close`),
};

export const ioredisClusterReplicas: ClientKind = {
  name: 'ioredis Cluster with scaleReads',
  connect: (cluster) => stock(new Cluster(cluster.addresses, { scaleReads: 'slave' })),
  mayFail: clusterLosses,
};

/** Finds the master again when its connection ends. */
export const ioredisSentinel: ClientKind = {
  name: 'ioredis Sentinel',
  connect: (cluster) => stock(new Redis({ sentinels: cluster.addresses, name: 'tgcache' })),
  mayFail: ioredisLosses,
};
