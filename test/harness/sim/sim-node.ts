/**
 * A simulated machine: a disk that persists, and a process that is started, paused and killed. The
 * process is the real NodeHost on in-memory adapters. Everything it does happens in events that are
 * dropped when it dies and wait while it is paused.
 */

import type { Server as HttpServer } from 'node:http';
import { readBackup } from '../../../src/admin/restore/restore.js';
import { type AssembledServer, createClientServer } from '../../../src/assembly/client-server.js';
import type { AssembledNode } from '../../../src/assembly/start-node.js';
import { TgError } from '../../../src/errors.js';
import type { Feature } from '../../../src/features/feature.js';
import type { Membership } from '../../../src/group/membership.js';
import { firstLevel, newestLevel, oldestPeer } from '../../../src/levels.js';
import type { Logger } from '../../../src/log.js';
import { formatHostPort } from '../../../src/net/host-port.js';
import { NodeHost } from '../../../src/node/node-host.js';
import type { NodeParts } from '../../../src/node/node-parts.js';
import type { NodeAdapters, NodeHooks, NodeServices } from '../../../src/node/node-ports.js';
import { mismatchLogText } from '../../../src/node/verify/summary-comparer.js';
import type { Clock, PeerHello, Random, TransportHandler } from '../../../src/ports.js';
import type { Message } from '../../../src/raft/messages.js';
import type { RaftCore } from '../../../src/raft/raft.js';
import type { GroupId, NodeId } from '../../../src/raft/types.js';
import { faultLogText } from '../../../src/server/faults.js';
import type { Server } from '../../../src/server/server.js';
import type { NodeConfig } from '../../../src/settings/node-config.js';
import type { StateMachine } from '../../../src/statemachine/state-machine.js';
import type { MemoryNetwork } from '../in-memory/memory-network.js';
import { MemoryTransport } from '../in-memory/memory-transport.js';
import type { Scheduler } from './scheduler.js';
import { SimClock } from './sim-clock.js';
import { type Life, SimChangeFiles, SimDisk, SimLogStore, SimSnapshotStore } from './sim-disk.js';
import type { Endpoint, Wires } from './wires.js';

const ampleDisk = { freeBytes: 3 * 2 ** 30, totalBytes: 2 ** 32 };
const noBackup = new TgError('BAD_CONFIG', 'the backup does not exist');

export interface SimNodeOptions {
  readonly scheduler: Scheduler;
  readonly network: MemoryNetwork;
  readonly random: (bound: number) => number;
  readonly config: (id: NodeId) => NodeConfig;
  readonly rate: number;
  readonly diskMs: number;
  /** Returns true if a connection is possible now. */
  readonly reaches: (from: NodeId, to: NodeId) => boolean;
  /** Called after each event of a node. */
  readonly onStep: (node: SimNode) => void;
  /** Called when a snapshot is about to record the state, and when one has just been loaded. */
  readonly onSnapshot?: (node: SimNode) => void;
  /** The network of clients and the place of the node in it. */
  readonly clients: { readonly wires: Wires; readonly region: string };
  /** The default is all. */
  readonly features?: readonly Feature[] | undefined;
  /** Returns true if the nodes' summaries of entries may differ. By default, they must not. */
  readonly expectsMismatch?: () => boolean;
  /** If absent, the log is ignored. */
  readonly logger?: Logger;
  /** Called when the process has ended by itself, after a fault of its disk or its removal. */
  readonly onFailed?: (error: TgError) => void;
}

interface LifeState extends Life {
  alive: boolean;
}

/**
 * A transport that sends nothing after the process has died, even if its code still runs, and
 * delays messages while it is busy.
 */
class SimTransport extends MemoryTransport {
  constructor(
    nodeId: NodeId,
    private readonly network: MemoryNetwork,
    private readonly life: LifeState,
    private readonly reaches: SimNodeOptions['reaches'],
    private readonly whenFree: (run: () => void) => void,
  ) {
    super(nodeId, network);
  }

