/** `retryInvalidations`: what a cache does with invalidations that have failed. */
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { type NearCache, nearCache } from '../../../src/client/index.js';
import { pendingMax } from '../../../src/client/near/pending-invalidations.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, startNode, until } from '../../harness/scenario/index.js';
import { connectTo, outcomeOf } from '../application.js';

beforeEach(hostApplications);

/** Returns a cache with two values, whose only node is down. */
async function inOutage(retryInvalidations = true) {
  const node = await startNode();
  const cache = nearCache(await connectTo(node, 500), { prefix: 'p:', retryInvalidations });
  onTestFinished(() => cache.close());
  await cache.getOrLoad('k', () => 'old', { tags: ['t'] });
  await cache.getOrLoad('other', () => 'row');
  node.crash();
  await pass(50);
  return { node, cache };
}

const ways: Record<string, (cache: NearCache<unknown>) => Promise<unknown>> = {
  delete: (cache) => cache.delete('k'),
  invalidateTags: (cache) => cache.invalidateTags('t'),
  clear: (cache) => cache.clear('k'),
  set: (cache) => cache.set('k', 'new'),
  update: (cache) => cache.update('k', () => 'new'),
};

it.each(Object.keys(ways))('after a failed %s the old value does not come back', async (way) => {
  const { node, cache } = await inOutage();
  expect(await outcomeOf(ways[way]!(cache))).toBe('TIMEOUT');
  await node.start();
  // Reads work again before writes do.
  await node.command('ACL', 'SETUSER', 'default', '-del');
  await pass(2000);
  const rest = new Map([['other', 'row']]);
  expect(await cache.getMany(['k', 'other'])).toEqual(rest);
  expect(cache.stats.pendingInvalidations).toBe(1);
  await node.command('ACL', 'SETUSER', 'default', '+del');
  await until(() => cache.stats.pendingInvalidations === 0);
  expect(await node.command('EXISTS', 'p:k', 'p:\0tag:t', 'p:other')).toBe(2);
  await cache.getOrLoad('k', () => 'new');
  expect(await cache.get('k')).toBe('new');
});

it.each([1, 0])('clears its prefix only beyond the bound: +%i', async (more) => {
  const { node, cache } = await inOutage();
  const keys = Array.from({ length: pendingMax.keys + more - 1 }, (_, nth) => `${nth}`);
  await outcomeOf(cache.delete('k', ...keys));
  expect(cache.stats.pendingInvalidations).toBe(more === 1 ? 1 : pendingMax.keys);
  await node.start();
  await until(() => cache.stats.pendingInvalidations === 0);
  expect(await node.command('MGET', 'p:k', 'p:other')).toEqual([null, more ? null : '"row"']);
});

it('close() reports what it could not send', async () => {
  const { cache } = await inOutage();
  await outcomeOf(cache.delete('k'));
  const onError = vi.fn();
  await cache.on('error', onError).close();
  expect(String(onError.mock.lastCall)).toContain('closed with failed invalidations');
});

it('keeps nothing without the option', async () => {
  const { cache } = await inOutage(false);
  expect([await outcomeOf(cache.delete('k')), cache.stats.pendingInvalidations]).toEqual([
    'TIMEOUT',
    0,
  ]);
});

it('needs a prefix, and keeps no call that cannot succeed', async () => {
  const node = await startNode();
  const client = await connectTo(node);
  expect(() => nearCache(client, { retryInvalidations: true })).toThrow('needs a prefix');
  const cache = nearCache(client, { prefix: 'p:', retryInvalidations: true });
  await node.command('ACL', 'SETUSER', 'default', '-del');
  await expect(cache.delete('k')).rejects.toThrow('NOPERM');
  await expect(cache.invalidateTags(7 as never)).rejects.toThrow('must be a string');
  expect(cache.stats.pendingInvalidations).toBe(0);
  await cache.close();
});
