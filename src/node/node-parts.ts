/**
 * Creates and connects the parts of a node that must exist from startup, even before it has a log:
 * the applied state, consensus, operations, shared settings and reports. LogRunner later connects
 * them to the log.
 */

import type { SendToPeer } from '../codec/application.js';
import { EntryMemory } from '../codec/entry-memory.js';
import type { Clock, DiskShare, PeerRefusal } from '../ports.js';
import type { NodeId } from '../raft/types.js';
import type { Settings } from '../settings/settings.js';
import { BatchWriter } from '../statemachine/api/entries.js';
import { AppliedState } from './consensus/applied-state.js';
import { ChangeSignal } from './consensus/change-signal.js';
import { Consensus } from './consensus/consensus.js';
import { EntryRecorder } from './consensus/entry-recorder.js';
import { PeerAnswers } from './consensus/peer-answers.js';
import { Health } from './health/health.js';
import { SpaceWatch } from './health/space-watch.js';
import type { ClusterView } from './members/cluster-view.js';
import { Holds } from './members/hold.js';
import { type DetectedMemory, NodeMemory } from './memory/node-memory.js';
import { backlogBytesMax } from './memory/plan.js';
import { CurrentStatus } from './operations/current-status.js';
import { Freshness } from './operations/freshness.js';
import { GroupCommit } from './operations/group-commit.js';
import { Hooks } from './operations/hooks.js';
import { LeaderReadiness } from './operations/leader-readiness.js';
import { LeaseReads } from './operations/lease-reads.js';
import { UncertainCounts } from './operations/lost-operations.js';
import { MemoryRefusals } from './operations/memory-refusals.js';
import { OperationQueue } from './operations/operation-queue.js';
import { Proposer } from './operations/proposer.js';
import { ReadExecutor } from './operations/read-executor.js';
import { ReadTime } from './operations/read-time.js';
import { ReceivedBatches } from './operations/received-batches.js';
import { ReplicatedGroup } from './operations/replicated-group.js';
import { SentBatches } from './operations/sent-batches.js';
import { SpaceAdmission } from './operations/space-admission.js';
import { WaitingReads } from './operations/waiting-reads.js';
import { WritePath } from './operations/write-path.js';
import type { ClusterLevel } from './shared-settings/cluster-level.js';
import { CurrentUsers } from './shared-settings/current-users.js';
import { LastLeader } from './shared-settings/last-leader.js';
import { ReplicatedSettings } from './shared-settings/replicated-settings.js';
import type { BackupOpener } from './snapshots/backup-opener.js';
import type { Snapshotter } from './snapshots/snapshotter.js';
import type { UndoKeeper } from './snapshots/undo-keeper.js';
import { StateReport } from './state-report.js';
import type { LogClock } from './time/log-clock.js';
import { tickMs } from './time/ticker.js';
import type { Scrubber } from './verify/scrubber.js';

export interface NodePartsOptions {
  readonly self: NodeId;
  readonly clusterId: () => string | null;
  readonly clock: Clock;
  readonly logClock: LogClock;
  readonly randomU32: () => number;
  readonly settings: Settings;
  readonly detectedMemory: DetectedMemory;
  readonly view: ClusterView;
  readonly level: ClusterLevel;
  readonly sendApplication: SendToPeer;
  /** Measures the free space on the data directory's disk. */
  readonly readFreeBytes: () => Promise<number>;
  /** Absent if the disk is simulated. */
  readonly diskShare?: DiskShare | undefined;
  readonly plainTextPeers: () => number;
  /** Returns the connected peers that use `second-cluster-secret`. */
  readonly secondSecretPeers: () => readonly NodeId[];
  readonly peerRefusals: () => readonly PeerRefusal[];
  readonly clockAheadMs: () => number;
}

/**
 * A shared setting change fails if the leader hasn't responded after this many election timeouts.
 */
const settingsTimeoutElections = 5;
/**
 * A follower fails its operations if no leader has responded after this many election timeouts.
 * Electing a new leader may take two, and it then needs some time to start serving.
 */
const operationTimeoutElections = 3;
/** Number of heartbeat intervals after which an unconfirmed read is requested again. */
const silentHeartbeats = 3;

export class NodeParts {
  readonly signal = new ChangeSignal();
  readonly peerAnswers = new PeerAnswers();
  readonly users = new CurrentUsers();
  readonly lost = new UncertainCounts();
  readonly lastLeader = new LastLeader();
  readonly entryMemory = new EntryMemory();
  readonly state: AppliedState;
  readonly hooks: Hooks;
  readonly consensus: Consensus;
  readonly entryRecorder: EntryRecorder;
  readonly readTime: ReadTime;
  readonly leaseReads: LeaseReads;
  readonly freshness: Freshness;
  readonly health: Health;
  readonly holds: Holds;
  readonly executor: ReadExecutor;
  readonly queue: OperationQueue;
  readonly groupCommit: GroupCommit;
  readonly reads: WaitingReads;
  /** The batches that this node has forwarded to the leader. */
  readonly sent: SentBatches;
  readonly proposer: Proposer;
  readonly readiness: LeaderReadiness;
  readonly status: CurrentStatus;
  readonly writes: WritePath;
  readonly group: ReplicatedGroup;
  /** The batches that followers have forwarded to this node. */
  readonly received: ReceivedBatches;
  readonly sharedSettings: ReplicatedSettings;
  readonly memory: NodeMemory;
  readonly report: StateReport;
  // These are null until the node has a log.
  snapshotter: Snapshotter | null = null;
  backupOpener: BackupOpener | null = null;
  undo: UndoKeeper | null = null;
  scrubber: Scrubber | null = null;

