/** A follower that keeps up with its leader doesn't count as lagging just because it's far away. */
import { expect, it } from 'vitest';
import { type Cluster, pass, startCluster } from '../harness/scenario/index.js';

/** With five voters, a follower and its leader aren't a majority by themselves. */
async function startApart(roundTripMs: number): Promise<Cluster> {
  const cluster = await startCluster({ nodes: 5 });
  Object.assign(cluster.links, { delayMinMs: roundTripMs / 2, delayMaxMs: roundTripMs / 2 + 1 });
  await pass(5000);
  return cluster;
}

it('a forwarded write times out if the majority stops committing', async () => {
  const cluster = await startApart(420);
  const client = await cluster.node('n2').connect();
  await client.call('SET', 'k', 'old');
  for (const id of ['n3', 'n4', 'n5']) cluster.node(id).disk.hold();

  const reply = await Promise.race([client.reply('SET', 'k', 'new'), pass(5000)]);
  expect(String(reply)).toContain('UNCERTAIN');
});

it('a follower serves clients again after its hung disk has recovered', async () => {
  const cluster = await startApart(960);
  const follower = cluster.node('n2');
  const isReady = async () => (await follower.http('GET', '/readyz')).status === 200;
  await pass(5000);
  expect(await isReady()).toBe(true);

  follower.disk.hold();
  await cluster.leader.command('SET', 'k', 'v');
  await pass(10_000);
  expect(await isReady()).toBe(false);

  follower.disk.release();
  await pass(10_000);
  expect(await isReady()).toBe(true);
});
