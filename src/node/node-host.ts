/**
 * Runs one node from start to stop. It opens the data directory, restores the state machine, joins
 * or forms the cluster, and serves clients. It never exits the process. If the node can't continue
 * safely after an error, `failed` resolves, and cmd/ decides what to do.
 */

import { agreedLimits } from '../agreed-limits.js';
import { TgError } from '../errors.js';
import { storingMembers } from '../group/node-status.js';
import { dispatchRpc } from '../group/peer-rpc.js';
import { storedPairs } from '../group/shared-values.js';
import { spareNodesSetting } from '../group/spare-nodes.js';
import { formatHostPort, isAnyHost, readHostPort } from '../net/host-port.js';
import type { Clock, LogStore, PeerHello, SnapshotStore, Trust } from '../ports.js';
import type { RaftCore } from '../raft/raft.js';
import type { GroupId, NodeId } from '../raft/types.js';
import type { NodeConfig } from '../settings/node-config.js';
import { checkWithheldPeerPort } from '../settings/peer-port.js';
import { version } from '../version.js';
import type { RaftDriver } from './consensus/raft-driver.js';
import { RoleLog } from './consensus/role-log.js';
import { releaseIdleBuffers } from './idle-buffers.js';
import { LogOpener } from './log-opener.js';
import { LogRunner } from './log-runner.js';
import { Broadcast } from './members/broadcast.js';
import { ClusterView } from './members/cluster-view.js';
import { LeaderTransfers } from './members/leader-transfers.js';
import { MemberChanges } from './members/member-changes.js';
import { MemberReconciler } from './members/member-reconciler.js';
import { MovedMembers } from './members/moved-members.js';
import { PeerManager } from './members/peer-manager.js';
import { RemovalDetector } from './members/removal-detector.js';
import { RpcEndpoint } from './members/rpc-endpoint.js';
import { Spares } from './members/spares.js';
import { Governor } from './memory/governor.js';
import { RealLimit } from './memory/real-limit.js';
import { NodeParts, type NodePartsOptions } from './node-parts.js';
import type { ClientServer, NodeAdapters, NodeHooks } from './node-ports.js';
import { PeerEvents } from './peer-events.js';
import { ClusterLevel } from './shared-settings/cluster-level.js';
import type { Recovered } from './snapshots/recovery.js';
import { ClockStarter } from './time/clock-starter.js';
import { LogClock } from './time/log-clock.js';
import { Ticker, tickMs } from './time/ticker.js';
import { clockToleranceMs, WallClocks, type WallClocksOptions } from './time/wall-clocks.js';

interface Stores {
  readonly trust: Trust;
  readonly logStore: LogStore;
  readonly snapshotStore: SnapshotStore;
}

/** A node runs only one Raft group. */
const theGroupId: GroupId = 1;
/** How long a stopping leader keeps trying to transfer leadership, to one peer after another. */
const handOverMs = 1500;
const drainMs = 2000;

export interface RunningNode {
  /** Transfers leadership, answers operations in progress and closes everything. */
  stop(): Promise<void>;
  /** Resolves when the node can no longer serve safely. */
  readonly failed: Promise<TgError>;
  /** Resolves when the node has loaded the state that it had before it started. */
  untilLoaded(): Promise<void>;
}

export class NodeHost<Server extends ClientServer = ClientServer> implements RunningNode {
  readonly failed: Promise<TgError>;
  private resolveFailed: (error: TgError) => void = () => {};
  private readonly clock: Clock;
  private readonly wallClocks: WallClocks;
  private readonly logClock: LogClock;
  private readonly clockStarter: ClockStarter;
  private readonly directory: NodeAdapters['directory'];
  private readonly transport: NodeAdapters['transport'];
  private readonly loadBackup: NodeAdapters['loadBackup'];
  readonly server: Server;
  private readonly random: (bound: number) => number;
  readonly parts: NodeParts;
  private readonly view: ClusterView;
  private readonly level: ClusterLevel;
  private readonly broadcast: Broadcast;
  private readonly peerRpc: RpcEndpoint;
  private readonly reconciler: MemberReconciler;
  private readonly spares: Spares;
  private readonly removalDetector: RemovalDetector;
  private readonly transfers: LeaderTransfers;
  private endIdleChecks: () => void = () => {};
  private readonly realLimit: RealLimit;
  private governor: Governor | null = null;
  private readonly peerManager: PeerManager;
  private runner: LogRunner | null = null;
  /** Null until the data directory is open. */
  private logOpener: LogOpener | null = null;
  private readonly ticker: Ticker;
  private stopped = false;

