/** Starts a local cluster's nodes, and monitors them until the operator stops the cluster. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeStatus } from '../client/status.js';
import type { LocalCluster } from './local-cluster.js';
import { Watch } from './watch.js';

const watchEveryMs = 500;

/** The operator's request to stop, such as Ctrl-C. */
export interface StopRequest {
  readonly promise: Promise<unknown>;
  readonly isAsked: boolean;
  /** Called if the request is repeated. */
  onSecond: () => void;
}

export interface Started {
  readonly cluster: LocalCluster;
  /** Prints events, such as nodes that exit and new leaders. */
  readonly watch: Watch;
  readonly nodes: readonly NodeStatus[];
}

/**
 * Starts the nodes, waits until each cluster's nodes follow one leader, and then runs `finish`. If
 * anything fails, it stops all of the nodes again.
 */
export async function startNodes(
  clusters: readonly LocalCluster[],
  interrupt: StopRequest,
  finish: () => Promise<void>,
): Promise<Started[]> {
  const watches = clusters.map((cluster) => {
    const watch = new Watch(cluster);
    for (const location of cluster.locations) watch.owns(location, cluster.startNode(location));
    return { cluster, watch };
  });
  try {
    const started: Started[] = [];
    for (const { cluster, watch } of watches) {
      started.push({ cluster, watch, nodes: await cluster.becomeReady(() => interrupt.isAsked) });
    }
    await finish();
    return started;
  } catch (error) {
    for (const cluster of clusters) {
      cluster.markState('stopped');
      await cluster.stopAll();
    }
    throw error;
  }
}

/** Reports what happens to the nodes, and stops them when the operator asks. */
export async function supervise(
  { cluster, watch }: Started,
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
  // With shards, several clusters share `interrupt`, so keep the handlers that the others have set.
  const killOthers = interrupt.onSecond;
  interrupt.onSecond = () => {
    killOthers();
    void cluster.killAll();
  };
  cluster.markState('stopped');
  await cluster.stopAll();
  cluster.say('Stopped. The data was kept. Run the same command to resume the cluster.');
}
