/**
 * Keeps the log's time current where it matters. When a deadline has passed and no entry has a
 * later time, the leader proposes a small pulse entry. While there are future deadlines, it also
 * proposes one at intervals. Otherwise the clocks of the nodes would drift apart while the log is
 * idle. Nothing is proposed for an idle cache without deadlines.
 */
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import { tickMs } from '../time/ticker.js';
import type { OperationQueue } from './operation-queue.js';

/** Maximum age of the newest timestamp in an idle log while there are deadlines. */
const staleMs = 10_000;

export interface PulseOptions {
  readonly state: Pick<AppliedState, 'machine' | 'loading'>;
  readonly consensus: Consensus;
  readonly queue: Pick<OperationQueue, 'hasUnlogged'>;
  /** Returns the log's time. */
  readonly now: () => number;
}

export class Pulse {
  constructor(private readonly options: PulseOptions) {}

  /** Number of ticks until the next one that has work to do. */
  nextWork(): number {
    const { state, consensus, now } = this.options;
    if (!consensus.isLeader) return Number.POSITIVE_INFINITY;
    const { keyspace } = state.machine;
    if (keyspace.workOwed || consensus.isAhead) return 1;
    const dueMs = keyspace.nextDueMs();
    if (dueMs === 0) return Number.POSITIVE_INFINITY;
    return Math.ceil((Math.min(dueMs, keyspace.nowMs + staleMs) - now()) / tickMs);
  }

  /** Call it on every tick. */
  tick(): void {
    const { state, consensus, queue } = this.options;
    if (!consensus.isLeader || state.loading || queue.hasUnlogged) return;
    // There is one pulse at a time. The next one follows when this one is applied.
    if (consensus.isAhead) return;
    const { keyspace } = state.machine;
    const dueMs = keyspace.nextDueMs();
    const now = this.options.now();
    const passed = dueMs !== 0 && (now >= dueMs || now - keyspace.nowMs >= staleMs);
    if (passed || keyspace.workOwed) consensus.pulse();
  }
}
