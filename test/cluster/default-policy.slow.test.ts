/** What operators and plain clients see of the default eviction policy, `reloadable-tlru`. */
import { expect, it } from 'vitest';
import {
  pass,
  type ScenarioNode,
  startCluster,
  startNode,
  until,
} from '../harness/scenario/index.js';
import { moveSlots, rangeOfKey, startShards } from '../harness/scenario/shards.js';

const value = 'x'.repeat(1000);
const policyAt = async (node: ScenarioNode) =>
  ((await node.command('CONFIG', 'GET', 'maxmemory-policy')) as string[])[1];
const findingsAt = (node: ScenarioNode) => node.server.diagnosis.problems();
const checksAt = (node: ScenarioNode) => findingsAt(node).map(({ check }) => check);

async function write(node: ScenarioNode, prefix: string, count: number): Promise<void> {
  for (let nth = 0; nth < count; nth++) await node.command('SET', `${prefix}${nth}`, value);
}

/** Evicts every key that may be evicted, and returns the others. */
async function keysThatStay(node: ScenarioNode): Promise<string[]> {
  await node.command('CONFIG', 'SET', 'maxmemory', 1);
  await pass(100);
  return ((await node.command('KEYS', '*')) as string[]).sort();
}

it('warns before writes fail, and then each way out in the error works', async () => {
  const { leader } = await startCluster({ set: { maxkeys: '20' } });
  expect(await policyAt(leader)).toBe('reloadable-tlru');
  await write(leader, 'page:', 15);
  expect(checksAt(leader)).toEqual([]);
  await write(leader, 'page:', 16);
  expect(findingsAt(leader)).toMatchObject([
    {
      check: 'unevictable-keys',
      cause: expect.stringContaining('80% of maxkeys'),
      remedy: expect.stringContaining('evict-prefixes'),
    },
  ]);
  const advice = /^OOM .*evict-prefixes.*maxmemory-policy allkeys-tlru/;
  await expect(write(leader, 'page:', 21)).rejects.toThrow(advice);
  await expect(leader.command('EVAL', '#!lua\nreturn 1', 0)).rejects.toThrow(advice);
  expect(checksAt(leader)).toEqual(['memory-full', 'refused-writes']);

  await leader.command('CONFIG', 'SET', 'evict-prefixes', 'page:');
  await write(leader, 'page:', 40);
  await expect(write(leader, 'other:', 21)).rejects.toThrow(advice);
  await leader.command('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-tlru');
  await write(leader, 'other:', 40);
  expect(checksAt(leader)).toEqual(['refused-writes']);
});

it.each(['noeviction', 'volatile-tlru'])(
  "%s keeps Redis's error, and also warns",
  async (policy) => {
    const node = await startNode({ maxmemory: '10kb', 'maxmemory-policy': policy });
    await write(node, 'k', 9);
    expect(checksAt(node)).toEqual(['unevictable-keys']);
    await expect(write(node, 'k', 20)).rejects.toThrow(/used memory > 'maxmemory'\.$/);
  },
);

it('the finding says so if protected keys fill the cache', async () => {
  const node = await startNode({
    maxmemory: '10kb',
    'maxmemory-policy': 'allkeys-tlru',
    'keep-prefixes': 'sess:',
  });
  await expect(write(node, 'sess:', 20)).rejects.toThrow('OOM');
  const found = findingsAt(node).find(({ check }) => check === 'unevictable-keys');
  expect(found?.cause).toMatch(/of maxmemory.* Most are protected/);
  expect(found?.remedy).toContain('keep-prefixes');
});

it('a worker can still finish jobs with a script once the cache is full', async () => {
  const node = await startNode({ maxkeys: '10' });
  await expect(write(node, 'job:', 20)).rejects.toThrow('OOM');
  const finish = "redis.call('DEL', 'lock'); return redis.call('SET', 'result', ARGV[1])";
  expect(await node.command('EVAL', finish, 0, value)).toBe('OK');
});

it('lists the largest prefixes that stay in all databases, if the user may read them', async () => {
  const node = await startNode({ maxmemory: '1mb', 'evict-prefixes': 'page:' });
  await write(node, 'page:', 9);
  await write(node, 'sess:', 2);
  await node.command('SET', 'row:1', value, 'RELOADABLE');
  await node.command(
    'MSET',
    'plain',
    value,
    ...Array.from({ length: 300 }, (_, at) => [`${at}:a`, '', `${at}:b`, '']).flat(),
  );
  await node.command('MOVE', 'sess:0', 3);
  await node.command('SET', 'large:1', value.repeat(3));
  await node.command('ACL', 'SETUSER', 'app', 'on', '>secret', '~sess:*', '+@read');
  const list = async (headers = {}) =>
    JSON.parse((await node.http('GET', '/v1/eviction/unevictable', { headers })).body.toString());
  const { prefixes } = await list();
  expect(prefixes).toHaveLength(10);
  expect(prefixes.slice(0, 3)).toMatchObject([
    { prefix: 'large%3A', keys: 1 },
    { prefix: 'sess%3A', keys: 2, bytes: 2 * (6 + 1000 + 56) },
    { prefix: '', keys: 1 },
  ]);
  expect(await list({ authorization: `Basic ${btoa('app:secret')}` })).toEqual({
    prefixes: [prefixes[1]],
  });
});

it('marks move with their slot, for small and large values', async () => {
  const [a, b] = await startShards(2, { nodes: 1, isSpread: true });
  for (const [size, bytes] of Object.entries({ small: 10, large: 3_000_000 })) {
    await a.leader.command('SET', `{b}${size}-row`, 'x'.repeat(bytes), 'RELOADABLE');
    await a.leader.command('SET', `{b}${size}-session`, 'x'.repeat(bytes));
  }
  await moveSlots(a, b, rangeOfKey('b'));
  expect(await b.leader.command('DBSIZE')).toBe(4);
  expect(await keysThatStay(b.leader)).toEqual(['{b}large-session', '{b}small-session']);
});

it.each([
  ['maxmemory-policy', 'noeviction'],
  ['evict-prefixes', 'sess:'],
])('a slot does not move to a shard with %s %s', async (name, other) => {
  const [a, b] = await startShards(2, { nodes: 1, isSpread: true });
  await b.leader.command('CONFIG', 'SET', name, other);
  await expect(moveSlots(a, b, rangeOfKey('b'))).rejects.toThrow(`and '${other}' in the target`);
});

it('a link copies the marks, and their removal', async () => {
  const [home, copy] = [await startNode(), await startNode()];
  await home.command('SET', 'k:early', 'v', 'RELOADABLE');
  const servers = `127.0.0.1:${home.port}`;
  await copy.command('TGCACHE', 'LINK', 'ADD', 'eu', servers, 'PREFIX', 'k:', 'AS', 'us');
  for (const key of ['k:row', 'k:retained', 'k:written'])
    await home.command('SET', key, 'v', 'RELOADABLE');
  await until(() => copy.machine.keyspace.size === 4);
  await home.command('SET', 'k:retained', 'v', 'NX', 'RETAIN');
  await home.command('SET', 'k:written', 'v');
  await home.command('SET', 'k:session', 'v');
  await until(() => copy.machine.keyspace.size === 5);
  expect(await keysThatStay(copy)).toEqual(['k:retained', 'k:session', 'k:written']);
});
