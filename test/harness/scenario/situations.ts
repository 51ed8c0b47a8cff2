/** Situations that the tests of the server bring about, and what they observe in a node. */
import { expect, vi } from 'vitest';
import { SimLogStore } from '../sim/sim-disk.js';
import {
  type Cluster,
  type Given,
  placeCluster,
  type ScenarioNode,
  type TestNode,
  until,
  waitFor,
} from './index.js';

export const clientsOf = (node: TestNode) => [...node.server.clients.values()];

/** Returns the clients whose next command waits until the node can accept it. */
export const parkedAt = (node: TestNode) => clientsOf(node).filter(({ stall }) => stall === 'wait');

/** Returns the clients that wait in a blocking command. */
export const blockedAt = (node: TestNode) =>
  clientsOf(node).filter(({ session }) => session.blocked !== null);

/** Returns the number of commands that were accepted and have no reply yet. */
export const pendingAt = (node: TestNode) =>
  clientsOf(node).reduce((sum, { pending }) => sum + pending, 0);

/** Returns a function that counts the writes that the node has logged or forwarded since. */
export function countWrites({ parts: { proposer } }: TestNode): () => number {
  const spies = [vi.spyOn(proposer, 'write'), vi.spyOn(proposer, 'sendWrite')];
  const calls = () => spies.reduce((sum, { mock }) => sum + mock.calls.length, 0);
  const before = calls();
  return () => calls() - before;
}

/** Repeats the probe until it returns the expected value. */
export async function eventually(probe: () => unknown, expected: unknown): Promise<void> {
  await waitFor(String(probe), async () => {
    expect(await probe()).toEqual(expected);
    return true;
  });
}

/** Isolates a node, and waits until it knows no leader. */
export async function cutOff(cluster: Cluster, node: ScenarioNode): Promise<void> {
  cluster.isolate(node);
  await until(() => node.group.leader() === null);
}

/** Makes a change that a follower has not received yet when its next command arrives. */
export async function missing(
  cluster: Cluster,
  follower: ScenarioNode,
  change: () => Promise<unknown>,
): Promise<void> {
  const leader = await cluster.ready();
  cluster.links.cut(leader.id, follower.id);
  await change();
  cluster.links.heal(leader.id, follower.id);
  expect(follower.group.appliedIndex).toBeLessThan(leader.group.appliedIndex);
}

/** Starts a node again, which loads its data until `node.disk.release()` is called. */
export async function restartLoading(node: ScenarioNode): Promise<void> {
  node.crash();
  node.disk.hold();
  const { load } = SimLogStore.prototype;
  const spy = vi.spyOn(SimLogStore.prototype, 'load');
  // The disk holds only writes, so the read of the log is queued after one.
  spy.mockImplementation(async function (this: SimLogStore, ...args) {
    const life = { alive: true, enter: (run: () => void) => node.sim.enter(run) };
    await node.disk.submit('log', life, async () => {});
    return load.apply(this, args);
  });
  await node.start();
  await until(() => spy.mock.calls.length > 0);
  spy.mockRestore();
}

/** Starts the only node of a cluster again with further flags or settings. */
export async function restartWith(node: ScenarioNode, given: Given): Promise<void> {
  await node.stop();
  node.given = { ...node.given, ...given };
  await node.start();
  await until(() => node.sim.core?.readyToServe === true && !node.parts.state.loading);
}

/** Starts a cluster in which n1 leads, and n3 runs the release with this level. */
export async function startMixed(level: number, set: Given = {}): Promise<Cluster> {
  const cluster = placeCluster({ set });
  cluster.node('n3').sim.level = level;
  await Promise.all(cluster.nodes.map((node) => node.start()));
  const leader = await cluster.changeLeader(cluster.node('n1'));
  await until(() => leader.group.level === level);
  await cluster.ready();
  return cluster;
}

/** Makes the next configuration of these nodes count as their first, as after an upgrade. */
export async function stopAndForgetConfiguration(cluster: Cluster): Promise<void> {
  const { sharedSettings } = cluster.leader.server;
  // Keep the nodes from logging their records again.
  for (const { server } of cluster.nodes) Object.assign(server.editedSettings, { isBusy: true });
  const records = sharedSettings.clusterSettings('configured');
  await sharedSettings.changeSettings(records.map(([name]) => [name, '']));
  for (const node of cluster.nodes) await node.stop();
}
