/** What hits and misses cost the cluster, and the other processes. */
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { CommandSender } from '../../../src/client/command-sender.js';
import { FeedReader } from '../../../src/client/feed-reader.js';
import { replica } from '../../../src/client/index.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { now, pass, startNode } from '../../harness/scenario/index.js';
import { cacheAt, connectTo } from '../application.js';

beforeEach(hostApplications);

/** Returns a function that lists the commands of all caches since its last call, reads first. */
function recordCommands() {
  const spies = (['read', 'write'] as const).map((name) => vi.spyOn(CommandSender.prototype, name));
  for (const spy of spies) onTestFinished(() => spy.mockRestore());
  return () =>
    spies
      .flatMap(({ mock }) => mock.calls.splice(0))
      .map(([command]) =>
        command
          .join(' ')
          .replace(/(IFUNCHANGED|GUARD \S+) \S+/g, '$1 *')
          .replace(/\0\{.*\}\0tags\0/, '+tags'),
      );
}

const plain = [
  'TGCACHE GET p:k p:\0fills',
  'SET p:k "row" PX 3600000 IFUNCHANGED * GUARD p:\0fills * WITHPOSITION',
];
/** The fill has spent up to 20 ms of its TTL in the queue. */
const queued = [
  plain[0],
  expect.stringMatching(
    /^SET p:k "row" PX 35999[89]\d IFUNCHANGED \* GUARD p:\0fills \* WITHPOSITION$/,
  ),
];
const tagged = [
  'TGCACHE GET p:k p:\0tag:t p:\0fills',
  'SET p:k "row"+tags PX 3600000 IFUNCHANGED * GUARD p:\0fills * GUARD p:\0tag:t * WITHPOSITION',
];

it.each([
  [{}, plain],
  [{ backgroundStore: true }, queued],
  [{ tags: ['t'] }, tagged],
])(
  'with %j a miss is a read and a write, a hit a read, and a near hit nothing',
  async (options, miss) => {
    const node = await startNode();
    const caches = [await cacheAt(node, options), await cacheAt(node, options)];
    for (const [at, cache] of caches.entries()) await cache.getOrLoad(`first${at}`, () => 1);
    await pass(50);
    const commands = recordCommands();
    for (const [at, expected] of [miss, miss.slice(0, 1), [], []].entries()) {
      expect(await caches[at % 2]!.getOrLoad('k', () => 'row')).toBe('row');
      await pass(300);
      expect(commands()).toEqual(expected);
    }
  },
);

it('fills and evictions wake no cache, but each reaches it', async () => {
  const node = await startNode({ maxkeys: '10', 'maxmemory-policy': 'allkeys-tlru' });
  const [loader, other] = [await cacheAt(node), await cacheAt(node)];
  await loader.getOrLoad('first', () => 1);
  const keys = Array.from({ length: 50 }, (_, at) => `schlüssel${at}`);
  await other.getMany(keys);
  await pass(50);
  const requests = vi.spyOn(FeedReader, 'command');
  onTestFinished(() => requests.mockRestore());
  const beganMs = now();
  for (const key of keys) await loader.getOrLoad(key, () => pass(15).then(() => 1));
  await pass(250);
  expect(requests.mock.calls.length).toBeLessThanOrEqual(2 * Math.ceil((now() - beganMs) / 200));
  expect(other.stats.invalidations).toBe(50);
  const stored = (await node.command('KEYS', 'p:s*')) as unknown[];
  expect(keys.filter((key) => loader.peek(key) === 1)).toHaveLength(stored.length);
});

it.each(['delete', 'clear'] as const)('%s of an evicted key arrives at once', async (way) => {
  const node = await startNode();
  const [cache, other] = [await cacheAt(node, { maxStaleness: '10s' }), await cacheAt(node)];
  await node.command('SET', 'p:k', '1');
  await cache.get('k');
  await node.command('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-tlru', 'maxkeys', 1);
  await node.command('SET', 'other', '1');
  await pass(200);
  expect([await node.command('EXISTS', 'p:k'), cache.peek('k')]).toEqual([0, 1]);
  await other[way]('k');
  await pass(5);
  expect(cache.peek('k')).toBeUndefined();
});

it.each([false, true])(
  'replicas and waiters get a fill at once; in the background: %s',
  async (backgroundStore) => {
    const node = await startNode();
    const options = { singleFlight: 'cluster', backgroundStore } as const;
    const [holder, waiter] = [await cacheAt(node, options), await cacheAt(node, options)];
    const copy = replica(await connectTo(node), { prefix: 'p:' });
    onTestFinished(() => copy.close());
    await copy.ready;
    void holder.getOrLoad('k', () => pass(100).then(now));
    await pass(30);
    const loadedAtMs = await waiter.getOrLoad('k', () => 0);
    expect(now() - loadedAtMs).toBeLessThan(5);
    await holder.getOrLoad('alone', () => pass(100).then(() => 1), {
      singleFlight: 'process',
      backgroundStore: false,
    });
    await pass(5);
    expect(copy.get('alone')).toBe(1);
  },
);

it('a cached miss wakes no cache', async () => {
  const cache = await cacheAt(await startNode(), { missTtl: '1m', maxStaleness: '10s' });
  await cache.getOrLoad('first', () => 1).then(() => pass(300));
  const { stalenessMs } = cache.stats;
  await cache.getOrLoad('k', () => undefined).then(() => pass(300));
  expect(cache.stats.stalenessMs).toBeGreaterThan(stalenessMs + 300);
});

it('a value that is set stays near although an earlier fill is reported after it', async () => {
  const node = await startNode();
  const caches = [await cacheAt(node), await cacheAt(node)];
  await caches[0]!.getOrLoad('first', () => 1).then(() => pass(50));
  for (const [at, cache] of caches.entries()) {
    for (const each of caches) await each.getOrLoad(`k${at}`, () => 1);
    await cache.set(`k${at}`, 2).then(() => pass(450));
    expect(cache.peek(`k${at}`)).toBe(2);
  }
});
