/** Nodes that have stored their log, but have yet to apply it. */
import { describe, expect, it } from 'vitest';
import { memberRows } from '../../../src/admin/client/member-rows.js';
import { now, pass, scenario, startCluster, until } from '../../harness/scenario/index.js';
import type { ScenarioNode } from '../../harness/scenario/scenario-node.js';
import { keepPausing } from '../../harness/sim/liveness/ailments.js';
import { backlogOf, timeUntilWrite, writeEntries } from './backlogs.js';

async function three(set: Record<string, string> = {}) {
  const cluster = await startCluster({ set });
  const [n1, n2, n3] = cluster.nodes as [ScenarioNode, ScenarioNode, ScenarioNode];
  return { cluster, n1, n2, n3 };
}

/** n2 would be the first choice by its ID, but needs about ten seconds to catch up. */
async function withSlowFollower(set: Record<string, string> = {}) {
  const nodes = await three(set);
  nodes.n2.sim.applyMs = 100;
  await writeEntries(nodes.n1, 130);
  return nodes;
}

const termOf = (node: ScenarioNode) => node.sim.core!.term;
const isReady = (node: ScenarioNode) => node.group.status.failedChecks.length === 0;

async function listed(leader: ScenarioNode, id: string) {
  const rows = memberRows(await leader.command('TGCACHE', 'MEMBER', 'LIST'));
  const { lag, readiness } = rows.find((row) => row.id === id)!;
  return { lag, readiness };
}

/** Returns the nodes that were unready at any time until the promise settled. */
async function unreadyDuring(nodes: readonly ScenarioNode[], work: Promise<unknown>) {
  const unready = new Set<string>();
  let isOver = false;
  const over = work.finally(() => {
    isOver = true;
  });
  await until(() => {
    for (const node of nodes) if (!isReady(node)) unready.add(node.id);
    return isOver;
  });
  await over;
  return [...unready];
}

