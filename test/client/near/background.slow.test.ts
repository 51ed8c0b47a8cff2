/** The option `backgroundStore`. */
import { beforeEach, expect, it } from 'vitest';
import { codecs, type NearCache, nearCache } from '../../../src/client/index.js';
import { fillQueueLimits } from '../../../src/client/near/fills/fill-queue.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { now, pass, scenario, startNode } from '../../harness/scenario/index.js';
import { cacheAt, clientKinds, clientOf } from '../application.js';

beforeEach(hostApplications);

/** Returns just after a batch of fills has left. */
async function start(options = {}) {
  const node = await startNode();
  const cache = await cacheAt(node, { backgroundStore: true, ...options });
  await cache.getOrLoad('first', () => 1);
  await pass(41 - (Date.now() % 20));
  return { node, cache };
}

it('returns values at once, loads them once, and stores them in one entry', async () => {
  const { node, cache } = await start();
  const index = async () => Number(((await node.command('TGCACHE', 'GET', 'x')) as string[])[0]);
  const before = await index();
  for (const key of ['a', 'b', 'c']) {
    const loadedAtMs = await cache.getOrLoad(key, now);
    expect([now(), await cache.getOrLoad(key, () => 0)]).toEqual([loadedAtMs, loadedAtMs]);
  }
  expect(await node.command('EXISTS', 'p:a', 'p:b', 'p:c')).toBe(0);
  await pass(25);
  expect(await node.command('EXISTS', 'p:a', 'p:b', 'p:c')).toBe(3);
  expect([await index(), cache.peek('a')]).toEqual([before + 1, expect.any(Number)]);
});

it('counts the TTL from when the loader returned, even if the process is then frozen', async () => {
  const { node, cache } = await start({ maxStaleness: '1m' });
  await Promise.all([
    cache.getOrLoad('long', () => 'old', { ttl: '10s' }),
    cache.getOrLoad('short', () => 'old', { ttl: '3s' }),
    cache.getOrLoad('missing', () => undefined, { missTtl: '3s' }),
  ]);
  await scenario().keepClientsBusy(8000);
  expect(await cache.getOrLoad('short', () => 'new')).toBe('new');
  await pass(50);
  expect(await node.command('GET', 'p:short')).toBe('"new"');
  expect(await node.command('TTL', 'p:long')).toBe(2);
  expect(await cache.getOrLoad('missing', () => 'row', { missTtl: '3s' })).toBe('row');
});

it('lets get and update see a value that is not stored yet', async () => {
  const { cache } = await start();
  await cache.getOrLoad('a', () => 1);
  expect(await cache.get('a')).toBe(1);
  await cache.getOrLoad('b', () => 1);
  expect(await cache.update('b', (old) => Number(old) + 1)).toBe(2);
});

const writes: Record<string, (cache: NearCache<unknown>) => Promise<unknown>> = {
  set: (cache) => cache.set('k', 'new'),
  delete: (cache) => cache.delete('k'),
  clear: (cache) => cache.clear('k'),
  invalidateTags: (cache) => cache.invalidateTags('t'),
};

it.each(Object.keys(writes))('%s cancels a fill', async (name) => {
  const { cache } = await start({ tags: ['t'] });
  await cache.getOrLoad('k', () => 'old');
  await writes[name]!(cache);
  expect(await cache.getOrLoad('k', () => 'new')).toBe('new');
  await pass(50);
  expect(await cache.get('k')).toBe('new');
});

it('does not cache a missing row for callers without missTtl', async () => {
  const { cache } = await start();
  for (const [key, options] of Object.entries({ a: {}, b: { missTtl: 1000 } })) {
    await cache.getOrLoad(key, () => undefined, options);
    expect(await cache.getOrLoad(key, () => 'row')).toBe('row');
  }
});

it('returns no stale value after the new one', async () => {
  const { cache } = await start({ ttl: 100, staleFor: '1h' });
  await pass(200);
  expect(await cache.getOrLoad('first', () => 2, { timeout: 100 })).toBe(2);
  expect(await cache.getOrLoad('first', () => 3)).toBe(2);
  await pass(200);
  await cache.getOrLoad('first', () => undefined, { timeout: 100, missTtl: 1000 });
  expect(await cache.getOrLoad('first', () => undefined)).toBeUndefined();
});

it('stores what was loaded, whatever the caller then does to its bytes and tags', async () => {
  const node = await startNode();
  const cache = await cacheAt(node, { backgroundStore: true, codec: codecs.bytes });
  const tags = ['t'];
  (await cache.getOrLoad('k', () => Buffer.from('good'), { tags })).fill('x');
  tags.pop();
  await pass(50);
  expect(await node.command('GET', 'p:k')).toMatch(/^good.\{"t":/);
});

it('gives an update the tags that it was called with', async () => {
  const { node, cache } = await start();
  const tags = ['t'];
  const updated = cache.update('k', () => 'good', { tags });
  tags.pop();
  await updated;
  expect(await node.command('GET', 'p:k')).toMatch(/^"good".\{"t":/);
});

it('answers callers and reports the error while the cluster refuses fills for memory', async () => {
  const { node, cache } = await start();
  const errors: string[] = [];
  cache.on('error', ({ message }) => errors.push(message));
  await cache.getOrLoad('large', () => 'x'.repeat(100_000));
  await pass(50);
  await node.command('CONFIG', 'SET', 'maxmemory-policy', 'noeviction', 'maxmemory', 50_000);
  expect(await cache.getOrLoad('k', () => 'refused')).toBe('refused');
  await pass(50);
  expect(errors).toEqual([expect.stringContaining('OOM')]);
  expect(await cache.get('k')).toBeUndefined();

  await node.command('CONFIG', 'SET', 'maxmemory', 0);
  expect(await cache.getOrLoad('k', () => 'stored')).toBe('stored');
  await pass(50);
  expect(await node.command('GET', 'p:k')).toBe('"stored"');
});

it.each([
  [fillQueueLimits.fillsMax, 1],
  [4, fillQueueLimits.bytesMax / 4 - 2],
])('makes callers wait after %i fills of %i bytes', async (count, bytes) => {
  const { node, cache } = await start();
  let answers = 0;
  const loaded = pass(50).then(() => node.pause());
  const load = () => loaded.then(() => 'x'.repeat(bytes));
  const calls = Array.from({ length: count + 2 }, (_, at) =>
    cache.getOrLoad(`k${at}`, load).then(() => answers++),
  );
  await pass(150);
  expect(answers).toBe(count);
  node.resume();
  await Promise.all(calls);
  await cache.close();
  expect(await node.command('KEYS', 'p:k*')).toHaveLength(count + 2);
});

it.each(clientKinds)('close stores the fills, but waits only a second, with %s', async (kind) => {
  const node = await startNode();
  const client = await clientOf(kind, node);
  const [one, other] = [1, 2].map(() => nearCache(client, { backgroundStore: true }));
  await one!.getOrLoad('a', () => 1);
  await one!.close();
  expect(await node.command('EXISTS', 'a')).toBe(1);
  await other!.getOrLoad('b', () => 1);
  node.pause();
  const beganMs = now();
  await other!.close();
  expect(now() - beganMs).toBeCloseTo(1000, -2);
});
