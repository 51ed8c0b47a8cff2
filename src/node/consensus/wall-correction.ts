/**
 * Logs a correction when the leader finds that the wall clock differs from what the log assumes.
 * Either a clock was wrong and has been set, or the log's time did not advance while machines were
 * halted. Small differences are left to LogClock, which slowly approaches the wall clock.
 */

import { Level } from '../../levels.js';
import type { Clock } from '../../ports.js';
import { encodeWallClock } from '../../statemachine/api/entries.js';
import { clockToleranceMs } from '../time/wall-clocks.js';
import type { AppliedState } from './applied-state.js';
import type { Consensus } from './consensus.js';

export interface WallCorrectionOptions {
  readonly state: AppliedState;
  readonly consensus: Consensus;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Returns the Unix time in ms by the wall clocks, or null if it is not known. */
  readonly wallMs: () => number | null;
}

/**
 * A new difference must last this long, because a clock that was set wrongly may soon be set back,
 * and keys that expire in the meantime are lost.
 */
const believedAfterMs = 20_000;

/**
 * Returns the maximum difference that is left to LogClock. There is no maximum while a member does
 * not know corrections.
 */
export function clockSlewMaxMs(level: number): number {
  return level < Level.wallClockDeadlines ? Number.POSITIVE_INFINITY : clockToleranceMs;
}

export class WallCorrection {
  /** The difference that the log should have, and since when it has been about that. */
  private wanted: { readonly aheadMs: number; readonly sinceMs: number } | null = null;

  constructor(private readonly options: WallCorrectionOptions) {}

  /** Call it regularly. */
  check(): void {
    const { consensus, clock } = this.options;
    const aheadMs = this.wantedMs();
    if (aheadMs === null) {
      this.wanted = null;
      return;
    }
    const nowMs = clock.monotonicMs();
    if (this.wanted === null || Math.abs(this.wanted.aheadMs - aheadMs) > clockToleranceMs) {
      this.wanted = { aheadMs, sinceMs: nowMs };
    }
    if (nowMs - this.wanted.sinceMs < believedAfterMs) return;
    // There is one correction at a time. The next check follows when this one is applied.
    if (consensus.isAhead) return;
    consensus.log((stamp, seed) => encodeWallClock(stamp, seed, aheadMs), consensus.laterStamp());
  }

  /**
   * Returns by how much the wall clock is ahead of the log's time, or null if the log has the right
   * value.
   */
  private wantedMs(): number | null {
    const { state, consensus, wallMs } = this.options;
    const { keyspace } = state.machine;
    if (!consensus.isLeader || state.loading || keyspace.level < Level.wallClockDeadlines)
      return null;
    const wall = wallMs();
    if (wall === null || keyspace.isCorrecting) return null;
    const aheadMs = Math.round(wall - consensus.stamp());
    if (Math.abs(aheadMs - keyspace.wallAheadMs) <= clockToleranceMs) return null;
    return Math.abs(aheadMs) <= clockToleranceMs ? 0 : aheadMs;
  }
}