describe('a follower with a backlog', () => {
  it.each(['stop', 'crash'] as const)('is not elected after a %s of the leader', async (end) => {
    const { n1, n3 } = await withSlowFollower();
    const term = termOf(n1);
    void n1[end]();
    await until(() => n3.group.isLeader);
    expect(termOf(n3)).toBe(term + 1);
  });

  it('is elected without delay if only it has the newest entry, and steps aside', async () => {
    const { cluster, n1, n2, n3 } = await withSlowFollower();
    cluster.cut(n1, n3);
    await n1.command('SET', 'last', 'kept');
    const term = termOf(n1);
    n1.crash();
    expect(await timeUntilWrite(n3)).toBeLessThan(1000);
    expect([cluster.leader.id, termOf(n3)]).toEqual(['n3', term + 2]);
    expect(await n3.command('GET', 'last')).toBe('kept');
    expect(backlogOf(n2)).toBeGreaterThan(50);
  });

  it("gives its own clients' writes a certain outcome although it steps aside", async () => {
    const { cluster, n1, n2, n3 } = await withSlowFollower();
    cluster.cut(n1, n3);
    await n1.command('SET', 'last', 'kept');
    n1.crash();
    await until(() => n2.sim.core!.leader === null);
    const reply = n2.command('INCR', 'count');
    await until(() => n3.group.isLeader);
    n2.sim.applyMs = 0;
    expect(await reply).toBe(1);
  });

  it('takes over from a leader that stops if no other node can', async () => {
    const { n1, n2, n3 } = await withSlowFollower();
    n3.crash();
    void n1.stop();
    await until(() => n2.group.isLeader);
    expect(backlogOf(n2)).toBeGreaterThan(50);
  });

  it('keeps a leadership that an operator gave it only if it soon catches up', async () => {
    const { cluster, n1, n2 } = await withSlowFollower();
    expect(await n1.command('TGCACHE', 'TRANSFER-LEADER', 'n2')).toContain('n2 leads');
    expect(await timeUntilWrite(n1)).toBeLessThan(1500);
    expect(cluster.leader).not.toBe(n2);

    await until(() => backlogOf(n2) < 9);
    expect(n2.parts.health.hasBacklog).toBe(true);
    await cluster.leader.command('TGCACHE', 'TRANSFER-LEADER', 'n2');
    await pass(5000);
    expect(cluster.leader).toBe(n2);
  });

  it('only becomes the leader for its zone once it has caught up', async () => {
    const { cluster, n1, n2 } = await three({ 'leader-zone': 'a' });
    await n2.stop();
    n2.given = { ...n2.given, zone: 'a' };
    await n2.start();
    n2.sim.applyMs = 100;
    const term = termOf(n1);
    await writeEntries(n1, 250);
    await until(() => backlogOf(n2) === 0);
    expect(termOf(n1)).toBe(term);
    await pass(15_000);
    expect(cluster.leader).toBe(n2);
  });

  it("is reported by every node's /v1/cluster, for the console's top line", async () => {
    const { n1, n2, n3 } = await withSlowFollower();
    const reported = () =>
      Promise.all(
        [n1, n3].map(async (node) => {
          const { members } = JSON.parse((await node.http('GET', '/v1/cluster')).body.toString());
          return members[1].readiness;
        }),
      );
    await pass(300);
    expect(await reported()).toEqual(['behind', 'behind']);
    n2.crash();
    await pass(100);
    expect(await reported()).toEqual([undefined, undefined]);
    await n2.start();
    await until(() => n2.group.nodes().every(({ connected }) => connected));
    await pass(150);
    expect(await reported()).toEqual(['loading', 'loading']);
  });

  it('is listed as behind and then as loading, although it has no lag', async () => {
    const { n1, n2 } = await withSlowFollower();
    await pass(300);
    expect(await listed(n1, 'n2')).toEqual({ lag: 0, readiness: 'behind' });
    for (const id of ['n1', 'n3']) expect((await listed(n1, id)).readiness).toBe('ready');
    n2.crash();
    await pass(100);
    expect((await listed(n1, 'n2')).readiness).toBeNull();
    await n2.start();
    await until(() => n1.group.nodes().every(({ connected }) => connected));
    await pass(150);
    expect(await listed(n1, 'n2')).toEqual({ lag: 0, readiness: 'loading' });
    await until(() => isReady(n2));
    await pass(50);
    expect(await listed(n1, 'n2')).toEqual({ lag: 0, readiness: 'ready' });
  });

  it('stores each entry within one slow entry, even if its disk takes a while', async () => {
    const { n1, n2, n3 } = await three();
    n2.sim.applyMs = 400;
    await writeEntries(n1, 100);
    n2.disk.delayMinMs = 20;
    n3.crash();
    for (let at = 0; at < 10; at++) expect(await timeUntilWrite(n1)).toBeLessThan(500);
  });

  it.each([{}, { 'replica-reads': 'local' }])(
    'may take over an election timeout per entry while the majority depends on it, with %j',
    async (set) => {
      const { cluster, n1, n2, n3 } = await three(set);
      n2.sim.applyMs = 2500;
      await writeEntries(n1, 100);
      await until(() => n2.parts.health.hasBacklog);
      n1.crash();
      await timeUntilWrite(n3);
      const term = termOf(n3);
      for (let at = 1; at <= 5; at++) expect(await n3.command('INCR', 'count')).toBe(at);
      expect(termOf(n3)).toBe(term);

      const fromMs = now();
      cluster.isolate(n3);
      await until(() => !n3.group.isLeader);
      expect(now() - fromMs).toBeLessThan(3100);
    },
  );

  it("requirement 15: doesn't keep a leader that is cut off from a ready majority", async () => {
    const { cluster, n1 } = await withSlowFollower();
    const fromMs = now();
    cluster.isolate(n1);
    await until(() => !n1.group.isLeader);
    expect(now() - fromMs).toBeLessThan(1100);
  });

  it("doesn't prolong a cut-off leader's local reads, even if it is needed", async () => {
    const { cluster, n1, n3 } = await withSlowFollower({ 'read-consistency': 'local' });
    n3.crash();
    await pass(200);
    const fromMs = now();
    cluster.isolate(n1);
    await until(() => !n1.group.isLeader);
    expect(now() - fromMs).toBeLessThan(1100);
  });

  it("doesn't help a node that was cut off from the leader to depose it", async () => {
    const { cluster, n1, n2, n3 } = await three();
    n2.sim.applyMs = 700;
    await writeEntries(n1, 60);
    const term = termOf(n1);
    cluster.cut(n1, n3);
    await pass(20_000);
    expect(backlogOf(n2)).toBeGreaterThan(10);
    expect([n1, n2, n3].map(termOf)).toEqual([term, term, term]);
    expect(n1.group.isLeader).toBe(true);
  });

  it('causes no election while the other nodes apply one slow script', async () => {
    const { n1, n3 } = await withSlowFollower();
    const term = termOf(n1);
    n1.sim.applyMs = n3.sim.applyMs = 5000;
    const script = "repeat until redis.call('INCR', 'slow') > 0 return 1";
    expect(await n1.command('EVAL', script, 0)).toBe(1);
    await pass(5000);
    expect([termOf(n1), n1.group.isLeader]).toEqual([term, true]);
  });
});

