/** Says whether this node, if it leads, may already and may still act as the leader. */
import type { Clock } from '../../ports.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { ChangeSignal } from '../consensus/change-signal.js';
import type { Consensus } from '../consensus/consensus.js';
import type { Holds } from '../members/hold.js';
import type { CurrentUsers } from '../shared-settings/current-users.js';
import { PauseGuard } from './pause-guard.js';
import type { Proposer } from './proposer.js';

export interface LeaderReadinessOptions {
  readonly clock: Clock;
  readonly state: AppliedState;
  readonly consensus: Consensus;
  readonly signal: ChangeSignal;
  readonly holds: Pick<Holds, 'isActive'>;
  readonly users: Pick<CurrentUsers, 'known'>;
  readonly proposer: Pick<Proposer, 'hasSent'>;
  /** After a longer pause, this node may have been replaced. */
  readonly pauseMsMax: number;
}

export class LeaderReadiness {
  readonly afterPause: PauseGuard;

  constructor(private readonly options: LeaderReadinessOptions) {
    const { clock, consensus, signal, pauseMsMax } = options;
    this.afterPause = new PauseGuard({
      clock,
      pauseMs: pauseMsMax,
      answeredTicks: () => consensus.core!.answeredAgeTicks,
      onSure: () => signal.changed(),
    });
  }

  /**
   * True if this leader has applied the cluster's first settings, such as `maxmemory`, and all
   * changes of users that earlier leaders acknowledged, has reached a level that it serves, and
   * knows the time of the log.
   */
  get hasAppliedSettings(): boolean {
    const { users, state, consensus } = this.options;
    if (state.hasOldLevel) return false;
    return users.known && state.machine.settingsInitialised && consensus.hasTime;
  }

  /** True while operations for the leader must wait. */
  get isHeld(): boolean {
    return this.wasHeld || (this.options.consensus.isLeader && this.afterPause.isUnsure);
  }

  /** Like `isHeld`, but doesn't read the clock to look for a new pause. */
  get wasHeld(): boolean {
    const { holds, proposer, consensus } = this.options;
    if (holds.isActive) return true;
    // A new leader may still have writes that it forwarded to its predecessor. They must settle
    // first, or a connection's later writes could overtake them.
    return consensus.isLeader && (this.afterPause.wasUnsure || proposer.hasSent);
  }
}
