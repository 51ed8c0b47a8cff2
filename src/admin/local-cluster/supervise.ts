/** Starts the nodes of a cluster, and looks after them until the operator stops them. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeStatus } from '../client/status.js';
import type { LocalCluster } from './local-cluster.js';
import { Watch } from './watch.js';

const watchEveryMs = 500;

/** The request of the operator to stop, such as Ctrl-C. */
export interface StopRequest {
  readonly promise: Promise<unknown>;
  readonly isAsked: boolean;
  /** Called if the request is repeated. */
  onSecond: () => void;
}

/** Resolves when all nodes follow one leader. If they do not, they are stopped again. */
export async function startNodes(
  cluster: LocalCluster,
  interrupt: StopRequest,
): Promise<{
  readonly watch: Watch;
  readonly nodes: readonly NodeStatus[];
  readonly tookMs: number;
}> {
  const watch = new Watch(cluster);
  for (const place of cluster.places) watch.owns(place, cluster.startNode(place));
  const startedAt = performance.now();
  try {
    const nodes = await cluster.becomeReady(() => interrupt.isAsked);
    return { watch, nodes, tookMs: performance.now() - startedAt };
  } catch (error) {
    cluster.markState('stopped');
    await cluster.stopAll();
    throw error;
  }
}

/** Reports what happens to the nodes, and stops them at the request. */
export async function supervise(
  cluster: LocalCluster,
  watch: Watch,
  interrupt: StopRequest,
): Promise<void> {
  watch.start(await cluster.status());
  while (!interrupt.isAsked) {
    if (watch.wasStopped()) return cluster.say('The cluster was stopped.');
    cluster.reload();
    watch.look(await cluster.status());
    await Promise.race([sleep(watchEveryMs), interrupt.promise]);
  }
  cluster.say('\nStopping the nodes. Press Ctrl-C again to kill them.');
  interrupt.onSecond = () => void cluster.killAll();
  cluster.markState('stopped');
  await cluster.stopAll();
  cluster.say('Stopped. The data was kept. Run the same command to resume the cluster.');
}
