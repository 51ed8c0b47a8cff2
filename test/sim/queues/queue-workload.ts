/** Job queues among the clients of the simulation of one cluster. */
import type { Profile } from '../profile.js';
import type { SimNode } from '../sim-node.js';
import type { Workload, WorkloadOptions } from '../workload.js';
import { JobQueues, wholeRun } from './job-queues.js';

/** Workers choose nodes at random, and some of these may never reach the leader. */
const stallMsMax = 60_000;

export class QueueWorkload implements Workload {
  private readonly queues: JobQueues;

  constructor({ wires, nodes, random }: WorkloadOptions, { seed, settings }: Profile) {
    // Most runs let commands wait only briefly for a node that loads its data.
    const redirects = settings['follower-writes'] === 'redirect';
    const refusals = redirects ? /^(LOADING|MOVED|CLUSTERDOWN) / : /^LOADING /;
    const options = { seed, refusals, workers: 2 + random(3), thinkMs: 30 + random(100) };
    this.queues = new JobQueues(wires, { nodes }, options);
  }

  moveTo(nodes: readonly SimNode[]): void {
    this.queues.moveTo({ nodes });
  }

  stop(): void {
    this.queues.stopPushing();
  }

  finish() {
    return this.queues.finish([wholeRun], stallMsMax);
  }
}
