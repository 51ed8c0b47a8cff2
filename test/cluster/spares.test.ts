/** A spare replaces a lost member while clients write, and the member returns as a spare. */
import { beforeAll, expect, it } from 'vitest';
import { type Cluster, startCluster, until, waitFor } from '../harness/scenario/index.js';
import { Writers } from './writers.js';

// The least time is five election timeouts.
const set = { 'election-timeout-ms': '400', 'heartbeat-interval-ms': '50', 'replace-after': '2' };

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({ set });
});

/** Waits until the leader reports this value in INFO raft. */
function reported(field: string, value: string): Promise<true> {
  return waitFor(`${field}:${value}`, async () => {
    const info = await cluster.leader.info('raft');
    return info.get(field) === value || null;
  });
}

it('a spare replaces a lost leader, which becomes a spare when it returns', async () => {
  const spare = cluster.place({ ...cluster.joining(), spare: 'yes' });
  await spare.start();
  await reported('spares', 'n4');
  const writers = new Writers(cluster, 4, 50);
  const lost = cluster.leader;
  const staying = cluster.nodes.filter((node) => node !== lost);
  lost.crash();
  await reported('voters', 'n2,n3,n4');
  await reported('replaced', lost.id);
  const logs = staying.flatMap(({ log }) => log.map(({ text }) => text)).join('\n');
  expect(logs).toMatch(
    new RegExp(`${lost.id} has been unreachable for \\d+ s: replacing it with the spare n4`),
  );

  // The returning node does not know the new member yet, and only the leader can take it back.
  await cluster.changeLeader(spare);
  await lost.start();
  await reported('spares', lost.id);
  await reported('replaced', '');
  await writers.stop();
  expect(await writers.missing()).toEqual([]);
  await cluster.equalDigest();
  expect((await lost.info('raft')).get('state')).toBe('learner');
});

it('a spare replaces a member whose disk stays hung', async () => {
  const stuck = cluster.node('n2');
  stuck.disk.hold();
  await cluster.leader.command('SET', 'a', 1);
  await until(() => !cluster.leader.sim.core!.configuration.voters.includes('n2'));
  expect(cluster.leader.log.map(({ text }) => text).join()).toContain('n2 has been stuck for');
});

it('a replaced member returns with an empty disk, although its spare now leads', async () => {
  cluster = await startCluster({ set });
  const spare = cluster.place({ ...cluster.joining(), spare: 'yes' });
  await spare.start();
  await reported('spares', 'n4');
  const lost = cluster.node('n3');
  lost.crash();
  await reported('replaced', 'n3');
  await cluster.changeLeader(spare);

  // Its only addresses are those of the initial members.
  lost.wipe();
  await lost.start();
  await reported('spares', 'n3');
  await cluster.equalDigest();
});
