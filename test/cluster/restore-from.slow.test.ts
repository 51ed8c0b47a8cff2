/** Empty nodes form a cluster from a backup, whatever happens to them meanwhile. */
import { beforeAll, describe, expect, it } from 'vitest';
import { backupOf } from '../harness/scenario/backups.js';
import { type Cluster, type ClusterOptions, placeCluster } from '../harness/scenario/cluster.js';
import { pass, type ScenarioNode, startNode, until } from '../harness/scenario/index.js';
import { stream } from '../harness/sim/profile.js';
import { byTier } from '../harness/tiers/by-tier.js';

const restoring = { 'restore-from': 'tgcache.backup' };
let monday: Uint8Array[];
let tuesday: Uint8Array[];

async function backUp(node: ScenarioNode, day: string): Promise<Uint8Array[]> {
  await node.command('SET', 'day', day);
  return backupOf(node);
}

beforeAll(async () => {
  const node = await startNode();
  monday = await backUp(node, 'monday');
  tuesday = await backUp(node, 'tuesday');
  node.crash();
});

/** Prepares nodes that all have the setting. Only the first one has the file. */
function place(options: ClusterOptions = {}) {
  const cluster = placeCluster({ set: restoring, ...options });
  const [n1, n2, n3] = cluster.nodes as [ScenarioNode, ScenarioNode, ScenarioNode];
  n1.sim.backup = monday;
  return { cluster, n1, n2, n3 };
}

const startAll = ({ nodes }: Cluster) => Promise.all(nodes.map((node) => node.start()));
const hasData = (node: ScenarioNode) => node.disk.snapshots > 0;
const logOf = (node: ScenarioNode) => node.log.map(({ text }) => text).join('\n');

async function expectWhole(cluster: Cluster, day = 'monday'): Promise<void> {
  const votes = ({ id, sim, disk }: ScenarioNode) =>
    sim.core?.configuration.voters.length === cluster.nodes.length &&
    sim.core.configuration.members.some((m) => m.id === id && m.incarnation === disk.incarnation);
  await until(() => cluster.nodes.every(votes));
  await cluster.ready();
  for (const node of cluster.nodes) expect(await node.command('GET', 'day')).toBe(day);
  await cluster.equalDigest();
}

async function expectNoService(...nodes: ScenarioNode[]): Promise<void> {
  await pass(5000);
  for (const node of nodes) {
    await expect(node.command('GET', 'day')).rejects.toThrow(/CLUSTERDOWN/);
    await expect(node.command('SET', 'day', 'never')).rejects.toThrow(/CLUSTERDOWN/);
    expect((await node.http('GET', '/readyz')).status).toBe(503);
    expect((await node.http('GET', '/livez')).status).toBe(200);
  }
}

describe('empty nodes with restore-from', () => {
  it.each(byTier({ quick: 2 }, [3, 1, 2, 5]))('form a cluster of %i', async (nodes) => {
    const { cluster } = place({ nodes });
    await startAll(cluster);
    await expectWhole(cluster);
    expect(cluster.leader.sim.core!.term).toBeGreaterThan(7);
    expect(cluster.nodes.flatMap(({ log }) => log).filter((l) => l.level !== 'info')).toEqual([]);
  });

  it.each(['linearizable', 'local'])('wait for all first members, with %s reads', async (reads) => {
    const { cluster, n1, n2, n3 } = place({ set: { ...restoring, 'read-consistency': reads } });
    await Promise.all([n1.start(), n2.start()]);
    await expectNoService(n1, n2);
    expect(hasData(n1)).toBe(false);
    await n3.start();
    await expectWhole(cluster);
  });

  it('take no write while a member still receives the data', async () => {
    const { cluster, n1, n2, n3 } = place();
    await startAll(cluster);
    n3.disk.hold();
    await until(() => hasData(n2));
    await expectNoService(n1);
    n3.disk.release();
    await expectWhole(cluster);
  });

  it('take no write while an empty member is down, and later need a majority', async () => {
    const { cluster, n1, n2, n3 } = place();
    await startAll(cluster);
    await until(() => hasData(n1));
    n3.crash();
    await expectNoService(n1, n2);
    await n3.start();
    await expectWhole(cluster);
    for (const node of cluster.nodes) node.crash();
    await Promise.all([n2.start(), n3.start()]);
    expect(await (await cluster.ready()).command('GET', 'day')).toBe('monday');
  });

  it('use the file of the first node that has the setting', async () => {
    const { cluster, n2, n3 } = place({ set: (id) => (id === 'n1' ? {} : restoring) });
    [n2.sim.backup, n3.sim.backup] = [tuesday, monday];
    await startAll(cluster);
    await expectWhole(cluster, 'tuesday');
  });

  it('form no cluster while the file is missing', async () => {
    const { cluster, n1, n2, n3 } = place({ set: (id) => (id === 'n1' ? restoring : {}) });
    n1.sim.backup = null;
    await startAll(cluster);
    await expectNoService(n2, n3);
    expect(n1.failure?.message).toMatch(/does not exist/);
    n1.sim.backup = monday;
    await n1.start();
    await expectWhole(cluster);
  });

  it('are joined by a spare that starts with them', async () => {
    const { cluster, n2, n3 } = place();
    const spare = cluster.place({ ...cluster.joining(), spare: 'yes' });
    for (const { disk } of [n2, n3]) disk.delayMinMs = 100;
    await startAll(cluster);
    await cluster.ready();
    expect(await spare.command('GET', 'day')).toBe('monday');
    expect(cluster.leader.sim.core!.configuration.learners).toEqual(['n4']);
  });
});

