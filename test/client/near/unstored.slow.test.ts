/** When the result of a loader is stored, and what its callers get if it is not. */
import { deserialize, serialize } from 'node:v8';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { codecs, type NearCacheOptions } from '../../../src/client/index.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, startNode } from '../../harness/scenario/index.js';
import { cacheAt, outcomeOf } from '../application.js';

beforeEach(hostApplications);

it('a computed TTL that is over stores nothing, and ends the old value', async () => {
  const node = await startNode();
  const cache = await cacheAt(node, { staleFor: '1h', timeout: '1s', backgroundStore: true });
  for (const over of [0, -1, '0s', '-15s']) {
    const options = { ttl: () => over };
    for (const write of [
      async () => expect(await cache.getOrLoad('k', () => 'new', options)).toBe('new'),
      async () => expect(await cache.update('k', () => 'new', options)).toBe('new'),
      () => cache.set('k', 'new', options),
    ]) {
      await cache.set('k', 'old', { ttl: () => 0.1 });
      await pass(20);
      expect(await cache.get('k')).toBe('old');
      await write();
      expect([await cache.get('k'), await node.command('EXISTS', 'p:k')]).toEqual([undefined, 0]);
    }
  }
});

it('a wrong program gets its error, also with a near hit', async () => {
  const cache = await cacheAt(await startNode());
  const load = (options: object) => cache.getOrLoad('k', () => 1, options);
  for (const ttl of [0, null, () => null, () => Number.NaN, () => 'soon']) {
    await expect(load({ ttl })).rejects.toThrow('ttl must be a number of milliseconds');
  }
  await expect(cache.getOrLoad('k', () => 1n)).rejects.toThrow(TypeError);
  await load({});
  await expect(load({ tll: 5 })).rejects.toThrow('use ttl');
  expect([await load({}), cache.stats.hits]).toEqual([1, 1]);
  expect(await outcomeOf(load({ signal: AbortSignal.abort() }))).toBe('AbortError');
});

it('callers get a value that is not stored, and the statistics count it', async () => {
  const node = await startNode({ 'maxmemory-policy': 'noeviction', maxkeys: '2' });
  const onError = vi.fn();
  const cache = await cacheAt(node, { codec: codecs.compressed(codecs.json, { maxBytes: 20 }) });
  cache.on('error', ({ message }) => onError(message.slice(0, 11)));
  const load = async (key: string, loader: () => unknown) => [
    await cache.getOrLoad(key, loader),
    cache.stats.fillsRefused,
    cache.stats.fillsFailed,
  ];
  expect(await load('deleted', () => node.command('DEL', 'p:deleted'))).toEqual([0, 1, 0]);
  expect(await load('large', () => new Date(0))).toEqual([new Date(0).toJSON(), 1, 1]);
  expect(await load('stored', () => 1)).toEqual([1, 1, 1]);
  expect(await load('full', () => 1)).toEqual([1, 1, 2]);
  expect(onError.mock.calls.flat()).toEqual(['the value h', 'OOM command']);
  const closed = cache.getOrLoad('closed', () => {
    node.pause();
    return 1;
  });
  await pass(50);
  await cache.close();
  expect(await closed).toBe(1);
});

it('a value whose parts refer to each other is counted once, and stays in memory', async () => {
  const codec = { encode: serialize, decode: deserialize };
  const cache = await cacheAt(await startNode(), { codec, maxBytes: 1_000_000 });
  const order = { items: [] as object[] };
  for (let id = 0; id < 1000; id++) order.items.push({ id, order });
  await cache.getOrLoad('k', () => order);
  expect(cache.stats.entries).toBe(1);
  expect(cache.stats.bytes).toBeLessThan(100_000);
});

describe.each(['tlru-due', 'allkeys-tlru', 'volatile-tlru'])('at %s', (policy) => {
  const ways: Record<string, NearCacheOptions<unknown>> = {
    'a computed TTL': { ttl: () => '1h' },
    'one load in the cluster': { singleFlight: 'cluster' },
    ...(policy !== 'volatile-tlru' && { 'no TTL': { ttl: undefined as never } }),
  };

  it.each(Object.keys(ways))('a full cluster stores tagged loads with %s', async (way) => {
    const node = await startNode({ 'maxmemory-policy': policy, maxkeys: '400' });
    const cache = await cacheAt(node, ways[way]);
    const old = way === 'no TTL' ? {} : { ttl: '50m' };
    await Promise.all(Array.from({ length: 410 }, (_, nth) => cache.set(`old${nth}`, 1, old)));
    await cache.getOrLoad('first', () => pass(50).then(() => 1));
    const load = async (ms: number) => {
      for (const key of [`a${ms}`, `b${ms}`, `c${ms}`]) {
        await cache.getOrLoad(key, () => pass(ms).then(() => 1), { tags: [key] });
        expect(await node.command('EXISTS', `p:${key}`, `p:\0tag:${key}`)).toBe(2);
      }
    };
    await Promise.all([5, 7, 11, 13].map(load));
  });
});

it('leases leave most of a full cluster to other writes', async () => {
  const node = await startNode({ 'maxmemory-policy': 'tlru-due', maxkeys: '40' });
  const cache = await cacheAt(node, { singleFlight: 'cluster' });
  const keys = Array.from({ length: 50 }, (_, nth) => `${nth}`);
  const writeAll = () => Promise.all(keys.map((key) => cache.set(`other${key}`, 1)));
  await writeAll();
  // The cache learns from its feed that the cluster is full, and with its first lease how large.
  await pass(300);
  await cache.getOrLoad('first', () => pass(50).then(() => 1));
  await cache.getManyOrLoad(keys, async () => {
    await writeAll();
    expect(await node.command('KEYS', '*load:*')).toHaveLength(2);
    return new Map();
  });
});
