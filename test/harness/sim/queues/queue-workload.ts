/** Job queues among the clients of the simulation of one cluster. */
import type { Profile } from '../profile.js';
import type { SimNode } from '../sim-node.js';
import type { Workload, WorkloadOptions } from '../workload.js';
import { habits, JobQueues, wholeRun } from './job-queues.js';
import { someKinds } from './queue-kinds.js';

/** Workers choose nodes at random, and some of these may never reach the leader. */
const stallMsMax = 60_000;

export class QueueWorkload implements Workload {
  private readonly queues: JobQueues;

  constructor({ wires, nodes, random }: WorkloadOptions, { seed, settings }: Profile) {
    // Most runs let commands wait only briefly for a node that loads its data.
    const redirects = settings['follower-writes'] === 'redirect';
    const refusals = redirects ? /^(LOADING|MOVED|CLUSTERDOWN) / : /^LOADING /;
    this.queues = new JobQueues(wires, nodes, {
      seed,
      refusals,
      kinds: someKinds(random),
      habits: habits.filter(() => random(3) === 0),
      endlessPercent: 2,
      workers: 1 + random(2),
      numberedWorkers: 1 + random(2),
      thinkMs: 60 + random(140),
    });
  }

  moveTo(nodes: readonly SimNode[]): void {
    this.queues.moveTo(nodes);
  }

  stop(): void {
    this.queues.stopPushing();
  }

  finish() {
    return this.queues.finish([wholeRun], stallMsMax);
  }
}
