/** Stops, pauses and restarts one or all nodes of a cluster on this machine. */

import { leaderOf } from '../client/status.js';
import { CommandError } from '../command-error.js';
import { clusterCommand } from '../own-command.js';
import type { NodeLocation } from './cluster-file.js';
import type { LocalCluster } from './local-cluster.js';
import { signalNode, waitForPause } from './node-process.js';

const pauseMsMax = 5000;

function mustSignal(place: NodeLocation, signal: NodeJS.Signals): void {
  if (signalNode(place, signal)) return;
  throw new CommandError(`${place.id} is not running`);
}

export async function killNode(cluster: LocalCluster, place: NodeLocation): Promise<void> {
  mustSignal(place, 'SIGKILL');
  // This repeats the signal, and waits for the process to exit.
  await cluster.killNode(place);
  const command = clusterCommand(cluster.dir, 'restart', place.id);
  cluster.say(`${place.id} was killed; to bring it back: ${command}`);
}

export async function pauseNode(cluster: LocalCluster, place: NodeLocation): Promise<void> {
  mustSignal(place, 'SIGSTOP');
  if (!(await waitForPause(place, pauseMsMax))) {
    throw new CommandError(`${place.id} did not stop within ${pauseMsMax / 1000} s after SIGSTOP`);
  }
  const command = clusterCommand(cluster.dir, 'resume', place.id);
  cluster.say(`${place.id} is paused; to resume it: ${command}`);
}

export function resumeNode(cluster: LocalCluster, place: NodeLocation): void {
  mustSignal(place, 'SIGCONT');
  cluster.say(`${place.id} was resumed`);
}

export async function restartNode(cluster: LocalCluster, place: NodeLocation): Promise<void> {
  if (!(await cluster.members()).includes(place)) throw cluster.removed(place);
  await cluster.prepare();
  await cluster.stopNode(place);
  cluster.startNode(place);
  await cluster.becomeCaughtUp(place);
}

export async function stopCluster(cluster: LocalCluster, wipe: boolean): Promise<void> {
  if (cluster.running().length === 0) cluster.say('No node is running.');
  // This tells a foreground `cluster start` that the nodes are exiting on purpose.
  cluster.markState('stopped');
  await cluster.stopAll();
  if (wipe) cluster.wipe();
  cluster.say(wipe ? 'Stopped. All data was deleted.' : 'Stopped. The data was kept.');
}

export async function restartAll(cluster: LocalCluster): Promise<void> {
  cluster.markState('running');
  const members = await cluster.members();
  await cluster.prepare();
  await cluster.stopAll();
  for (const place of members) cluster.startNode(place);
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
  for (const place of [...followers, ...last]) {
    await restartNode(cluster, place);
    await cluster.allReady();
  }
}
