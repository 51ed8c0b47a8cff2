/** Runs `restart` against whole nodes in virtual time, with a stand-in for their service. */
import { beforeEach, expect, it } from 'vitest';
import { stillMsMax } from '../../../src/admin/restart/patience.js';
import { Restart, type Unit } from '../../../src/admin/restart/restart.js';
import { breakConnections, hostApplications } from '../../harness/scenario/applications.js';
import {
  type Cluster,
  now,
  pass,
  placeCluster,
  type ScenarioNode,
  startCluster,
  until,
} from '../../harness/scenario/index.js';
import { startShards } from '../../harness/scenario/shards.js';
import { stream } from '../../harness/sim/profile.js';
import { byTier } from '../../harness/tiers/by-tier.js';

/** The nodes that were restarted, in order. */
let order: string[];
/** The restarts that began while another node of the same cluster wasn't ready. */
let overlaps: string[];

beforeEach(() => {
  hostApplications();
  [order, overlaps] = [[], []];
});

const slow = { tags: 'release' };
const sizes = byTier({ quick: 1 }, [3, 5]);
const set = { 'listen-when-ready': 'yes' };
const isReady = (node: ScenarioNode) =>
  node.isRunning && node.server.listensAt.port !== 0 && node.group.status.failedChecks.length === 0;

/** Resolves to `done`, or to the error. */
function restart(cluster: Cluster, node: ScenarioNode, unit: Partial<Unit> = {}, password = '') {
  const address = { host: '127.0.0.1', port: node.port };
  const http = { ...address, port: node.port + 1000 };
  const service: Unit = {
    isActive: async () => node.isRunning,
    hasFailed: async () => !node.isRunning,
    ...unit,
    restart: async () => {
      order.push(node.id);
      if (!cluster.nodes.every((each) => each === node || isReady(each))) overlaps.push(node.id);
      if (unit.restart !== undefined) return unit.restart();
      if (node.isRunning) await node.stop();
      node.sim.start();
    },
  };
  return new Restart({ id: node.id, address, http, login: { password } }, service, () => {})
    .run()
    .then(
      () => 'done',
      (error: Error) => error,
    );
}

const restartAll = (cluster: Cluster, unitOf = (_: ScenarioNode): Partial<Unit> => ({})) =>
  Promise.all(cluster.nodes.map((node) => restart(cluster, node, unitOf(node))));
const allDone = ({ nodes }: Cluster) => nodes.map(() => 'done');
const gaveUp = (text: string) =>
  expect.objectContaining({ exitCode: 3, message: expect.stringContaining(text) });

it.each(sizes)('restarts %d nodes one at a time, and the leader last', async (nodes) => {
  const cluster = await startCluster({ nodes, set });
  expect(await restartAll(cluster)).toEqual(allDone(cluster));
  expect([order.length, order.at(-1), overlaps]).toEqual([nodes, 'n1', []]);
  expect(cluster.nodes.every(isReady)).toBe(true);
});

it.each(Array.from({ length: byTier({ quick: 1, usual: 20 }) }, (_, at) => at + 1))(
  'takes turns despite random starts, loading times and broken connections (seed %d)',
  async (seed) => {
    const random = stream(seed, 1);
    const cluster = await startCluster({ nodes: seed % 2 === 0 ? 5 : 3, seed, set });
    const results = cluster.nodes.map(async (node) => {
      node.disk.nextLoadMs = random(4000);
      await pass(random(3000));
      return restart(cluster, node);
    });
    for (let count = 0; count < 6; count++) await pass(random(4000)).then(breakConnections);
    expect(await Promise.all(results)).toEqual(allDone(cluster));
    expect(overlaps).toEqual([]);
  },
);

it('works in a full cache', slow, async () => {
  const cluster = await startCluster({ set: { maxkeys: '1', 'maxmemory-policy': 'noeviction' } });
  await cluster.leader.command('SET', 'only', 'key');
  expect(await restartAll(cluster)).toEqual(allDone(cluster));
  expect(overlaps).toEqual([]);
});

it('takes turns within each shard', slow, async () => {
  const shards = await startShards(2);
  expect(await Promise.all(shards.map((shard) => restartAll(shard)))).toEqual(shards.map(allDone));
  expect(overlaps).toEqual([]);
});

it("gives a spare its own turn, and doesn't count it toward the majority", slow, async () => {
  const cluster = await startCluster({ set: { 'replace-after': '3600' } });
  const spare = cluster.place({ ...cluster.joining(), spare: 'yes' });
  await spare.start();
  await until(() => isReady(spare));
  expect(await restartAll(cluster)).toEqual(allDone(cluster));
  expect(overlaps).toEqual([]);
  await cluster.node('n3').stop();
  expect(await restart(cluster, cluster.node('n2'))).toEqual(gaveUp('n3 (down)'));
});

