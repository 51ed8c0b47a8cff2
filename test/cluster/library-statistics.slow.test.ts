/** The library's bookkeeping keys must not distort the server's hit ratio or Busiest keys. */
import { beforeEach, expect, it } from 'vitest';
import { type NearCacheOptions, rateLimit } from '../../src/client/index.js';
import type { BusiestKeyPage } from '../../src/features/inspection/shapes/busiest-keys.js';
import { cacheAt, connectTo } from '../client/application.js';
import { Fleet } from '../client/source/fleet.js';
import { getJson } from '../features/http/requests.js';
import { hostApplications } from '../harness/scenario/applications.js';
import { pass, type ScenarioNode, startNode } from '../harness/scenario/index.js';
import { startShards } from '../harness/scenario/shards.js';

beforeEach(hostApplications);

async function countsAt(...nodes: ScenarioNode[]) {
  const counts = { hits: 0, misses: 0 };
  for (const node of nodes) {
    const info = String(await node.command('INFO', 'stats'));
    counts.hits += Number(/keyspace_hits:(\d+)/.exec(info)![1]);
    counts.misses += Number(/keyspace_misses:(\d+)/.exec(info)![1]);
  }
  return counts;
}

async function busiestAt(node: ScenarioNode) {
  const { keys } = await getJson<BusiestKeyPage>(node, '/v1/busiest-keys');
  return keys.map(({ key }) => decodeURIComponent(key));
}

const loads = 10;

/** The number is how often a load reads the application's key. Taking a lease reads it again. */
it.each<[string, NearCacheOptions<unknown>, object, number]>([
  ['the defaults', {}, {}, 1],
  ['no prefix', { prefix: '' }, {}, 1],
  ['tags', {}, { tags: ['a', 'b'] }, 1],
  ['missTtl', { missTtl: '1m' }, {}, 1],
  ['staleFor', { staleFor: '1m' }, {}, 1],
  ['one load per cluster', {}, { singleFlight: 'cluster' }, 2],
  ['backgroundStore', { backgroundStore: true }, {}, 1],
])('a cache with %s that never hits reports no hits', async (_, options, loadOptions, reads) => {
  const node = await startNode();
  const cache = await cacheAt(node, options);
  await cache.getOrLoad('first', () => 0, loadOptions);
  await node.command('CONFIG', 'RESETSTAT');
  for (let at = 0; at < loads; at++) await cache.getOrLoad(`k${at}`, () => at, loadOptions);
  await pass(5000);
  expect(await countsAt(node)).toEqual({ hits: 0, misses: loads * reads });
  expect((await busiestAt(node)).filter((key) => !/^(p:)?k\d$/.test(key))).toHaveLength(1);
});

it("a source's proofs are not counted", async () => {
  const node = await startNode();
  const fleet = new Fleet(node);
  const cache = await fleet.add();
  await fleet.read(cache, 'first');
  await node.command('CONFIG', 'RESETSTAT');
  await fleet.read(cache, 'k');
  await pass(5000);
  expect(await countsAt(node)).toEqual({ hits: 0, misses: 1 });
  expect((await busiestAt(node)).sort()).toEqual(['p:first', 'p:k']);
});

it('bookkeeping keys with the hash tags of shards are not counted', async () => {
  const leaders = (await startShards(2)).map(({ leader }) => leader);
  const cache = await cacheAt(leaders[0]!, { missTtl: '1m' });
  for (let at = 0; at < loads; at++) await cache.getOrLoad(`k{${at}`, () => at, { tags: ['a'] });
  expect((await countsAt(...leaders)).hits).toBe(0);
  for (const node of leaders) expect((await busiestAt(node)).join()).not.toContain('\0');
});

it("a rate limit appears in Busiest keys under the application's name only", async () => {
  const node = await startNode();
  const limiter = rateLimit(await connectTo(node), { prefix: 'r:', limit: 5, window: '1m' });
  await limiter.request('ann');
  expect(await busiestAt(node)).toEqual(['r:ann']);
});

it("other clients' keys are counted even if they contain a NUL", async () => {
  const node = await startNode();
  await node.command('MSET', 'a\0b', '1', 'a\0fills', '1');
  await node.command('CONFIG', 'RESETSTAT');
  await node.command('MGET', 'a\0b', 'a\0fills', 'a\0tag:x');
  await node.command('TOUCH', 'a\0b', 'a\0fill');
  expect(await countsAt(node)).toEqual({ hits: 3, misses: 2 });
  expect(await busiestAt(node)).toContain('a\0b');
});
