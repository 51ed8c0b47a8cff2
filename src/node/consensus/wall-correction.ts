/**
 * Keeps the log's idea of Unix time in line with the wall clocks. The log stores the offset between
 * the two, and the leader logs a new one when that is off. This happens if a wrong clock has been
 * set, or if the log's time stood still while the machines were down. Small differences are left to
 * LogClock, which gradually slews toward the wall clock.
 *
 * A correction waits until the new offset has proved stable. A restart in the meantime must not
 * take a forward step for downtime, so such a step is recorded in a shared setting immediately.
 */

import type { SettingOutcome, SettingPairs } from '../../group/shared-settings.js';
import type { Clock } from '../../ports.js';
import { encodeWallClock } from '../../statemachine/api/entries.js';
import { type AgreedWallMs, clockToleranceMs } from '../time/wall-clocks.js';
import type { AppliedState } from './applied-state.js';
import type { Consensus } from './consensus.js';

export interface WallCorrectionOptions {
  readonly state: AppliedState;
  readonly consensus: Consensus;
  readonly sharedSettings: { propose(pairs: SettingPairs): Promise<SettingOutcome> };
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly wallMs: AgreedWallMs;
}

/**
 * A new offset is only logged once it has lasted this long. A clock that was set wrongly may soon
 * be set back, and keys that expired in the meantime would be lost.
 */
const stableOffsetMs = 20_000;

/** The shared setting that holds the offset after a forward step, until that is corrected. */
const pendingOffsetSetting = 'pending-wall-offset';

/**
 * Returns how far the wall clock was last known to be ahead of the log's time, including a forward
 * step that hasn't been corrected yet. If the clocks have since been set back, keys expire late
 * rather than early.
 */
export function lastWallAheadMs({ machine }: AppliedState): number {
  const pending = machine.clusterSetting(pendingOffsetSetting);
  return pending === null ? machine.keyspace.wallAheadMs : Number(pending);
}

export class WallCorrection {
  private isRecording = false;
  /** The offset that should be logged, and since when it has had roughly that value. */
  private wanted: { readonly aheadMs: number; readonly sinceMs: number } | null = null;

  constructor(private readonly options: WallCorrectionOptions) {}

  /** Call it regularly. */
  check(): void {
    const { consensus, clock } = this.options;
    const measuredMs = this.measure();
    if (measuredMs !== null) this.recordStep(measuredMs);
    const aheadMs = measuredMs === null ? null : this.wantedMs(measuredMs);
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

  /** Records a forward step that is waiting for its correction, or removes that record. */
  private recordStep(aheadMs: number): void {
    const { state, sharedSettings } = this.options;
    const { machine } = state;
    if (this.isRecording) return;
    const isPending = aheadMs - machine.keyspace.wallAheadMs > clockToleranceMs;
    const isRecorded = isPending
      ? Math.abs(aheadMs - lastWallAheadMs(state)) <= clockToleranceMs
      : machine.clusterSetting(pendingOffsetSetting) === null;
    if (isRecorded) return;
    this.isRecording = true;
    // If this fails, the next check tries again.
    void sharedSettings
      .propose([[pendingOffsetSetting, isPending ? `${aheadMs}` : '']])
      .then(() => {
        this.isRecording = false;
      });
  }

  /** Returns how far the wall clock is ahead of the log's time, or null unless we lead and know. */
  private measure(): number | null {
    const { state, consensus, wallMs } = this.options;
    if (!consensus.isLeader || !consensus.hasTime) return null;
    if (state.loading || state.hasOldLevel) return null;
    const wall = wallMs();
    return wall === null ? null : Math.round(wall - consensus.stamp());
  }

  /**
   * Returns the offset to log, or null if no correction is due. An offset within `clockToleranceMs`
   * of zero becomes 0, because slewing removes the rest.
   */
  private wantedMs(aheadMs: number): number | null {
    const { keyspace } = this.options.state.machine;
    if (keyspace.expiry.isCorrecting) return null;
    if (Math.abs(aheadMs - keyspace.wallAheadMs) <= clockToleranceMs) return null;
    return Math.abs(aheadMs) <= clockToleranceMs ? 0 : aheadMs;
  }
}
