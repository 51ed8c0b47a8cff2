/**
 * Records when each uncommitted entry arrived at this node. A new leader may commit the entry of an
 * earlier one much later, but its timestamp was the log's time when it arrived.
 */

import type { LogWrite } from '../../raft/effects.js';
import type { LogIndex } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';

interface Arrival {
  readonly lastIndex: LogIndex;
  readonly atMs: number;
}

export class Arrivals {
  /** Arrivals of log writes, oldest first. */
  private waiting: Arrival[] = [];

  /** Records a log write. `atMs` is a value of Clock.elapsedMs(). */
  came({ truncateFrom, entries }: LogWrite, atMs: number): void {
    if (truncateFrom !== null) {
      this.waiting = this.waiting.filter(({ lastIndex }) => lastIndex < truncateFrom);
    }
    if (entries.length === 0) return;
    // If there are too many, the oldest entries count as arrived with the next write.
    if (this.waiting.length >= nodeLimits.arrivalsMax) this.waiting.shift();
    this.waiting.push({ lastIndex: entries[entries.length - 1]!.index, atMs });
  }

  /** Called when a snapshot has replaced the log. */
  clear(): void {
    this.waiting = [];
  }

  /**
   * Returns when the entry at `index` arrived, or a later time, or undefined if it is not known.
   * Forgets earlier entries.
   */
  take(index: LogIndex): number | undefined {
    while (this.waiting.length > 0 && this.waiting[0]!.lastIndex < index) this.waiting.shift();
    return this.waiting[0]?.atMs;
  }
}
