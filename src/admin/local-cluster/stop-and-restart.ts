/** Stops, pauses and restarts one or all nodes of a cluster on this machine. */

import { leaderOf } from '../client/status.js';
import { CommandError } from '../command-error.js';
import { clusterCommand } from '../own-command.js';
import type { NodeLocation } from './cluster-file.js';
import type { LocalCluster } from './local-cluster.js';
import { signalNode, waitForPause } from './node-process.js';

const pauseMsMax = 5000;

function mustSignal(location: NodeLocation, signal: NodeJS.Signals): void {
  if (signalNode(location, signal)) return;
  throw new CommandError(`${location.id} is not running`);
}

export async function killNode(cluster: LocalCluster, location: NodeLocation): Promise<void> {
  mustSignal(location, 'SIGKILL');
  // This repeats the signal, and waits for the process to exit.
  await cluster.killNode(location);
  const command = clusterCommand(cluster.dir, 'restart', location.id);
  cluster.say(`${location.id} was killed; to bring it back: ${command}`);
}

export async function pauseNode(cluster: LocalCluster, location: NodeLocation): Promise<void> {
  mustSignal(location, 'SIGSTOP');
  if (!(await waitForPause(location, pauseMsMax))) {
    throw new CommandError(
      `${location.id} did not stop within ${pauseMsMax / 1000} s after SIGSTOP`,
    );
  }
  const command = clusterCommand(cluster.dir, 'resume', location.id);
  cluster.say(`${location.id} is paused; to resume it: ${command}`);
}

export function resumeNode(cluster: LocalCluster, location: NodeLocation): void {
  mustSignal(location, 'SIGCONT');
  cluster.say(`${location.id} was resumed`);
}

export async function restartNode(cluster: LocalCluster, location: NodeLocation): Promise<void> {
  if (!(await cluster.members()).includes(location)) throw cluster.removedError(location);
  await cluster.prepareTls();
  await cluster.stopNode(location);
  cluster.startNode(location);
  await cluster.becomeCaughtUp(location);
}

export async function stopCluster(cluster: LocalCluster, wipe: boolean): Promise<void> {
  if (cluster.running().length === 0) cluster.say('No node is running.');
  cluster.markState('stopped');
  await cluster.stopAll();
  if (wipe) cluster.wipe();
  cluster.say(wipe ? 'Stopped. All data was deleted.' : 'Stopped. The data was kept.');
}

export async function restartAll(cluster: LocalCluster): Promise<void> {
  cluster.markState('running');
  const members = await cluster.members();
  await cluster.prepareTls();
  await cluster.stopAll();
  for (const location of members) cluster.startNode(location);
  await cluster.becomeReady();
}

/**
 * Restarts the nodes one after the other. Each node must be running and caught up before the next
 * one stops.
 */
export async function restartRolling(cluster: LocalCluster): Promise<void> {
  const members = await cluster.members();
  cluster.refuseDown(members);
  const leader = leaderOf(await cluster.allReady())?.node;
  const followers = members.filter(({ id }) => id !== leader);
  const last = members.filter(({ id }) => id === leader);
  for (const location of [...followers, ...last]) {
    await restartNode(cluster, location);
    await cluster.allReady();
  }
}
