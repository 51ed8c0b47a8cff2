/**
 * Keeps the shared settings identical on all nodes by storing them in the log. Each node uses the
 * values that it has applied. The leader proposes changes in order with client writes, and answers
 * each one once it has been applied.
 */

import type { SendToPeer } from '../../codec/application.js';
import type {
  SettingOutcome,
  SettingPairs,
  SettingsWatcher,
  SharedSettings,
} from '../../group/shared-settings.js';
import type { Clock } from '../../ports.js';
import { encodeSettings } from '../../statemachine/api/entries.js';
import type { StateMachine } from '../../statemachine/state-machine.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { ChangeSignal } from '../consensus/change-signal.js';
import type { Consensus } from '../consensus/consensus.js';
import type { Holds } from '../members/hold.js';
import type { CurrentUsers } from './current-users.js';
import { type CatchUp, SharedChanges } from './shared-changes.js';

export interface ReplicatedSettingsOptions {
  readonly clock: Clock;
  readonly state: AppliedState;
  readonly consensus: Consensus;
  readonly signal: ChangeSignal;
  readonly users: CurrentUsers;
  readonly freshness: { readonly freshAtMs: number };
  readonly holds: Pick<Holds, 'isActive'>;
  readonly proposeFormingBatch: () => void;
  readonly catchUp: CatchUp;
  readonly sendApplication: SendToPeer;
  /** See `SharedChangesOptions.timeoutTicks`. */
  readonly timeoutTicks: number;
}

export class ReplicatedSettings implements SharedSettings {
  readonly changes: SharedChanges;
  /** A callback for each change that has been proposed but not yet applied. */
  private readonly waiting = new Set<(outcome: SettingOutcome) => void>();
  private readonly watchers: SettingsWatcher[] = [];
  private seen: StateMachine | null = null;
  private seenVersion = 0;

  constructor(private readonly options: ReplicatedSettingsOptions) {
    const { clock, state, consensus, users, holds, catchUp, signal, timeoutTicks } = options;
    this.changes = new SharedChanges({
      clock,
      timeoutTicks,
      send: options.sendApplication,
      users,
      state,
      consensus,
      holds,
      catchUp,
      settings: this,
      propose: (pairs) => this.propose(pairs),
    });
    state.onReplaced(() => this.check());
    signal.watch(this.changes.changed);
  }

  changeSettings(pairs: SettingPairs, fromKnown = false): Promise<SettingOutcome> {
    return this.changes.change(pairs, fromKnown);
  }

  clusterSetting(name: string): string | null {
    return this.options.state.machine.clusterSetting(name);
  }

  clusterSettings(prefix: string): readonly (readonly [string, string])[] {
    return this.options.state.machine.clusterSettings(prefix);
  }

  onSettings(run: SettingsWatcher): void {
    this.watchers.push(run);
  }

  get settingsKnown(): SharedSettings['settingsKnown'] {
    const { state, freshness } = this.options;
    if (state.loading) return 'loading';
    return freshness.freshAtMs === Number.NEGATIVE_INFINITY ? 'recovered' : 'current';
  }

  /** True if none of this leader's changes are waiting to be applied. */
  get isIdle(): boolean {
    return this.waiting.size === 0;
  }

  /** Proposes a change on the leader and resolves when it is applied. */
  propose(pairs: SettingPairs): Promise<SettingOutcome> {
    const { consensus, state, proposeFormingBatch } = this.options;
    if (consensus.leader === null) return Promise.resolve('no-leader');
    if (!consensus.isLeader) return Promise.resolve('not-leader');
    proposeFormingBatch();
    const proposal = consensus.log((stamp, seed) => encodeSettings(stamp, seed, pairs));
    if (!proposal.ok) return Promise.resolve('overloaded');
    return new Promise((resolve) => {
      const end = (outcome: SettingOutcome) => {
        this.waiting.delete(end);
        cancel();
        resolve(outcome);
      };
      this.waiting.add(end);
      const cancel = state.whenApplied(proposal.index, () => end(null));
    });
  }

  /**
   * Called after an entry was applied or the state was replaced. Notifies watchers if settings
   * changed.
   */
  check(): void {
    const { state, users, signal } = this.options;
    const { machine } = state;
    if (machine === this.seen && machine.settingsVersion === this.seenVersion) return;
    const set = machine.takeChangedSettings();
    const changed = machine === this.seen ? set : null;
    this.seen = machine;
    this.seenVersion = machine.settingsVersion;
    users.check(machine, changed);
    // Wake up a new cluster's first clients, which are waiting for its settings.
    signal.changed();
    for (const run of this.watchers) run(changed);
  }

  /** Called when this node is no longer the leader. Its changes may or may not take effect. */
  leadershipLost(): void {
    for (const end of this.waiting) end('unknown');
  }
}