  constructor(
    private readonly config: NodeConfig,
    private readonly hooks: NodeHooks,
    adapters: NodeAdapters<Server>,
  ) {
    const { clock, random, directory } = adapters;
    const { id, settings, peerAdvertise } = config;
    this.clock = clock;
    this.random = (bound) => random.below(bound);
    this.directory = directory;
    this.transport = adapters.transport;
    this.loadBackup = adapters.loadBackup;
    this.realLimit = new RealLimit(adapters.detectedMemory.hardBytes, settings, hooks.logger);
    this.wallClocks = new WallClocks(this.clockOptions());
    this.logClock = this.makeLogClock();
    this.clockStarter = this.makeClockStarter();
    this.failed = new Promise((resolve) => {
      this.resolveFailed = resolve;
    });
    const { incarnation } = directory.identity;
    const electionTicks = electionTicksOf(config);
    const clusterId = () => directory.identity.clusterId;
    this.reconciler = new MemberReconciler({
      self: id,
      ownAddress: (configured) =>
        isConfiguredAddress(config, configured) ? null : formatHostPort(peerAdvertise),
      moved: new MovedMembers({ introduce: (address) => this.transport.introduce(address), clock }),
      wasReplaced: (peer) => this.spares.wasReplaced(peer),
      storing: this.storing,
      clusterId,
      electionTicks,
    });
    this.ticker = this.makeTicker();
    this.view = new ClusterView(config, adapters.level, () => clusterId() !== null, incarnation);
    this.removalDetector = new RemovalDetector({ id, incarnation }, 2 * electionTicks, () =>
      this.view.connectedPeers(),
    );
    this.level = this.makeLevel(adapters);
    this.peerManager = this.makePeerManager(adapters);
    const sendApplication = (to: NodeId, ...payload: readonly Uint8Array[]) =>
      this.transport.sendApplication(to, theGroupId, ...payload);
    this.parts = this.makeParts(sendApplication, adapters);
    this.parts.state.servedLevelMin = adapters.oldestPeer.level;
    this.spares = this.makeSpares();
    this.peerRpc = this.createRpcEndpoint(sendApplication);
    this.broadcast = new Broadcast({
      self: id,
      clock,
      logger: hooks.logger,
      peerRpc: this.peerRpc,
      isPausing: (peer) => this.parts.health.of(peer).ailment === 'pauses',
      peers: () => this.peerManager.peers().flatMap((peer) => (peer.id === id ? [] : [peer.id])),
      send: sendApplication,
    });
    const { broadcast, peerRpc } = this;
    this.transfers = this.makeTransfers(settings.watch('leader-zone'));
    const membership = this.makeMembership();
    const { group, sharedSettings, report } = this.parts;
    this.server = adapters.server({
      group,
      sharedSettings,
      report,
      broadcast,
      peerRpc,
      membership,
      isJustUpgraded: directory.hasStartValues === true,
    });
  }

  private makeParts(
    sendApplication: NodePartsOptions['sendApplication'],
    { detectedMemory }: NodeAdapters,
  ): NodeParts {
    return new NodeParts({
      detectedMemory,
      self: this.config.id,
      clusterId: () => this.directory.identity.clusterId,
      clock: this.clock,
      settings: this.config.settings,
      logClock: this.logClock,
      randomU32: () => this.random(2 ** 32),
      view: this.view,
      level: this.level,
      sendApplication,
      readFreeBytes: () => this.directory.freeBytes(),
      diskShare: this.directory.diskShare,
      plainTextPeers: () => this.transport.plainTextPeers ?? 0,
      secondSecretPeers: () => this.transport.secondSecretPeers ?? [],
      peerRefusals: () => this.transport.peerRefusals ?? [],
      clockAheadMs: () => this.wallClocks.aheadMs,
    });
  }

