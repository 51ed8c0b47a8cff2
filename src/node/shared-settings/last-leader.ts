/**
 * Remembers when this node last had a leader, even across a restart. This lets the leadership
 * history report how long the cluster had no leader, even if all nodes were down.
 */
import type { RaftCore } from '../../raft/raft.js';
import type { Term } from '../../raft/types.js';

const saveEveryMs = 1000;

export class LastLeader {
  /** The current leader's term, or null if there is no leader. */
  private term: Term | null = null;
  /** When this node last saw any leader, and the leader before the current one, in Unix ms. */
  private seenMs: number | null = null;
  private beforeMs: number | null = null;
  private savedMs = 0;
  private save = () => {};

  /**
   * `seenMs` is the time that the previous process saved, or null if it didn't save one. `save`
   * records in the data directory that this node has a leader now.
   */
  restore(seenMs: number | null, save: () => void): void {
    this.seenMs = seenMs;
    this.save = save;
  }

  /** When this node last saw a leader before the current one, in Unix ms, or null if unknown. */
  get lostAtMs(): number | null {
    return this.term === null ? this.seenMs : this.beforeMs;
  }

  /** Call it regularly, with the Unix time in ms. */
  check({ leader, term }: Pick<RaftCore, 'leader' | 'term'>, nowMs: number): void {
    if (leader !== null && term !== this.term) this.beforeMs = this.seenMs;
    this.term = leader === null ? null : term;
    if (leader === null) return;
    this.seenMs = nowMs;
    if (Math.abs(nowMs - this.savedMs) < saveEveryMs) return;
    this.savedMs = nowMs;
    this.save();
  }
}
