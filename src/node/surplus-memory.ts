/**
 * Returns pages that the keyspace has not used for some seconds to the system. It waits, because
 * new memory from the system is slow and many workloads soon need the pages again. Each node does
 * this by itself, with pauses: the state does not change.
 */
import { limits } from '../limits.js';
import type { Clock } from '../ports.js';
import type { Keyspace } from '../statemachine/keyspace/keyspace.js';

/** The pause after each step, which takes about a ms. */
const pauseMs = 3;

export class SurplusMemory {
  private cancel: () => void;

  constructor(
    private readonly clock: Pick<Clock, 'after'>,
    private readonly keyspace: () => Pick<Keyspace, 'hasSurplusMemory' | 'returnMemory'>,
  ) {
    this.cancel = this.wait(false);
  }

  stop(): void {
    this.cancel();
  }

  private wait(hadSurplus: boolean): () => void {
    return this.clock.after(limits.sparePagesMs, () => {
      if (hadSurplus) this.step();
      else this.cancel = this.wait(this.keyspace().hasSurplusMemory);
    });
  }

  private step(): void {
    const hasMore = this.keyspace().returnMemory();
    this.cancel = hasMore ? this.clock.after(pauseMs, () => this.step()) : this.wait(false);
  }
}
