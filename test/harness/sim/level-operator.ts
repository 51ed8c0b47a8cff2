/**
 * An operator who keeps trying to finish an upgrade. `Invariants` checks that the level doesn't
 * rise while a member runs the older release.
 */
import { newestLevel } from '../../../src/levels.js';
import { meaningOf } from './refusals.js';
import { ErrorReply } from './resp.js';
import { RoamingWorkload } from './roaming-workload.js';
import type { WorkloadOptions } from './workload.js';

export class LevelOperator extends RoamingWorkload {
  constructor(options: WorkloadOptions) {
    super(options);
    this.act();
  }

  private act(): void {
    if (this.stopped) return;
    const { scheduler, random } = this.options;
    const node = this.randomNode();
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
