/**
 * A cluster of real node processes on free ports, with its data in a directory of its own. Users of
 * it wait for conditions and never for a fixed time. When this process ends for any reason, it
 * kills every node by its process id.
 */

import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { ask } from '../../../../src/admin/client/ask.js';
import { parseInfo } from '../../../../src/admin/client/info.js';
import { childrenOf } from './child-processes.js';
import { program } from './compiled.js';
import { type ClusterNode, type NodeClusterOptions, newPlace, placesIn } from './places.js';
import { makeTemporaryDir, Runner, removeDir } from './runner.js';
import { waitFor } from './wait-for.js';

/** The time limit of a command in ms: a busy machine may stop a node for seconds. */
const commandMs = 30_000;
/** The time limit in ms for the state of a node. It is short, as some tests pause a node. */
const stateMs = 5000;

export class NodeCluster {
  private readonly runners = new Map<string, Runner>();
  /** The members of the cluster and the spare nodes. */
  readonly places: ClusterNode[];
  /** True if the members have changed since the start. */
  private hasChanged = false;
  /** The number of starts of nodes. */
  starts = 0;
  /** Called when a node was lost, paused or cut off. */
  onDisturbed: (id: string) => void = () => {};

  private constructor(
    readonly dir: string,
    readonly nodes: ClusterNode[],
    private readonly options: NodeClusterOptions,
  ) {
    this.places = [...nodes];
  }

  /** Resolves when all nodes follow one leader. */
  static async start(options: NodeClusterOptions = {}): Promise<NodeCluster> {
    if (!existsSync(program)) throw new Error(`${program} is missing: run 'npm run build' first`);
    const dir = options.dir ?? makeTemporaryDir();
    mkdirSync(dir, { recursive: true });
    const cluster = new NodeCluster(dir, await placesIn(dir, options), options);
    try {
      for (const id of cluster.ids) cluster.spawn(id);
      await cluster.ready();
    } catch (error) {
      const logs = cluster.ids.map((id) => cluster.log(id).slice(-2000)).join('\n');
      await cluster.killAll();
      if (options.dir === undefined) await cluster.destroy();
      throw new Error(`the cluster did not start: ${error}\n${logs}`, { cause: error });
    }
    return cluster;
  }

  /** Prepares another node without starting it. `membership` is as in ClusterNode. */
  async place(id: string, membership: readonly string[] = []): Promise<ClusterNode> {
    await this.spare(id);
    return this.adopt(id, membership);
  }

  /** Prepares a spare node, which does not belong to the cluster. */
  async spare(id: string): Promise<void> {
    this.places.push(await newPlace(this.dir, this.options, id));
  }

  get spares(): string[] {
    return this.places.map(({ id }) => id).filter((id) => !this.ids.includes(id));
  }

  /** Makes a spare node a member, without starting it. */
  adopt(id: string, membership: readonly string[] = this.joining()): ClusterNode {
    this.nodes.push({ ...this.placeOf(id), membership });
    this.hasChanged = true;
    return this.node(id);
  }

  /** Returns the `--join` flag with all present nodes. */
  joining(): string[] {
    return ['--join', this.nodes.map(({ peerAddress }) => peerAddress).join(',')];
  }

  /** Makes a removed node a spare one, and stops it if it is running. */
  async drop(id: string): Promise<void> {
    await this.kill(id);
    this.nodes.splice(this.nodes.indexOf(this.node(id)), 1);
    this.hasChanged = true;
  }

  /** Allows the running process to exit by itself, which is otherwise reported. */
  expectExit(id: string): void {
    this.runner(id).expectExit();
  }

  /** Waits until the process ends by itself, and returns its exit code. */
  async ending(id: string): Promise<number | null> {
    const runner = this.runner(id);
    runner.expectExit();
    await waitFor(`the end of ${id}`, () => !runner.isRunning || null);
    return runner.exitCode;
  }

  node(id: string): ClusterNode {
    const found = this.nodes.find((node) => node.id === id);
    if (found === undefined) throw new Error(`no node ${id}`);
    return found;
  }

  private placeOf(id: string): ClusterNode {
    const found = this.places.find((place) => place.id === id);
    if (found === undefined) throw new Error(`no place ${id}`);
    return found;
  }

  port(id: string): number {
    return this.placeOf(id).clientPort;
  }

  address(id: string): { host: string; port: number } {
    const { host, clientPort } = this.placeOf(id);
    return { host, port: clientPort };
  }

  /** Returns HOST:PORT, or null if the node does not listen for HTTP. */
  httpAddress(id: string): string | null {
    const port = this.options.httpPort?.(id);
    return port === undefined ? null : `${this.placeOf(id).host}:${port}`;
  }

