/**
 * An operator who keeps trying to finish an upgrade. `Invariants` checks that the level doesn't
 * rise while a member runs the older release.
 */
import { newestLevel } from '../../../src/levels.js';
import { ConnectionPool } from './connection.js';
import { meaningOf } from './refusals.js';
import { ErrorReply } from './resp.js';
import type { SimNode } from './sim-node.js';
import type { Workload, WorkloadOptions } from './workload.js';

export class LevelOperator implements Workload {
  private readonly pool: ConnectionPool;
  private nodes: readonly SimNode[];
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
    const node = this.nodes[random(this.nodes.length)]!;
    // An older node runs today's code here, so it would ask for a level that it doesn't support.
    if (node.level === newestLevel()) {
      this.pool.ask(node, ['TGCACHE', 'RAISE-LEVEL'], (reply) => {
        if (reply instanceof ErrorReply && !this.namesOlderNodes(reply.text)) meaningOf(reply);
      });
    }
    scheduler.after(50 + random(200), () => this.act());
  }

  /** Returns true if the error names only nodes that have run the older release. */
  private namesOlderNodes(text: string): boolean {
    const named = /^ERR '\S+' is for clusters whose nodes all know it: (.+)$/.exec(text)?.[1];
    const known = this.options.nodes
      .filter(({ wasOlder }) => wasOlder)
      .map(({ id }) => `${id} runs an older version`);
    return named?.split(', ').every((each) => known.includes(each)) ?? false;
  }
}
