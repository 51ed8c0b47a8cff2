/** When the leader hands over to a node in the zone that `leader-zone` specifies. */
import { expect, it } from 'vitest';
import { pass, startCluster } from '../../harness/scenario/index.js';

/** n1 leads, and n2 has just started in zone b. */
async function start(leaderZone: string) {
  const cluster = await startCluster({ set: { 'leader-zone': leaderZone, zone: 'a' } });
  const n2 = cluster.node('n2');
  n2.given = { ...n2.given, zone: 'b' };
  async function restart(): Promise<void> {
    n2.crash();
    await pass(500);
    await n2.start();
  }
  await restart();
  return { cluster, restart };
}

it('moves once a node there has been fit for ten seconds without a restart', async () => {
  const { cluster, restart } = await start('b');
  await pass(8000);
  await restart();
  await pass(9000);
  expect(cluster.leader.id).toBe('n1');
  await pass(3000);
  expect(cluster.leader.id).toBe('n2');
});

it.each(['', 'a', 'c'])('stays if leader-zone is %j', async (leaderZone) => {
  const { cluster } = await start(leaderZone);
  await pass(20_000);
  expect(cluster.leader.id).toBe('n1');
});
