/**
 * Settings that all nodes share. They are in the log, and each node uses the applied ones. The
 * leader proposes changes in order with client writes and answers them when they are applied.
 */

import type {
  SettingOutcome,
  SettingPairs,
  SettingsWatcher,
  SharedSettings,
} from '../../group/group.js';
import type { Clock } from '../../ports.js';
import type { LogIndex, NodeId } from '../../raft/types.js';
import { encodeSettings } from '../../statemachine/batch-format.js';
import type { StateMachine } from '../../statemachine/state-machine.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { ChangeSignal } from '../consensus/change-signal.js';
import type { Consensus } from '../consensus/consensus.js';
import type { Holds } from '../members/hold.js';
import type { CurrentUsers } from './current-users.js';
import { SharedChanges } from './shared-changes.js';

/** Operations of clients that this node has accepted. */
export interface AcceptedOperations {
  /** Proposes the collected writes, so that they precede the next proposal. */
  proposeGathered(): void;
  /** Same as Group.catchUp(). */
  catchUp(): Promise<unknown>;
}

export interface ReplicatedSettingsOptions {
  readonly clock: Clock;
  readonly state: AppliedState;
  readonly consensus: Consensus;
  readonly signal: ChangeSignal;
  readonly users: CurrentUsers;
  /** `freshAtMs` is described at Freshness. */
  readonly freshness: { readonly freshAtMs: number };
  readonly holds: Pick<Holds, 'isActive'>;
  readonly operations: AcceptedOperations;
  /** Returns false if the message was certainly not sent. */
  readonly sendApplication: (to: NodeId, payload: Uint8Array) => boolean;
  /** See SharedChangesOptions. */
  readonly timeoutTicks: number;
}

interface Proposed {
  readonly index: LogIndex;
  readonly done: (outcome: SettingOutcome) => void;
}

export class ReplicatedSettings implements SharedSettings {
  /** Handles changes that clients of any node request, and requests of followers to the leader. */
  readonly changes: SharedChanges;
  /** Proposed changes that are not applied yet, oldest first. */
  private waiting: Proposed[] = [];
  private readonly watchers: SettingsWatcher[] = [];
  private seen: StateMachine | null = null;
  private seenVersion = 0;

  constructor(private readonly options: ReplicatedSettingsOptions) {
    const { clock, state, consensus, users, holds, operations, signal, timeoutTicks } = options;
    this.changes = new SharedChanges({
      clock,
      timeoutTicks,
      send: options.sendApplication,
      users,
      consensus,
      holds,
      catchUp: () => operations.catchUp(),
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

  /** True if no change of this leader is waiting to be applied. */
  get isIdle(): boolean {
    return this.waiting.length === 0;
  }

  /** Proposes a change on the leader and resolves when it is applied. */
  propose(pairs: SettingPairs): Promise<SettingOutcome> {
    const { consensus, operations } = this.options;
    if (consensus.leader === null) return Promise.resolve('no-leader');
    if (!consensus.isLeader) return Promise.resolve('not-leader');
    // Writes that were accepted under the old settings are logged first.
    operations.proposeGathered();
    const proposal = consensus.log((stamp, seed) => encodeSettings(stamp, seed, pairs));
    if (!proposal.ok) return Promise.resolve('overloaded');
    const { index } = proposal;
    return new Promise((done) => this.waiting.push({ index, done }));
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
    // The first clients of a new cluster wait for its settings.
    signal.changed();
    for (const run of this.watchers) run(changed);
  }

  appliedThrough(index: LogIndex): void {
    while (this.waiting.length > 0 && this.waiting[0]!.index <= index) {
      this.waiting.shift()!.done(null);
    }
  }

  /** Called when this node is no longer the leader. Its changes may or may not take effect. */
  leadershipLost(): void {
    for (const { done } of this.waiting.splice(0)) done('unknown');
  }
}
