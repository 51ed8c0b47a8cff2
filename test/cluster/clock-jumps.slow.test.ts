/** Wall clocks that jump while nodes run. */
import { expect, it } from 'vitest';
import { now, pass, startCluster } from '../harness/scenario/index.js';
import { byTier } from '../harness/tiers/by-tier.js';
import { Writers } from './writers.js';

const hourMs = 3_600_000;

it('absolute deadlines follow the wall clock, relative TTLs keep their length', async () => {
  const cluster = await startCluster();
  const { leader, nodes } = cluster;
  const startMs = now();
  /** Expects that the key ends this long after the start of the test. */
  const expectEnd = async (key: string, hours: number) => {
    const endMs = Number(await leader.command('PTTL', key)) + now() - startMs;
    expect(Math.abs(endMs - hours * hourMs), key).toBeLessThan(2000);
  };
  const end = Math.round(leader.wallMs / 1000) + 6 * 3600;
  await leader.command('SET', 'day', 'x', 'EXAT', end);
  await leader.command('SET', 'life', 'x', 'EX', 6 * 3600);
  // One clock alone is not believed.
  leader.sim.wallOffsetMs = 3 * hourMs;
  await pass(60_000);
  await expectEnd('day', 6);
  for (const node of nodes) node.sim.wallOffsetMs = 3 * hourMs;
  await pass(60_000);
  await expectEnd('day', 3);
  await expectEnd('life', 6);
  for (const node of nodes) node.sim.wallOffsetMs = 0;
  await pass(60_000);
  await expectEnd('day', 6);
  expect(await leader.command('EXPIRETIME', 'day')).toBe(end);
  await expectEnd('life', 6);
  await cluster.equalDigest();
});

it.each([
  ['a forward step', hourMs, hourMs, 5000],
  ['a forward step that was undone', hourMs, 0, 5000],
  ['a backward step that was undone', -hourMs, 0, 5000],
  ['a forward step that a reboot undid', hourMs, 0, 0],
  ['a backward step that a reboot undid', -hourMs, 0, 0],
])('a restart soon after %s shortens no TTL', async (_, stepMs, laterMs, upMs) => {
  const cluster = await startCluster();
  const setClocks = (offsetMs: number) => {
    for (const node of cluster.nodes) node.sim.wallOffsetMs = offsetMs;
  };
  setClocks(stepMs);
  await pass(1000);
  await cluster.leader.command('SET', 'session', 'ann', 'EX', 600);
  const endMs = now() + 600_000;
  setClocks(laterMs);
  await pass(upMs);
  for (const node of cluster.nodes) node.crash();
  await pass(30_000);
  await Promise.all(cluster.nodes.map((node) => node.start()));
  const leader = await cluster.ready();
  const lateMs = Number(await leader.command('PTTL', 'session')) + now() - endMs;
  expect(lateMs).toBeGreaterThan(-100);
  // The downtime can't be measured if the clocks were set back during it.
  expect(lateMs).toBeLessThan(stepMs > 0 && upMs === 0 ? 35_000 : 100);
});

it('a key expires on time if a follower that was paused after an idle period leads', async () => {
  const cluster = await startCluster();
  const [leader, follower] = [cluster.leader, cluster.node('n2')];
  await leader.command('SET', 'first', 'x');
  await pass(50_000);
  follower.pause();
  await leader.command('SET', 'lock', 'x', 'PX', 10_000);
  const setMs = now();
  await pass(800);
  follower.resume();
  // The old leader has no chance to answer another clock request.
  cluster.links.cut(follower.id, leader.id);
  await pass(20);
  expect(Math.abs(follower.group.clockMs - leader.group.clockMs)).toBeLessThan(50);
  cluster.heal();
  await cluster.changeLeader(follower);
  await pass(setMs + 10_150 - now());
  expect(await follower.command('GET', 'lock')).toBeNull();
});

it.each(byTier({ quick: 1 }, ['linearizable', 'lease']))(
  'requirement 60: no election, no effect on reads: %s',
  async (consistency) => {
    const cluster = await startCluster({ set: { 'read-consistency': consistency } });
    const { leader, nodes } = cluster;
    const term = (await leader.info('raft')).get('term');
    const startMs = now();
    await leader.command('SET', 'ttl', 'x', 'EX', 1000);
    const writers = new Writers(cluster, 4, 100);
    for (const skewMs of [hourMs, -hourMs, 0]) {
      for (const node of nodes) {
        node.sim.wallOffsetMs = node === leader ? skewMs : -skewMs;
        await writers.more(20);
        await leader.command('SET', 'read', `${node.id} ${skewMs}`);
        expect(await leader.command('GET', 'read')).toBe(`${node.id} ${skewMs}`);
      }
    }
    await writers.stop();
    for (const node of nodes) {
      const raft = await node.info('raft');
      expect([raft.get('leader_id'), raft.get('term')]).toEqual([leader.id, term]);
    }
    // The time of the log follows no jump.
    const leftMs = Number(await leader.command('PTTL', 'ttl'));
    expect(Math.abs(leftMs + now() - startMs - 1_000_000)).toBeLessThan(100);
    await cluster.equalDigest();
  },
);
