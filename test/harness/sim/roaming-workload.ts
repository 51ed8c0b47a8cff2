/** The base class of workloads that pick a node for each command. */
import { ConnectionPool } from './connection.js';
import type { SimNode } from './sim-node.js';
import type { Workload, WorkloadOptions } from './workload.js';

export abstract class RoamingWorkload implements Workload {
  protected readonly pool: ConnectionPool;
  protected nodes: readonly SimNode[];
  protected stopped = false;

  constructor(protected readonly options: WorkloadOptions) {
    this.pool = new ConnectionPool(options.wires);
    this.nodes = options.nodes;
  }

  moveTo(nodes: readonly SimNode[]): void {
    this.nodes = nodes;
  }

  stop(): void {
    this.stopped = true;
  }

  protected randomNode(): SimNode {
    return this.nodes[this.options.random(this.nodes.length)]!;
  }
}
