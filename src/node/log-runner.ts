/**
 * Wires up the parts of a node that can't exist until it has a log, even an empty one: the Raft
 * core, its driver, the applier, snapshots and consistency checks. It then passes ticks, peers'
 * messages and role changes on to them.
 */

import { agreedLimits } from '../agreed-limits.js';
import { ApplicationKind } from '../codec/application.js';
import type { ByteReader } from '../codec/byte-cursor.js';
import { TgError } from '../errors.js';
import { limits } from '../limits.js';
import type { LogStore, SnapshotStore, Transport } from '../ports.js';
import type { RoleChange } from '../raft/effects.js';
import type { Message } from '../raft/messages.js';
import { RaftCore } from '../raft/raft.js';
import type { Configuration, GroupId, LogIndex, NodeId, Term } from '../raft/types.js';
import { formedSetting } from '../statemachine/api/entries.js';
import { KeyLosses } from './consensus/key-losses.js';
import { RaftDriver } from './consensus/raft-driver.js';
import { SlowEntries } from './consensus/slow-entries.js';
import { lastWallAheadMs, WallCorrection } from './consensus/wall-correction.js';
import { BusyFollowers } from './health/busy-followers.js';
import type { SpaceUse } from './health/space-watch.js';
import { nodeLimits } from './limits.js';
import type { ConnectedPeers } from './members/callbacks.js';
import { FirstSnapshotSender } from './members/first-snapshot-sender.js';
import { restoredIdOf } from './members/formation.js';
import type { LeaderTransfers } from './members/leader-transfers.js';
import type { MemberReconciler } from './members/member-reconciler.js';
import type { Spares } from './members/spares.js';
import { CapacityRecorder } from './memory/capacity-recorder.js';
import type { NodeParts } from './node-parts.js';
import { Applier } from './operations/applier.js';
import { Pulse } from './operations/pulse.js';
import { Touches } from './operations/touches.js';
import type { ClusterLevel } from './shared-settings/cluster-level.js';
import { LeadershipRecorder } from './shared-settings/leadership-recorder.js';
import { BackupOpener } from './snapshots/backup-opener.js';
import type { Recovered } from './snapshots/recovery.js';
import { SnapshotInstaller } from './snapshots/snapshot-installer.js';
import type { SnapshotOptions } from './snapshots/snapshot-options.js';
import { Snapshotter } from './snapshots/snapshotter.js';
import { UndoKeeper, type UndoKeeperOptions } from './snapshots/undo-keeper.js';
import { Arrivals } from './time/arrivals.js';
import type { ClockStarter } from './time/clock-starter.js';
import type { LogClock } from './time/log-clock.js';
import type { RunSkippedTicks } from './time/ticker.js';
import type { AgreedWallMs } from './time/wall-clocks.js';
import { Scrubber } from './verify/scrubber.js';
import { Verifier, type VerifierHost } from './verify/verifier.js';

export interface LogRunnerOptions
  extends Pick<UndoKeeperOptions, 'undoStore' | 'undoWindowMs'>,
    VerifierHost {
  readonly groupId: GroupId;
  readonly recovered: Recovered;
  readonly parts: NodeParts;
  readonly logStore: LogStore;
  readonly snapshotStore: SnapshotStore;
  readonly transport: Transport & { refreshHello(): void };
  readonly logClock: LogClock;
  readonly clockStarter: ClockStarter;
  readonly wallMs: AgreedWallMs;
  readonly reconciler: MemberReconciler;
  readonly spares: Pick<Spares, 'reconcile'>;
  readonly level: ClusterLevel;
  readonly transfers: Pick<LeaderTransfers, 'check' | 'checkBacklog'>;
  readonly peers: ConnectedPeers;
  readonly wake: RunSkippedTicks;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly random: (bound: number) => number;
  /** Returns the settings that the first leader of a new cluster writes into the log. */
  readonly firstSettings: () => readonly (readonly [string, string])[];
  readonly snapshotThresholdBytes: () => number;
  readonly servesLocalReads: () => boolean;
  readonly readsLocallyAsLeader: () => boolean;
  readonly onConfiguration: (configuration: Configuration, index: LogIndex) => void;
  readonly onRole: (change: RoleChange) => void;
  readonly onError: (what: string, error: unknown) => void;
  readonly onFatal: (error: TgError) => void;
}

/** Number of ticks between the periodic checks in tick(), such as for membership changes. */
const checkTicks = 10;

