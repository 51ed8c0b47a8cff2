/**
 * One follower stores entries as fast as the others, but is far slower to apply them. Whatever then
 * happens to the leader, writes resume within the failover time plus one handover.
 */
import { describe, expect, it } from 'vitest';
import type { Cluster } from '../harness/scenario/cluster.js';
import { now, pass, startCluster, until } from '../harness/scenario/index.js';
import type { ScenarioNode } from '../harness/scenario/scenario-node.js';
import { stream } from '../harness/sim/profile.js';
import { byTier } from '../harness/tiers/by-tier.js';
import { backlogOf, timeUntilWrite, writeEntries } from '../node/health/backlogs.js';

const handOverMs = 300;
const faults = {
  stops: { failoverMs: 0, strike: (leader: ScenarioNode) => void leader.stop() },
  'is asked to hand over': {
    failoverMs: 0,
    strike: (leader: ScenarioNode) => void leader.sim.membership!.transferLeadership(null),
  },
  crashes: { failoverMs: 300, strike: (leader: ScenarioNode) => leader.crash() },
  'is cut off': {
    failoverMs: 2000,
    strike: (leader: ScenarioNode, cluster: Cluster) => cluster.isolate(leader),
  },
};

/**
 * If the slow node is needed for a majority, it can't answer during an entry. That can delay the
 * election and the first write, and the slow node may be elected and have to step aside.
 */
const slowEntriesMax = 3;

/** The real log store makes about this many calls to replace a file. */
const callsPerFile = 12;

const seeds = Array.from({ length: byTier({ quick: 4, usual: 25, full: 250 }) }, (_, at) => at + 1);
const cases = Object.entries(faults).flatMap(([name, fault]) =>
  seeds.map((seed) => ({ name, fault, seed })),
);

it.each(cases)('writes resume in time if the leader $name: seed $seed', async ({ fault, seed }) => {
  const random = stream(seed, 1);
  const size = seed % 4 === 0 ? 5 : 3;
  const cluster = await startCluster({ nodes: size, seed });
  const { leader, followers } = cluster;
  const slow = followers.splice(random(followers.length), 1)[0]!;
  const applyMs = [100, 250, 500, 700][random(4)]!;
  slow.sim.applyMs = applyMs;
  slow.disk.callsPerFile = callsPerFile;
  await writeEntries(leader, 200);
  if (seed % 3 === 0) {
    slow.crash();
    await slow.start();
    await until(() => slow.sim.core?.leader === leader.id);
  }
  await pass(random(1000));
  expect(backlogOf(slow) * applyMs).toBeGreaterThan(10_000);

  const { term } = leader.sim.core!;
  const fromMs = now();
  fault.strike(leader, cluster);
  const [ready] = followers as [ScenarioNode];
  await until(() => ready.sim.core!.term > term);
  await timeUntilWrite(ready);
  const allowedMs = fault.failoverMs + handOverMs + (size === 3 ? slowEntriesMax * applyMs : 0);
  expect(now() - fromMs).toBeLessThan(allowedMs);

  const settledTerm = ready.sim.core!.term;
  expect(cluster.leader).not.toBe(slow);
  for (let at = 0; at < 5; at++) expect(await ready.command('INCR', 'written')).toBe(201 + at);
  expect(ready.sim.core!.term).toBe(settledTerm);
});

describe('a slow follower stores a new term before it catches up', () => {
  const applyMs = 200;
  /** Each call is slow too, as in a process that has used up its CPU quota. */
  const callMs = 20;
  const allowedMs = 2 * callsPerFile * callMs + slowEntriesMax * applyMs;

  async function startWithBacklog() {
    const cluster = await startCluster({ nodes: 3 });
    const [slow, ready] = cluster.followers as [ScenarioNode, ScenarioNode];
    const old = cluster.leader;
    slow.sim.applyMs = applyMs;
    slow.disk.callsPerFile = callsPerFile;
    slow.disk.delayMinMs = callMs;
    await writeEntries(old, 200);
    return { old, slow, ready };
  }

  async function handOver(from: ScenarioNode, to: ScenarioNode) {
    void from.sim.membership!.transferLeadership(to.id);
    await until(() => to.sim.core!.readyToServe);
  }

  it('if the old leader commits that term in its place, and then exits', async () => {
    const { old, ready } = await startWithBacklog();
    await handOver(old, ready);
    old.crash();
    expect(await timeUntilWrite(ready)).toBeLessThan(allowedMs);
  });

  it('if it was down during the election', async () => {
    const { old, slow, ready } = await startWithBacklog();
    slow.crash();
    await handOver(old, ready);
    await slow.start();
    await until(() => slow.sim.core?.leader === ready.id);
    old.crash();
    expect(await timeUntilWrite(ready)).toBeLessThan(allowedMs);
  });

  it('even if its disk hung during an earlier election', async () => {
    const { old, slow, ready } = await startWithBacklog();
    slow.disk.hold();
    await handOver(old, ready);
    await pass(3000);
    slow.disk.release();
    await until(() => !slow.sim.core!.isStoringTerm);
    await pass(2 * applyMs);
    await handOver(ready, old);
    ready.crash();
    expect(await timeUntilWrite(old)).toBeLessThan(allowedMs);
  });

  it('but goes on applying while its disk hangs, however many terms pass', async () => {
    const { old, slow, ready } = await startWithBacklog();
    slow.disk.hold();
    await handOver(old, ready);
    await pass(3000);
    const { lastApplied } = slow.sim.core!;
    for (let round = 0; round < 4; round++) {
      await handOver(ready, old);
      await pass(5 * applyMs);
      await handOver(old, ready);
      await pass(5 * applyMs);
    }
    expect(slow.sim.core!.lastApplied - lastApplied).toBeGreaterThanOrEqual(20);
    slow.disk.release();
  });
});
