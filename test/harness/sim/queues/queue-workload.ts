/** Job queues among the clients of the simulation of one cluster. */
import { stuckError } from '../../../../src/group/refusals.js';
import type { Profile } from '../profile.js';
import type { SimNode } from '../sim-node.js';
import type { Workload, WorkloadOptions } from '../workload.js';
import { habits, JobQueues, wholeRun } from './job-queues.js';
import { someKinds } from './queue-kinds.js';

/** Workers choose nodes at random, and some of these may never reach the leader. */
const stallMsMax = 60_000;

export class QueueWorkload implements Workload {
  private readonly queues: JobQueues;

  constructor({ wires, nodes, random }: WorkloadOptions, { seed, settings, faults }: Profile) {
    // Most runs let commands wait only briefly for a node that loads its data.
    const starts = ['LOADING '];
    if (settings['follower-writes'] === 'redirect') starts.push('MOVED ', 'CLUSTERDOWN ');
    if (faults.some(({ kind }) => kind === 'hung-disk')) starts.push(stuckError);
    const refusals = new RegExp(`^(${starts.join('|')})`);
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