describe('if all nodes are loading', () => {
  async function restarted(applyMs: readonly number[]) {
    const { cluster, n1, n3 } = await three();
    await writeEntries(n1, 100);
    await pass(2000);
    const term = termOf(n1);
    for (const node of cluster.nodes) node.crash();
    const fromMs = now();
    cluster.nodes.forEach((node, at) => {
      node.sim.applyMs = applyMs[at]!;
      void node.start();
    });
    await until(() => cluster.nodes.some(({ sim }) => sim.core?.readyToServe));
    const electedMs = now() - fromMs;
    await timeUntilWrite(n3);
    const writtenMs = now() - fromMs;
    await cluster.ready();
    return { cluster, electedMs, writtenMs, elections: termOf(n1) - term };
  }

  it('one is elected before any has caught up, and the replay is hardly delayed', async () => {
    const { electedMs, writtenMs, elections } = await restarted([50, 50, 50]);
    expect(electedMs).toBeLessThan(1000);
    expect(writtenMs).toBeLessThan(100 * 50 * 1.1);
    expect(elections).toBe(1);
  });

  it('the first to catch up takes over, and stays the leader', async () => {
    const { cluster, writtenMs, elections } = await restarted([60, 60, 30]);
    expect(writtenMs).toBeLessThan(100 * 30 + 1000);
    expect(cluster.leader.id).toBe('n3');
    expect(elections).toBeLessThanOrEqual(2);
  });
});

it("if both followers are behind, they don't wait for each other", async () => {
  const { cluster, n1, n2, n3 } = await three();
  n2.sim.applyMs = n3.sim.applyMs = 50;
  await writeEntries(n1, 200);
  const term = termOf(n1);
  const fromMs = now();
  n1.crash();
  await until(() => n2.group.isLeader || n3.group.isLeader);
  expect(now() - fromMs).toBeLessThan(500);
  await cluster.ready();
  expect(termOf(n2)).toBeLessThanOrEqual(term + 2);
});

describe('readiness', () => {
  it("ends for a follower that can't keep up, which says why", async () => {
    const { n1, n2 } = await three();
    n2.sim.applyMs = 200;
    const writes = writeEntries(n1, 500);
    const fromMs = now();
    await until(() => !isReady(n2));
    expect(now() - fromMs).toBeLessThan(10_000);
    await writes;
    expect((await n2.http('GET', '/readyz')).status).toBe(503);
    expect(n2.server.diagnosis.problems()).toContainEqual(
      expect.objectContaining({
        check: 'lagging',
        cause: expect.stringMatching(/applies writes at least \d+ s after they are committed/),
      }),
    );
    n2.sim.applyMs = 0;
    await pass(1000);
    expect(isReady(n2)).toBe(true);
  });

  it('lasts through a backlog that only delays reads', async () => {
    const { cluster, n1, n2 } = await three();
    n2.sim.applyMs = 100;
    const work = writeEntries(n1, 30).then(() => n2.command('GET', 'written'));
    expect(await unreadyDuring(cluster.nodes, work)).toEqual([]);
    expect(await work).toBe('30');
  });

  it('lasts through one slow script', async () => {
    const { cluster, n1 } = await three();
    for (const node of cluster.nodes) node.sim.applyMs = 20_000;
    const script = "repeat until redis.call('INCR', 'slow') > 0";
    const work = n1.command('EVAL', script, 0).then(() => pass(5000));
    expect(await unreadyDuring(cluster.nodes, work)).toEqual([]);
  });

  it('lasts through a pause of a follower with entries left to apply', async () => {
    const { cluster, n1, n2 } = await three();
    n2.sim.applyMs = 30;
    await writeEntries(n1, 30);
    n2.sim.applyMs = 0;
    expect(backlogOf(n2)).toBeGreaterThan(0);
    await until(() => !n2.sim.paused);
    const stop = keepPausing(n2.sim, scenario().scheduler, 20_000, 60_000);
    expect(await unreadyDuring(cluster.nodes, pass(25_000))).toEqual([]);
    stop();
  });

  it('lasts through an overload that all nodes share', async () => {
    const { cluster, n1 } = await three();
    for (const node of cluster.nodes) node.sim.applyMs = 700;
    const writers = Array.from({ length: 8 }, (_, at) =>
      pass(90 * at).then(() => writeEntries(n1, 10)),
    );
    expect(await unreadyDuring(cluster.nodes, Promise.all(writers))).toEqual([]);
  });
});