  private makeTransfers(leaderZone: () => string): LeaderTransfers {
    const { holds: operations, health, group } = this.parts;
    return new LeaderTransfers({
      driver: () => this.driver,
      operations,
      health,
      group,
      clock: this.clock,
      logger: this.hooks.logger,
      isConnected: (core, id) => this.reconciler.isReachable(core.configuration, id),
      isInLeaderZone: (id) => leaderZone() !== '' && this.view.zone(id) === leaderZone(),
    });
  }

  private makeMembership(): MemberChanges {
    const { reconciler, view, spares, clock, transfers } = this;
    const { health, consensus } = this.parts;
    return new MemberChanges({
      storing: this.storing,
      pulse: () => consensus.pulse(),
      health,
      reconciler,
      view,
      transfers,
      spares,
      clock,
      driver: () => this.driver,
    });
  }

  private readonly storing = (core: RaftCore): ReadonlySet<NodeId> => {
    const { health } = this.parts;
    const healthOf = (id: NodeId) => (id === core.id ? health : health.of(id));
    return storingMembers(this.view.reachable(core), healthOf);
  };

  /** Null until this node is part of a cluster. */
  get driver(): RaftDriver | null {
    return this.runner?.driver ?? null;
  }

  private makeLevel({ clock, level, oldestPeer }: NodeAdapters): ClusterLevel {
    return new ClusterLevel({
      self: this.config.id,
      own: level,
      oldest: oldestPeer.level,
      risesByItself: () => this.config.settings.get('auto-raise-level') === 'yes',
      levelOf: (peer) => this.view.level(peer),
      leads: () => this.core?.role === 'leader',
      configuration: () => this.core?.configuration ?? null,
      logged: () => this.parts.state.machine.level,
      clock,
    });
  }

  /**
   * Returns a shared setting, or this node's own value if the log doesn't have one. That can happen
   * in a cluster that an older release formed.
   */
  private sharedOrOwn(name: string): string {
    return this.parts.state.machine.clusterSetting(name) ?? this.config.settings.get(name);
  }

  private makeSpares(): Spares {
    const { clock, parts, reconciler, view } = this;
    const { settings } = this.config;
    const shared = (name: string) => parts.state.machine.clusterSetting(name);
    return new Spares({
      clock,
      reconciler,
      logger: this.hooks.logger,
      clusterId: () => this.directory.identity.clusterId,
      replaceAfterMs: () => 1000 * Number(this.sharedOrOwn('replace-after')),
      electionTimeoutMs: settings.number('election-timeout-ms'),
      recorded: () => shared(spareNodesSetting),
      record: (text) => parts.sharedSettings.propose([[spareNodesSetting, text]]),
      storing: this.storing,
      zoneOf: (id) => view.zone(id),
    });
  }

  private makeTicker(): Ticker {
    return new Ticker({
      clock: this.clock,
      tick: () => this.tick(),
      nextWork: () => this.runner?.nextWork() ?? 1,
      paused: (ticks) => this.driver?.act((core) => core.paused(ticks)),
    });
  }

  private createRpcEndpoint(send: (to: NodeId, payload: Uint8Array) => boolean): RpcEndpoint {
    const handle = (method: string, params: unknown) => {
      const verifierResult = this.runner
        ? dispatchRpc(this.runner.verifier.rpcHandlers, method, params)
        : undefined;
      return verifierResult === undefined
        ? this.server.handleRpc(method, params)
        : Promise.resolve(verifierResult);
    };
    const leader = () => this.parts.consensus.leader;
    return new RpcEndpoint({ self: this.config.id, clock: this.clock, leader, send, handle });
  }

