/** The client-side caches of node-redis, while the leader is killed and changed. */

import {
  BasicClientSideCache,
  BasicPooledClientSideCache,
  createClient,
  createCluster,
  createSentinel,
} from 'redis';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { type CachedClient, CachedReads } from '../../../harness/clients/cached-reads.js';
import { TestCluster, waitFor } from '../../../harness/processes/clusters.js';

let cluster: TestCluster;

/** The planted fault: hears of no key, only of the end of its connection. */
class DeafCache extends BasicClientSideCache {
  override invalidate(key: Buffer | string | null): void {
    if (key === null) super.invalidate(key);
  }
}

async function plain(id: string, cache = new BasicClientSideCache()): Promise<CachedClient> {
  const url = `redis://127.0.0.1:${cluster.port(id)}`;
  const client = createClient({ url, clientSideCache: cache });
  client.on('error', () => {});
  await client.connect();
  return {
    get: (key) => client.get(key),
    hits: () => cache.stats().hitCount,
    barrier: () => client.ping(),
    close: () => client.destroy(),
  };
}

async function clustered(): Promise<CachedClient> {
  const cache = new BasicPooledClientSideCache();
  const rootNodes = cluster.addresses.map(({ port }) => ({ url: `redis://127.0.0.1:${port}` }));
  const client = createCluster({ rootNodes, clientSideCache: cache });
  client.on('error', () => {});
  await client.connect();
  return {
    get: (key) => client.get(key),
    hits: () => cache.stats().hitCount,
    barrier: () => Promise.all(client.masters.map(async (node) => (await node.client)?.ping())),
    close: () => client.destroy(),
  };
}

async function bySentinel(): Promise<CachedClient> {
  const cache = new BasicPooledClientSideCache();
  const sentinelRootNodes = cluster.addresses;
  const client = createSentinel({ name: 'tgcache', sentinelRootNodes, clientSideCache: cache });
  client.on('error', () => {});
  await client.connect();
  return {
    get: (key) => client.get(key),
    hits: () => cache.stats().hitCount,
    barrier: () => client.ping(),
    close: () => client.destroy(),
  };
}

describe('the client-side cache of', () => {
  const reads = new CachedReads();

  beforeAll(async () => {
    cluster = await TestCluster.start({ set: ['follower-writes=forward'] });
    for (const id of cluster.ids) reads.add(`at ${id}`, await plain(id));
    reads.add('createCluster', await clustered());
    reads.add('createSentinel', await bySentinel());
    reads.add('deaf', await plain('n1', new DeafCache()));
    await reads.throughElections(cluster);
  }, 240_000);
  afterAll(async () => {
    reads.close();
    await cluster?.destroy();
  });

  it.each(['at n1', 'at n2', 'at n3', 'createCluster', 'createSentinel'])(
    '%s never returns an older value and ends with the newest values',
    (name) => reads.judge(name),
  );

  it('the same test detects a cache that ignores invalidations', async () => {
    expect((await reads.stale('deaf')).length).toBeGreaterThan(0);
  });
});

describe('node-redis, which asks for maintenance notifications', () => {
  afterAll(() => cluster?.destroy());

  it('stays at the former leader, which keeps its cache up to date', async () => {
    cluster = await TestCluster.start({ set: ['maint-notifications=yes'] });
    const former = await cluster.leader();
    const url = `redis://127.0.0.1:${cluster.port(former)}`;
    const client = await createClient({ url, clientSideCache: { ttl: 0 } }).connect();
    onTestFinished(() => client.destroy());
    const read: string[] = [];
    let isReading = true;
    const readOn = async () => {
      while (isReading) {
        const key = `key${read.length}`;
        read.push(key);
        await client.get(key);
      }
    };
    const readMore = (from = read.length) =>
      waitFor('more reads', async () => read.length > from + 100 || null);
    const reading = Promise.all(Array.from({ length: 10 }, readOn));
    await readMore();
    await cluster.changeLeader();
    await readMore();
    isReading = false;
    await reading;
    const stats = await cluster.info(former, 'stats');
    expect(Number(stats.get('tracking_total_keys'))).toBe(read.length);
    await cluster.command(await cluster.leader(), 'MSET', ...read.flatMap((key) => [key, 'new']));
    // Unlike PING, a read waits until the follower has applied that write.
    await client.dbSize();
    const values = await Promise.all(read.map((key) => client.get(key)));
    expect(read.filter((_, at) => values[at] !== 'new')).toEqual([]);
  });
});
