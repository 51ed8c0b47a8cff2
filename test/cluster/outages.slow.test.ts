/** TTLs after a restart of all nodes. test/harness/sim/outages.ts draws the order of events. */
import { expect, it } from 'vitest';
import { now, pass, startCluster, until } from '../harness/scenario/index.js';
import type { TestNode } from '../harness/scenario/test-node.js';
import { byTier } from '../harness/tiers/by-tier.js';

const hourMs = 3_600_000;
const set = { 'election-timeout-ms': '1000', 'heartbeat-interval-ms': '100' };

/** Writes a key, and returns a function that says by how many ms it ends too late at a node. */
async function writeKey(leader: TestNode) {
  await leader.command('SET', 'key', 'v', 'PX', 600_000);
  const endMs = now() + 600_000;
  return async (node: TestNode) => Number(await node.command('PTTL', 'key')) - (endMs - now());
}

/** All nodes are down for 30 seconds. Their wall clocks are then wrong by these times. */
async function outage(...offsetsMs: number[]) {
  const cluster = await startCluster({ nodes: offsetsMs.length, set });
  const { nodes } = cluster;
  await cluster.leader.command('SET', 'session', 'v', 'EX', 10);
  const lateMsAt = await writeKey(cluster.leader);
  for (const node of nodes) node.crash();
  await pass(30_000);
  for (const [at, node] of nodes.entries()) node.sim.wallOffsetMs = offsetsMs[at]!;
  const hasLeader = () => nodes.some(({ sim }) => sim.core?.readyToServe);
  const expectLate = async (ms: number) => {
    await until(hasLeader);
    await pass(500);
    expect(await nodes[0]!.command('GET', 'session')).toBeNull();
    expect(await lateMsAt(nodes[0]!)).toBeCloseTo(ms, -2);
  };
  const start = (...some: number[]) => Promise.all(some.map((at) => nodes[at]!.start()));
  return { nodes, links: cluster.links, hasLeader, expectLate, start };
}

it.each(
  byTier({ quick: 1 }, [
    [[0, 3000, -3000]],
    [[hourMs, 0, 0]],
    [[-hourMs, 0, 0]],
    [[-hourMs, 0]],
    [[hourMs, hourMs, -hourMs, 0, -hourMs]],
  ]),
)('the outage counts with wall clocks that are off by %j ms', async (offsetsMs) => {
  const { start, expectLate } = await outage(...offsetsMs);
  await start(...offsetsMs.keys());
  await expectLate(0);
});

it('two clocks that agree do not wait for the third', async () => {
  const { start, hasLeader, expectLate } = await outage(0, 0, hourMs);
  await start(0, 1);
  await pass(1000);
  expect(hasLeader()).toBe(true);
  await expectLate(0);
});

it.each(byTier({ quick: 1 }, [hourMs, -25_000]))(
  'two clocks that differ by %i ms wait for the third',
  async (ms) => {
    const { start, hasLeader, expectLate } = await outage(0, ms, 0);
    await start(0);
    await pass(20_000);
    await start(1);
    await pass(9800);
    expect(hasLeader()).toBe(false);
    await start(2);
    await expectLate(0);
  },
);

it.each(
  byTier({ quick: 1 }, [
    ['ahead', hourMs, 0],
    ['behind', -15_000, 15_000],
    ['before the last entry', -hourMs, 0],
  ]),
)('without the third, no key ends early by a clock that is %s', async (_, offsetMs, lateMs) => {
  const { nodes, start, hasLeader, expectLate } = await outage(0, offsetMs, 0);
  await start(0, 1);
  await pass(13_000);
  expect(hasLeader()).toBe(true);
  await expectLate(lateMs);
  const logs = JSON.stringify(nodes.map(({ log }) => log));
  expect(logs).toContain('delaying the election because the nodes');
  expect(logs).toContain('tell how long the cluster was down');
});

it('a correction of the wall clock in the last entry is not taken for an outage', {
  tags: 'release',
}, async () => {
  const cluster = await startCluster({ set });
  const { nodes, leader } = cluster;
  const lateMsAt = await writeKey(leader);
  for (const node of nodes) node.sim.wallOffsetMs = hourMs;
  await pass(15_000);
  await until(() => leader.machine.keyspace.wallAheadMs !== 0);
  for (const node of nodes) node.crash();
  await Promise.all(nodes.map((node) => node.start()));
  await cluster.ready();
  expect(await lateMsAt(cluster.leader)).toBeCloseTo(0, -2);
});

it.each(byTier({ quick: 1 }, [hourMs, -hourMs]))(
  'requirement 32: a restarted leader continues the time of the others, its clock off by %i ms',
  async (offsetMs) => {
    const cluster = await startCluster({ set });
    const { leader } = cluster;
    const [lagging, lost] = [cluster.followers[0]!, cluster.followers[1]!];
    cluster.isolate(lagging);
    const lateMsAt = await writeKey(leader);
    leader.crash();
    lost.crash();
    await pass(30_000);
    cluster.heal();
    leader.sim.wallOffsetMs = offsetMs;
    await leader.start();
    await pass(3000);
    expect(leader.group.isLeader).toBe(true);
    expect(await lateMsAt(leader)).toBeCloseTo(0, -2);
  },
);

it.each(byTier({ quick: 1 }, [hourMs, -hourMs]))(
  'a leader that stalls before its first timestamp ignores its clock that is off by %i ms',
  async (offsetMs) => {
    const { nodes, links, start, expectLate } = await outage(0, 0, 0);
    [links.delayMinMs, links.delayMaxMs] = [10, 11];
    await start(0, 1, 2);
    const elected = () => nodes.find(({ sim }) => sim.core?.role === 'leader');
    await until(() => elected() !== undefined);
    const leader = elected()!;
    leader.sim.wallOffsetMs = offsetMs;
    // The answers that commit its first entry are on their way.
    await pass(18);
    expect(leader.parts.consensus.hasTime).toBe(false);
    for (const node of nodes) node.pause();
    await pass(20_000);
    leader.resume();
    await pass(20);
    expect(leader.parts.consensus.hasTime).toBe(true);
    for (const node of nodes) if (node !== leader) node.resume();
    await expectLate(0);
  },
);

it('nodes learn the time over links that always take more than half a timeout', {
  tags: 'release',
}, async () => {
  const cluster = await startCluster({ set });
  const lateMsAt = await writeKey(cluster.leader);
  [cluster.links.delayMinMs, cluster.links.delayMaxMs] = [280, 281];
  for (const node of cluster.followers) {
    node.crash();
    await node.start();
    await pass(5000);
  }
  (await cluster.ready()).crash();
  const lostMs = now();
  const leader = await cluster.ready();
  expect(now() - lostMs).toBeLessThan(10_000);
  expect(JSON.stringify(leader.log)).not.toContain('delaying the election');
  expect(await lateMsAt(leader)).toBeCloseTo(0, -3);
});
