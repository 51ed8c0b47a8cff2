/**
 * The parts of a node that exist from its start: applied state, consensus, operations, shared
 * settings and reports. LogRunner connects them with a log.
 */
import type { Clock } from '../ports.js';
import type { NodeId } from '../raft/types.js';
import type { Settings } from '../settings/settings.js';
import { AppliedState } from './consensus/applied-state.js';
import { ChangeSignal } from './consensus/change-signal.js';
import { Consensus } from './consensus/consensus.js';
import { LogWatch } from './consensus/log-watch.js';
import type { ClusterView } from './members/cluster-view.js';
import { Holds } from './members/hold.js';
import { Executor } from './operations/executor.js';
import { Freshness } from './operations/freshness.js';
import { Hooks } from './operations/hooks.js';
import { UncertainCounts } from './operations/lost-operations.js';
import { PendingOperations } from './operations/pending-operations.js';
import { ReadTime } from './operations/read-time.js';
import { ReceivedBatches } from './operations/received-batches.js';
import { ReplicatedGroup } from './operations/replicated-group.js';
import type { ClusterLevel } from './shared-settings/cluster-level.js';
import { CurrentUsers } from './shared-settings/current-users.js';
import { LastLeader } from './shared-settings/last-leader.js';
import { ReplicatedSettings } from './shared-settings/replicated-settings.js';
import type { Snapshotter } from './snapshots/snapshotter.js';
import { StateReport } from './state-report.js';
import type { LogClock } from './time/log-clock.js';
import { tickMs } from './time/ticker.js';

export interface NodePartsOptions {
  readonly self: NodeId;
  /** Null until the node belongs to a cluster. */
  readonly clusterId: () => string | null;
  readonly clock: Clock;
  readonly logClock: LogClock;
  readonly randomU32: () => number;
  readonly settings: Settings;
  readonly view: ClusterView;
  readonly level: ClusterLevel;
  /** True on a leader if no other leader can have been elected and the log's time is current. */
  readonly leaseValid: () => boolean;
  /** Returns false if the message was certainly not sent. */
  readonly sendApplication: (to: NodeId, ...payload: readonly Uint8Array[]) => boolean;
  /** Returns the number of connected peers without TLS. */
  readonly plainTextPeers: () => number;
  /** Returns how far the wall clock of this node is ahead of those of most others. */
  readonly clockAheadMs: () => number;
}

/** Number of election timeouts after which forwarded requests to a silent leader fail. */
const answerElections = 5;

export class NodeParts {
  readonly signal = new ChangeSignal();
  readonly users = new CurrentUsers();
  readonly lost = new UncertainCounts();
  readonly lastLeader = new LastLeader();
  readonly state: AppliedState;
  readonly consensus: Consensus;
  readonly logWatch: LogWatch;
  readonly readTime: ReadTime;
  readonly holds: Holds;
  readonly hooks: Hooks;
  readonly operations: PendingOperations;
  readonly group: ReplicatedGroup;
  readonly received: ReceivedBatches;
  readonly sharedSettings: ReplicatedSettings;
  readonly report: StateReport;
  /** Null until the node has a log. */
  snapshotter: Snapshotter | null = null;

  /** Each part uses only those that are created before it. */
  constructor(options: NodePartsOptions) {
    const { clock, settings, sendApplication: send } = options;
    const { signal, users, lost, lastLeader } = this;
    const state = new AppliedState(clock, signal);
    const consensus = new Consensus({ ...options, state });
    const logWatch = new LogWatch({ clock, consensus, state });
    const freshness = new Freshness({
      clock,
      contact: () => consensus.core?.contact ?? null,
      lastApplied: () => consensus.core?.lastApplied ?? 0,
    });
    const holds = new Holds({
      clock,
      isIdle: () => this.operations.isEmpty && this.sharedSettings.isIdle,
      onRelease: () => signal.changed(),
    });
    const hooks = new Hooks(state, signal);
    const timeoutTicks = (answerElections * settings.number('election-timeout-ms')) / tickMs;
    const known = {
      signal,
      users,
      lost,
      lastLeader,
      state,
      consensus,
      freshness,
      holds,
      hooks,
    };
    const common = { ...options, ...known };
    const readTime = new ReadTime(common);
    const executor = new Executor(common);
    const settingsApplied = () => users.known && state.machine.settingsInitialised;
    const { view } = options;
    const sending = {
      ...common,
      send,
      isConnected: (node: NodeId) => view.isConnected(node),
      mayLog: () => settingsApplied() && !holds.isActive,
    };
    const operations = new PendingOperations({ ...common, executor, readTime, sending });
    const paths = { executor, operations, settingsApplied };
    const group = new ReplicatedGroup({ ...common, ...paths });
    // A new leader will be ready soon. Its own clients wait too.
    const isHeld = () => group.isHeld || (group.isLeader && !settingsApplied());
    const refusal = () => group.batchRefusal;
    this.received = new ReceivedBatches({ ...common, group, operations, isHeld, refusal, send });
    signal.watch(() => {
      this.received.resume();
    });
    this.sharedSettings = new ReplicatedSettings({ ...common, operations, timeoutTicks });
    this.report = new StateReport({
      ...common,
      logWatch,
      snapshotter: () => this.snapshotter,
      plainTextPeers: options.plainTextPeers,
      clockAheadMs: options.clockAheadMs,
    });
    this.state = state;
    this.consensus = consensus;
    this.logWatch = logWatch;
    this.readTime = readTime;
    this.holds = holds;
    this.hooks = hooks;
    this.operations = operations;
    this.group = group;
  }

  /** True if no client waits and no tick is needed to learn more about the cluster. */
  get isCalm(): boolean {
    const { operations, received, group, sharedSettings } = this;
    const isAnswered = operations.isEmpty && received.isIdle;
    const isIdle = isAnswered && !group.isHeld && sharedSettings.isIdle;
    return isIdle && sharedSettings.settingsKnown === 'current';
  }
}
