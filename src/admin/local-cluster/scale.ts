/**
 * Implements `tgcache-node cluster scale`, which adds or removes a local cluster's nodes while it
 * keeps serving. Each step is recorded in cluster.json before it starts, so repeating the command
 * resumes an interrupted run.
 */

import { existsSync } from 'node:fs';
import { httpPortOffset, peerPortOffset } from '../../settings/node-config.js';
import { askLeader } from '../client/leader-client.js';
import { memberRows } from '../client/member-rows.js';
import { errorForPeople } from '../client/refusals.js';
import { CommandError } from '../command-error.js';
import { allNodeLocations, type ClusterFile, type NodeLocation, nodesMax } from './cluster-file.js';
import type { LocalCluster } from './local-cluster.js';
import { freeHttpPort, refuseUsedPorts } from './local-ports.js';
import { processState, waitForEnd } from './node-process.js';

/**
 * How long to retry a membership change, which allows for elections, other changes and a leadership
 * transfer.
 */
const withinMs = 30_000;
/** How long to wait for a removed node to exit before we stop it. */
const endMsMax = 10_000;

export async function scaleCluster(cluster: LocalCluster, wanted: number): Promise<void> {
  cluster.requireAwake();
  await finishRemovals(cluster);
  const members = await memberIds(cluster);
  if (wanted < cluster.locations.length) await shrink(cluster, members, wanted);
  else await grow(cluster, members, wanted);
  if (wanted % 2 === 0) cluster.say(evenSizeWarning(wanted));
}

function evenSizeWarning(nodes: number): string {
  const lost = nodes / 2 - 1;
  const survives =
    lost === 0 ? 'does not survive the loss of a node' : `survives the loss of ${lost}`;
  return (
    `A cluster of ${nodes} ${survives}, just like a cluster of ${nodes - 1}, so an odd number ` +
    'is better.'
  );
}

async function memberIds(cluster: LocalCluster): Promise<readonly string[]> {
  return memberRows(await ask(cluster, 'LIST')).map(({ id }) => id);
}

/** Sends a TGCACHE MEMBER command to the leader. Throws CommandError if it is refused. */
async function ask(cluster: LocalCluster, ...words: readonly string[]): Promise<unknown> {
  const addresses = cluster.requireAwake().map(({ client }) => client);
  const command = ['TGCACHE', 'MEMBER', ...words];
  const reply = await askLeader({ addresses, ...cluster.login, command, withinMs });
  if (!(reply instanceof Error)) return reply;
  throw new CommandError(errorForPeople(reply.message), 1, { cause: reply });
}

async function grow(
  cluster: LocalCluster,
  members: readonly string[],
  wanted: number,
): Promise<void> {
  cluster.refuseDown(cluster.locations.filter(({ id }) => members.includes(id)));
  // Finish adding any nodes that an interrupted run recorded in cluster.json, but that aren't
  // members yet.
  for (const location of cluster.locations.filter(({ id }) => !members.includes(id))) {
    await cluster.prepareTls();
    if (processState(location) !== 'running') cluster.startNode(location);
    await cluster.becomeCaughtUp(location, { isNew: true });
  }
  while (cluster.locations.length < wanted) {
    const location = await addNode(cluster);
    await cluster.prepareTls();
    cluster.startNode(location);
    await cluster.becomeCaughtUp(location, { isNew: true });
  }
}

/** Adds a node with a fresh ID to cluster.json. */
async function addNode(cluster: LocalCluster): Promise<NodeLocation> {
  const { file, dir } = cluster;
  const nodes = file.nodes + 1;
  const highest = file.basePort + nodes - 1 + peerPortOffset;
  if (nodes > nodesMax || highest > 65535) {
    throw new CommandError(
      `the cluster has used up its ids and ports after ${file.nodes} nodes: start a new one ` +
        'with another --dir',
    );
  }
  const next: ClusterFile = { ...file, nodes };
  const location = allNodeLocations(dir, next).at(-1)!;
  await refuseUsedPorts([location], 'start a new cluster with another --dir and --base-port');
  const httpPorts = Array.from(
    { length: nodes },
    (_, at) => file.httpPorts?.[at] ?? file.basePort + at + httpPortOffset,
  );
  httpPorts[nodes - 1] = await freeHttpPort(next, nodes - 1);
  cluster.update(() => ({ nodes, hasGrown: true, httpPorts }));
  return cluster.locations.at(-1)!;
}

/**
 * Removes nodes until `wanted` remain. It starts with those that aren't Raft members, followed by
 * those that aren't running, and then those with the highest numbers.
 */
async function shrink(
  cluster: LocalCluster,
  members: readonly string[],
  wanted: number,
): Promise<void> {
  const rank = (location: NodeLocation) =>
    (members.includes(location.id) ? 0 : 2) + (processState(location) === 'running' ? 0 : 1);
  const order = [...cluster.locations].reverse().sort((a, b) => rank(b) - rank(a));
  for (const { id } of order.slice(0, cluster.locations.length - wanted)) {
    cluster.update(({ removed = [] }) => ({ removed: [...removed, id] }));
    await finishRemovals(cluster);
  }
}

/**
 * Finishes removing the nodes that cluster.json marks as removed, and deletes their data. A node
 * without data may still be a member, if its disk was lost or its directory was deleted by hand.
 */
async function finishRemovals(cluster: LocalCluster): Promise<void> {
  const members = await memberIds(cluster);
  for (const location of cluster.removedLocations) {
    if (!existsSync(location.dataDir) && !members.includes(location.id)) continue;
    await removeMember(cluster, location);
    if (!(await waitForEnd(location, endMsMax))) await cluster.stopNode(location);
    cluster.deleteData(location);
    cluster.say(`  ${location.id} was removed, and its copy of the data was deleted`);
  }
}

async function removeMember(cluster: LocalCluster, { id }: NodeLocation): Promise<void> {
  try {
    await ask(cluster, 'REMOVE', id);
  } catch (error) {
    // Only unmark the node after a definite refusal. Otherwise, the next run finishes removing it.
    const { cause } = error as Error;
    if (cause instanceof Error && /^(ERR|NOPERM|NOAUTH|WRONGPASS)\b/.test(cause.message)) {
      cluster.update(({ removed = [] }) => ({ removed: removed.filter((each) => each !== id) }));
    }
    throw error;
  }
}
