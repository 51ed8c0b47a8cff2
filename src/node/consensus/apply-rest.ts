/**
 * Puts consensus before catching up. A vote or an append takes several event loop iterations, so a
 * node that applied a slow entry in each of them would answer too late, and could keep the others
 * from electing a leader. A node that has used up an iteration's time therefore rests while
 * consensus needs it. If nothing needs it, as in most of a replay, it continues immediately.
 */
import type { RaftCore } from '../../raft/raft.js';
import type { LogIndex } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';
import { tickMs } from '../time/ticker.js';

type Core = Pick<
  RaftCore,
  'role' | 'isChangingLeader' | 'isStoringTerm' | 'lastLogIndex' | 'stableIndex'
>;

export class ApplyRest {
  /** True from an iteration that used up its time until entries may be applied again. */
  isResting = false;
  /** Until this time, the node may wait for its disk. */
  private storeEndMs = 0;
  /** The last entry that arrived during the slow iteration. Null until the input has been read. */
  private arrivedThrough: LogIndex | null = null;
  /** For how many event loop iterations the node has waited since its term was last durable. */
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
    this.termIterations = core.isStoringTerm ? this.termIterations + 1 : 0;
    const awaitsEntries = core.stableIndex < this.arrivedThrough && nowMs < this.storeEndMs;
    const awaitsDisk = core.role !== 'leader' && (awaitsEntries || this.awaitsTerm);
    this.isResting = core.isChangingLeader || awaitsDisk;
    return !this.isResting;
  }

  /**
   * Storing a new term replaces several files, which takes dozens of iterations, and no entry can
   * be acknowledged until then. The limit counts iterations, because a throttled process needs more
   * time for them.
   */
  private get awaitsTerm(): boolean {
    return this.core.isStoringTerm && this.termIterations <= nodeLimits.termRestIterationsMax;
  }
}
