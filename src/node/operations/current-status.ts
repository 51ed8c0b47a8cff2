/** Collects the conditions of this node, from which group/node-status.ts derives its status. */

import { conditionBits as bit, type NodeStatus, statusOf } from '../../group/node-status.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import type { Health } from '../health/health.js';
import { nodeLimits } from '../limits.js';
import type { Freshness } from './freshness.js';
import type { LeaderReadiness } from './leader-readiness.js';

export interface CurrentStatusOptions {
  readonly state: Pick<AppliedState, 'loading' | 'isWrong' | 'hasOldLevel' | 'machine'>;
  readonly consensus: Pick<Consensus, 'core'>;
  readonly health: Pick<Health, 'conditions'>;
  readonly freshness: Pick<Freshness, 'freshAtMs'>;
  readonly leader: Pick<LeaderReadiness, 'hasAppliedSettings' | 'isHeld' | 'wasHeld'>;
}

type PauseCheck = 'check-pause' | 'last-check';

export class CurrentStatus {
  private bits = 0;
  private status = statusOf(0);

  constructor(private readonly options: CurrentStatusOptions) {}

  /**
   * Returns the status for a command. It also checks whether the process has been paused since the
   * last tick, in which case another leader may have been elected (pause-guard.ts). That check
   * reads the clock and schedules a callback for the end of the iteration.
   */
  get(): NodeStatus {
    return this.derive('check-pause');
  }

  /** Like get(), but uses the last pause check's result, so that a report has no side effects. */
  peek(): NodeStatus {
    return this.derive('last-check');
  }

  /** Every command calls this, so the status is only derived again when a condition has changed. */
  private derive(pause: PauseCheck): NodeStatus {
    const { state, health, freshness } = this.options;
    let bits = health.conditions | this.roleConditions(pause);
    if (state.isWrong) bits |= bit.wrongData;
    if (state.loading) bits |= bit.loading | bit.starting;
    if (state.hasOldLevel) bits |= bit.oldLevel;
    if (freshness.freshAtMs === Number.NEGATIVE_INFINITY) bits |= bit.starting;
    if (state.machine.keyspace.isReleased) bits |= bit.installing;
    if (bits !== this.bits) {
      this.bits = bits;
      this.status = statusOf(bits);
    }
    return this.status;
  }

  private roleConditions(pause: PauseCheck): number {
    const { consensus, leader } = this.options;
    const { core } = consensus;
    if (core === null) return bit.noCluster;
    if (core.role !== 'leader') return core.leader === null ? bit.noLeader : bit.following;
    let bits = 0;
    if (!leader.hasAppliedSettings) bits |= bit.newLeader;
    if (pause === 'check-pause' ? leader.isHeld : leader.wasHeld) bits |= bit.held;
    if (core.transferring) bits |= bit.transferring;
    if (core.uncommittedBytes >= nodeLimits.uncommittedBytesMax) bits |= bit.fullLog;
    return bits;
  }
}