describe('a restore continues', () => {
  const steps = Array.from({ length: 24 }, (_, at) => at + 1);
  const cases = steps.flatMap((step) => ['n1', 'n2'].map((id) => [id, step] as const));
  const chosen = cases.filter((_, at) => at % byTier({ quick: 13, usual: 1 }) === 0);

  it.each(chosen)('after %s has lost power at step %i of its disk', async (id, step) => {
    const { cluster } = place({ seed: step });
    const node = cluster.node(id);
    node.disk.crashAfterSteps = step;
    await startAll(cluster);
    await until(() => !node.isRunning || node.sim.core?.leader != null);
    node.crash({ powerLoss: true });
    await node.start();
    await expectWhole(cluster);
  });

  it.each(chosen)('after %s has lost its disk at step %i', async (id, step) => {
    const { cluster } = place({ seed: step });
    const node = cluster.node(id);
    node.disk.crashAfterSteps = step;
    await startAll(cluster);
    await until(() => !node.isRunning || node.sim.core?.leader != null);
    node.wipe();
    await node.start();
    await expectWhole(cluster);
  });

  it('after an orderly stop in the middle of the file', async () => {
    const { cluster, n1 } = place();
    n1.disk.delayMinMs = 50;
    await startAll(cluster);
    await until(() => logOf(n1).includes('restoring the backup'));
    await n1.stop();
    expect([n1.failure, hasData(n1)]).toEqual([null, false]);
    await n1.start();
    await expectWhole(cluster);
  });

  it('from the only member that got the data before the first node lost its disk', async () => {
    const { cluster, n1, n2, n3 } = place();
    await startAll(cluster);
    await until(() => hasData(n1));
    n3.crash();
    await until(() => hasData(n2));
    n1.wipe();
    n1.sim.backup = tuesday;
    await startAll(cluster);
    await expectWhole(cluster, 'monday');
  });

  it('only once, if the first node loses its disk while others load', async () => {
    const { cluster, n1, n2, n3 } = place();
    await startAll(cluster);
    await until(() => hasData(n1));
    for (const { disk } of [n2, n3]) disk.nextLoadMs = 3000;
    await until(() => hasData(n2) && hasData(n3));
    n1.wipe();
    n1.sim.backup = tuesday;
    await n1.start();
    await expectWhole(cluster, 'monday');
  });

  it('if the setting is removed before the others have the data', async () => {
    const { cluster, n1 } = place();
    await startAll(cluster);
    await until(() => hasData(n1));
    for (const node of cluster.nodes) {
      node.crash();
      node.given = { ...node.given, 'restore-from': '' };
    }
    await startAll(cluster);
    await expectWhole(cluster);
  });

  const seeds = Array.from(
    { length: byTier({ quick: 2, usual: 30, full: 300 }) },
    (_, at) => at + 1,
  );
  it.each(seeds)('through crashes, cuts and one lost disk (seed %i)', async (seed) => {
    const { cluster } = place({ seed, nodes: seed % 4 === 0 ? 5 : 3 });
    const random = stream(seed, 0);
    const anyNode = () => cluster.nodes[random(cluster.nodes.length)]!;
    for (const { disk } of cluster.nodes) disk.delayMs = 1 + random(40);
    await startAll(cluster);
    const lossAt = random(8);
    for (let step = 0; step < 8; step++) {
      await pass(random(400));
      if (step === lossAt) anyNode().wipe();
      else if (random(3) === 0) cluster.isolate(anyNode());
      else anyNode().crash({ powerLoss: true });
      await pass(random(100));
      if (random(2) === 0) cluster.heal();
      await startAll(cluster);
    }
    cluster.heal();
    await expectWhole(cluster);
  });
});

describe('a setting that is left over', () => {
  async function restoredAndChanged() {
    const placed = place();
    await startAll(placed.cluster);
    await (await placed.cluster.ready()).command('SET', 'day', 'friday');
    return placed;
  }

  it('replaces no data, and is warned of', async () => {
    const { cluster, n1 } = await restoredAndChanged();
    for (const node of cluster.nodes) node.crash();
    await startAll(cluster);
    await expectWhole(cluster, 'friday');
    expect(logOf(n1)).toContain('ignoring restore-from');
  });

  it('lets a node without its disk return as a learner, also if it starts alone', async () => {
    const { cluster, n1 } = await restoredAndChanged();
    for (const node of cluster.nodes) node.crash();
    n1.wipe();
    await n1.start();
    await expectNoService(n1);
    await startAll(cluster);
    await until(() =>
      cluster.nodes.some(({ sim }) => sim.core?.configuration.learners[0] === 'n1'),
    );
    await expectWhole(cluster, 'friday');
  });

  it('restores nothing until the last member with data is emptied too', async () => {
    const { cluster, n1, n2, n3 } = await restoredAndChanged();
    n3.crash();
    for (const node of [n1, n2]) node.wipe();
    await startAll(cluster);
    await expectNoService(n1, n2);
    expect(logOf(n1)).toContain(
      'not restoring the backup, because n3 already belongs to a cluster',
    );
    n3.wipe();
    await n3.start();
    await expectWhole(cluster, 'monday');
  });

  it('restores nothing when a later member with data is stopped for a recovery', async () => {
    const { cluster, n1, n2, n3 } = await restoredAndChanged();
    const spare = cluster.place({ ...cluster.joining(), spare: 'yes' });
    await spare.start();
    await cluster.ready();
    for (const node of [n1, n2, n3]) node.wipe();
    await n1.start();
    await until(() => logOf(n1).includes('because n4 already belongs to a cluster'));
    await startAll(cluster);
    await spare.stop();
    await expectNoService(n1);
  });
});