  private clockOptions(): WallClocksOptions {
    return {
      self: this.config.id,
      clock: this.clock,
      voters: () => this.core?.configuration.voters ?? [],
      send: (to, payload) => this.transport.sendApplication(to, theGroupId, payload),
      logger: this.hooks.logger,
    };
  }

  private makeClockStarter(): ClockStarter {
    return new ClockStarter({
      ...this.clockOptions(),
      logClock: this.logClock,
      wallClocks: this.wallClocks,
      leader: () => this.parts.consensus.leader,
      electionTimeoutMs: this.config.settings.number('election-timeout-ms'),
    });
  }

  private makeLogClock(): LogClock {
    const keyspace = () => this.parts.state.machine.keyspace;
    const wallMs = (elapsedMs: number) => {
      const nowMs = this.wallClocks.nowMs(elapsedMs);
      return nowMs === null ? null : nowMs - keyspace().wallAheadMs;
    };
    return new LogClock(this.clock, wallMs, clockToleranceMs);
  }

  private makePeerManager({ oldestPeer }: NodeAdapters): PeerManager {
    const { config, directory, clock, hooks, view } = this;
    return new PeerManager({
      config,
      identity: () => directory.identity,
      memory: () => this.parts.memory.reported,
      core: () => this.core,
      isAlive: (id) => this.core?.role === 'leader' && view.reachable(this.core).has(id),
      level: this.level,
      oldestPeer,
      introduce: async (address) => {
        const host = await this.transport.introduce(address);
        this.refuseNewerCluster(host);
        return host;
      },
      clock,
      logger: hooks.logger,
      onPeers: (peers) => this.transport.setPeers(peers),
    });
  }

  async start(): Promise<void> {
    const { directory, transport, server, config } = this;
    const fromMs = this.clock.monotonicMs();
    if (directory.identity.clusterId === null) config.settings.refuseMistakes();
    this.governor = this.makeGovernor();
    this.realLimit.checkSetting();
    const lastLeaderMs = await directory.lastLeaderMs(theGroupId);
    this.parts.lastLeader.restore(lastLeaderMs, () => directory.recordLeader(theGroupId));
    // By default, clients get LOADING instead of a refused connection.
    await server.start((error) => this.fail(error));
    // Check the ports before joining, because a node that joins and then exits can cost the cluster
    // its majority. An existing member already counts as a voter, and its port may become free
    // while it loads.
    if (directory.identity.clusterId === null) await server.checkPorts();
    await directory.openDatabases(this.parts.state.loadingProgress);
    await server.openFiles();
    const logStore = directory.logStore(theGroupId);
    const snapshotStore = await directory.snapshotStore(theGroupId);
    const stores = { logStore, snapshotStore, trust: await directory.readTrust() };
    this.logOpener = this.makeLogOpener(stores);
    const recovered = await this.logOpener.open();
    const { snapshot, configurations } = recovered.log;
    const hasMembership = snapshot !== null || configurations.length > 0;
    const latest = configurations.at(-1)?.configuration ?? snapshot?.configuration;
    checkWithheldPeerPort(config, latest?.members.length ?? 0);
    server.onPortOpened(() => transport.refreshHello());
    await transport.start(this.makePeerEvents(this.logOpener));
    // Wait an iteration, because CONFIG SET reverts the value if another of its values is invalid.
    const onSettled = (name: string, run: () => void) =>
      config.settings.onChange(name, () => this.clock.nextIteration(run));
    onSettled('memory-limit', () => {
      transport.refreshHello();
      this.realLimit.checkSetting();
    });
    onSettled('memory-reserve', () => transport.refreshHello());
    if (hasMembership || directory.identity.clusterId !== null) this.run(recovered, stores);
    else {
      this.parts.state.loading = false;
      this.logOpener.formAlone();
    }
    this.peerManager.start(hasMembership);
    this.ticker.start();
    const core = () => this.driver?.core ?? null;
    const { queue, entryMemory } = this.parts;
    this.endIdleChecks = releaseIdleBuffers(this.clock, core, [queue.forming, entryMemory]);
    this.hooks.logger.info(
      {
        version,
        client: formatHostPort(config.clientAdvertise),
        peer: formatHostPort(config.peerAdvertise),
        snapshotBytes: recovered.snapshotBytes,
        ms: Math.round(this.clock.monotonicMs() - fromMs),
      },
      hasMembership ? 'started with existing data' : 'started with an empty data directory',
    );
  }