  override async introduce(address: string): Promise<PeerHello> {
    const id = this.network.idAt(address) ?? address;
    if (!this.reaches(this.nodeId, id)) throw new Error(`no way to ${id}`);
    return super.introduce(id);
  }

  override send(to: NodeId, messages: readonly Message[]): void {
    if (this.life.alive) this.whenFree(() => super.send(to, [...messages]));
  }

  override sendApplication(to: NodeId, group: GroupId, ...payload: readonly Uint8Array[]): boolean {
    return this.life.alive && super.sendApplication(to, group, ...payload);
  }

  override refreshHello(): void {
    if (this.life.alive) super.refreshHello();
  }
}

export class SimNode {
  /** The memory that the node detects at its next start. */
  memoryBytes = 2 ** 40;
  /** A further error with which the test expects this node to exit. */
  expectedFailure: TgError['code'] | undefined;
  /** The limit of a parent cgroup. */
  parentMemoryBytes = 2 ** 40;
  heapBytes = 2 ** 32;
  disk: SimDisk;
  host: AssembledNode | null = null;
  parts: NodeParts | null = null;
  /** Handles the requests of operators. */
  membership: Membership | null = null;
  paused = false;
  /** True if the node was started with --join and is not in the initial cluster. */
  joins = false;
  wallOffsetMs = 0;
  suspendedMs = 0;
  lostMs = 0;
  workedMs = 0;
  /** How long the node needs to apply an entry that has commands, even after a restart. */
  applyMs = 0;
  /** True if the disk is full. The process cannot run then. */
  diskFull = false;
  /**
   * The level of the running version (src/levels.ts). A lower one stands in for an earlier release,
   * which accepts any peer and serves at any level. Below `oldestPeer`, it is only good for writing
   * old data with simple commands.
   */
  level = newestLevel();
  /** The pieces of the file that `restore-from` names. Null if it does not exist. */
  backup: readonly Uint8Array[] | null = null;
  /** True if the node has run an older version in this run. */
  wasOlder = false;
  /** The number of starts so far. */
  lives = 0;
  private life: LifeState = { alive: false, enter: () => {} };
  private transport: SimTransport | null = null;
  private endpoint: Endpoint | null = null;
  private starting: Promise<void> = Promise.resolve();
  private backlog: (() => void)[] = [];
  /** The time until which the present work keeps the process busy. */
  private busyUntil = 0;
  private incarnations = 0;
  private wipedSnapshots = 0;
  readonly rate: number;

  constructor(
    readonly id: NodeId,
    private readonly options: SimNodeOptions,
  ) {
    this.rate = options.rate;
    this.disk = this.newDisk();
  }

  get now(): number {
    return Math.max(this.options.scheduler.now, this.busyUntil);
  }

  /** Makes the present work take this long, in one event loop iteration. */
  works(ms: number): void {
    this.busyUntil = this.now + ms;
    this.workedMs += ms;
    this.paused = true;
    const { life } = this;
    this.options.scheduler.at(this.busyUntil, () => {
      // Further work in the same iteration has extended the time.
      if (life.alive && this.busyUntil <= this.options.scheduler.now) this.resume();
    });
  }

  private whenFree(life: LifeState, run: () => void): void {
    const { scheduler } = this.options;
    if (this.busyUntil <= scheduler.now) return run();
    scheduler.at(this.busyUntil, () => {
      if (life.alive) run();
    });
  }

  get group(): NodeParts['group'] | null {
    return this.parts?.group ?? null;
  }

  get up(): boolean {
    return this.life.alive;
  }

  get core(): RaftCore | null {
    return this.life.alive ? (this.host?.driver?.core ?? null) : null;
  }

  /** Called after a timer of the process, which may have settled a promise. */
  settled(): void {
    this.options.scheduler.settled();
  }

