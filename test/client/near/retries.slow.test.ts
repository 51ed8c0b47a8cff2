/** What a cache does with invalidations that have failed. */
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  connect,
  type NearCache,
  nearCache,
  type TgcacheError,
} from '../../../src/client/index.js';
import { pendingMax } from '../../../src/client/near/pending-invalidations.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { now, pass, startNode, until } from '../../harness/scenario/index.js';
import { ownerOf, startShards } from '../../harness/scenario/shards.js';
import {
  cacheAt,
  clientKinds,
  clientOf,
  connectTo,
  outcomeOf,
  takeWarnings,
} from '../application.js';
import { refuseWrites } from '../connect/refusals.js';

beforeEach(hostApplications);

/** Returns a cache with two values, whose only node is down. */
async function inOutage(retryInvalidations: boolean) {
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

it.each([
  ['delete', false, 'UNCERTAIN'],
  ['invalidateTags', false, 'UNCERTAIN'],
  ['delete', true, 'UNCERTAIN'],
  ['invalidateTags', true, 'UNCERTAIN'],
  ['clear', true, 'UNCERTAIN'],
  ['set', true, 'TIMEOUT'],
  ['update', true, 'TIMEOUT'],
])('after a failed %s the old value is gone, with the option: %s', async (way, hasOption, code) => {
  const { node, cache } = await inOutage(hasOption);
  expect(await outcomeOf(ways[way]!(cache))).toBe(code);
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
  const { node, cache } = await inOutage(true);
  const keys = Array.from({ length: pendingMax.keys + more - 1 }, (_, nth) => `${nth}`);
  await outcomeOf(cache.delete('k', ...keys));
  expect(cache.stats.pendingInvalidations).toBe(more === 1 ? 1 : pendingMax.keys);
  await node.start();
  await until(() => cache.stats.pendingInvalidations === 0);
  expect(await node.command('MGET', 'p:k', 'p:other')).toEqual([null, more ? null : '"row"']);
});

it('close() reports what it could not send', async () => {
  const { cache } = await inOutage(false);
  await outcomeOf(cache.delete('k'));
  const onError = vi.fn();
  await cache.on('error', onError).close();
  expect(String(onError.mock.lastCall)).toContain('closed with failed invalidations');
});

it.each(['clear', 'set', 'update'])(
  'without the option, a failed %s deletes nothing',
  async (way) => {
    const { node, cache } = await inOutage(false);
    expect(await outcomeOf(ways[way]!(cache))).toBe('TIMEOUT');
    await node.start();
    await pass(2000);
    expect(await cache.get('k')).toBe('old');
  },
);

it('without the option, an overflow is reported once and clears nothing', async () => {
  const [{ node, cache }, warnings] = [await inOutage(false), takeWarnings()];
  const errors: unknown[] = [];
  cache.on('error', (error) => errors.push((error as TgcacheError).code));
  const keys = Array.from({ length: pendingMax.keys - 1 }, (_, nth) => `${nth}`);
  const outcomes = [];
  for (const some of [['k', ...keys], ['other'], ['more'], ['k']])
    outcomes.push(await outcomeOf(cache.delete(...some)));
  expect(outcomes).toEqual(['UNCERTAIN', 'TIMEOUT', 'TIMEOUT', 'UNCERTAIN']);
  expect(errors.filter((code) => code === 'QUEUE_FULL')).toHaveLength(1);
  expect(warnings).toEqual([expect.stringMatching(/'p:'.*not retried/)]);
  await node.start();
  await until(() => cache.stats.pendingInvalidations === 0);
  expect(await node.command('MGET', 'p:k', 'p:other')).toEqual([null, '"row"']);
});

const laterWrites: Record<string, (cache: NearCache<unknown>) => Promise<unknown>> = {
  set: (cache) => cache.set('k', 'new', { tags: ['t'] }),
  update: (cache) => cache.update('k', () => 'new', { tags: ['t'] }),
};

describe.each(['delete', 'invalidateTags'])('the retry of %s', (way) => {
  // The invalidation times out after 10 s, and the outage ends a little later.
  const cases = clientKinds.flatMap((kind) =>
    Object.keys(laterWrites).flatMap((write) =>
      [5000, 10_050, 10_500].map((afterMs) => [write, afterMs, kind] as const),
    ),
  );

  it.each(cases)(
    'keeps the value of a %s that began %i ms later: %s',
    async (write, afterMs, kind) => {
      const node = await startNode();
      await using cache = nearCache(await clientOf(kind, node), { prefix: 'p:' });
      for (const key of ['k', 'tagged']) await cache.set(key, 'old', { tags: ['t'] });
      node.crash();
      await pass(50);
      const invalidation = outcomeOf(ways[way]!(cache));
      await pass(afterMs);
      const written = laterWrites[write]!(cache);
      await pass(11_000 - afterMs);
      await node.start();
      await written;
      await pass(2000);
      expect([await invalidation, cache.stats.pendingInvalidations]).toEqual(['UNCERTAIN', 0]);
      expect(await cache.get('k')).toBe('new');
      expect(await cache.get('tagged')).toBe(way === 'delete' ? 'old' : undefined);
    },
  );

  it('still happens if the later write fails too', async () => {
    const { node, cache } = await inOutage(false);
    await outcomeOf(ways[way]!(cache));
    expect(await outcomeOf(laterWrites.set!(cache))).toBe('TIMEOUT');
    await node.start();
    await until(() => cache.stats.pendingInvalidations === 0);
    expect(await cache.get('k')).toBeUndefined();
  });
});

it("a delayed invalidation of a tag doesn't undo a later write", async () => {
  const node = await startNode();
  const cache = await cacheAt(node, { tags: ['t'] });
  await cache.set('k', 'old');
  const hold = node.group.hooks.holdWrites({
    mayHold: true,
    holds: ({ name }, args) => name === 'del' && args.text(1).endsWith('tag:t'),
  });
  const calls = Promise.all([cache.invalidateTags('t'), cache.set('k', 'new')]);
  await pass(3000);
  hold.release();
  await calls;
  expect(await cache.get('k')).toBe('new');
});

it("a busy tag's writes and invalidations don't form a chain", async () => {
  const node = await startNode();
  const cache = await cacheAt(node, { tags: ['t'] });
  const timeOf = async (count: number) => {
    const fromMs = now();
    const pair = (nth: number) => [cache.invalidateTags('t'), cache.set(`k${nth}`, nth)];
    await Promise.all(Array.from({ length: count }, (_, nth) => pair(nth)).flat());
    return now() - fromMs;
  };
  const oneMs = await timeOf(1);
  expect(await timeOf(100)).toBeLessThan(20 * oneMs);
  expect([await cache.get('k98'), await cache.get('k99')]).toEqual([undefined, 99]);
});

it("running deletions don't count toward the queue's limit", async () => {
  const { cache } = await inOutage(true);
  const keys = Array.from({ length: pendingMax.keys }, (_, nth) => `${nth}`);
  const failing = outcomeOf(cache.delete('k', 'other'));
  await pass(300);
  const running = outcomeOf(cache.delete(...keys));
  await failing;
  expect(cache.stats.pendingInvalidations).toBe(2);
  await running;
});

describe('while one shard is down', () => {
  async function start() {
    const shards = await startShards(2, { isSpread: true, nodes: 1 });
    const [healthy, lost] = shards;
    const cache = nearCache(await connectTo(healthy.leader, 3000), { prefix: 'p:', ttl: '1h' });
    onTestFinished(() => cache.close());
    const nameIn = (shard: typeof lost, start: string) =>
      [...'abcdefgh'].find((name) => ownerOf(shards, `p:${start}${name}`) === shard)!;
    const [key, lostKey] = [nameIn(healthy, ''), nameIn(lost, '')];
    const [tag, lostTag] = [nameIn(healthy, '\0tag:'), nameIn(lost, '\0tag:')];
    await cache.set(key, 'old', { tags: [tag] });
    const node = lost.leader;
    node.crash();
    await pass(50);
    return { cache, healthy, node, key, lostKey, tag, lostTag };
  }

  it.each(['delete', 'invalidateTags'])('only its part of %s is retried', async (way) => {
    const { cache, node, key, lostKey, tag, lostTag } = await start();
    const invalidation = outcomeOf(
      way === 'delete' ? cache.delete(key, lostKey) : cache.invalidateTags(tag, lostTag),
    );
    await cache.set(key, 'new', { tags: [tag] });
    expect([await invalidation, cache.stats.pendingInvalidations]).toEqual(['UNCERTAIN', 1]);
    await node.start();
    await until(() => cache.stats.pendingInvalidations === 0);
    expect(await cache.get(key)).toBe('new');
  });

  it("its retries don't delay those of a healthy shard", async () => {
    const { cache, healthy, tag, lostTag } = await start();
    const release = refuseWrites(healthy.leader, 'del');
    expect(await outcomeOf(cache.invalidateTags(tag, lostTag))).toBe('UNCERTAIN');
    expect(cache.stats.pendingInvalidations).toBe(2);
    release();
    await pass(1000);
    expect(cache.stats.pendingInvalidations).toBe(1);
  });
});

it("a write that was called first doesn't replace a failed deletion", async () => {
  const node = await startNode();
  const client = await connect({ servers: [node.url], commandsQueueMaxLength: 10 });
  onTestFinished(() => client.destroy());
  await using cache = nearCache(client, { prefix: 'p:' });
  await cache.set('k', 'first');
  await pass(100);
  const written = cache.set('k', 'old');
  // These fill the client's queue, so the deletion fails before the write has been answered.
  for (let count = 0; count < 10; count++) void outcomeOf(client.ping());
  expect([await outcomeOf(cache.delete('k')), await written]).toEqual(['UNCERTAIN', undefined]);
  await until(() => cache.stats.pendingInvalidations === 0);
  expect(await node.command('EXISTS', 'p:k')).toBe(0);
});

it("a key that turns out to be forbidden doesn't hold up the others", async () => {
  const { node, cache } = await inOutage(false);
  const errors: string[] = [];
  cache.on('error', ({ message }) => errors.push(message));
  await node.start();
  await node.command('ACL', 'SETUSER', 'default', 'resetkeys', '~p:*k', '~p:*other');
  node.crash();
  await pass(50);
  const forbidden = Array.from({ length: 120 }, (_, at) => `secret:${at}`);
  const calls = ['k', ...forbidden, 'other'].map((key) => outcomeOf(cache.delete(key)));
  expect(new Set(await Promise.all(calls))).toEqual(new Set(['UNCERTAIN']));
  await node.start();
  await until(() => cache.stats.pendingInvalidations === forbidden.length);
  expect(await node.command('EXISTS', 'p:k', 'p:other')).toBe(0);
  expect(errors).toContainEqual(expect.stringMatching(/^NOPERM/));
});

it('needs a prefix, and keeps no call that cannot succeed', async () => {
  const node = await startNode();
  const client = await connectTo(node);
  expect(() => nearCache(client, { retryInvalidations: true })).toThrow('needs a prefix');
  const cache = nearCache(client, { prefix: 'p:', retryInvalidations: true });
  await node.command('ACL', 'SETUSER', 'default', '-del');
  await expect(cache.delete('k')).rejects.toThrow('NOPERM');
  await expect(cache.invalidateTags(7 as never)).rejects.toThrow('must be a string');
  await expect(cache.delete(7 as never)).rejects.toThrow('must be a string');
  await client.close();
  expect(await outcomeOf(cache.delete('k'))).toBe('CLOSED');
  expect(cache.stats.pendingInvalidations).toBe(0);
  await cache.close();
});
