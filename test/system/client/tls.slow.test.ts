/** The client library with TLS, on a cluster whose nodes use nothing else. */
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { connect, nearCache, type RedisClient, replica } from 'tgcache';
import { type LocalCluster, startLocal } from 'tgcache/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { waitFor } from '../../harness/processes/clusters.js';

let cluster: LocalCluster;
const closers: (() => unknown)[] = [];
beforeAll(async () => {
  cluster = await startLocal({ nodes: 3, tls: true });
});
afterAll(async () => {
  for (const close of closers.reverse()) await close();
  await cluster.stop();
});

async function connected() {
  const client = await connect({ servers: cluster.urls, socket: cluster.tls! });
  closers.push(() => client.destroy());
  return client;
}

describe('a client of connect()', () => {
  it('finds the other nodes, and loses no write when the leader is killed', async () => {
    const client = await connect({ servers: [cluster.url], socket: cluster.tls! });
    closers.push(() => client.destroy());
    expect(await client.incr('counter')).toBe(1);
    const killed = await cluster.leader();
    const writes = Array.from({ length: 100 }, () => client.incr('counter'));
    await cluster.kill(killed);
    await Promise.all(writes);
    expect(await client.get('counter')).toBe('101');
    await cluster.restart(killed);
  });

  it('fails without the CA, and says why', async () => {
    const commandOptions = { timeout: 200 };
    const attempt = connect({ servers: cluster.urls, commandOptions });
    await expect(attempt).rejects.toThrow(/no node is available at .*certificate/);
  });
});

describe('a near cache and a replica', () => {
  const kinds: readonly (readonly [string, () => Promise<RedisClient>])[] = [
    ['connect()', connected],
    [
      'node-redis',
      async () => {
        const client = createClient({ url: cluster.url, socket: cluster.tls! });
        client.on('error', () => {});
        closers.push(() => client.destroy());
        return (await client.connect()) as RedisClient;
      },
    ],
    [
      'ioredis',
      async () => {
        const client = new Redis(cluster.url, { tls: cluster.tls! });
        closers.push(() => client.disconnect());
        return client as RedisClient;
      },
    ],
  ];

  it.each(kinds)('follow changes through %s', async (name, open) => {
    const client = await open();
    const prefix = `${name}:`;
    const cache = nearCache<string>(client, { prefix });
    const copy = replica<string>(client, { prefix });
    closers.push(
      () => cache.close(),
      () => copy.close(),
    );
    await copy.ready;
    await cache.set('k', 'v');
    expect(await cache.get('k')).toBe('v');
    await waitFor('the change', () => (copy.get('k') === 'v' ? true : null));
  });
});