  get ids(): string[] {
    return this.nodes.map(({ id }) => id);
  }

  get addresses(): { host: string; port: number }[] {
    return this.ids.map((id) => this.address(id));
  }

  log(id: string): string {
    const { logFile } = this.placeOf(id);
    return existsSync(logFile) ? readFileSync(logFile, 'utf8') : '';
  }

  /** Returns the log lines in which nodes report that their summaries of entries differ. */
  mismatches(): string[] {
    const lines = this.places.flatMap(({ id }) => this.log(id).split('\n'));
    return lines.filter((line) => line.includes('had different effects on different nodes'));
  }

  /** Sends one command on a new connection. Rejects if the reply is an error. */
  command(id: string, ...words: string[]): Promise<unknown> {
    return this.ask(id, words, commandMs);
  }

  private async ask(id: string, words: readonly string[], timeoutMs: number): Promise<unknown> {
    const address = this.address(id);
    const [reply] = await ask({ address, password: '', commands: [words], timeoutMs });
    if (reply instanceof Error) throw reply;
    return reply;
  }

  private async isLoading(id: string): Promise<boolean> {
    const info = parseInfo(String(await this.ask(id, ['INFO', 'persistence'], stateMs)));
    return info.get('loading') === '1';
  }

  async raft(id: string): Promise<ReadonlyMap<string, string>> {
    return parseInfo(String(await this.ask(id, ['INFO', 'raft'], stateMs)));
  }

  /** Waits for a leader that a majority of all nodes follows. */
  leader(timeoutMs?: number): Promise<string> {
    return waitFor('a leader', () => this.leaderNow(), timeoutMs);
  }

  private async leaderNow(): Promise<string | null> {
    const answers = await Promise.all(this.ids.map((id) => this.raft(id).catch(() => null)));
    for (const id of this.ids) {
      const own = answers[this.ids.indexOf(id)];
      if (own?.get('state') !== 'leader') continue;
      const agree = answers.filter(
        (a) => a?.get('leader_id') === id && a.get('term') === own.get('term'),
      );
      if (agree.length > this.ids.length / 2) return id;
    }
    return null;
  }

  /**
   * Transfers leadership to the node `to`, or to any other one, and returns the new leader. A node
   * that gets no processor time does not take over in time, so the request is repeated.
   */
  async changeLeader(to?: string): Promise<string> {
    const before = await this.leader();
    return waitFor('the change of the leader', async () => {
      const leader = await this.leader();
      if (to === undefined ? leader !== before : leader === to) return leader;
      await this.command(leader, 'TGCACHE', 'TRANSFER-LEADER', ...(to === undefined ? [] : [to]));
      return null;
    });
  }

  async followers(): Promise<string[]> {
    const leader = await this.leader();
    return this.ids.filter((id) => id !== leader);
  }

  /** Waits until all nodes follow one leader and have loaded their data. */
  ready(timeoutMs?: number): Promise<string> {
    const oneLeader = async () => {
      const infos = await Promise.all(this.ids.map((id) => this.raft(id)));
      const leaders = infos.map((info) => info.get('leader_id'));
      const [leader] = leaders;
      if (!leader || leaders.some((other) => other !== leader)) {
        const views = this.ids.map((id, at) => `${id} follows ${leaders[at] || 'nobody'}`);
        throw new Error(views.join(', '));
      }
      const isLoading = await Promise.all(this.ids.map((id) => this.isLoading(id)));
      const loading = this.ids.filter((_, at) => isLoading[at]);
      if (loading.length > 0) throw new Error(`still loading: ${loading.join(', ')}`);
      return leader;
    };
    return waitFor('all nodes to follow one leader', oneLeader, timeoutMs);
  }

  /**
   * Waits until all nodes have the same applied index, and returns their digest, which must be
   * equal.
   */
  equalDigest(timeoutMs?: number): Promise<string> {
    const digest = async () => {
      const answers = await Promise.all(
        this.ids.map((id) => this.command(id, 'TGCACHE', 'APPLIED')),
      );
      const [first, ...others] = answers.map((answer) => (answer as unknown[]).map(String));
      if (!others.every((other) => other[0] === first![0])) return null;
      for (const other of others) {
        if (other[1] !== first![1]) return Promise.reject(new Error(`digests differ: ${answers}`));
      }
      return first![1]!;
    };
    return waitFor('equal digests', digest, timeoutMs);
  }

  async kill(id: string): Promise<void> {
    await this.runners.get(id)?.kill();
  }

  /** Stops a node with SIGTERM and resolves with its exit code. */
  terminate(id: string): Promise<number | null> {
    return this.runner(id).terminate();
  }

