/**
 * Makes keys expire while no writes arrive. Only entries advance the log's time, so the leader
 * proposes an empty one, a pulse, when a deadline has passed or the keyspace has background work
 * left. An idle cache without deadlines logs nothing.
 *
 * Between entries, each node estimates the log's time with its own clock. So while there are future
 * deadlines, the leader also proposes a pulse periodically, to keep these estimates from drifting
 * apart.
 */
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import type { SpaceWatch } from '../health/space-watch.js';
import { nodeLimits } from '../limits.js';
import { tickMs } from '../time/ticker.js';
import type { OperationQueue } from './operation-queue.js';

/** Maximum age of the newest timestamp in an idle log while there are deadlines. */
const staleMs = 10_000;

export interface PulseOptions {
  readonly state: Pick<AppliedState, 'machine' | 'loading'>;
  readonly consensus: Consensus;
  readonly queue: Pick<OperationQueue, 'forming'>;
  readonly space: Pick<SpaceWatch, 'isMajorityFull'>;
  /** Returns the log's time. */
  readonly now: () => number;
}

export class Pulse {
  constructor(private readonly options: PulseOptions) {}

  /** Returns the number of ticks until a pulse may be due. */
  nextWork(): number {
    const { state, consensus, now } = this.options;
    if (!consensus.isLeader) return Number.POSITIVE_INFINITY;
    const { keyspace } = state.machine;
    if (keyspace.workOwed || consensus.isAhead) return 1;
    const { dueMs } = this;
    if (dueMs === 0) return Number.POSITIVE_INFINITY;
    return Math.ceil((Math.min(dueMs, keyspace.nowMs + staleMs) - now()) / tickMs);
  }

  /** The log's time at which a pulse is due for the next deadline, or 0 if there is none. */
  private get dueMs(): number {
    const { state, space } = this.options;
    const { keyspace } = state.machine;
    const dueMs = keyspace.expiry.nextDeadlineMs();
    if (dueMs === 0 || !space.isMajorityFull) return dueMs;
    return Math.max(dueMs, keyspace.nowMs + nodeLimits.fullDiskPulseMs);
  }

  /** Call it on every tick. */
  tick(): void {
    const { state, consensus, queue } = this.options;
    if (!consensus.isLeader || state.loading || queue.forming.hasUnlogged) return;
    // Wait until earlier proposals are applied, so that only one pulse is in flight.
    if (consensus.isAhead) return;
    const { keyspace } = state.machine;
    const { dueMs } = this;
    const now = this.options.now();
    const passed = dueMs !== 0 && (now >= dueMs || now - keyspace.nowMs >= staleMs);
    if (passed || keyspace.workOwed) consensus.pulse();
  }
}
