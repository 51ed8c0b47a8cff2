/**
 * Records when each uncommitted entry arrived at this node, so that the log clock can allow for the
 * age of its timestamp. A new leader may commit an earlier leader's entry much later, but the
 * timestamp shows the log time at about the moment when the entry arrived.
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
    // If the list is full, the oldest entries are treated as having arrived with the next write.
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
