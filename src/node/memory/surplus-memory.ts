/**
 * Returns the keyspace's pages to the system once they have been unused for a few seconds. It waits
 * because getting new memory from the system is slow, and many workloads soon need the pages again.
 * This doesn't change the replicated state, so each node does it independently, in small steps.
 */

import type { Clock } from '../../ports.js';
import type { Keyspace } from '../../statemachine/api/keys.js';
import { nodeLimits } from '../limits.js';

/** The pause after each step, which takes about a ms. */
const pauseMs = 3;
/**
 * The maximum rate at which memory is returned. A garbage collection frees all released arenas
 * together, and the node may have to wait for that. At this rate, each collection only finds one or
 * two.
 */
const returnedBytesPerMs = 128 * 1024;
/** The most steps to take in a row while the keyspace is larger than `allowedBytes`. */
const hurriedStepsMax = 32;

interface Memory {
  readonly memory: Pick<Keyspace['memory'], 'hasSurplus' | 'returnSurplus'>;
  readonly stats: Pick<Keyspace['stats'], 'allocatedBytes'>;
}

export class SurplusMemory {
  private cancel: () => void;
  private isWaiting = true;
  private isStopped = false;
  /** True while an immediate step is scheduled, because the keyspace exceeds `allowedBytes`. */
  private isHurried = false;
  /**
   * Above this size, pages are returned without pauses. After `maxmemory` is lowered, it follows
   * the keyspace down rather than dropping immediately.
   */
  private allowedBytes = Number.POSITIVE_INFINITY;

  constructor(
    private readonly clock: Pick<Clock, 'after'>,
    private readonly keyspace: () => Memory,
    /** Returns the size of the keyspace above which unused pages are returned without a wait. */
    private readonly allocatedBytesMax: () => number,
    private readonly free?: (arena: ArrayBuffer) => void,
  ) {
    this.cancel = this.wait(false);
  }

  stop(): void {
    this.isStopped = true;
    this.cancel();
  }

  /**
   * Skips the wait if the keyspace exceeds its share. Call it often under load, because new values
   * can't reuse the pages of evicted values of another size.
   */
  check(): void {
    const keyspace = this.keyspace();
    const bytesMax = this.allocatedBytesMax();
    const bytes = keyspace.stats.allocatedBytes;
    this.allowedBytes = Math.max(bytesMax, Math.min(this.allowedBytes, bytes));
    if (this.isStopped || this.isHurried || bytes <= bytesMax || !keyspace.memory.hasSurplus)
      return;
    this.isHurried = bytes > this.allowedBytes;
    if (!this.isWaiting && !this.isHurried) return;
    this.isWaiting = false;
    this.cancel();
    this.cancel = this.clock.after(this.isHurried ? 0 : pauseMs, () => this.step());
  }

  /**
   * Waits for `sparePagesMs`, and returns a function that cancels the wait. Pages are only returned
   * afterward if some were already unused when the wait began (`hadSurplus`).
   */
  private wait(hadSurplus: boolean): () => void {
    this.isWaiting = true;
    return this.clock.after(nodeLimits.sparePagesMs, () => {
      if (hadSurplus) this.step();
      else this.cancel = this.wait(this.keyspace().memory.hasSurplus);
    });
  }

  private step(): void {
    this.isWaiting = false;
    this.isHurried = false;
    const keyspace = this.keyspace();
    const before = keyspace.stats.allocatedBytes;
    let hasMore = keyspace.memory.returnSurplus(this.free);
    for (let steps = 1; hasMore && steps < hurriedStepsMax; steps++) {
      if (keyspace.stats.allocatedBytes <= this.allowedBytes) break;
      hasMore = keyspace.memory.returnSurplus(this.free);
    }
    const waitMs = Math.max(pauseMs, (before - keyspace.stats.allocatedBytes) / returnedBytesPerMs);
    this.cancel = hasMore ? this.clock.after(waitMs, () => this.step()) : this.wait(false);
  }
}
