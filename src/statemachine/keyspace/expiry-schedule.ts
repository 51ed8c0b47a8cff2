/**
 * Tells when something will expire next, so that a node knows when it needs another log entry, and
 * moves deadlines when the wall clock is corrected. The removals happen in space-reclaimer.ts.
 */
import { Level } from '../../levels.js';
import { Num, WALL_SHIFT_AT } from './memory/header.js';
import type { KeyspaceState } from './state/keyspace-state.js';
import type { KeyspaceStats } from './state/keyspace-stats.js';
import type { RelayDeadlines } from './state/relay-deadlines.js';

export class ExpirySchedule {
  constructor(
    private readonly state: KeyspaceState,
    private readonly relayed: RelayDeadlines,
    private readonly stats: KeyspaceStats,
  ) {}

  private get nowMs(): number {
    return this.state.header.nums[Num.nowMs]!;
  }

  /** True if expiry has work left, such as expired keys that haven't been removed yet. */
  get isOwed(): boolean {
    return this.state.wheel.owed(this.nowMs);
  }

  /** Returns a lower bound for the next due time of a key or member, or 0 if there is none. */
  nextDueMs(): number {
    return this.state.wheel.lowerBoundMs();
  }

  /** Like nextDueMs(), but also covers the deadlines of relayed prefixes. */
  nextDeadlineMs(): number {
    const dueMs = this.nextDueMs();
    const relayedMs = this.relayed.nextAfter(this.nowMs);
    return Number.isFinite(relayedMs) && (dueMs === 0 || relayedMs < dueMs) ? relayedMs : dueMs;
  }

  /** True if members may have expired although their timers haven't fired. */
  get hasLateTimers(): boolean {
    const { postponedToMs } = this.state;
    if (postponedToMs <= this.nowMs) return false;
    return (this.nextDueMs() || Number.POSITIVE_INFINITY) <= postponedToMs;
  }

  /** True while the deadlines affected by the last correction of the wall clock are being moved. */
  get isCorrecting(): boolean {
    return this.state.header.ints[WALL_SHIFT_AT] !== 0;
  }

  /**
   * Sets how far the wall clock is ahead of the log's time. This entry and the following ones shift
   * all wall-clock deadlines by the difference. The call is ignored while an earlier correction is
   * still running, so the caller has to check and retry.
   */
  correctWall(aheadMs: number): void {
    if (this.isCorrecting) return;
    const { nums, ints } = this.state.header;
    nums[Num.wallShift] = aheadMs - nums[Num.wallAhead]!;
    nums[Num.wallAhead] = aheadMs;
    // Without a due time in the wheel, there is neither a key nor a member to move.
    if (this.stats.keysWithTtl > 0 || this.nextDueMs() > 0) ints[WALL_SHIFT_AT] = 1;
  }

  /** Counts a key or member that is not stored, because a command gave it a time in the past. */
  countPast(what: 'expired' | 'expiredMembers'): void {
    if (this.state.level >= Level.pastDeadlinesCountAsExpired)
      this.state.header.nums[Num[what]]! += 1;
  }
}