export class LogRunner {
  readonly driver: RaftDriver;
  readonly installer: SnapshotInstaller;
  readonly verifier: Verifier;
  private readonly snapshotter: Snapshotter;
  private readonly scrubber: Scrubber;
  private readonly undo: UndoKeeper;
  private readonly slowEntries: SlowEntries;
  private readonly pulse: Pulse;
  private readonly correction: WallCorrection;
  private readonly touches: Touches;
  private readonly recorder: LeadershipRecorder;
  private readonly busyFollowers: BusyFollowers;
  private readonly capacity: CapacityRecorder;
  /** Null unless the log begins with the first snapshot of a restored cluster. */
  private readonly firstSnapshot: FirstSnapshotSender | null;
  private readonly arrivals = new Arrivals();
  private ticks = 0;
  /** True once this node has proposed a new cluster's first settings. */
  private settingsProposed = false;
  private isReleasing = false;

  constructor(private readonly options: LogRunnerOptions) {
    const { recovered, parts, clock, logClock, logStore, transport, groupId } = options;
    const { state, consensus, queue } = parts;
    const { log } = recovered;
    const replayThrough = log.beforeIndex + log.entries.length;
    const loadedThrough = Math.min(log.hardState.commit, replayThrough);
    const { arrivals } = this;
    this.undo = new UndoKeeper({ ...options, state, disk: parts.health.disk });
    this.slowEntries = new SlowEntries(options);
    this.firstSnapshot = firstSnapshotSender(options, () => this.driver.core.term);
    this.driver = new RaftDriver({
      core: new RaftCore(raftConfig(options, this.firstSnapshot), log),
      logStore,
      transport,
      clock,
      disk: parts.health.disk,
      applier: this.makeApplier(replayThrough, loadedThrough),
      arrivals,
      configuration: log.snapshot?.configuration ?? emptyConfiguration,
      readFloor: () => parts.readTime.floor(),
      wake: options.wake,
      onRole: (change) => this.roleChanged(change),
      onConfiguration: options.onConfiguration,
      sendSnapshot: (to) => this.snapshotter.send(to),
      onDamage: (error) => this.scrubber.found(error),
      onFatal: options.onFatal,
    });
    const snapshotOptions = this.makeSnapshotOptions();
    this.snapshotter = new Snapshotter(snapshotOptions);
    const { driver, snapshotter, undo } = this;
    const { viewLimiter } = snapshotter;
    this.verifier = new Verifier({ ...parts, ...options, snapshotter, viewLimiter, undo });
    this.scrubber = new Scrubber({ ...options, driver, snapshotter });
    parts.scrubber = this.scrubber;
    this.capacity = new CapacityRecorder({
      ...parts,
      ownSettings: options.firstSettings,
    });
    this.installer = this.makeInstaller();
    this.busyFollowers = new BusyFollowers({ ...options, health: parts.health });
    const { space } = parts.health;
    this.pulse = new Pulse({ state, consensus, queue, space, now: () => logClock.now() });
    this.correction = new WallCorrection({ ...parts, clock, wallMs: options.wallMs });
    this.touches = new Touches({
      state,
      consensus,
      space,
      sendToLeader: (payload) => {
        const { leader } = consensus;
        if (leader !== null) transport.sendApplication(leader, groupId, payload);
      },
    });
    this.announceLevels(replayThrough);
    parts.sharedSettings.onSettings(() => options.level.settingsChanged(state.machine));
    parts.lost.afterTerm = log.hardState.term;
    this.recorder = this.makeRecorder();
    parts.snapshotter = snapshotter;
    parts.backupOpener = new BackupOpener(snapshotOptions, snapshotter);
    parts.undo = undo;
    state.onTouch = this.touches.note;
    state.onMiss = this.touches.noteMiss;
    state.replace(recovered.machine);
    this.undo.snapshotLoaded();
    logClock.replayed(recovered.machine.nowMs);
    consensus.driver = this.driver;
    if (this.driver.core.lastApplied >= loadedThrough) state.loaded();
    // Some peers may have connected before the log was read.
    this.peerUp();
    this.driver.schedule();
  }

  private makeSnapshotOptions(): SnapshotOptions {
    const { options } = this;
    const { recovered, clock, logStore, transport, groupId } = options;
    const { state, memory } = options.parts;
    return {
      groupId,
      driver: this.driver,
      logStore,
      snapshotStore: options.snapshotStore,
      undo: this.undo,
      space: options.parts.health.space,
      slowMs: () => this.slowEntries.totalMs,
      transport,
      clock,
      openView: () => state.machine.openSnapshot(),
      stateBytes: () => state.machine.keyspace.usedBytes,
      keyspace: () => state.machine.keyspace,
      cowBytesMax: () => memory.cowBytesMax,
      changes: () => state.changingWrites,
      thresholdBytes: options.snapshotThresholdBytes,
      loadedBytes: recovered.snapshotBytes,
      isLoading: () => state.loading,
      onDamage: (error) => this.scrubber.found(error),
      isWrong: () => state.isWrong,
      logger: options.logger,
      onError: options.onError,
    };
  }

