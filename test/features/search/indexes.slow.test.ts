/** Indexes in a cluster: levels, waiting, expiry and memory. */
import { expect, it, vi } from 'vitest';
import { search } from '../../../src/features/search/feature.js';
import {
  pass,
  type ScenarioNode,
  startCluster,
  startNode,
  until,
} from '../../harness/scenario/index.js';
import { ask, logIn } from '../../harness/scenario/users.js';
import { setLimits } from '../../harness/set-limits.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { slowDown, times, useLimits } from './searches.js';

const create = 'FT.CREATE i PREFIX 1 k: SCHEMA t TEXT'.split(' ');
const count = (node: ScenarioNode, ...more: (string | number)[]) =>
  node.command('FT.SEARCH', 'i', 'word', 'LIMIT', 0, 0, ...more);

async function fill(node: ScenarioNode, keys: number, from = 0): Promise<void> {
  const text = (key: number) => `word ${times(10, (nth) => `w${key}x${nth}`).join(' ')}`;
  const client = await node.connect();
  await client.pipeline(times(keys, (n) => ['HSET', `k:${from + n}`, 't', text(from + n)]));
  client.close();
}

it('one of several clients creates an index, and an isolated node does not answer', async () => {
  const cluster = await startCluster();
  const outcomes = await Promise.all(
    cluster.nodes.map((node) => node.command(...create).catch(String)),
  );
  expect(outcomes.sort()).toEqual([...times(2, () => 'Error: Index already exists'), 'OK']);
  for (const node of [cluster.node('n2'), cluster.leader]) {
    cluster.isolate(node);
    await expect(count(node)).rejects.toThrow(/^(TRYAGAIN|CLUSTERDOWN)/);
  }
});

it('a drop that is delayed leaves a newer index of the same name alone', async () => {
  const node = await startNode();
  await node.command(...create);
  const { group } = node.server;
  const write = vi.spyOn(group, 'write').mockReturnValueOnce('overloaded');
  const delayed = node.command('FT.DROPINDEX', 'i').catch(String);
  while (write.mock.calls.length === 0) await pass(1);
  await ask(await node.pipe(), 'FT.DROPINDEX i', 'FT.CREATE i SCHEMA other TAG');
  expect(await delayed).toBe('Error: Unknown Index name');
  expect(await node.command('FT._LIST')).toEqual(['i']);
});

it('DD deletes the keys of the index, and a node without one listens to no write', async () => {
  const node = await startNode();
  const heard = vi.spyOn(node.use(search).indexes, 'recordChanged');
  await fill(node, 1100);
  await node.command('SET', 'k:string', 1);
  await node.command(...create);
  await node.command('FT.DROPINDEX', 'i', 'DD');
  expect(await node.command('KEYS', '*')).toEqual(['k:string']);
  expect(heard).toHaveBeenCalledTimes(1100);
  await fill(node, 1);
  expect(heard).toHaveBeenCalledTimes(1100);
});

it('a search waits for a slow index, and gets an error in place of a part', async () => {
  const node = await startNode();
  useLimits({ searchStepsPerMs: 0.1 });
  slowDown(node);
  await fill(node, 300);
  await node.command(...create);
  await expect(count(node, 'TIMEOUT', 50)).rejects.toThrow('LOADING the index is being built');
  expect(await count(node)).toEqual([300]);
  await fill(node, 400);
  await expect(count(node, 'TIMEOUT', 50)).rejects.toThrow('TRYAGAIN the search did not catch up');
  expect(String(await node.command('FT.INFO', 'i'))).toContain('num_docs,400');

  await fill(node, 400);
  const waiting = ask(await logIn(node, 'ann', '+@all', '~k:*'), 'FT.SEARCH i word');
  await pass(20);
  await node.command('ACL', 'SETUSER', 'ann', 'resetkeys');
  expect(await waiting).toEqual([expect.stringContaining('NOPERM')]);

  await fill(node, 400);
  const dropped = count(node).catch(String);
  await pass(20);
  await node.command('FLUSHDB');
  expect(await dropped).toContain('i: no such index');
});

it('bounds the searches that wait at a node, and leaves each index a share', async () => {
  const node = await startNode();
  useLimits({ searchStepsPerMs: 0.1, searchWaitingBytesMax: 30_000 });
  slowDown(node);
  await fill(node, 300);
  const names = ['a', 'b', 'c', 'd'];
  for (const name of names) await node.command('FT.CREATE', name, ...create.slice(2));
  const find = async (name: string, padding = '') => {
    const query = ['FT.SEARCH', name, `word${padding}`, 'LIMIT', 0, 0];
    return String(await node.command(...query).catch(String));
  };
  const refused = 'Error: TRYAGAIN too many searches wait at this node';
  expect(await Promise.all(names.map((name) => find(name)))).toEqual([
    ...times(3, () => '300'),
    refused,
  ]);
  expect(await find('d', ' '.repeat(25_000))).toBe(refused);
  expect(await find('d', ' '.repeat(20_000))).toBe('300');

  setLimits({ searchWaitingShares: 3 });
  await fill(node, 300);
  const found = await Promise.all([...'aaaabb'].map((name) => find(name)));
  expect(found).toEqual(['300', '300', '300', refused, '300', refused]);
});

