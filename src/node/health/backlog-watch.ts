/**
 * Measures how far a node's applied state is behind the commit index. Entries differ far too much
 * in cost to be counted, so it times rounds instead. A round ends once the node has applied
 * everything that was committed when the round began.
 *
 * Rounds are timed by the clock, because a node that is short of CPU time skips most ticks. The
 * longest gap between two ticks is left out, so that a pause or one slow script isn't a backlog.
 */
import type { LogIndex } from '../../raft/types.js';

export class BacklogWatch {
  private targetIndex: LogIndex = 0;
  private tickedMs = 0;
  private elapsedMs = 0;
  private longestGapMs = 0;
  private lastRoundMs = 0;

  /** The duration of the current round or the one before it, or 0 if nothing is left to apply. */
  get ms(): number {
    return Math.max(this.lastRoundMs, this.roundMs);
  }

  private get roundMs(): number {
    return this.elapsedMs - this.longestGapMs;
  }

  /** `committed` can go back if the leader is lost before it has sent all its entries. */
  tick(nowMs: number, applied: LogIndex, committed: LogIndex): void {
    const gapMs = nowMs - this.tickedMs;
    this.tickedMs = nowMs;
    this.elapsedMs += gapMs;
    this.longestGapMs = Math.max(this.longestGapMs, gapMs);
    if (applied < Math.min(this.targetIndex, committed)) return;
    this.lastRoundMs = applied < committed ? this.roundMs : 0;
    this.targetIndex = committed;
    this.elapsedMs = 0;
    this.longestGapMs = 0;
  }
}