  /** Each part uses only those that are created before it, except in callbacks. */
  constructor(private readonly options: NodePartsOptions) {
    const { clock, logClock, randomU32 } = options;
    const state = new AppliedState(clock, this.signal);
    const hooks = new Hooks(state, this.signal);
    const consensus = new Consensus({
      state,
      logClock,
      randomU32,
      isDiskExhausted: () => this.health.space.isMajorityExhausted,
    });
    this.state = state;
    this.hooks = hooks;
    this.consensus = consensus;
    this.entryRecorder = new EntryRecorder({ clock, consensus, state });
    this.readTime = new ReadTime({ state, consensus, clock, logClock });
    this.freshness = new Freshness({
      clock,
      contact: () => consensus.core?.contact ?? null,
      lastApplied: () => consensus.core?.lastApplied ?? 0,
      heartbeatMs: options.settings.number('heartbeat-interval-ms'),
    });
    this.health = this.makeHealth();
    const { readTime, health } = this;
    this.leaseReads = new LeaseReads({ state, consensus, clock, readTime, health });
    this.holds = new Holds({
      clock,
      isIdle: () => this.queue.isEmpty && this.sharedSettings.isIdle,
      onRelease: () => this.signal.changed(),
    });
    this.executor = new ReadExecutor({ state, hooks, clock, logClock, randomU32 });
    const { answer, prefetch } = this.executor;
    const later = (run: () => void) => clock.nextIteration(run);
    this.queue = new OperationQueue(new BatchWriter(), answer, prefetch, later);
    this.groupCommit = new GroupCommit(this.queue);
    this.sent = this.makeSent();
    state.onReplaced(() => this.sent.stateReplaced());
    this.reads = this.makeReads();
    this.proposer = this.makeProposer();
    const { signal, holds, users, proposer, pauseMsMax, freshness } = this;
    const leader = new LeaderReadiness({
      clock,
      state,
      consensus,
      signal,
      holds,
      users,
      proposer,
      pauseMsMax,
    });
    this.readiness = leader;
    this.status = new CurrentStatus({ state, consensus, health, freshness, leader });
    this.writes = this.makeWrites();
    this.group = this.makeGroup();
    this.received = this.makeReceived();
    this.signal.watch(() => this.received.resume());
    this.sharedSettings = this.makeSharedSettings();
    const { self, settings, view, detectedMemory: detected } = options;
    this.memory = new NodeMemory({ self, settings, view, detected, state, consensus });
    this.report = this.makeReport();
  }

  /** True if ticks can be skipped, because no client is waiting and the settings are current. */
  get canSkipTicks(): boolean {
    const { queue, received, readiness, sharedSettings } = this;
    const isIdle = queue.isEmpty && received.isIdle && !readiness.isHeld && sharedSettings.isIdle;
    return isIdle && sharedSettings.settingsKnown === 'current';
  }

  /** True if a leader is known, but the applied state may be more than an election timeout old. */
  get lags(): boolean {
    const timeoutMs = this.options.settings.number('election-timeout-ms');
    return this.consensus.leader !== null && !this.freshness.isKeepingUp(timeoutMs);
  }

  private get pauseMsMax(): number {
    return this.options.settings.number('election-timeout-ms') / 2;
  }

  private get backlogBytesMax(): number {
    const followerCount = this.consensus.core!.configuration.members.length - 1;
    return backlogBytesMax(this.memory.shares, followerCount);
  }

  private ticksOf(count: number, setting: 'election-timeout-ms' | 'heartbeat-interval-ms'): number {
    return (count * this.options.settings.number(setting)) / tickMs;
  }

  private makeHealth(): Health {
    const { self, clock, settings, readFreeBytes, sendApplication: send } = this.options;
    const voters = () => this.consensus.core?.configuration.voters ?? [];
    const onChange = () => this.signal.changed();
    const space = new SpaceWatch({
      self,
      clock,
      readFreeBytes,
      diskShare: this.options.diskShare ?? { id: null, nodeCount: 1 },
      voters,
      members: () => this.consensus.core?.configuration.members ?? [],
      snapshotter: () => this.snapshotter,
      send,
      onChange,
    });
    return new Health({
      clock,
      send,
      space,
      state: this.state,
      freshness: this.freshness,
      electionTimeoutMs: settings.number('election-timeout-ms'),
      status: () => this.group.status,
      isWritingSnapshot: () => (this.snapshotter?.info().currentMs ?? -1) >= 0,
      onChange,
    });
  }

