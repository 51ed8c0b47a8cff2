/**
 * A client that adds items to Bloom filters which grow, and checks that a filter never denies an
 * item whose addition was acknowledged.
 */
import { SimFailure } from './failure.js';
import type { Command, Reply } from './resp.js';
import { RoamingWorkload } from './roaming-workload.js';
import type { Recovered, WorkloadOptions } from './workload.js';

const keys = ['filter:0', 'filter:1'];

/** Adds items until it is ended, and must leave none of them behind. */
const endless = `for i = 1, 1e9 do redis.call('BF.ADD', KEYS[1], 'undone' .. i % 50) end`;

export class FilterClient extends RoamingWorkload {
  private readonly added = new Map(keys.map((key) => [key, [] as string[]]));
  private sent = 0;
  private checked = 0;

  constructor(options: WorkloadOptions) {
    super(options);
    this.act();
  }

  async finish(cluster: Recovered): Promise<Record<string, number>> {
    for (const [key, items] of this.added) {
      const command = ['BF.MEXISTS', key, ...items];
      if (items.length > 0) this.check(command, await cluster.ask(command));
    }
    return { filtered: this.checked };
  }

  private act(): void {
    if (this.stopped) return;
    const { scheduler, random } = this.options;
    const key = keys[random(keys.length)]!;
    const added = this.added.get(key)!;
    const node = this.randomNode();
    const choice = random(10);
    if (choice === 0) this.pool.ask(node, ['COPY', key, 'filter:copy', 'REPLACE'], () => {});
    else if (choice === 1) this.pool.ask(node, ['EVAL', endless, '1', key], () => {});
    else if (choice < 5 && added.length > 0) {
      const command = ['BF.MEXISTS', key, added[random(added.length)]!, added.at(-1)!];
      this.pool.ask(node, command, (reply) => {
        if (Array.isArray(reply)) this.check(command, reply);
      });
    } else {
      const items = Array.from({ length: 1 + random(4) }, () => `item:${this.sent++}`);
      const command = ['BF.INSERT', key, 'CAPACITY', '20', 'ERROR', '1e-6', 'ITEMS', ...items];
      this.pool.ask(node, command, (reply) => {
        if (Array.isArray(reply)) added.push(...items);
      });
    }
    scheduler.after(5 + random(30), () => this.act());
  }

  private check([, key, ...items]: Command, reply: Reply): void {
    for (const [at, item] of items.entries()) {
      if ((reply as readonly Reply[])[at] !== '1') {
        throw new SimFailure('filters', `${key} denies ${item}, which was added`);
      }
      this.checked++;
    }
  }
}
