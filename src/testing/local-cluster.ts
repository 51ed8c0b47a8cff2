/** Lets tests control the nodes that `startLocal` has started. */
import type { ChildProcess } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LocalNode } from './local-node.js';
import type { LocalTls } from './local-tls.js';

const checkEveryMs = 20;

/** A running node or cluster for tests. Create it with `startLocal()`. */
export class LocalCluster implements AsyncDisposable {
  /** The names of the nodes: `n1`, `n2` and so on. */
  readonly nodes: readonly string[];
  /** The nodes' Redis URLs, in the same order as `nodes`. They include the password, if any. */
  readonly urls: readonly string[];
  /** The nodes' URLs for the HTTP API and the console, in the same order as `nodes`. */
  readonly httpUrls: readonly string[];

  constructor(
    private readonly members: readonly LocalNode[],
    private readonly keeper: ChildProcess,
    private readonly password: string,
    private readonly waitMsMax: number,
    /**
     * The client certificates, if the cluster was started with TLS. Pass them as `socket` to
     * `createClient` or `connect`, or as `tls` to ioredis.
     */
    readonly tls?: LocalTls,
  ) {
    const login = password === '' ? '' : `:${encodeURIComponent(password)}@`;
    this.nodes = members.map(({ config }) => config.name);
    const scheme = tls === undefined ? 'redis' : 'rediss';
    this.urls = members.map(({ config }) => `${scheme}://${login}127.0.0.1:${config.clientPort}`);
    this.httpUrls = members.map(({ config }) => `http://127.0.0.1:${config.httpPort}`);
  }

  /** The first node's Redis URL. */
  get url(): string {
    return this.urls[0]!;
  }

  /** Deletes all keys. */
  async flush(): Promise<void> {
    for (const shard of this.shards) await this.flushShard(shard);
  }

  private async flushShard(shard: string): Promise<void> {
    const answer = await this.until('an answer to FLUSHALL', async () => {
      for (const node of this.active(shard)) {
        const response = await node.ask('/', this.password, ['FLUSHALL']);
        if (response !== null && response.status < 500) return response;
      }
      return null;
    });
    if (answer.status !== 200) throw new Error(`FLUSHALL: ${answer.body}`);
  }

  /**
   * Waits until there is a leader and returns its name. With shards, `shard` selects the shard, and
   * defaults to the first one.
   */
  async leader(shard = 's1'): Promise<string> {
    if (!this.shards.includes(shard)) {
      throw new Error(`there is no shard '${shard}': use one of ${this.shards.join(', ')}`);
    }
    return this.until('a leader', async () => {
      const answers = await Promise.all(
        this.active(shard).map(async (node) => {
          const answer = await node.ask('/readyz?role=leader');
          return answer?.status === 200 ? node.config.name : null;
        }),
      );
      const leaders = answers.filter((name) => name !== null);
      // If two nodes claim to lead, one hasn't noticed yet that it was replaced, so try again.
      return leaders.length === 1 ? leaders[0]! : null;
    });
  }

  /** Kills a node with SIGKILL. `node` is a node's name, or `'leader'` for the current leader. */
  async kill(node: string): Promise<void> {
    await (await this.find(node)).kill();
  }

  /** Freezes a node while leaving its connections open. Not available on Windows. */
  async pause(node: string): Promise<void> {
    (await this.find(node)).signal('SIGSTOP');
  }

  /** Resumes a paused node. */
  async resume(node: string): Promise<void> {
    (await this.find(node)).signal('SIGCONT');
  }

  /** Restarts a running or stopped node with its existing data. Resolves once the node is ready. */
  async restart(node: string): Promise<void> {
    const found = await this.find(node);
    await found.kill();
    found.start();
    await this.ready([found]);
  }

  /** Stops all nodes and deletes their data. */
  async stop(): Promise<void> {
    if (this.keeper.exitCode !== null || this.keeper.signalCode !== null) return;
    await new Promise((resolve) => {
      this.keeper.ref();
      this.keeper.once('exit', resolve);
      this.keeper.stdin!.end();
    });
  }

  /** Calls `stop()`, for explicit resource management. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /** Waits until the nodes are ready. Without an argument, it waits for all of them. */
  async ready(nodes: readonly LocalNode[] = this.members): Promise<void> {
    await this.until('the nodes to be ready', async () => {
      const ended = nodes.find((node) => !node.isRunning);
      if (ended !== undefined) throw new EndedError(ended);
      const answers = await Promise.all(nodes.map((node) => node.ask('/readyz')));
      return answers.every((answer) => answer?.status === 200) ? true : null;
    });
  }

  private get shards(): readonly string[] {
    return [...new Set(this.members.map(({ config }) => config.shard))];
  }

  private active(shard: string): readonly LocalNode[] {
    const nodes = this.members.filter(({ config }) => config.shard === shard);
    return nodes.filter(({ isRunning, isPaused }) => isRunning && !isPaused);
  }

  private async find(name: string): Promise<LocalNode> {
    const wanted = name === 'leader' ? await this.leader() : name;
    const found = this.members.find(({ config }) => config.name === wanted);
    if (found !== undefined) return found;
    throw new Error(`there is no node '${name}': use leader or one of ${this.nodes.join(', ')}`);
  }

  private async until<T>(what: string, check: () => Promise<T | null>): Promise<T> {
    const deadline = performance.now() + this.waitMsMax;
    for (;;) {
      const found = await check();
      if (found !== null) return found;
      if (performance.now() > deadline) {
        const logs = this.members.map(({ config, logTail }) => `${config.name}:\n${logTail}`);
        throw new Error(`waited ${this.waitMsMax} ms for ${what}\n${logs.join('\n')}`);
      }
      await sleep(checkEveryMs);
    }
  }
}

/** Thrown when a node has ended unexpectedly. */
export class EndedError extends Error {
  constructor(node: LocalNode) {
    super(`${node.config.name} has ended:\n${node.logTail}`);
  }
}
