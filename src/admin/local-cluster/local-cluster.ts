/**
 * Manages a cluster on this machine: its nodes' files, processes and status. The subcommands of
 * `tgcache-node cluster` are built from these operations.
 */

import type { ChildProcess } from 'node:child_process';
import { readdirSync, rmdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatHostPort } from '../../net/host-port.js';
import { Settings } from '../../settings/settings.js';
import { gatherSettings } from '../../settings/sources.js';
import { leadershipIn, refusalIn } from '../client/leadership.js';
import { type Login, type LoginOptions, loginOf } from '../client/login.js';
import type { NodeFinder } from '../client/nodes.js';
import {
  clusterStatus,
  isCaughtUp,
  isReady,
  isVoter,
  leaderOf,
  type NodeStatus,
} from '../client/status.js';
import { CommandError } from '../command-error.js';
import { clusterCommand, memberCommand, ownScript } from '../own-command.js';
import {
  allNodeLocations,
  type ClusterFile,
  clusterFileIn,
  clusterIn,
  type NodeLocation,
  nodeLocations,
  readClusterFile,
  writeClusterFile,
} from './cluster-file.js';
import { clientTls, prepareCertificates } from './cluster-tls.js';
import {
  forgetNode,
  lastLogLine,
  pidOf,
  processState,
  signalNode,
  spawnNode,
  waitForEnd,
} from './node-process.js';
import { StartProgress } from './start-progress.js';

/** A node that is still running this long after SIGTERM is killed. */
const stopMsMax = 20_000;
/**
 * How long to wait without seeing progress. The total wait for a cluster to start, or for a node to
 * catch up, may be longer.
 */
const stillMsMax = 60_000;
/** How long to retry a refused login, because a starting node may not have loaded its users. */
const refusedMsMax = 10_000;
const checkEveryMs = 50;

export interface ClusterOptions {
  /** The program that the nodes run. Tests replace it. */
  readonly script?: string;
  readonly say: (line: string) => void;
  readonly stillMsMax?: number;
  /**
   * The login for requests to the nodes. By default, we use the default user, with the password
   * from the nodes' settings.
   */
  readonly login?: LoginOptions;
}

export class LocalCluster {
  /** The cluster's nodes, including any that `cluster scale` hasn't finished removing. */
  locations: readonly NodeLocation[];
  /** The description in `cluster.json`. */
  file: ClusterFile;
  readonly say: (line: string) => void;
  private readonly script: string;
  private readonly stillMsMax: number;
  private readonly givenLogin: LoginOptions;
  private knownLogin: Login | null = null;

  constructor(
    readonly dir: string,
    file: ClusterFile,
    options: ClusterOptions,
  ) {
    this.file = file;
    this.locations = nodeLocations(dir, file);
    this.say = options.say;
    this.script = options.script ?? ownScript;
    this.stillMsMax = options.stillMsMax ?? stillMsMax;
    this.givenLogin = options.login ?? {};
  }

  static open(dir: string, options: ClusterOptions): LocalCluster {
    return new LocalCluster(dir, clusterIn(dir), options);
  }

  get removedLocations(): readonly NodeLocation[] {
    return allNodeLocations(this.dir, this.file).filter((location) => this.isRemoved(location));
  }

  isRemoved({ id }: NodeLocation): boolean {
    return this.file.removed?.includes(id) === true;
  }

  /** Rereads `cluster.json`, because another command may have changed the nodes. */
  reload(): void {
    this.follow(readClusterFile(this.dir) ?? this.file);
  }

  /** Updates `cluster.json`, rereading it first in case another command has changed it. */
  update(change: (file: ClusterFile) => Partial<ClusterFile>): void {
    const file = clusterIn(this.dir);
    const next = { ...file, ...change(file) };
    writeClusterFile(this.dir, next);
    this.follow(next);
  }

  private follow(file: ClusterFile): void {
    this.file = file;
    const locations = nodeLocations(this.dir, file);
    const ids = (list: readonly NodeLocation[]) => list.map(({ id }) => id).join();
    // Commands compare these objects by identity, so only replace them if the node list changed.
    if (ids(locations) !== ids(this.locations)) this.locations = locations;
  }

  /**
   * Records whether the nodes are stopped on purpose. Call it before stopping them, because a
   * foreground `cluster start` checks it when they exit. Does nothing if the cluster has been
   * deleted.
   */
  markState(state: ClusterFile['state']): void {
    if (readClusterFile(this.dir) !== null) this.update(() => ({ state }));
  }

  /**
   * Prints errors instead of throwing, so nodes can be stopped even without their settings file.
   */
  private passwordForNodes(): string {
    try {
      const given = gatherSettings(this.file.set, this.file.config);
      return new Settings(given.filter(({ name }) => name === 'requirepass')).get('requirepass');
    } catch (error) {
      this.say(`could not read the nodes' password: ${(error as Error).message}`);
      return '';
    }
  }