  iterationMs(): number {
    const { random } = this.options;
    return random(4) === 0 ? random(1000) / 1000 : 0;
  }

  /** Schedules work of the process. */
  after(delayMs: number, run: () => void): void {
    const { life } = this;
    this.options.scheduler.at(this.now + delayMs, () => {
      if (!life.alive) return;
      if (this.paused) this.backlog.push(run);
      else this.enter(run);
    });
  }

  /** Runs the function now, or when the pause is over. A dead process does not run it. */
  enter(run: () => void): void {
    if (!this.life.alive) return;
    if (this.paused) {
      this.backlog.push(run);
      return;
    }
    try {
      run();
    } catch (error) {
      this.options.scheduler.fail(error);
    }
    this.options.onStep(this);
  }

  start(): void {
    if (this.life.alive) return;
    const life: LifeState = {
      alive: true,
      enter: (run) => {
        if (life.alive) this.enter(run);
      },
    };
    const { scheduler, network, random } = this.options;
    this.lives++;
    this.life = life;
    this.paused = false;
    this.backlog = [];
    if (this.diskFull) this.disk.memory.failNext();
    const config = this.options.config(this.id);
    const whenFree = (run: () => void) => this.whenFree(life, run);
    this.transport = new SimTransport(this.id, network, life, this.options.reaches, whenFree);
    const clock = new SimClock(this, life);
    const seeded = seededRandom(random);
    const logger = this.options.logger ?? silent(this.options);
    const hooks = { logger, configFile: null, onShutdownCommand: () => this.stopGently() };
    const adapters: NodeAdapters<AssembledServer> = {
      detectedMemory: {
        hardBytes: Math.min(this.memoryBytes, this.parentMemoryBytes),
        innermostBytes: this.memoryBytes,
        heapBytes: this.heapBytes,
      },
      level: this.level,
      oldestPeer: this.level < newestLevel() ? { release: '0.1.0', level: firstLevel } : oldestPeer,
      clock,
      random: seeded,
      directory: this.directory(life, clock),
      transport: this.gated(this.transport, clock),
      loadBackup: (onProgress) => readBackup('the backup', this.backupPieces(life), onProgress),
      server: (services) => {
        this.membership = services.membership;
        return this.createServer(config, hooks, services, { clock, random: seeded });
      },
    };
    const host = new NodeHost(config, hooks, adapters);
    this.host = host;
    this.parts = host.parts;
    host.parts.state.onReplaced(() => {
      this.chargeForEntries(host.parts.state.machine, life);
      this.reportSnapshots(host.parts.state.machine, life);
    });
    const ended = (error: unknown) => {
      if (life.alive) this.processFailed(error);
    };
    host.failed.then(ended, ended);
    this.starting = host.start();
    this.starting.catch(ended);
    scheduler.settled();
  }

  private chargeForEntries(machine: StateMachine, life: LifeState): void {
    const beginEntry = machine.beginEntry.bind(machine);
    machine.beginEntry = (...entry) => {
      const commands = beginEntry(...entry);
      if (life.alive && commands > 0 && this.applyMs > 0) this.works(this.applyMs);
      return commands;
    };
  }

  private reportSnapshots(machine: StateMachine, life: LifeState): void {
    const report = () => life.alive && this.options.onSnapshot?.(this);
    const openSnapshot = machine.openSnapshot.bind(machine);
    machine.openSnapshot = () => {
      report();
      return openSnapshot();
    };
    report();
  }

  private async *backupPieces(life: LifeState): AsyncGenerator<Uint8Array> {
    if (this.backup === null) throw noBackup;
    for (const piece of this.backup) yield await this.disk.later(life, async () => piece);
  }

