/**
 * A client that replaces a large value again and again. `Invariants` checks that the memory of the
 * deleted ones does not grow.
 */
import { RoamingWorkload } from './roaming-workload.js';
import type { WorkloadOptions } from './workload.js';

const elementsPerCommand = 30;
const elementsMin = 400;
const element = 'x'.repeat(60);

export class ReplacingClient extends RoamingWorkload {
  private elements = 0;

  constructor(options: WorkloadOptions) {
    super(options);
    this.act();
  }

  private act(): void {
    if (this.stopped) return;
    const { scheduler, random } = this.options;
    const isLarge = this.elements >= elementsMin;
    const words = isLarge
      ? ['SORT', 'large', 'BY', 'nosort', 'STORE', 'replaced']
      : ['RPUSH', 'large', ...Array<string>(elementsPerCommand).fill(element)];
    this.pool.ask(this.randomNode(), words, (reply) => {
      if (typeof reply === 'string') this.elements = Number(reply);
    });
    scheduler.after(5 + random(30), () => this.act());
  }
}
