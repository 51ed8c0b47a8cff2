/** What the simulation of one cluster and its clients know of each other. */
import type { History } from './history.js';
import type { Command, Reply } from './resp.js';
import type { Scheduler } from './scheduler.js';
import type { SimNode } from './sim-node.js';
import type { Wires } from './wires.js';

export interface WorkloadOptions {
  readonly scheduler: Scheduler;
  readonly wires: Wires;
  readonly random: (bound: number) => number;
  readonly history: History;
  readonly nodes: readonly SimNode[];
}

/** The cluster after the last fault. */
export interface Recovered {
  /** Sends the command to the leader, again if necessary, until the reply is not an error. */
  ask(command: Command): Promise<Reply>;
  /** Lets time pass, and returns false if the condition is not met within `ms`. */
  waitFor(ms: number, isMet: () => boolean): Promise<boolean>;
}

/** One or several clients. They begin when they are created. */
export interface Workload {
  /** Called when the faults end, with the nodes that are healed. */
  moveTo(nodes: readonly SimNode[]): void;
  /** Called when the cluster has made progress after the faults. */
  stop(): void;
  /** Makes the last checks, and returns counts for the report of the run. */
  finish?(cluster: Recovered): Promise<Readonly<Record<string, number>>>;
}