  private createServer(
    config: NodeConfig,
    hooks: NodeHooks,
    services: NodeServices,
    machine: { readonly clock: Clock; readonly random: Random },
  ): AssembledServer {
    const { clients, features } = this.options;
    const { wires, region } = clients;
    const { life, disk } = this;
    this.endpoint = { region, enter: (run) => life.enter(run) };
    wires.locate(formatHostPort(config.clientListen), region);
    if (config.httpListen !== null) wires.locate(formatHostPort(config.httpListen), region);
    const environment = {
      ...machine,
      ioProcesses: null,
      network: wires.networkOf(this.endpoint),
      changeFiles: new SimChangeFiles(disk, life),
      readDisk: async () => {
        const { freeBytes, capacityBytes: totalBytes } = disk.memory;
        return Number.isFinite(totalBytes) ? { freeBytes, totalBytes } : ampleDisk;
      },
      tls: () => null,
      loadCredentials: () => Promise.reject(new Error('simulated nodes have no TLS')),
    };
    const server = createClientServer(config, hooks, services, environment, features);
    endRealTimers(server.parts);
    return server;
  }

  /** The server for clients. Null while the process does not run. */
  get server(): Server | null {
    return this.host?.server.parts ?? null;
  }

  /** Kills the process. With `powerLoss` the machine loses power too. */
  crash(powerLoss: boolean): void {
    if (!this.life.alive) return;
    this.life.alive = false;
    if (this.endpoint !== null) this.options.clients.wires.ended(this.endpoint);
    this.busyUntil = 0;
    this.host = null;
    this.parts = null;
    this.membership = null;
    this.paused = false;
    this.backlog = [];
    this.disk.crash(powerLoss);
    void this.transport!.stop();
    this.transport = null;
    this.options.scheduler.settled();
  }