  get login(): Login {
    const tlsOptions = this.usesTls ? clientTls(this.dir, this.givenLogin) : {};
    this.knownLogin ??= loginOf({ ...this.givenLogin, ...tlsOptions }, this.passwordForNodes());
    return this.knownLogin;
  }

  /** The running nodes, for commands that talk to them. */
  get nodes(): NodeFinder {
    const find = () => ({
      addresses: this.requireAwake().map(({ client }) => client),
      ...this.login,
    });
    return { find, isGuess: false };
  }

  get usesTls(): boolean {
    return this.file.tls === true;
  }

  /** Creates or renews the certificates, if the cluster uses TLS. Call it before nodes start. */
  async prepareTls(): Promise<void> {
    if (this.usesTls) await prepareCertificates(this.dir, this.locations);
  }

  status(): Promise<NodeStatus[]> {
    const endpoints = this.locations.map((location) => ({
      id: location.id,
      address: location.client,
      http: location.http,
      process: processState(location),
    }));
    return clusterStatus(endpoints, this.login);
  }

  /** Returns the nodes that were not removed from the cluster, as far as a running node knows. */
  async members(): Promise<readonly NodeLocation[]> {
    const nodes = await this.status();
    return this.locations.filter((_, at) => nodes[at]!.role !== 'removed');
  }

  running(): readonly NodeLocation[] {
    return this.locations.filter((location) => pidOf(location) !== null);
  }

  /** Returns the node with this name, or the current leader. */
  async find(name: string): Promise<NodeLocation> {
    const id = name === 'leader' ? await this.leaderId() : name;
    const location = this.locations.find((candidate) => candidate.id === id);
    if (location !== undefined) return location;
    const nodeIds = this.locations.map((candidate) => candidate.id).join(', ');
    throw new CommandError(`unknown node '${name}': use leader or one of ${nodeIds}`, 2);
  }

  private async leaderId(): Promise<string> {
    const nodes = await this.status();
    const leadership = leadershipIn(nodes);
    if (leadership.state === 'elected') return leaderOf(nodes)!.node;
    const why =
      refusalIn(nodes) ?? (leadership.state === 'none' ? leadership.text : 'no leader responded');
    throw new CommandError(`${why.replace(/\.$/, '')}: specify a node, or try again`);
  }

  startNode(location: NodeLocation): ChildProcess {
    const child = spawnNode(location, this.locations, this.file, this.script);
    this.say(`  ${location.id} started (pid ${child.pid}), data in ${location.dataDir}`);
    return child;
  }

  /** Sends SIGTERM, and SIGKILL if the node does not stop in time. Then deletes its PID file. */
  async stopNode(location: NodeLocation): Promise<void> {
    if (signalNode(location, 'SIGTERM')) {
      // A paused node receives the signal only after it is resumed.
      signalNode(location, 'SIGCONT');
      if (!(await waitForEnd(location, stopMsMax))) {
        this.say(`  ${location.id} didn't stop in time, so it is being killed`);
        await this.killNode(location);
      } else this.say(`  ${location.id} stopped`);
    }
    forgetNode(location);
  }

  async killNode(location: NodeLocation): Promise<void> {
    signalNode(location, 'SIGKILL');
    await waitForEnd(location, stopMsMax);
  }

  /**
   * Stops the leader first, while a majority can still answer its pending requests, and then the
   * others in order.
   */
  async stopAll(): Promise<void> {
    const leader = leaderOf(await this.status())?.node;
    const first = this.locations.filter(({ id }) => id === leader);
    for (const location of [...first, ...this.locations.filter(({ id }) => id !== leader)]) {
      await this.stopNode(location);
    }
  }

  async killAll(): Promise<void> {
    await Promise.all(this.locations.map((location) => this.killNode(location)));
  }

  /** Deletes a node's data and PID file. If it was marked as removed, it is also forgotten. */
  deleteData(location: NodeLocation): void {
    rmSync(location.dataDir, { recursive: true, force: true });
    forgetNode(location);
    this.follow(this.file);
  }

  /** Deletes all files of the cluster, and the directory if nothing else is in it. */
  wipe(): void {
    for (const location of allNodeLocations(this.dir, this.file)) this.deleteData(location);
    this.discard();
  }

  /**
   * Like wipe(), but keeps the data directories. Use it to undo a first start that failed before
   * any node ran. Any data in those directories was there before, so it isn't ours to delete.
   */
  discard(): void {
    if (this.usesTls) rmSync(path.join(this.dir, 'tls'), { recursive: true, force: true });
    rmSync(clusterFileIn(this.dir), { force: true });
    if (readdirSync(this.dir).length === 0) rmdirSync(this.dir);
  }

