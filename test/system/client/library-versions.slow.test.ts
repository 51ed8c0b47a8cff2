/** The library works with the oldest and the newest supported version of each other library. */
import { createRequire } from 'node:module';
import { startLocal } from 'tgcache/testing';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import {
  connect,
  keyvStore,
  locks,
  nearCache,
  postgres,
  type RedisClient,
} from '../../../src/client/index.js';
import { waitFor } from '../../harness/processes/clusters.js';
import { ClientProject } from './client-project.js';
import { installAndWatch, Shop, sharedServer, update } from './postgres/shop.js';

/** The manual states these ranges. `connect()` is covered by client-package.slow.test.ts. */
const versions = {
  // From 5.3.0 to 5.5.1, Keyv's hasMany only works if the store has its own.
  keyv: ['5.0.0', '5.3.0', '5.4.0', '5.5.1', '5.5.2', '5', '6.1.0', '6'],
  'cache-manager': ['6.0.0', '7'],
  redis: ['5.0.0', '6'],
  ioredis: ['5.0.0', '6'],
  // Earlier versions can't connect at all since Node.js 14.
  pg: ['8.0.3', '8'],
};

const project = new ClientProject();
const aliasOf = (name: string, version: string) => `${name}-at-${version}`;
await project.install(
  ...Object.entries(versions).flatMap(([name, all]) =>
    all.map((version) => `${aliasOf(name, version)}@npm:${name}@${version}`),
  ),
);
const load = (name: string, version: string) =>
  createRequire(`${project.dir}/`)(aliasOf(name, version));

const server = sharedServer();
const cluster = await startLocal({ nodes: 1 });
const url = cluster.urls[0]!;
const client = await connect({ servers: [url] });
afterAll(async () => {
  client.destroy();
  project.remove();
  await cluster.stop();
});

function newKeyv(version: string, namespace: string) {
  const exported = load('keyv', version);
  const Keyv = exported.Keyv ?? exported;
  const keyv = new Keyv({ store: keyvStore(client, { guardFills: true }), namespace });
  onTestFinished(() => keyv.disconnect());
  return keyv;
}

it.each(versions.keyv)('Keyv %s stores, finds and deletes keys', async (version) => {
  const keyv = newKeyv(version, `keyv${version}`);
  await keyv.set('a', { n: 1 }, 60_000);
  await keyv.set('b', 2);
  expect(await keyv.get(['a', 'b', 'c'])).toEqual([{ n: 1 }, 2, undefined]);
  expect([await keyv.has('a'), await keyv.has('c')]).toEqual([true, false]);
  // This method and setMany are newer than 5.0.0.
  if (version !== '5.0.0') {
    await keyv.setMany([{ key: 'd', value: 4 }]);
    expect(await keyv.hasMany(['a', 'c', 'd'])).toEqual([true, false, true]);
  }
  expect([await keyv.delete('a'), await keyv.get('a')]).toEqual([true, undefined]);
  await keyv.clear();
  expect(await keyv.get('b')).toBeUndefined();
});

it.each([{ useKeyPrefix: false }, { namespace: undefined }])(
  "Keyv 5.5.1's hasMany honors throwOnErrors with %o",
  async (options) => {
    const own = await connect({ servers: [url] });
    const { Keyv } = load('keyv', '5.5.1');
    const keyv = new Keyv({
      store: keyvStore(own, { throwOnErrors: true }),
      throwOnErrors: true,
      ...options,
    });
    onTestFinished(() => keyv.disconnect());
    keyv.on('error', () => {});
    await keyv.set('unprefixed', 1);
    expect(await keyv.hasMany(['unprefixed'])).toEqual([true]);
    own.destroy();
    await expect(keyv.hasMany(['never read'])).rejects.toThrow();
  },
);

it.each(versions['cache-manager'])('cache-manager %s wraps a loader', async (version) => {
  const stores = [newKeyv('5', `manager${version}`)];
  const cache = load('cache-manager', version).createCache({ stores, ttl: 60_000 });
  expect([await cache.wrap('k', () => 1), await cache.wrap('k', () => 2)]).toEqual([1, 1]);
  await cache.del('k');
  expect(await cache.wrap('k', () => 3)).toBe(3);
});

async function useTools(own: RedisClient, prefix: string): Promise<void> {
  const [cache, ownLocks] = [nearCache(own, { prefix }), locks(own)];
  try {
    expect(await cache.getOrLoad('k', () => 1, { tags: ['t'] })).toBe(1);
    await client.set(`${prefix}k`, '2');
    await waitFor('the new value', async () => (await cache.get('k')) === 2 || null);
    await waitFor('a near hit', async () => (await cache.get('k')) === cache.peek('k') || null);
    expect(await ownLocks.run(prefix, () => 'done')).toBe('done');
  } finally {
    await Promise.all([cache.close(), ownLocks.close()]);
  }
}

it.each(versions.redis)('a near cache and a lock work on node-redis %s', async (version) => {
  const own = await load('redis', version).createClient({ url }).connect();
  onTestFinished(() => own.destroy());
  await useTools(own, `redis${version}:`);
});

it.each(versions.ioredis)('a near cache and a lock work on ioredis %s', async (version) => {
  const own = new (load('ioredis', version).default)(url);
  onTestFinished(() => own.disconnect());
  await useTools(own, `ioredis${version}:`);
});

it.each(versions.pg)('PostgreSQL invalidates a cache through pg %s', async (version) => {
  const shop = await Shop.createUnwatched(server());
  const { host, port, user, password, database } = shop.pool.options;
  const pool = new (load('pg', version).Pool)({ host, port, user, password, database });
  onTestFinished(() => pool.end());
  await cluster.flush();
  await installAndWatch(postgres(pool));
  const cache = await shop.cacheAt({ url }, { source: postgres(pool) });
  await shop.warm(cache, 1);
  await shop.sql(update(1));
  await waitFor('the new price', async () => (await shop.price(cache, 1)) === 1 || null);
});
