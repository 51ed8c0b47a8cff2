/**
 * Decides whether a node belongs to our cluster: the one at the addresses that the application has
 * given. Commands and feeds share this decision, so they never use two clusters at once.
 */
import { elapsedMs } from '../clock.js';
import { type Address, codeOf } from '../driver/driver.js';
import { TgcacheError } from '../errors.js';
import { bounded } from '../waiting.js';
import { refusesLogin } from './outcome.js';
import { nameOf } from './servers.js';

/** What a server reports about itself. */
export interface NodeIdentity {
  readonly isTgcache: boolean;
  /** The ID of the node's cluster, which differs for each shard. Null if it didn't report one. */
  readonly cluster: string | null;
  /**
   * All shard IDs, starting with the node's own. Null if the node doesn't know them yet.
   */
  readonly shards: readonly string[] | null;
  /** The latest time at which the node can have started, on the `elapsedMs()` clock. */
  readonly startedAtMs: number;
  /** The cluster's level as far as the node knows, or 0 if it didn't report one. */
  readonly level: number;
}

export interface IdentityListener {
  /** Called when a shard's log has been replaced, or with `undefined` if the whole cluster has. */
  replaced(shard: string | undefined): void;
  /** Called for each new connection to one of our nodes. */
  admitted?(node: NodeIdentity): void;
}

/** The time in ms that the other addresses get once one of them has identified its cluster. */
const stragglerMsMax = 2000;

export const identityCommand = ['TGCACHE', 'IDENTITY'];

/**
 * Reads the answer to `identityCommand`. It rejects if the login was refused, if the node is too
 * old to know that command, or if the error isn't a server's reply.
 */
export async function identityIn(answer: Promise<unknown>): Promise<NodeIdentity> {
  const unnamed = {
    isTgcache: false,
    cluster: null,
    shards: null,
    startedAtMs: Number.NEGATIVE_INFINITY,
    level: 0,
  };
  try {
    const reply = await answer;
    if (!Array.isArray(reply)) return unnamed;
    const [cluster, uptimeMs, shards, level = 0] = reply as readonly unknown[];
    return {
      isTgcache: true,
      cluster: cluster === null ? null : String(cluster),
      shards: Array.isArray(shards) ? shards.map(String) : null,
      startedAtMs: elapsedMs() - Number(uptimeMs),
      level: Number(level),
    };
  } catch (error) {
    if (codeOf(error) === null || refusesLogin(error)) throw error;
    if (!/^ERR unknown subcommand/i.test((error as Error).message)) return unnamed;
    const text = 'this node is too old for the library: upgrade the cluster to 0.15.0 or later';
    throw new TgcacheError('UNSUPPORTED', text, error);
  }
}

export class ClusterIdentity {
  readonly listeners = new Set<IdentityListener>();
  private readonly clusters = new Set<string>();
  /** Maps each of our shards to its cluster ID, or to null until one of its nodes reports that. */
  private readonly shards = new Map<string, string | null>();
  private hasSeenTgcache = false;
  private asking: Promise<void> | null = null;

  constructor(
    /** Returns the addresses that the application has configured. */
    private readonly configuredAddresses: () => readonly Address[],
    /** Asks the server at an address on a new connection, within a time limit. */
    private readonly ask: (address: Address) => Promise<NodeIdentity>,
  ) {}

  /**
   * Rejects if a new connection must not be used. If the node belongs to a cluster that has
   * replaced ours, the listeners are notified before this resolves.
   */
  async admit(address: Address, node: NodeIdentity): Promise<void> {
    const isGiven = this.configuredAddresses().some((each) => nameOf(each) === nameOf(address));
    const refusal = (why: string) => new TgcacheError('UNREACHABLE', `${nameOf(address)} ${why}`);
    if (!node.isTgcache && this.hasSeenTgcache && !isGiven) throw refusal('is not a tgcache node');
    this.hasSeenTgcache ||= node.isTgcache;
    // Another kind of server, such as Redis, has no cluster to compare.
    if (!node.isTgcache) return;
    const isFirst = () => this.clusters.size === 0;
    if (!this.isOurs(node) && !(isGiven && isFirst())) {
      if (node.shards === null) throw refusal('is not ready');
      this.asking ??= this.askConfigured().finally(() => {
        this.asking = null;
      });
      await this.asking;
      if (!this.isOurs(node) && !isFirst()) throw refusal('belongs to another cluster');
    }
    this.learn(node);
    for (const listener of [...this.listeners]) listener.admitted?.(node);
  }

  /** Returns true if the cluster of an admitted node has been replaced since. */
  isOutdated({ cluster }: NodeIdentity): boolean {
    return cluster !== null && !this.clusters.has(cluster);
  }

  /** Registers shards that one of our nodes has reported. */
  addShards(ids: readonly string[]): void {
    for (const id of ids) if (!this.shards.has(id)) this.shards.set(id, null);
  }

  /**
   * Notifies the listeners. A feed also calls this if its log has gone back in time, which doesn't
   * change any ID.
   */
  reportReplaced(shard: string | undefined): void {
    for (const listener of [...this.listeners]) listener.replaced(shard);
  }

  private isOurs({ cluster, shards }: NodeIdentity): boolean {
    if (cluster !== null && this.clusters.has(cluster)) return true;
    return shards?.some((id) => this.shards.has(id)) === true;
  }

  private learn({ cluster, shards }: NodeIdentity): void {
    if (cluster === null) return;
    this.clusters.add(cluster);
    if (!shards?.length) return;
    const nodeShard = shards[0]!;
    const before = this.shards.get(nodeShard) ?? cluster;
    this.addShards(shards);
    this.shards.set(nodeShard, cluster);
    if (before === cluster) return;
    this.clusters.delete(before);
    this.reportReplaced(nodeShard);
  }

  /** Asks the given addresses, without waiting for a hung node's whole connection timeout. */
  private async identifyConfigured(): Promise<readonly NodeIdentity[]> {
    const nodes: (NodeIdentity | undefined)[] = [];
    await new Promise((resolve) => {
      const all: Promise<unknown> = Promise.allSettled(
        this.configuredAddresses().map(async (address, at) => {
          const node = await this.ask(address);
          nodes[at] = node;
          if (this.isOurs(node)) resolve(null);
          else if (node.shards) void bounded(all, { ms: stragglerMsMax }).then(resolve);
        }),
      ).then(resolve);
    });
    return nodes.filter((node) => node !== undefined);
  }

  /** Switches to another cluster if a configured address leads to it, and none leads to ours. */
  private async askConfigured(): Promise<void> {
    const nodes = await this.identifyConfigured();
    const ours = nodes.find((node) => this.isOurs(node));
    if (ours !== undefined) return this.learn(ours);
    const next = nodes.find(({ shards }) => Array.isArray(shards));
    if (next === undefined) return;
    const isReplaced = this.clusters.size > 0;
    this.clusters.clear();
    this.shards.clear();
    this.learn(next);
    if (isReplaced) this.reportReplaced(undefined);
  }
}
