/** Near cache and replica over each client that applications have, on a whole cluster. */

import { Cluster as ClusterClient, Redis } from 'ioredis';
import { createClient, createClientPool, createCluster, createSentinel } from 'redis';
import { beforeAll, expect, it } from 'vitest';
import { connect, nearCache, type RedisClient, replica } from '../../src/client/index.js';
import { hostApplications } from '../harness/scenario/applications.js';
import { type Cluster, startCluster, waitFor } from '../harness/scenario/index.js';

let cluster: Cluster;
beforeAll(hostApplications);
beforeAll(async () => {
  // So that clients that know but one node can write there.
  cluster = await startCluster({ set: { 'follower-writes': 'forward' } });
});

interface Connected {
  readonly client: RedisClient;
  readonly end: () => unknown;
}

const destroyed = <T extends RedisClient & { destroy(): unknown }>(client: T): Connected => ({
  client,
  end: () => client.destroy(),
});
const urlOf = (port: number) => `redis://127.0.0.1:${port}`;

const kinds: Record<string, (port: number) => Promise<Connected>> = {
  'connect()': async (port) => destroyed(await connect({ servers: [urlOf(port)] })),
  'node-redis': async (port) => destroyed(await createClient({ url: urlOf(port) }).connect()),
  'node-redis with RESP3 and a database': async (port) =>
    destroyed(await createClient({ url: `${urlOf(port)}/3`, RESP: 3 }).connect()),
  'node-redis after SELECT': async (port) => {
    const client = await createClient({ url: urlOf(port) }).connect();
    await client.select(4);
    return destroyed(client);
  },
  'ioredis after SELECT': async (port) => {
    const client = new Redis(port);
    await client.select(5);
    return { client, end: () => client.disconnect() };
  },
  'a pool of node-redis': async (port) => {
    const pool = createClientPool({ url: urlOf(port) });
    await pool.connect();
    return destroyed(pool);
  },
  'a cluster of node-redis': async (port) =>
    destroyed(await createCluster({ rootNodes: [{ url: urlOf(port) }] }).connect()),
  'a sentinel of node-redis': async (port) => {
    const sentinelRootNodes = [{ host: '127.0.0.1', port }];
    return destroyed(await createSentinel({ name: 'tgcache', sentinelRootNodes }).connect());
  },
  'ioredis with a prefix and a database': async (port) => {
    const client = new Redis(port, { keyPrefix: 'app:', db: 2 });
    return { client, end: () => client.disconnect() };
  },
  'ioredis with RESP3 as it is': async (port) => {
    const client = new Redis(port, { protocol: 3, replyMapping: 'resp3' });
    return { client, end: () => client.disconnect() };
  },
  'a cluster of ioredis': async (port) => {
    const client = new ClusterClient([{ host: '127.0.0.1', port }]);
    return { client, end: () => client.disconnect() };
  },
};

it.each(Object.entries(kinds))('works with %s', async (name, connected) => {
  const [follower] = cluster.followers;
  const { client, end } = await connected(follower!.port);
  const prefix = `${name}:`;
  const copy = replica<unknown>(client, { prefix });
  const cache = nearCache<unknown>(client, { prefix });
  const changes: unknown[] = [];
  copy.on('change', ({ key, value, old, reason }) => changes.push([key, value, old, reason]));
  try {
    await copy.ready;
    await cache.set('a', { b: 1 });
    expect(await cache.get('a')).toEqual({ b: 1 });
    await copy.caughtUp();
    expect(copy.get('a')).toEqual({ b: 1 });
    await copy.set('a', [2]);
    expect(copy.get('a')).toEqual([2]);
    await copy.delete('a');
    // Only the feed tells this one of what the other one does.
    await waitFor('the news', async () => ((await cache.get('a')) === undefined ? true : null));
    expect(changes).toEqual([
      ['a', { b: 1 }, undefined, 'set'],
      ['a', [2], { b: 1 }, 'set'],
      ['a', undefined, [2], 'delete'],
    ]);
  } finally {
    await cache.close();
    await copy.close();
    end();
  }
});

it('writes through a client that stays connected to a follower', async () => {
  const everywhere = async (mode: string) => {
    for (const node of cluster.nodes) {
      await node.command('CONFIG', 'SET', 'follower-writes', mode);
    }
  };
  await everywhere('redirect');
  const [follower] = cluster.followers;
  // Clients that ask for maintenance notifications never receive MOVED.
  const client = createClient({
    url: urlOf(follower!.port),
    maintNotifications: 'disabled',
  });
  await client.connect();
  const cache = nearCache<number>(client, { prefix: 'redirected:' });
  try {
    await expect(client.set('a', '1')).rejects.toThrow('MOVED');
    await cache.set('a', 1);
    expect(await cache.update('a', (old) => old! + 1)).toBe(2);
    expect(await cache.get('a')).toBe(2);
  } finally {
    await cache.close();
    client.destroy();
    await everywhere('forward');
  }
});

it('lists the supported clients if it receives another object', () => {
  const version4 = { sendCommand: () => {}, duplicate: () => {}, isOpen: true };
  for (const wrong of [{}, { sendCommand: () => {} }, version4, null]) {
    expect(() => nearCache(wrong as RedisClient)).toThrow('this is not a client of node-redis');
  }
});