  /** Waits until all nodes follow one leader, printing progress. Rejects if a node exits. */
  becomeReady(cancelled: () => boolean = () => false): Promise<NodeStatus[]> {
    const progress = new Progress(this.say);
    return this.allReady((nodes) => {
      if (cancelled()) throw new CommandError('interrupted before the cluster was ready');
      progress.show(nodes);
    });
  }

  /** Waits until all nodes follow one leader, without printing. `look` sees each polled status. */
  allReady(look: (nodes: readonly NodeStatus[]) => void = () => {}): Promise<NodeStatus[]> {
    return this.until(isReady, 'the cluster is not ready', (nodes) => {
      look(nodes);
      for (const { node, role } of nodes) if (role === 'down') throw this.ended(node);
    });
  }

  /** Waits until the node has caught up and, if it is new, has become a voter. */
  async becomeCaughtUp(location: NodeLocation, { isNew = false } = {}): Promise<void> {
    const caughtUp = (nodes: readonly NodeStatus[]) => {
      const leader = leaderOf(nodes);
      const self = nodes.find(({ node }) => node === location.id);
      if (leader === null || self === undefined || !isCaughtUp(self, leader)) return false;
      return !isNew || isVoter(self);
    };
    await this.until(caughtUp, `${location.id} has not caught up`, (nodes) => {
      const role = nodes.find(({ node }) => node === location.id)?.role;
      if (role === 'down' || (isNew && role === 'removed')) throw this.ended(location.id);
      if (role === 'removed') throw this.removedError(location);
    });
    this.say(`  ${location.id} has caught up${isNew ? ' and is now a voter' : ''}`);
  }

  private ended(id: string): CommandError {
    const location = this.locations.find((candidate) => candidate.id === id)!;
    const last = lastLogLine(location) || 'its log is empty';
    return new CommandError(`${id} exited: ${last} (${location.logFile})`);
  }

  /** Returns the nodes that can answer. Throws CommandError if there are none. */
  requireAwake(): readonly NodeLocation[] {
    const awake = this.locations.filter((location) => processState(location) === 'running');
    if (awake.length > 0) return awake;
    const [paused] = this.running();
    const hint =
      paused === undefined
        ? `to start it: ${clusterCommand(this.dir, 'start')}`
        : `to resume one: ${clusterCommand(this.dir, 'resume', paused.id)}`;
    throw new CommandError(`no node of the cluster in ${this.dir} is running; ${hint}`);
  }

  /** Throws CommandError if some of these nodes are not running. */
  refuseDown(locations: readonly NodeLocation[]): void {
    const down = locations
      .filter((location) => processState(location) !== 'running')
      .map(({ id }) => id);
    if (down.length === 0) return;
    const command = clusterCommand(this.dir, 'restart', down[0]!);
    throw new CommandError(
      `some nodes are not running (${down.join(', ')}); start them first: ${command}`,
    );
  }

  /** Returns the error for a removed node, which only an operator can add again. */
  removedError({ id, peer }: NodeLocation): CommandError {
    const add = memberCommand(this.dir, 'add', `${id}=${formatHostPort(peer)}`);
    const start = clusterCommand(this.dir, 'restart', id);
    return new CommandError(
      `${id} was removed from the cluster; to add it again: ${add} && ${start}`,
    );
  }

  private async until(
    condition: (nodes: readonly NodeStatus[]) => boolean,
    otherwise: string,
    look: (nodes: readonly NodeStatus[]) => void,
  ): Promise<NodeStatus[]> {
    const advance = new StartProgress(performance.now(), this.say);
    for (;;) {
      const nodes = await this.status();
      look(nodes);
      if (condition(nodes)) return nodes;
      const stillMs = advance.stillMs(nodes, performance.now());
      const refusal = refusalIn(nodes);
      if (refusal !== null && stillMs > refusedMsMax) throw new CommandError(refusal);
      if (stillMs > this.stillMsMax) {
        const logs = this.locations.map(({ logFile }) => logFile).join(', ');
        const seconds = this.stillMsMax / 1000;
        throw new CommandError(`${otherwise}, with no progress for ${seconds} s; see ${logs}`);
      }
      await sleep(checkEveryMs);
    }
  }
}

/** Prints each new event once, on its own line. */
class Progress {
  private readonly printed = new Set<string>();

  constructor(private readonly say: (line: string) => void) {}

  show(nodes: readonly NodeStatus[]): void {
    for (const node of nodes) {
      if (node.term !== null) this.printOnce(`  ${node.node} is responding at ${node.address}`);
    }
    const leader = leaderOf(nodes);
    if (leader !== null) this.printOnce(`  ${leader.node} is the leader in term ${leader.term}`);
  }

  private printOnce(line: string): void {
    if (this.printed.has(line)) return;
    this.printed.add(line);
    this.say(line);
  }
}
