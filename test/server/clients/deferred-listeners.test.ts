import { expect, it } from 'vitest';
import { startingHeader } from '../../../src/group/starting-node.js';
import { serverLimits } from '../../../src/server/limits.js';
import { pass, scenario, startCluster, waitFor } from '../../harness/scenario/index.js';
import { cutOff } from '../../harness/scenario/situations.js';

/** Restarts a follower, which then takes `loadMs` to load its data. */
async function restartFollower(loadMs: number) {
  const cluster = await startCluster({ set: { 'listen-when-ready': 'yes' } });
  await cluster.leader.command('SET', 'k', 'v');
  const node = cluster.node('n3');
  node.crash();
  node.disk.nextLoadMs = loadMs;
  node.sim.start();
  return { cluster, node };
}

it('opens the client port when the node can serve, and never closes it again', async () => {
  const { cluster, node } = await restartFollower(15_000);
  await pass(14_000);
  await expect(node.connect()).rejects.toThrow('ECONNREFUSED');
  const { headers } = await node.http('GET', '/readyz');
  expect(JSON.parse(String(headers[startingHeader]))).toMatchObject({ node: 'n3', loading: 0 });
  await waitFor(
    'readiness',
    async () => (await node.http('GET', '/readyz')).status === 200 || null,
  );
  expect(await node.command('GET', 'k')).toBe('v');
  await cutOff(cluster, node);
  expect(await (await node.connect()).call('PING')).toBe('PONG');
});

it("isn't listed in the other nodes' cluster maps until its port is open", async () => {
  const { cluster, node } = await restartFollower(0);
  // With a slow disk, the node reaches its peers long before it has caught up.
  node.disk.delayMinMs = 200;
  await cluster.leader.command('SET', 'k', 'newer');
  const peers = await Promise.all(['n1', 'n2'].map((id) => cluster.node(id).connect()));
  const listingsWhileClosed = new Set<number>();
  await waitFor('both maps to list the node', async () => {
    const maps = await Promise.all(peers.map((peer) => peer.call('CLUSTER', 'SLOTS')));
    const listings = maps.filter((map) => (map as unknown[]).flat(2).includes(node.port)).length;
    const isOpen = await node.connect().then(Boolean, () => false);
    if (isOpen) return listings === peers.length || null;
    const isConnected = cluster.leader.group.nodes().every(({ connected }) => connected);
    if (isConnected) listingsWhileClosed.add(listings);
    return null;
  });
  expect([...listingsWhileClosed]).toEqual([0]);
});

it.each([
  ['finds no leader', 0, serverLimits.closedLeaderlessMsMax],
  ['hangs while loading', 600_000, serverLimits.closedStuckMsMax],
])('opens the port for operators if the node %s', async (_, loadMs, closedMs) => {
  const { cluster, node } = await restartFollower(loadMs);
  for (const id of ['n1', 'n2']) cluster.node(id).crash();
  await pass(closedMs - 500);
  await expect(node.connect()).rejects.toThrow('ECONNREFUSED');
  await pass(1500);
  expect(await node.command('INFO', 'raft')).toContain('node_id:n3');
  expect((await node.http('GET', '/readyz')).status).toBe(503);
});

it('stops a node whose port is still closed', async () => {
  const { cluster, node } = await restartFollower(0);
  cluster.isolate(node);
  await pass(1000);
  await node.stop();
  expect(node.failure).toBeNull();
});

/** Listens on a port, as another program would. */
async function occupy(port: number) {
  const other = scenario().network.createServer({}, (socket) => socket.destroy());
  await new Promise<void>((resolve) => other.listen(port, '127.0.0.1', resolve));
  return other;
}

it('exits before it joins if its client port is taken, so the majority survives', async () => {
  const cluster = await startCluster({ nodes: 1 });
  const { leader } = cluster;
  const joiner = cluster.place({ join: leader.peerAddress, 'listen-when-ready': 'yes' });
  await occupy(joiner.port);
  joiner.sim.expectedFailure = 'BAD_CONFIG';
  joiner.sim.start();
  await pass(10_000);
  expect(joiner.failure).toMatchObject({
    code: 'BAD_CONFIG',
    message: expect.stringMatching(/client-listen.*EADDRINUSE/),
  });
  expect(await leader.command('INFO', 'raft')).not.toContain('n2');
  expect(await leader.command('SET', 'k', 'v')).toBe('OK');
});

it('starts a member whose client port becomes free while it loads', async () => {
  const { node } = await restartFollower(5000);
  const other = await occupy(node.port);
  await pass(2000);
  other.close(() => {});
  await pass(5000);
  expect(await node.command('GET', 'k')).toBe('v');
});
