/** Workers can take the jobs that fill a cluster, through any node. */
import { expect, it } from 'vitest';
import { pass, type ScenarioNode, startCluster, startNode } from '../harness/scenario/index.js';

/** Adds jobs until the cache refuses one, each to a key of its own as well as to the queue. */
async function fill(node: ScenarioNode, jobBytes: number): Promise<void> {
  const add = `redis.call('SETRANGE', 'job:' .. ARGV[1], ARGV[2], 'x')
    redis.call('LPUSH', 'wait', ARGV[1])`;
  const addUntilFull = async () => {
    for (let id = 0; ; id++) await node.command('EVAL', add, 0, id, jobBytes);
  };
  await expect(addUntilFull()).rejects.toThrow(/^OOM /);
}

it.each([
  ['the default policy', {}],
  ['protected jobs', { 'maxmemory-policy': 'allkeys-lru', 'keep-prefixes': 'job: wait active' }],
])('moves work on every node of a full cache with %s', async (_title, set) => {
  const cluster = await startCluster({ set: { maxmemory: '100kb', ...set } });
  await fill(cluster.leader, 2000);
  let id = 0;
  for (const node of cluster.nodes) {
    for (const move of [
      ['LMOVE', 'wait', 'active', 'RIGHT', 'LEFT'],
      ['RPOPLPUSH', 'wait', 'active'],
      ['BLMOVE', 'wait', 'active', 'RIGHT', 'LEFT', 0],
      ['BRPOPLPUSH', 'wait', 'active', 0],
    ]) {
      expect(await node.command(...move)).toBe(String(id++));
    }
    const client = await node.connect();
    const replies = await client.pipeline([['MULTI'], ['RPOPLPUSH', 'wait', 'active'], ['EXEC']]);
    expect(replies.at(-1)).toEqual([String(id++)]);
    await expect(node.command('LPUSH', 'wait', 'x'.repeat(3000))).rejects.toThrow(/^OOM /);
  }
  await cluster.equalDigest();
});

it('the moves of several elements work in a full cache', async () => {
  const cluster = await startCluster({ set: { maxmemory: '100kb' } });
  const node = cluster.node('n2');
  await node.command('ZADD', 'due', 1, 'a', 2, 'b', 3, 'c');
  await fill(cluster.leader, 2000);
  for (const [line, moved] of [
    ['LMOVEM wait active RIGHT RIGHT COUNT 2 OBO', '0,1'],
    ['BLMOVEM wait other RIGHT RIGHT 0 EXACTLY 2 OBO', '2,3'],
    ['ZMOVE due x MIN', 'a,1'],
    ['BZMOVE due y MIN 0', 'b,2'],
    ['ZMOVEMEMBER due z MEMBERS 1 c', 'c,3'],
  ] as const) {
    expect(String(await node.command(...line.split(' ')))).toBe(moved);
  }
  await expect(node.command('LPUSH', 'wait', 'x'.repeat(3000))).rejects.toThrow(/^OOM /);
});

it.each(['auto', '0'])(
  'with maxmemory %s, the small reserve makes space for a worker that adds data first',
  async (maxmemory) => {
    const node = await startNode({ 'memory-limit': '256mb', maxmemory });
    await fill(node, 200_000);
    const take = "redis.call('SET', 'lock', 1) return redis.call('RPOP', 'wait')";
    await expect(node.command('EVAL', take, 0)).rejects.toThrow(/^OOM /);
    expect(await node.command('RPOPLPUSH', 'wait', 'active')).toBe('0');
    await node.command('CONFIG', 'SET', 'memory-reserve', 'small');
    await pass(3000);
    expect(await node.command('EVAL', take, 0)).toBe('1');
  },
);
