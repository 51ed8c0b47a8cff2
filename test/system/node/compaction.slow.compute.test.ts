/** A whole cluster gives memory back by itself, while no client writes. */
import { expect, it } from 'vitest';
import { type Cluster, pass, startCluster, until } from '../../harness/scenario/index.js';

const MiB = 1024 * 1024;
const fill = "for i = 1, 2400 do redis.call('SETRANGE', 'k' .. i, 10000, i) end";
const deleteMost = "for i = 1, 2400 do if i % 20 > 0 then redis.call('DEL', 'k' .. i) end end";

async function fragment({ leader, nodes }: Cluster): Promise<void> {
  await leader.command('EVAL', fill, '0');
  for (const node of nodes) expect(await node.command('SAVE')).toBe('OK');
  await leader.command('EVAL', deleteMost, '0');
}

const allocated = ({ nodes }: Cluster) =>
  nodes.map((node) => node.machine.keyspace.stats.allocatedBytes);

it('an idle cluster shrinks its memory and its snapshots, and then rests', async () => {
  const cluster = await startCluster({ nodes: 3 });
  await fragment(cluster);
  expect(Math.min(...allocated(cluster))).toBeGreaterThan(24 * MiB);
  await until(() => Math.max(...allocated(cluster)) < 12 * MiB);
  const index = cluster.leader.machine.appliedIndex;
  await pass(61_000);
  expect(cluster.leader.machine.appliedIndex).toBe(index);

  const [follower] = cluster.followers;
  await follower!.crash();
  await follower!.start();
  await until(() => follower!.machine.keyspace.size > 0);
  // From the first snapshot it would begin with all keys.
  expect(follower!.machine.keyspace.size).toBe(120);
  expect(follower!.machine.keyspace.stats.compactionSteps).toBe(0);
  await cluster.equalDigest();
  expect(await follower!.command('GETRANGE', 'k2400', '10000', '-1')).toBe('2400');
});

it('a paused follower does not hold up compaction, and then reaches the same state', async () => {
  const cluster = await startCluster({ nodes: 3 });
  await fragment(cluster);
  const [paused] = cluster.followers;
  paused!.pause();
  await until(() => allocated(cluster).filter((bytes) => bytes < 12 * MiB).length === 2);
  expect(paused!.machine.keyspace.stats.allocatedBytes).toBeGreaterThan(24 * MiB);
  paused!.resume();
  await until(() => Math.max(...allocated(cluster)) < 12 * MiB);
  await cluster.equalDigest();
});