  private makeRecorder(): LeadershipRecorder {
    const { parts, clock, peerRpc } = this.options;
    const { state, sharedSettings, health } = parts;
    return new LeadershipRecorder({
      state,
      sharedSettings,
      clock,
      health,
      isFirst: () => this.settingsProposed,
      ownUncertain: () => parts.report.uncertainWrites(),
      othersUncertain: () => peerRpc.callAll('lost-writes', null),
    });
  }

  private makeInstaller(): SnapshotInstaller {
    const { driver, snapshotter, undo, arrivals, options } = this;
    const { state, health } = options.parts;
    const { disk } = health;
    return new SnapshotInstaller({
      verifier: this.verifier,
      ...options,
      state,
      disk,
      driver,
      snapshotter,
      undo,
      arrivals,
    });
  }

  private makeApplier(replayThrough: LogIndex, loadedThrough: LogIndex): Applier {
    const { parts, logClock } = this.options;
    const { state, consensus, hooks, queue, reads, sent, proposer, sharedSettings, entryRecorder } =
      parts;
    return new Applier({
      state,
      consensus,
      hooks,
      queue,
      groupCommit: parts.groupCommit,
      reads,
      sent,
      proposer,
      sharedSettings,
      entryRecorder,
      logClock,
      clock: this.options.clock,
      arrivals: this.arrivals,
      slowEntries: this.slowEntries,
      keyLosses: new KeyLosses({
        replayThrough,
        state,
        hooks,
        logger: this.options.logger,
        onMostLost: (index, keys) => this.undo.mostKeysLost(index, keys),
      }),
      onApplied: (index, bytes, hasLongValues) => {
        this.verifier.summaries.applied();
        this.snapshotter.applied(index, bytes, hasLongValues);
        // A running digest has to catch up if this entry has made its copy-on-write view too large.
        this.verifier.digest.view?.check();
        this.releaseEntries();
      },
      onCheck: () => this.verifier.checkApplied(),
      isHeld: (bytes) =>
        this.snapshotter.mustDelayEntry(bytes) ||
        this.verifier.digest.view?.mustDelayEntry(bytes) === true,
      replayThrough,
      loadedThrough,
    });
  }

  tick(): void {
    const { parts } = this.options;
    const { group, proposer, received, sharedSettings } = parts;
    this.busyFollowers.tick(this.driver.core);
    this.driver.tick();
    this.pulse.tick();
    parts.readiness.afterPause.tick();
    parts.freshness.tick();
    parts.health.tick(this.driver.core);
    parts.health.space.tick(this.spaceUse);
    this.options.transfers.checkBacklog();
    // A node that is sending its clients away fails the writes that it has forwarded.
    if (group.status.closes !== 'none') parts.sent.giveUp();
    if (!this.driver.core.peersMayBeBusy) sharedSettings.changes.tick();
    received.resume();
    proposer.tick(parts.lags || this.driver.core.peersMayBeBusy);
    this.writeFirstSettings();
    this.ticks++;
    if (this.ticks % checkTicks === 0) {
      this.firstSnapshot?.check();
      this.options.transfers.check();
      this.changeMembers();
      parts.lastLeader.check(this.driver.core, this.options.clock.wallMs());
      this.recorder.check(this.driver.core);
      this.raiseLevel();
      this.options.logStore.reserveSpace?.(this.undo.neededBytes);
      const { usedBytes } = parts.state.machine.keyspace;
      this.options.logStore.expectLog?.(usedBytes * nodeLimits.logBytesPerStateByte);
      this.capacity.check();
      this.correction.check();
      this.verifier.check();
      if (!parts.state.loading) this.scrubber.check();
    }
    this.touches.tick();
  }

  private get spaceUse(): SpaceUse {
    const { loading, loadingProgress, machine } = this.options.parts.state;
    return {
      dataBytes: loading ? loadingProgress.info().totalBytes : machine.keyspace.usedBytes,
      loggedBytes: this.driver.loggedBytes,
      unmovedBytes: this.options.logStore.unmovedBytes ?? 0,
      unsavedBytes: this.snapshotter.unsavedBytes,
    };
  }

