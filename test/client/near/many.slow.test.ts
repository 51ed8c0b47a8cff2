/** `getManyOrLoad`, and what is best seen with many keys: jitter and the statistics of loaders. */
import { getEventListeners } from 'node:events';
import { beforeEach, expect, it, vi } from 'vitest';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, startNode } from '../../harness/scenario/index.js';
import { ownerOf, startShards } from '../../harness/scenario/shards.js';
import { cacheAt, outcomeOf } from '../application.js';

beforeEach(hostApplications);

const rowsOf = (keys: string[]) =>
  new Map(keys.filter((key) => key !== 'none').map((key) => [key, `row ${key}`]));
const slowLoader = () =>
  vi.fn((keys: string[], _: AbortSignal) => pass(50).then(() => rowsOf(keys)));
const keysOf = ({ mock }: ReturnType<typeof slowLoader>) => mock.calls.map(([keys]) => keys);
const numbered = (count: number) => Array.from({ length: count }, (_, at) => `k${at}`);

it('calls the loader once, for the keys that are neither cached nor being loaded', async () => {
  const node = await startNode();
  const cache = await cacheAt(node, { missTtl: '1m' });
  await cache.set('near', 1);
  await node.command('SET', 'p:far', '2');
  void cache.getOrLoad('running', () => pass(100).then(() => 3));
  const load = slowLoader();
  const keys = ['b', 'near', 'none', 'far', 'running', 'a', 'b'];
  const expected = Object.entries({ b: 'row b', near: 1, far: 2, running: 3, a: 'row a' });
  for (const _ of [1, 2]) expect([...(await cache.getManyOrLoad(keys, load))]).toEqual(expected);
  expect(await cache.getManyOrLoad([], load)).toEqual(new Map());
  expect(keysOf(load)).toEqual([['b', 'none', 'a']]);
});

it('does not store a row that is deleted while the others are loaded', async () => {
  const node = await startNode();
  const cache = await cacheAt(node);
  await cache.getManyOrLoad(['a', 'b'], (keys) =>
    node.command('DEL', 'p:a').then(() => rowsOf(keys)),
  );
  expect(await cache.getMany(['a', 'b'])).toEqual(rowsOf(['b']));
});

it('loads each key once if the calls of two processes overlap', async () => {
  const node = await startNode();
  const options = { singleFlight: 'cluster' } as const;
  const [one, other] = [await cacheAt(node, options), await cacheAt(node, options)];
  const load = slowLoader();
  await Promise.all([
    one.getManyOrLoad(['a', 'b', 'c'], load),
    other.getManyOrLoad(['d', 'c', 'b'], load),
  ]);
  expect([load.mock.calls.length, keysOf(load).flat().sort()]).toEqual([2, ['a', 'b', 'c', 'd']]);
});

it.each([true, false])('aborts the loader unless another caller waits: %s', async (isShared) => {
  const cache = await cacheAt(await startNode());
  const [load, caller] = [slowLoader(), new AbortController()];
  const call = outcomeOf(cache.getManyOrLoad(numbered(600), load, { signal: caller.signal }));
  const other = isShared && cache.getOrLoad('k1', () => 'own');
  await pass(30);
  expect(getEventListeners(caller.signal, 'abort')).toHaveLength(1);
  caller.abort();
  expect([await call, await other]).toEqual(['AbortError', isShared && 'row k1']);
  expect(load.mock.calls.map(([keys, { aborted }]) => [keys.length, aborted])).toEqual([
    [600, !isShared],
  ]);
  expect(cache.stats.loadErrors).toBe(0);
});

it('refreshes stale keys together, and reports a failure once', async () => {
  const cache = await cacheAt(await startNode(), { ttl: 100, staleFor: '1h' });
  const onError = vi.fn();
  const rows = await cache.on('error', onError).getManyOrLoad(['a', 'b'], rowsOf);
  await pass(200);
  expect(await cache.getManyOrLoad(['a', 'b'], () => Promise.reject(new Error('down')))).toEqual(
    rows,
  );
  await pass(50);
  expect([onError.mock.calls.length, cache.stats.loads]).toEqual([1, 2]);
});

it('hardTimeout does not count the wait for a shard that hangs', async () => {
  const shards = await startShards(2, { nodes: 1, isSpread: true });
  const cache = await cacheAt(shards[0]!.leader, { hardTimeout: 200 });
  const keys = numbered(8);
  expect(new Set(keys.map((key) => ownerOf(shards, `p:${key}`))).size).toBe(2);
  shards[1]!.leader.pause();
  expect(await cache.getManyOrLoad(keys, slowLoader())).toEqual(rowsOf(keys));
  shards[1]!.leader.resume();
});

it('refuses results that would look like missing rows, and invalid arguments', async () => {
  const cache = await cacheAt(await startNode(), { missTtl: '1m' });
  for (const rows of [undefined, ['row'], { 1: 'row' }, new Map([[1, 'row']])]) {
    await expect(cache.getManyOrLoad(['1'], () => rows as never)).rejects.toThrow(/Map/);
  }
  await expect(cache.getManyOrLoad('ab' as never, rowsOf)).rejects.toThrow('must be an array');
  await expect(cache.getManyOrLoad([1] as never, rowsOf)).rejects.toThrow('must be a string');
  for (const jitter of [-0.1, 1, Number.NaN, '0.1' as never]) {
    await expect(cache.getManyOrLoad(['1'], rowsOf, { jitter })).rejects.toThrow('jitter must be');
  }
  expect(await cache.getManyOrLoad(['1'], rowsOf)).toEqual(rowsOf(['1']));
});

it('jitter shortens the TTL of each kind of write, and not staleFor', async () => {
  const node = await startNode();
  const cache = await cacheAt(node, {
    ttl: '1000s',
    missTtl: '1000s',
    staleFor: '1h',
    jitter: 0.2,
  });
  const keys = numbered(20);
  const ways: [(key: string) => Promise<unknown>, string, number][] = [
    [(key) => cache.getOrLoad(key, () => 1), 'p:', 3600],
    [(key) => cache.set(key, 1), 'p:', 3600],
    [(key) => cache.update(key, () => 1), 'p:', 3600],
    [(key) => cache.getOrLoad(key, () => null), 'p:', 0],
    [(key) => cache.getOrLoad(key, () => undefined), 'p:\0load:', 0],
  ];
  for (const [write, prefix, staleS] of ways) {
    await cache.delete(...keys);
    await Promise.all(keys.map(write));
    const ttls = await Promise.all(
      keys.map(async (key) => Number(await node.command('TTL', prefix + key)) - staleS),
    );
    expect(ttls.filter((ttl) => ttl < 800 || ttl > 1000)).toEqual([]);
    expect(new Set(ttls).size).toBeGreaterThan(5);
  }
});

it('counts the time of loaders, their errors and their time-outs', async () => {
  const cache = await cacheAt(await startNode(), { hardTimeout: 200 });
  const never = () => new Promise<never>(() => {});
  await cache.getManyOrLoad(['a', 'b'], slowLoader());
  await outcomeOf(
    cache.getOrLoad('c', () => pass(50).then(() => Promise.reject(new Error('down')))),
  );
  expect(await outcomeOf(cache.getOrLoad('d', never))).toBe('LOAD_TIMEOUT');
  expect(await outcomeOf(cache.getManyOrLoad(['e', 'f'], never))).toBe('LOAD_TIMEOUT');
  await pass(10);
  expect(cache.stats).toMatchObject({ loads: 4, loadErrors: 3, loadMs: expect.closeTo(500, -1) });
});
