/** Changes of the leader while clients work. */

import type { NodeCluster } from './shared/node-cluster.js';

/** Time limit for a restarted node in ms. On a busy machine, it needs a minute to start. */
const patienceMs = 180_000;

/** Waits until the clients work again. It is told what has just happened to the cluster. */
export type Progress = (after: 'start' | 'kill' | 'transfer' | 'restart') => Promise<void>;

/**
 * Kills the leader and restarts it, then changes the leader twice as planned; before, between and
 * after waits for `progress`.
 */
export async function throughElections(cluster: NodeCluster, progress: Progress): Promise<void> {
  await progress('start');
  const killed = await cluster.leader();
  await cluster.kill(killed);
  await cluster.leader(patienceMs);
  cluster.restart(killed);
  await cluster.ready(patienceMs);
  await progress('kill');
  for (let transfer = 0; transfer < 2; transfer++) {
    await cluster.changeLeader();
    await progress('transfer');
  }
}

/** Stops and starts one node after the other, as an upgrade does, and waits for `progress`. */
export async function throughRestarts(cluster: NodeCluster, progress: Progress): Promise<void> {
  for (const id of cluster.ids) {
    await cluster.terminate(id);
    cluster.restart(id);
    await cluster.ready(patienceMs);
    await progress('restart');
  }
}