  private makeSent(): SentBatches {
    const { clock, randomU32, view, sendApplication: send } = this.options;
    const { queue, consensus, state, users, signal, lost, holds } = this;
    return new SentBatches({
      queue,
      consensus,
      state,
      users,
      signal,
      lost,
      clock,
      randomU32,
      send,
      memory: this.entryMemory,
      isConnected: (node) => view.isConnected(node),
      mayLog: () => this.readiness.hasAppliedSettings && !holds.isActive,
      backlogBytesMax: () => this.backlogBytesMax,
      timeoutTicks: this.ticksOf(operationTimeoutElections, 'election-timeout-ms'),
    });
  }

  private makeReads(): WaitingReads {
    const { queue, executor, state, consensus } = this;
    return new WaitingReads({
      queue,
      executor,
      state,
      consensus,
      scheduleIterationEnd: () => this.proposer.scheduleIterationEnd(),
      startedMs: this.options.clock.wallMs(),
      hasKeys: () => !this.state.machine.keyspace.isReleased,
      silenceTicks: this.ticksOf(silentHeartbeats, 'heartbeat-interval-ms'),
      timeoutTicks: this.ticksOf(operationTimeoutElections, 'election-timeout-ms'),
    });
  }

  private makeProposer(): Proposer {
    const { clock, randomU32 } = this.options;
    const { state, consensus, hooks, queue, reads, sent, lost, readTime } = this;
    return new Proposer({
      clock,
      randomU32,
      state,
      consensus,
      hooks,
      entryMemory: this.entryMemory,
      queue,
      groupCommit: this.groupCommit,
      reads,
      sent,
      lost,
      readTime,
    });
  }

  private makeWrites(): WritePath {
    const { clock, settings, view, level } = this.options;
    const { state, consensus, signal, hooks, status, proposer } = this;
    const catchUp = () => this.group.catchUp();
    return new WritePath({
      state,
      consensus,
      view,
      level,
      hooks,
      status,
      proposer,
      space: new SpaceAdmission({ state, consensus, space: this.health.space }),
      memoryRefusals: new MemoryRefusals({ clock, group: { catchUp }, signal }),
      readBatch: this.reads.readBatch,
      followerWrites: settings.watch('follower-writes'),
    });
  }

  private makeGroup(): ReplicatedGroup {
    const { settings, view, level } = this.options;
    const { state, consensus, signal, hooks, freshness, users, leaseReads, health } = this;
    const { executor, queue, reads, writes, status, proposer, sent, pauseMsMax } = this;
    return new ReplicatedGroup({
      ...{ settings, view, level, state, consensus, signal, hooks, freshness, users, leaseReads },
      ...{ health, executor, queue, reads, writes, status, proposer, sent, pauseMsMax },
      afterPause: this.readiness.afterPause,
      commandMemory: this.entryMemory,
      peerAnswers: this.peerAnswers,
    });
  }

  private makeReceived(): ReceivedBatches {
    const { clock, level, sendApplication: send } = this.options;
    const { consensus, proposer, group, writes, readiness, state, users } = this;
    return new ReceivedBatches({
      clock,
      level,
      send,
      consensus,
      proposer,
      group,
      writes,
      state,
      users,
      // Followers' batches wait instead of being refused while a new leader is still applying
      // earlier leaders' settings, because it will be ready soon. Its own clients wait too. They
      // also wait out a brief gate, which is a feature's short pause of writes, and a passing
      // shortage of disk space.
      isHeld: () =>
        readiness.isHeld ||
        (group.isLeader &&
          (!readiness.hasAppliedSettings ||
            group.hooks.hasBriefGate ||
            writes.spaceAdmission.delaysBatches)),
      backlogBytesMax: () => this.backlogBytesMax,
      refusal: () => writes.batchRefusal,
    });
  }

  private makeSharedSettings(): ReplicatedSettings {
    const { clock, sendApplication } = this.options;
    const { state, consensus, signal, users, freshness, holds } = this;
    return new ReplicatedSettings({
      clock,
      sendApplication,
      state,
      consensus,
      signal,
      users,
      freshness,
      holds,
      proposeFormingBatch: () => this.proposer.proposeFormingBatch(),
      catchUp: () => this.group.catchUp(),
      timeoutTicks: this.ticksOf(settingsTimeoutElections, 'election-timeout-ms'),
    });
  }

  private makeReport(): StateReport {
    const { self, clusterId, clock, level, plainTextPeers, clockAheadMs } = this.options;
    const { freshness, holds, lost, lastLeader, state, consensus, entryRecorder } = this;
    return new StateReport({
      self,
      clusterId,
      clock,
      level,
      plainTextPeers,
      secondSecretPeers: this.options.secondSecretPeers,
      peerRefusals: this.options.peerRefusals,
      clockAheadMs,
      freshness,
      holds,
      lost,
      lastLeader,
      state,
      consensus,
      entryRecorder,
      view: this.options.view,
      memory: this.memory,
      damage: () => this.scrubber?.damage ?? null,
      snapshotter: () => this.snapshotter,
      backupOpener: () => this.backupOpener,
      undo: () => this.undo,
      leases: () => this.leaseReads.report(),
    });
  }
}