  pause(id: string): void {
    this.running(id).signal('SIGSTOP');
    this.onDisturbed(id);
  }

  resume(id: string): void {
    this.running(id).signal('SIGCONT');
  }

  /** Returns the process ids of the I/O processes of a node. */
  ioProcesses(id: string): number[] {
    return childrenOf(this.running(id).pid);
  }

  /** Kills one of them, and with it the connections of its clients. */
  killIoProcess(id: string, pid: number): void {
    process.kill(pid, 'SIGKILL');
    this.onDisturbed(id);
  }

  isRunning(id: string): boolean {
    return this.runners.get(id)?.isRunning ?? false;
  }

  /** Starts a node that has ended. */
  restart(id: string): void {
    if (this.isRunning(id)) throw new Error(`${id} still runs`);
    this.spawn(id);
  }

  /** Gives new ports to a stopped node, which keeps its data. */
  async move(id: string): Promise<void> {
    if (this.isRunning(id)) throw new Error(`${id} still runs`);
    const { membership } = this.node(id);
    const place = { ...(await newPlace(this.dir, this.options, id)), membership };
    this.places[this.places.findIndex((each) => each.id === id)] = place;
    this.nodes[this.nodes.findIndex((each) => each.id === id)] = place;
  }

  /** Sets the membership flags for the next start of a node. */
  tell(id: string, membership: readonly string[]): void {
    const at = this.nodes.findIndex((each) => each.id === id);
    this.nodes[at] = { ...this.node(id), membership };
  }

  /** Deletes the data of a stopped node. It will find the others by the present members. */
  wipe(id: string): void {
    if (this.isRunning(id)) throw new Error(`${id} still runs`);
    rmSync(this.placeOf(id).dataDir, { recursive: true, force: true });
    const at = this.nodes.findIndex((node) => node.id === id);
    if (at < 0 || !this.hasChanged) return;
    this.nodes[at] = { ...this.nodes[at]!, membership: this.joining() };
  }

  /** Returns the fields of a section of INFO. */
  async info(id: string, section: string): Promise<ReadonlyMap<string, string>> {
    return parseInfo(String(await this.command(id, 'INFO', section)));
  }

  async killAll(): Promise<void> {
    await Promise.all(this.places.map(({ id }) => this.kill(id)));
  }

  /** Kills all nodes and deletes their data. */
  async destroy(): Promise<void> {
    await this.killAll();
    removeDir(this.dir);
  }

  /** Returns a node's process. The same object controls it after a restart. */
  runner(id: string): Runner {
    const runner = this.runners.get(id) ?? this.createRunner(id);
    this.runners.set(id, runner);
    return runner;
  }

  private running(id: string): Runner {
    if (!this.isRunning(id)) throw new Error(`${id} does not run`);
    return this.runner(id);
  }

  private spawn(id: string): void {
    this.runner(id).start();
    this.starts++;
  }

  private createRunner(id: string): Runner {
    return new Runner(() => this.commandLine(this.node(id)), {
      dir: this.options.workingDir?.(id) ?? process.cwd(),
      logFile: this.placeOf(id).logFile,
      env: () => this.options.env?.(this.places.indexOf(this.placeOf(id))),
      onExit: (status, isExpected) => {
        this.onDisturbed(id);
        if (!isExpected) this.tellSurprise(id, `ended with ${status}`);
      },
    });
  }

  private tellSurprise(id: string, how: string): void {
    const { onSurprise } = this.options;
    const log = this.log(id).trimEnd();
    if (onSurprise !== undefined) onSurprise(`${id} ${how}: ${log.split('\n').at(-1)}`);
    else console.error(`${id} ${how}:\n${log.slice(-2000)}`);
  }

  private commandLine(node: ClusterNode): string[] {
    const http = this.httpAddress(node.id);
    const { launcher, nodeJs, nodeFlags, set = [], setPerNode } = this.options;
    return [
      ...(launcher?.(node.id) ?? []),
      ...(nodeJs?.(node.id) ?? [process.execPath]),
      ...(nodeFlags?.(node.id) ?? []),
      this.options.program?.(node.id) ?? program,
      'start',
      ...['--id', node.id],
      ...['--data-dir', node.dataDir],
      ...['--client-listen', `${node.host}:${node.clientPort}`],
      ...['--peer-listen', `${node.host}:${node.peerPort}`],
      ...['--peer-advertise', node.peerAddress],
      ...['--http-listen', http ?? 'off'],
      ...node.membership,
      ...[...set, ...(setPerNode?.(node.id) ?? [])].flatMap((text) => ['--set', text]),
    ];
  }
}