  private makeGovernor(): Governor {
    const { clock, hooks, server } = this;
    const { memory, state } = this.parts;
    const { logger, heap = null } = hooks;
    const derivedBytes = () => server.derivedBytes();
    const { entryMemory } = this.parts;
    return new Governor({ clock, logger, memory, entryMemory, state, heap, derivedBytes });
  }

  private makeLogOpener(stores: Stores): LogOpener {
    const { config, directory, parts, hooks } = this;
    return new LogOpener({
      logStore: stores.logStore,
      snapshotStore: stores.snapshotStore,
      config,
      directory,
      state: parts.state,
      clock: this.clock,
      loadBackup: this.loadBackup,
      isStopped: () => this.stopped,
      logger: hooks.logger,
      onFormed: (recovered) => {
        if (this.stopped) return;
        this.run(recovered, stores);
        this.transport.refreshHello();
      },
      onSizes: (snapshotBytes, logBytes) => this.realLimit.announceLoad(snapshotBytes, logBytes),
      onFilling: () => this.transport.refreshHello(),
      onFailed: (error) => this.fail(error),
    });
  }

  private makePeerEvents(opener: LogOpener): PeerEvents {
    const { clock, hooks, view, reconciler, peerManager, parts, server } = this;
    const { broadcast, peerRpc, wallClocks, clockStarter } = this;
    return new PeerEvents({
      clock,
      view,
      reconciler,
      peerManager,
      server,
      broadcast,
      peerRpc,
      wallClocks,
      clockStarter,
      logger: hooks.logger,
      signal: parts.signal,
      health: parts.health,
      entryMemory: parts.entryMemory,
      runner: () => this.runner,
      opener,
      refuseNewerCluster: (peer) => this.refuseNewerCluster(peer),
    });
  }

  untilLoaded(): Promise<void> {
    const { signal, state } = this.parts;
    return new Promise((resolve) => {
      const check = () => {
        if (!state.loading) resolve();
      };
      signal.watch(check);
      check();
    });
  }

  async stop(): Promise<void> {
    if (this.stopped) return;
    this.stopped = true;
    this.endIdleChecks();
    this.peerManager.stop();
    const { driver } = this;
    if (driver !== null) {
      await this.giveUpLeases(driver);
      await this.transfers.handOver(handOverMs);
    }
    await this.server.stop(drainMs);
    this.ticker.stop();
    await this.runner?.stop();
    await this.transport.stop();
    await this.logOpener?.untilIdle();
    // The governor, which enforces the memory limit, stops last. Closing the log moves the
    // journal's remaining entries to LevelDB, and that takes memory too.
    await this.directory.close().finally(() => this.governor?.stop());
  }

  /** Gives up this node's read lease, so that writes don't have to wait until it expires. */
  private async giveUpLeases(driver: RaftDriver): Promise<void> {
    const { clock, parts } = this;
    const isAwaited = parts.leaseReads.hasAskedRecently && !parts.consensus.isLeader;
    driver.act((core) => core.giveUpLeases());
    if (!isAwaited) return;
    // The core has sent the leader a message that returns the lease. That message has arrived once
    // the leader responds to a later request, such as catchUp()'s.
    await new Promise<unknown>((done) => {
      const cancel = clock.after(agreedLimits.leaseMs, () => done(null));
      void parts.group.catchUp().then(done).then(cancel);
    });
  }

  /**
   * Refuses a peer whose cluster uses a newer level. This version cannot read that cluster's log.
   */
  private refuseNewerCluster({ nodeId, clusterLevel }: PeerHello): string | null {
    if (clusterLevel <= this.level.own) return null;
    const what =
      `is at level ${clusterLevel}, but this version only supports ` +
      `levels up to ${this.level.own}`;
    this.fail(new TgError('UNKNOWN_FORMAT', `${nodeId}'s cluster ${what}`));
    return `${this.config.id} does not support levels above ${this.level.own}`;
  }