  /** Frees the memory of applied entries that neither the core nor the log store still uses. */
  private releaseEntries(): void {
    const { parts, logStore, clock } = this.options;
    const { firstIndexInMemory, lastApplied } = this.driver.core;
    const through = Math.min(firstIndexInMemory - 1, lastApplied, logStore.copiedThrough);
    if (this.isReleasing || !parts.entryMemory.canRelease(through)) return;
    this.isReleasing = true;
    // Messages with these entries may still wait for the end of this iteration.
    clock.nextIteration(() => {
      this.isReleasing = false;
      parts.entryMemory.release(through);
    });
  }

  /**
   * Returns the number of ticks until one has work to do, assuming that nothing else happens. An
   * idle node can sleep until then.
   */
  nextWork(): number {
    const { health, canSkipTicks } = this.options.parts;
    const ticksMax = health.nextWork();
    if (!canSkipTicks) return 1;
    return Math.min(ticksMax, this.driver.core.nextWork, this.pulse.nextWork());
  }

  /** Passes a peer's Raft messages to the core. */
  step(from: NodeId, messages: readonly Message[]): void {
    this.driver.step(
      this.options.reconciler.filterMessages(this.driver.core.configuration, from, messages),
    );
    this.options.parts.peerAnswers.notify();
    this.busyFollowers.heard(from);
    this.options.transfers.checkBacklog();
  }

  /** Handles a message from a peer that isn't part of the Raft protocol. */
  application(from: NodeId, kind: number, reader: ByteReader): void {
    const { sent, received, sharedSettings } = this.options.parts;
    switch (kind) {
      case ApplicationKind.touches:
        return this.touches.received(reader);
      case ApplicationKind.forwardBatch:
        return received.received(from, reader);
      case ApplicationKind.forwardBatchRefused:
        return sent.refused(from, reader);
      case ApplicationKind.sharedChange:
        return sharedSettings.changes.requested(from, reader);
      case ApplicationKind.sharedChanged:
        return sharedSettings.changes.answered(from, reader);
      default:
        throw new TgError('PROTOCOL', `an application message of kind ${kind}`);
    }
  }

  peerUp(): void {
    this.driver.act((core) => core.campaignSoon());
  }

  peerDown(peer: NodeId): void {
    const { sent, received, sharedSettings } = this.options.parts;
    sent.peerDown(peer);
    received.peerDown(peer);
    sharedSettings.changes.peerDown(peer);
    this.driver.act((core) => core.peerConnectionLost(peer));
  }

  peerAlive(peer: NodeId): void {
    this.driver.act((core) => core.peerAlive(peer));
  }

  async stop(): Promise<void> {
    await Promise.all([
      this.snapshotter.stop(),
      this.undo.stop(),
      this.verifier.stop(),
      this.driver.stop(),
    ]);
  }

  private roleChanged(change: RoleChange): void {
    const { parts, onRole } = this.options;
    if (change.role === 'leader') {
      const { core } = this.driver;
      if ((core.status().election?.before ?? null) === null)
        parts.hooks.electedFirst(core.lastLogIndex);
      parts.users.leads(core);
      const { term } = core;
      parts.state.whenApplied(core.lastLogIndex, () => this.earlierTermsApplied(term));
      this.recorder.elected();
      this.options.transfers.checkBacklog();
    } else {
      parts.sharedSettings.leadershipLost();
      this.recorder.leadershipLost();
    }
    parts.readiness.afterPause.clear();
    parts.proposer.roleChanged(change);
    parts.consensus.roleChanged();
    parts.signal.changed();
    onRole(change);
  }

  /** Called once this node has applied every entry that it had when it was elected in `term`. */
  private earlierTermsApplied(term: Term): void {
    const { parts, clockStarter } = this.options;
    const { consensus, users, state, signal } = parts;
    const startsClock = !consensus.hasTime && consensus.isLeader && this.driver.core.term === term;
    if (startsClock) {
      // This had to wait for the earlier leaders' entries, because any of them may have changed the
      // offset between the wall clock and the log's time.
      clockStarter.lead({ nowMs: state.machine.nowMs, wallAheadMs: lastWallAheadMs(state) });
      // Reads that are waiting on any node may run just before the first write. Log the current
      // time ahead of it, so that they don't see expired keys.
      parts.readTime.floor();
    }
    if (state.hasOldLevel) this.raiseLevel();
    // Wake waiting commands if the users have just become current, or the clock has just started.
    if (users.appliedThrough(state.machine.appliedIndex) || startsClock) signal.changed();
  }