  pause(): void {
    if (this.life.alive) this.paused = true;
  }

  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    const { life } = this;
    for (const run of this.backlog.splice(0)) {
      this.options.scheduler.after(0, () => {
        if (life.alive) this.enter(run);
      });
    }
  }

  /**
   * Stops the process as SIGTERM does: it transfers leadership and then ends. Like the real command
   * it waits until the start is complete.
   */
  stopGently(): void {
    const { host, life, options } = this;
    if (host === null || this.paused) return;
    const end = () => {
      if (life.alive) this.crash(false);
    };
    const stop = () =>
      life.enter(() => {
        host.stop().then(end, (error) => options.scheduler.fail(error));
      });
    // A node that cannot start has already ended.
    this.starting.then(stop, () => {});
    options.scheduler.settled();
  }

  /**
   * The number of snapshots that all processes of the node have written, including received ones.
   */
  get snapshots(): number {
    return this.wipedSnapshots + this.disk.snapshots;
  }

  /** Replaces the directory by an empty one. */
  wipe(): void {
    this.crash(false);
    this.wipedSnapshots += this.disk.snapshots;
    this.disk = this.newDisk();
  }

  /**
   * Called when the process has failed. Its error distinguishes a disk fault from a violated
   * invariant.
   */
  private processFailed(error: unknown): void {
    const code = error instanceof TgError ? error.code : null;
    const damage = this.disk.flipped && (code === 'CORRUPT' || code === 'UNKNOWN_FORMAT');
    const expected =
      code === 'STORAGE_FAILED' || code === 'REMOVED' || damage || error === noBackup;
    if (expected || code === this.expectedFailure) this.options.onFailed?.(error as TgError);
    else this.options.scheduler.fail(error);
    if (damage) this.wipe();
    else this.crash(false);
  }

  private newDisk(): SimDisk {
    const { scheduler, random } = this.options;
    const disk = new SimDisk(`${this.id}-${++this.incarnations}`, scheduler, random);
    disk.delayMs = this.options.diskMs;
    disk.onCrashPoint = () => this.crash(true);
    return disk;
  }

  private directory(life: LifeState, clock: Clock): NodeAdapters['directory'] {
    const { disk, id } = this;
    return {
      get identity() {
        const { incarnation, clusterId } = disk;
        return { nodeId: id, clusterId, incarnation, term: 0, votedFor: null };
      },
      hasStartValues: disk.hasStartValues,
      openDatabases: async () => {
        disk.hasStartValues = false;
      },
      logStore: () => new SimLogStore(disk, life),
      snapshotStore: async () => new SimSnapshotStore(disk, life),
      undoStore: () => disk.memory.undo,
      freeBytes: async () => Math.max(0, disk.memory.freeBytes),
      readTrust: async () => disk.trust,
      saveTrust: (trust) =>
        disk.submit('identity', life, async () => {
          disk.trust = trust;
        }),
      setClusterId: (clusterId) =>
        disk.submit('identity', life, async () => {
          disk.clusterId = clusterId;
        }),
      lastLeaderMs: async () => disk.lastLeaderMs,
      recordLeader: () => {
        disk.lastLeaderMs = clock.wallMs();
      },
      close: async () => {},
    };
  }

  /** Wraps the transport so that received messages wait while the process is paused. */
  private gated(transport: SimTransport, clock: Clock): SimTransport {
    const start = transport.start.bind(transport);
    transport.start = (handler) => start(this.gate(handler, clock));
    return transport;
  }

  private gate(handler: TransportHandler, clock: Clock): TransportHandler {
    // A real node ends its iteration after a read from a peer, which may hold several messages.
    const receive = (input: () => void) =>
      this.enter(() => (this.options.random(2) === 0 ? clock.promptly(input) : input()));
    return {
      hello: () => handler.hello(),
      admit: (peer) => handler.admit(peer),
      onPeerUp: (peer) => this.enter(() => handler.onPeerUp(peer)),
      onPeerDown: (peer) => this.enter(() => handler.onPeerDown(peer)),
      onPeerAlive: (peer) => this.enter(() => handler.onPeerAlive(peer)),
      peersMayBeBusy: () => handler.peersMayBeBusy(),
      entryMemory: handler.entryMemory!,
      onMessages: (from, messages) => receive(() => handler.onMessages(from, messages)),
      onApplication: (from, group, payload) =>
        receive(() => handler.onApplication(from, group, payload)),
      onSnapshot: (from, group, term, meta, chunks) =>
        new Promise((resolve, reject) => {
          this.enter(() => {
            handler.onSnapshot(from, group, term, meta, chunks).then(resolve, reject);
            this.options.scheduler.settled();
          });
        }),
    };
  }
}

function seededRandom(random: (bound: number) => number): Random {
  return {
    below: random,
    bytes: (count) => Buffer.from(Array.from({ length: count }, () => random(256))),
  };
}

const quiet = () => {};
/**
 * Ignores the log of a node, because a failing seed is replayed instead. But an exception that the
 * node survives, or an unexpected mismatch between the nodes' summaries, fails the seed.
 */
const silent = ({ scheduler, expectsMismatch }: SimNodeOptions) =>
  ({
    trace: quiet,
    info: quiet,
    warn: (fields: object, text?: string) => {
      if (text !== mismatchLogText || expectsMismatch?.()) return;
      scheduler.fail(new Error(`${text}: ${JSON.stringify(fields)}`));
    },
    error: (fields: { error?: string }, text?: string) => {
      if (text === faultLogText) scheduler.fail(new Error(fields.error));
    },
    debug: quiet,
    child: () => ({ info: quiet }),
  }) as unknown as Logger;

/**
 * Ends the real timer with which node:http looks for slow requests. A node that is killed does not
 * end it, so it would keep all memory of that node.
 */
function endRealTimers({ extensions }: Server): void {
  for (const listener of extensions.all.flatMap(({ listeners = [] }) => listeners)) {
    const open = listener.open.bind(listener);
    listener.open = () => {
      const opened = open();
      (listener as { readonly http?: HttpServer }).http?.close();
      return opened;
    };
  }
}
