/** A cluster whose clients use queues says when it evicts keys that may be jobs. */
import { expect, it } from 'vitest';
import type { Eviction } from '../../../src/features/inspection/shapes/eviction.js';
import { pass, type ScenarioNode, startCluster, startNode } from '../../harness/scenario/index.js';

const warningsOf = (node: ScenarioNode) =>
  node.log.filter(({ text }) => text.includes('jobs may be lost')).map(({ fields }) => fields);

let written = 0;
async function write(node: ScenarioNode, count: number, ...options: string[]): Promise<void> {
  for (let left = count; left > 0; left--) await node.command('SET', written++, 'v', ...options);
  await pass(1500);
}

async function shownBy(node: ScenarioNode): Promise<[metric: number, msAgo: number | null]> {
  const metrics = (await node.http('GET', '/metrics')).body.toString();
  const view: Eviction = JSON.parse((await node.http('GET', '/v1/eviction')).body.toString());
  const [, metric] = /^tgcache_evicted_keys_without_ttl_total (\d+)$/m.exec(metrics)!;
  return [Number(metric), view.evictedWithoutTtlMsAgo];
}

it('warns once at the leader, and all nodes show it, from the first wait on', async () => {
  const cluster = await startCluster({ set: { maxkeys: '3', 'maxmemory-policy': 'allkeys-tlru' } });
  const [leader, follower] = [cluster.leader, cluster.node('n2')];
  await write(leader, 5);
  expect(await shownBy(follower)).toEqual([0, null]);
  const worker = await follower.connect();
  const job = worker.call('BLPOP', 'jobs', 0);
  await pass(100);
  await write(leader, 1);
  await write(leader, 4);
  expect([warningsOf(leader), warningsOf(follower)]).toEqual([[{ keys: 1 }], []]);
  expect(await shownBy(follower)).toEqual([5, expect.any(Number)]);
  expect(await leader.command('INFO', 'stats')).toContain('evicted_keys_without_ttl:5\r\n');
  await leader.command('RPUSH', 'jobs', 'a');
  expect(await job).toEqual(['jobs', 'a']);
});

it('reports the keys since the last warning ten minutes after it', {
  tags: 'release',
}, async () => {
  const node = await startNode({ maxkeys: '1', 'maxmemory-policy': 'allkeys-tlru' });
  await node.command('BLPOP', 'jobs', '0.01');
  await write(node, 2);
  await write(node, 3);
  await pass(600_000);
  expect(warningsOf(node)).toEqual([{ keys: 1 }, { keys: 3 }]);
});

it('keeps a backlog and does not warn with the policy that the manual advises', {
  tags: 'release',
}, async () => {
  const node = await startNode({ maxkeys: '3', 'maxmemory-policy': 'volatile-tlru' });
  await node.command('BLPOP', 'jobs', '0.01');
  await node.command('RPUSH', 'backlog', 'a');
  await write(node, 10, 'EX', '600');
  expect(await node.command('LLEN', 'backlog')).toBe(1);
  expect([warningsOf(node), await shownBy(node)]).toEqual([[], [0, null]]);
});