  private writeFirstSettings(): void {
    const { parts, level } = this.options;
    const { core } = this.driver;
    if (this.settingsProposed || core.role !== 'leader' || !core.readyToServe) return;
    if (parts.state.machine.settingsInitialised || !parts.consensus.hasTime) return;
    this.settingsProposed = true;
    void parts.sharedSettings
      .propose([...this.capacity.firstSettings(), ...level.formedSettings])
      .then((refusal) => {
        if (refusal !== null) this.settingsProposed = false;
      });
    // The level is logged directly after the settings, before any client's write is accepted
    // (operations/admission.ts).
    parts.consensus.raiseLevel(level.lowest);
  }

  /** Sends the peers a new hello whenever the cluster's level changes, and logs upgrades. */
  private announceLevels(replayThrough: LogIndex): void {
    const { parts, transport, logger } = this.options;
    let announced = parts.group.level;
    parts.sharedSettings.onSettings(() => {
      const [from, to] = [announced, parts.group.level];
      if (to === from) return;
      announced = to;
      transport.refreshHello();
      if (to < from || parts.state.machine.appliedIndex <= replayThrough) return;
      // A new cluster starts at the level at which it was formed, which is not an upgrade.
      if (to <= Number(parts.sharedSettings.clusterSetting(formedSetting))) return;
      logger.info(
        { from, to },
        'the cluster level has risen, so older releases can no longer run in this cluster',
      );
    });
  }

  private raiseLevel(): void {
    const { parts, level } = this.options;
    const due = level.due();
    const { consensus, sharedSettings, readiness } = parts;
    // A new cluster's level has to follow its first settings, which writeFirstSettings() ensures.
    if (!consensus.isLeader || !parts.state.machine.settingsInitialised) return;
    if (due !== null) consensus.raiseLevel(due);
    // If the proposal below is lost, the next call repeats it.
    if (
      level.isFormedTooHigh &&
      readiness.hasAppliedSettings &&
      !readiness.isHeld &&
      sharedSettings.isIdle
    )
      void sharedSettings.propose(level.formedSettings);
  }

  private changeMembers(): void {
    const { core } = this.driver;
    if (core.role !== 'leader') return;
    const { reconciler, spares } = this.options;
    const change = reconciler.reconcile(core, this.ticks) ?? spares.reconcile(core);
    if (change !== null) this.driver.act(() => core.changeConfiguration(change));
  }
}

const emptyConfiguration: Configuration = { voters: [], outgoing: [], learners: [], members: [] };

function firstSnapshotSender(
  options: LogRunnerOptions,
  term: () => Term,
): FirstSnapshotSender | null {
  const { recovered, transport, groupId } = options;
  const meta = recovered.log.snapshot;
  if (meta === null || restoredIdOf(meta) !== options.clusterId()) return null;
  return new FirstSnapshotSender({
    ...options,
    meta,
    term,
    send: (to, chunks) => transport.sendSnapshot(to, groupId, meta.lastIncludedTerm, meta, chunks),
  });
}

function raftConfig(options: LogRunnerOptions, firstSnapshot: FirstSnapshotSender | null) {
  const { id, incarnation, groupId, electionTicks, heartbeatTicks, random } = options;
  const { clock, logClock, clockStarter } = options;
  const { consensus, state, health } = options.parts;
  return {
    id,
    incarnation,
    group: groupId,
    leaseMs: agreedLimits.leaseMs,
    nowMs: () => clock.elapsedMs(),
    // While the log's time is unknown, a lease holder must assume that every deadline has passed.
    logMs: () =>
      logClock.isRunning
        ? Math.max(logClock.now(), consensus.lastStampMs, state.machine.nowMs)
        : Number.MAX_SAFE_INTEGER,
    mayLead: () =>
      !firstSnapshot?.awaited().length && clockStarter.mayLead() && health.mayLead(consensus.core!),
    electionTicks,
    heartbeatTicks,
    random,
    appendBytesMax: nodeLimits.appendBytesMax,
    inflightBytesMax: nodeLimits.inflightBytesMax,
    inflightAppendsMax: nodeLimits.inflightAppendsMax,
    uncommittedBytesMax: nodeLimits.uncommittedBytesMax,
    committedBytesMax: nodeLimits.committedBytesMax,
    logWindowBytesMax: nodeLimits.logWindowBytesMax,
    logWritesMax: limits.logWritesMax,
    readTokensMax: nodeLimits.readTokensMax,
  };
}
