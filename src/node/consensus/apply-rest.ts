/**
 * Puts consensus before catching up. A vote or an append takes several event loop iterations, so a
 * node that applied a slow entry in each of them would answer too late, and could keep the others
 * from electing a leader. A node that has used up an iteration's time therefore rests while
 * consensus needs it. If nothing needs it, as in most of a replay, it continues immediately.
 */
import type { RaftCore } from '../../raft/raft.js';
import type { LogIndex, Term } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';
import { tickMs } from '../time/ticker.js';

type Core = Pick<
  RaftCore,
  'role' | 'term' | 'isChangingLeader' | 'isStoringTerm' | 'lastLogIndex' | 'stableIndex'
>;

export class ApplyRest {
  /** True from an iteration that used up its time until entries may be applied again. */
  isResting = false;
  /** Until this time, the node may wait for its disk. */
  private storeEndMs = 0;
  /** The last entry that arrived during the slow iteration. Null until the input has been read. */
  private arrivedThrough: LogIndex | null = null;
  /** The newest term for which the node has waited, and for how many event loop iterations. */
  private awaitedTerm: Term = 0;
  private termIterations = 0;

  constructor(private readonly core: Core) {}

  applied(begunMs: number, endedMs: number): void {
    const tookMs = endedMs - begunMs;
    if (tookMs < nodeLimits.applyMsPerIterationMax) return;
    const storeMs = tookMs * nodeLimits.applyRestShare;
    this.isResting = true;
    // Brief iterations hardly delay an acknowledgement, so they don't wait for the disk.
    this.storeEndMs = storeMs < tickMs ? endedMs : endedMs + storeMs;
    this.arrivedThrough = null;
  }

  /**
   * Ends the rest unless consensus still needs it, and returns true if it has ended. Call it once
   * the messages that arrived during the slow iteration have been handled.
   */
  tryToEnd(nowMs: number): boolean {
    const { core } = this;
    this.arrivedThrough ??= core.lastLogIndex;
    const awaitsEntries = core.stableIndex < this.arrivedThrough && nowMs < this.storeEndMs;
    this.isResting =
      core.isChangingLeader || (core.role !== 'leader' && (awaitsEntries || this.waitForTerm()));
    return !this.isResting;
  }

  /**
   * Returns true if the node should wait one more iteration for a new term to become durable. That
   * replaces several files, which takes dozens of iterations, and no entry can be acknowledged
   * until then. The limit counts iterations, because a throttled process needs more time for them.
   */
  private waitForTerm(): boolean {
    const { term, isStoringTerm } = this.core;
    if (!isStoringTerm) return false;
    if (term !== this.awaitedTerm) this.termIterations = 0;
    this.awaitedTerm = term;
    return this.termIterations++ < nodeLimits.termRestIterationsMax;
  }
}
