/**
 * A client that replaces a large value again and again. `Invariants` checks that the memory of the
 * deleted ones does not grow.
 */
import { ConnectionPool } from './connection.js';
import type { SimNode } from './sim-node.js';
import type { Workload, WorkloadOptions } from './workload.js';

const elementsPerCommand = 30;
const elementsMin = 400;
const element = 'x'.repeat(60);

export class ReplacingClient implements Workload {
  private readonly pool: ConnectionPool;
  private nodes: readonly SimNode[];
  private elements = 0;
  private stopped = false;

  constructor(private readonly options: WorkloadOptions) {
    this.pool = new ConnectionPool(options.wires);
    this.nodes = options.nodes;
    this.act();
  }

  moveTo(nodes: readonly SimNode[]): void {
    this.nodes = nodes;
  }

  stop(): void {
    this.stopped = true;
  }

  private act(): void {
    if (this.stopped) return;
    const { scheduler, random } = this.options;
    const isLarge = this.elements >= elementsMin;
    const words = isLarge
      ? ['SORT', 'large', 'BY', 'nosort', 'STORE', 'replaced']
      : ['RPUSH', 'large', ...Array<string>(elementsPerCommand).fill(element)];
    this.pool.ask(this.nodes[random(this.nodes.length)]!, words, (reply) => {
      if (typeof reply === 'string') this.elements = Number(reply);
    });
    scheduler.after(5 + random(30), () => this.act());
  }
}
