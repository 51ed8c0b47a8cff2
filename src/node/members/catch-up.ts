/**
 * Decides whether a learner may be promoted (section 4.2.1 of the Raft dissertation). Replication
 * is measured in rounds. A round ends when the learner has every entry that was in the leader's log
 * when the round began. The learner has caught up if its latest round took at most an election
 * timeout, because as a voter it wouldn't delay commits for longer than that.
 */
import type { LogIndex, PeerStatus } from '../../raft/types.js';

export class CatchUp {
  /** The index that the learner must reach to end the current round, or null if there is none. */
  private target: LogIndex | null = null;
  private startedTick = 0;
  private caughtUp = false;

  constructor(private readonly roundTicksMax: number) {}

  /** Returns true if the learner has caught up. Call it regularly on the leader. */
  check(
    tick: number,
    lastLogIndex: LogIndex,
    learner: Pick<PeerStatus, 'matchIndex' | 'recentlyActive'> | undefined,
  ): boolean {
    if (!learner?.recentlyActive) {
      this.target = null;
      this.caughtUp = false;
    } else if (this.target === null) this.begin(tick, lastLogIndex);
    else if (learner.matchIndex >= this.target) {
      this.caughtUp = this.isShort(tick);
      this.begin(tick, lastLogIndex);
    } else if (!this.isShort(tick)) this.caughtUp = false;
    return this.caughtUp;
  }

  private begin(tick: number, lastLogIndex: LogIndex): void {
    this.target = lastLogIndex;
    this.startedTick = tick;
  }

  private isShort(tick: number): boolean {
    return tick - this.startedTick <= this.roundTicksMax;
  }
}