  private tick(): void {
    this.wallClocks.tick();
    this.clockStarter.tick();
    this.broadcast.tick();
    this.runner?.tick();
    this.governor?.tick();
    if (this.core === null) return;
    if (this.peerManager.followAdmission(this.core)) this.configured();
    if (!this.removalDetector.tick(this.core)) return;
    this.fail(new TgError('REMOVED', 'this node was removed from the cluster'));
  }

  /** Starts the parts that need a log, once this node has one. */
  private run(recovered: Recovered, stores: Stores): void {
    const { config, clock } = this;
    const { settings } = config;
    this.parts.state.loading = true;
    const roleLog = new RoleLog(this.hooks.logger);
    this.runner = new LogRunner({
      id: config.id,
      incarnation: this.directory.identity.incarnation,
      groupId: theGroupId,
      recovered,
      parts: this.parts,
      ...stores,
      saveTrust: (trust) => this.directory.saveTrust(trust),
      verifyIntervalMs: () => 1000 * Number(this.sharedOrOwn('verify-interval')),
      electionTimeoutMs: settings.number('election-timeout-ms'),
      wake: () => this.ticker.wake(),
      transport: this.transport,
      clock,
      logClock: this.logClock,
      clockStarter: this.clockStarter,
      wallMs: () => this.wallClocks.nowMs(),
      reconciler: this.reconciler,
      spares: this.spares,
      level: this.level,
      transfers: this.transfers,
      peers: () => this.view.connectedPeers(),
      peerRpc: this.peerRpc,
      electionTicks: electionTicksOf(config),
      heartbeatTicks: Math.max(1, Math.round(settings.number('heartbeat-interval-ms') / tickMs)),
      random: this.random,
      undoStore: this.directory.undoStore(),
      undoWindowMs: () => 1000 * settings.number('undo-window'),
      clusterId: () => this.directory.identity.clusterId,
      snapshotThresholdBytes: () => settings.number('snapshot-threshold-bytes'),
      servesLocalReads: () =>
        settings.get('read-consistency') === 'local' || settings.get('replica-reads') === 'local',
      readsLocallyAsLeader: () => settings.get('read-consistency') === 'local',
      firstSettings: () => clusterSettings(config),
      onConfiguration: (configuration, index) => {
        if (this.peerManager.committed(configuration, index)) this.configured();
      },
      onRole: (change) => roleLog.changed(change, this.runner!.driver),
      logger: this.hooks.logger,
      onError: (what, error) => {
        if (error instanceof TgError) this.fail(error);
        else this.hooks.logger.warn({ error: String(error) }, what);
      },
      onFatal: (error) => this.fail(error),
    });
    this.peerManager.started(this.runner.driver.core);
    this.configured();
  }

  /** Passes a changed list of members on to the cluster view, the peers and any waiting clients. */
  private configured(): void {
    const { configuration } = this.peerManager;
    if (configuration !== null) this.view.configuration = configuration;
    this.transport.refreshHello();
    this.parts.signal.changed();
  }

  private get core(): RaftCore | null {
    return this.runner?.driver.core ?? null;
  }

  private fail(error: TgError): void {
    this.ticker.stop();
    this.resolveFailed(error);
  }
}

/**
 * Returns true if the operator configured this address for the node and other nodes can connect to
 * it.
 */
function isConfiguredAddress({ id, initialCluster }: NodeConfig, address: string): boolean {
  if (isAnyHost(readHostPort(address)?.host ?? '')) return false;
  return initialCluster.some((member) => member.id === id && member.peerAddress === address);
}

function electionTicksOf({ settings }: NodeConfig): number {
  return Math.ceil(settings.number('election-timeout-ms') / tickMs);
}

function clusterSettings({ settings }: NodeConfig): (readonly [string, string])[] {
  return settings
    .list()
    .filter((name) => settings.isClusterWide(name))
    .flatMap((name) => storedPairs(name, settings.get(name)));
}
