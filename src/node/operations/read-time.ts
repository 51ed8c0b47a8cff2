/**
 * Keeps linearizable reads from returning an expired key. A read checks expiry against the time of
 * the newest applied entry. This may be old, because no entry is committed while a majority is
 * unreachable, and the first entry of a new leader has no time. So before a read gets its index,
 * the leader compares the log's time with its clock. If a deadline has passed in between, it logs
 * the time first, and the read waits until that entry is applied at the node that answers.
 *
 * This keeps reads linearizable, because a key still expires at one log position, which is the same
 * on all nodes. A client that found the key expired read from a node that had applied that
 * position. So the position was committed, and the index of each later read is at or after it. The
 * leader's clock only decides when to log the time, and a read never judges expiry by a node's own
 * clock.
 */
import type { Clock } from '../../ports.js';
import type { LogIndex } from '../../raft/types.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import type { LogClock } from '../time/log-clock.js';
import { tickMs } from '../time/ticker.js';

export interface ReadTimeOptions {
  readonly state: Pick<AppliedState, 'machine' | 'loading'>;
  readonly consensus: Consensus;
  readonly clock: Pick<Clock, 'elapsedMs'>;
  readonly logClock: Pick<LogClock, 'now'>;
}

/** The pulse (pulse.ts) normally advances the log's time within this long after a deadline. */
const lateMsMax = 2 * tickMs;

export class ReadTime {
  /** Elapsed time until which the last check is valid. */
  private presentUntilMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly options: ReadTimeOptions) {}

  /**
   * Returns true on a leader whose applied state contains no key that expired more than `lateMsMax`
   * ago. `nowMs` is that of Clock.elapsedMs().
   */
  isTimeCurrentAt(nowMs: number): boolean {
    const { state, consensus, logClock } = this.options;
    if (nowMs < this.presentUntilMs) return true;
    if (state.loading || !consensus.hasTime) return false;
    const { keyspace } = state.machine;
    const dueMs = keyspace.expiry.nextDeadlineMs();
    const knowsAll = consensus.driver!.hasAppliedCurrentTerm;
    if (!knowsAll || dueMs !== 0) {
      // This is the earliest time at which a key may have expired without the state showing it.
      const sinceMs = knowsAll ? Math.max(dueMs, keyspace.nowMs) : keyspace.nowMs;
      if (logClock.now() - sinceMs > lateMsMax) return false;
    }
    this.presentUntilMs = nowMs + tickMs;
    return true;
  }

  /**
   * Returns the lowest index that a read requested now must wait for (RaftCore.readFloor), and logs
   * a pulse first if necessary. Returns Infinity if the time can't be logged now.
   */
  floor(): LogIndex {
    const { state, consensus, clock, logClock } = this.options;
    if (!consensus.isLeader || this.isTimeCurrentAt(clock.elapsedMs())) return 0;
    if (state.loading || !consensus.hasTime) return Number.POSITIVE_INFINITY;
    // An entry that is already in flight only makes a pulse unnecessary if its timestamp is recent.
    const isLogged = logClock.now() - consensus.lastStampMs <= lateMsMax;
    if (!isLogged && !consensus.pulse().ok) return Number.POSITIVE_INFINITY;
    return consensus.core!.lastLogIndex;
  }
}