it('ends the largest search if those of all indexes have copied too much', async () => {
  const node = await startNode();
  useLimits({ searchStepsPerMs: 1, searchCopiedBytesMax: 1_500_000 });
  slowDown(node);
  for (let key = 0; key < 10; key++) await node.command('HSET', `k:${key}`, 'v', 'x'.repeat(1e5));
  for (const name of ['a', 'b']) await node.command('FT.CREATE', name, ...create.slice(2));
  const find = async (name: string) => {
    const found = node.command('FT.SEARCH', name, '*');
    return found.then((reply) => String((reply as unknown[]).length), String);
  };
  expect((await Promise.all([find('a'), find('b')])).sort()).toEqual([
    '21',
    'Error: TRYAGAIN too many large searches run at this node',
  ]);
  expect([await find('a'), await find('b')]).toEqual(['21', '21']);
});

it.each([
  ['keys', (key: string, atMs: number) => ['PEXPIREAT', key, atMs]],
  ['fields', (key: string, atMs: number) => ['HPEXPIREAT', key, atMs, 'FIELDS', 1, 't']],
])('finds no %s that have expired and are not removed yet', async (_, expire) => {
  const node = await startNode();
  useLimits({ expirePerEntryMax: 1 });
  await node.command(...create);
  await fill(node, 300);
  const atMs = Math.round(node.wallMs) + 500;
  await (await node.connect()).pipeline(times(300, (n) => expire(`k:${n}`, atMs)));
  expect(await count(node)).toEqual([300]);
  await until(() => node.machine.keyspace.size < 300);
  expect(await count(node)).toEqual([0]);
  expect(node.machine.keyspace.size).toBeGreaterThan(0);
});

it('a long text takes many turns, and a longer one is a failure', { tags: 'release' }, async () => {
  const node = await startNode();
  useLimits({ searchStepsPerMs: 0.1 });
  slowDown(node);
  await node.command(...create);
  await node.command('HSET', 'k:1', 't', `${times(100_000, String).join(' ')} word`);
  await pass(50);
  const { index } = node.use(search).indexes.find('i')!;
  expect(index.rows.postings.size).toBeLessThan(50_000);
  setLimits({ searchStepsPerMs: 100 });
  await node.command('HSET', 'k:2', 't', 'word '.repeat(300_000));
  expect(await count(node)).toEqual([1]);
  expect(index.failures).toBe(1);
});

it('keys and indexes share maxmemory at each node, and deletes free both', {
  tags: 'release',
}, async () => {
  const limit = 4 * 2 ** 20;
  const cluster = await startCluster({
    set: { maxmemory: String(limit), 'maxmemory-policy': 'allkeys-tlru' },
  });
  const { leader } = cluster;
  const share = async () =>
    Number((await cluster.node('n2').info('memory')).get('used_memory')) / limit;
  await leader.command(...create);
  for (let from = 0; from < 8000; from += 100) {
    await fill(leader, 100, from);
    expect(await share()).toBeLessThan(1.1);
  }
  expect(await share()).toBeGreaterThan(0.9);
  expect(await count(leader)).toEqual([await leader.command('DBSIZE')]);
  expect(leader.parts.memory.maxmemory).toBe(limit);
  await cluster.equalDigest();
  await leader.command('DEL', ...times(8000, (n) => `k:${n}`));
  await pass(1000);
  expect(await share()).toBeLessThan(0.1);
  await leader.command('FT.DROPINDEX', 'i');
  await until(() => leader.machine.keyspace.maxmemory === limit);
});

it.each([
  ['maxmemory', '0'],
  ['maxmemory-policy', 'allkeys-lru'],
])('an index that does not fit waits, until %s becomes %s', async (setting, value) => {
  const limit = 2 ** 20;
  useLimits({ searchExcessBytesMin: 0, searchStepsPerMs: 32 });
  const node = await startNode({
    maxmemory: String(limit),
    'maxmemory-policy': 'noeviction',
  });
  await fill(node, 2000);
  await node.command(...create);
  await expect(count(node)).rejects.toThrow('OOM the index does not fit');
  expect(Number((await node.info('memory')).get('used_memory'))).toBeLessThan(1.25 * limit);
  await node.command('CONFIG', 'SET', setting, value);
  await pass(5000);
  expect(await count(node)).toEqual([await node.command('DBSIZE')]);
});

it.each(byTier({ quick: 1 }, ['log', 'snapshot']))(
  'FT.INFO counts a part only in the first build (%s)',
  async (from) => {
    const node = await startNode();
    const info = () => node.command('FT.INFO', 'i').then(String, String);
    const listed = async () => JSON.parse(String((await node.http('GET', '/v1/indexes')).body));
    await fill(node, 400);
    useLimits({ searchStepsPerMs: 0.01, searchTimeoutMs: 150 });
    slowDown(node);
    await node.command(...create);
    expect(await info()).toMatch(/num_docs,[12]?\d?\d,.*indexing,1/);
    await pass(10_000);
    await fill(node, 400, 400);
    expect(await info()).toMatch(/TRYAGAIN/);
    if (from === 'snapshot') await node.command('SAVE');
    node.crash();
    await node.start();
    slowDown(node);
    await until(() => node.sim.core?.readyToServe === true && !node.parts.state.loading);
    expect(await info()).toMatch(/TRYAGAIN|LOADING/);
    expect((await listed()).indexes[0].keys).toBeLessThan(800);
    setLimits({ searchTimeoutMs: 30_000 });
    expect(await info()).toContain('num_docs,800');
  },
);
