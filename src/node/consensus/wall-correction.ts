/**
 * Keeps the log's idea of Unix time in line with the wall clocks. The log stores the offset between
 * the two, and the leader logs a new one when that is off. This happens if a wrong clock has been
 * set, or if the log's time stood still while the machines were down. Small differences are left to
 * LogClock, which gradually slews toward the wall clock.
 */

import { Level } from '../../levels.js';
import type { Clock } from '../../ports.js';
import { encodeWallClock } from '../../statemachine/api/entries.js';
import { type AgreedWallMs, clockToleranceMs } from '../time/wall-clocks.js';
import type { AppliedState } from './applied-state.js';
import type { Consensus } from './consensus.js';

export interface WallCorrectionOptions {
  readonly state: AppliedState;
  readonly consensus: Consensus;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly wallMs: AgreedWallMs;
}

/**
 * A new offset is only logged once it has lasted this long. A clock that was set wrongly may soon
 * be set back, and keys that expired in the meantime would be lost.
 */
const stableOffsetMs = 20_000;

/**
 * Returns the largest difference that LogClock corrects by slewing, that is, by running slightly
 * fast or slow. There is no limit while the cluster's level is too low for logged corrections.
 */
export function clockSlewMaxMs(level: number): number {
  return level < Level.wallClockDeadlines ? Number.POSITIVE_INFINITY : clockToleranceMs;
}

export class WallCorrection {
  /** The offset that should be logged, and since when it has had roughly that value. */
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
    if (nowMs - this.wanted.sinceMs < stableOffsetMs) return;
    if (consensus.isAhead) return;
    consensus.log((stamp, seed) => encodeWallClock(stamp, seed, aheadMs), consensus.laterStamp());
  }

  /**
   * Returns how far the wall clock is ahead of the log's time, or null if no correction is due. An
   * offset within `clockToleranceMs` of zero becomes 0, because slewing removes the rest.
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