it("waits for a crashed caller's node, and then continues", async () => {
  const cluster = await startCluster({ set });
  const [first, second] = cluster.followers as [ScenarioNode, ScenarioNode];
  const crash = async () => {
    void pass(1500)
      .then(() => first.stop())
      .then(() => pass(10_000))
      .then(() => first.start());
    throw new Error('killed');
  };
  await restart(cluster, first, { restart: crash });
  expect(await restart(cluster, second)).toBe('done');
  expect([order, overlaps, isReady(first)]).toEqual([[first.id, second.id], [], true]);
});

it('ignores a claim whose caller has vanished without closing its connections', slow, async () => {
  const cluster = await startCluster();
  const ghost = await cluster.leader.connect();
  await ghost.call('CLIENT', 'SETINFO', 'LIB-NAME', 'tgcache-restart');
  await ghost.call('CLIENT', 'SETNAME', 'has/0-ghost/n3');
  const result = restart(cluster, cluster.node('n2'));
  await pass(50_000);
  expect(order).toEqual([]);
  expect(await result).toBe('done');
});

it.each(sizes)("leaves the rest of %d nodes running if one doesn't come back", async (nodes) => {
  const cluster = await startCluster({ nodes, set });
  const results = await restartAll(cluster, (node) => ({ restart: () => node.stop() }));
  expect(order).toHaveLength(1);
  const exited = expect.objectContaining({ exitCode: 1, message: expect.stringMatching('exited') });
  expect(results).toEqual(
    cluster.nodes.map(({ id }) => (id === order[0] ? exited : gaveUp(`${order[0]} (down)`))),
  );
});

it('waits for as long as a node is loading', async () => {
  const cluster = await startCluster({ set });
  const [slow, next] = cluster.followers as [ScenarioNode, ScenarioNode];
  slow.disk.nextLoadMs = 1.2 * stillMsMax;
  const own = restart(cluster, slow);
  await until(() => order.length > 0);
  expect(await Promise.all([own, restart(cluster, next)])).toEqual(['done', 'done']);
  expect(overlaps).toEqual([]);
});

it('gives up on a node that keeps crashing while it loads', slow, async () => {
  const cluster = await startCluster({ set });
  const [broken, next] = cluster.followers as [ScenarioNode, ScenarioNode];
  broken.crash();
  let result: unknown;
  void restart(cluster, next).then((outcome) => {
    result = outcome;
  });
  for (let count = 0; count < 20 && result === undefined; count++) {
    broken.disk.nextLoadMs = 60_000;
    broken.sim.start();
    await pass(5000);
    broken.crash();
    await pass(5000);
  }
  expect([result, order]).toEqual([gaveUp(broken.id), []]);
});

it('restarts nodes that are down immediately, even if all are', async () => {
  const cluster = await startCluster({ set });
  for (const node of cluster.nodes) node.crash();
  const results = restartAll(cluster);
  await pass(100);
  expect(order).toHaveLength(3);
  expect(await results).toEqual(allDone(cluster));
});

it("doesn't take a node for down while its service runs, or while it answers", slow, async () => {
  const cluster = await startCluster();
  cluster.node('n3').pause();
  const results = [
    restart(cluster, cluster.node('n3')),
    restart(cluster, cluster.node('n2'), { isActive: async () => false }),
  ];
  expect(await Promise.all(results)).toEqual([gaveUp('n3'), gaveUp('n3')]);
  expect(order).toEqual([]);
});

it('restarts one of five nodes although another has long been down', async () => {
  const cluster = await startCluster({ nodes: 5 });
  cluster.node('n5').crash();
  expect(await restart(cluster, cluster.node('n2'))).toBe('done');
});

it('restarts a single node immediately', async () => {
  const cluster = await startCluster({ nodes: 1 });
  const result = restart(cluster, cluster.leader);
  await pass(100);
  expect(order).toEqual(['n1']);
  expect(await result).toBe('done');
});

it("restarts a node whose cluster hasn't formed immediately", async () => {
  const cluster = placeCluster();
  await cluster.node('n1').start();
  const result = restart(cluster, cluster.node('n1'));
  await pass(5000);
  expect(order).toEqual(['n1']);
  await Promise.all([cluster.node('n2').start(), cluster.node('n3').start()]);
  expect(await result).toBe('done');
});

it('refuses without waiting if there are two voters, or if the password is wrong', async () => {
  const cluster = await startCluster({ nodes: 2, set: { requirepass: 'right' } });
  const startMs = now();
  expect(await restart(cluster, cluster.leader, {}, 'right')).toEqual(gaveUp('only two voters'));
  expect(String(await restart(cluster, cluster.leader, {}, 'wrong'))).toMatch('refuses the login');
  expect([order, now() - startMs < 1000]).toEqual([[], true]);
});
