/**
 * A workload's client, which sends each operation to one node exactly once and records it in the
 * history. docs/guarantees.md defines what each reply promises: a refused operation definitely had
 * no effect, while a broken connection, a timeout or UNCERTAIN leaves the outcome unknown.
 */

import type { Prng } from '../src/statemachine/api/bytes.js';
import type { NodeCluster } from '../test/harness/processes/shared/node-cluster.js';
import { Connection, type Reply } from './connection.js';
import { Recorder } from './recorder.js';

export type Outcome =
  | { readonly kind: 'done'; readonly replies: readonly Reply[] }
  | { readonly kind: 'refused' }
  | { readonly kind: 'unknown' };

export type Result =
  | { readonly st: 'ok'; readonly r?: unknown }
  | { readonly st: 'fail' }
  | { readonly st: 'unknown' };

export type Exchange = (...commands: readonly (readonly string[])[]) => Promise<Outcome>;

export interface ClientOptions {
  readonly cluster: NodeCluster;
  /** The second shard, if the cluster is one of two. */
  readonly otherShard?: NodeCluster | undefined;
  readonly history: Recorder;
  readonly random: Prng;
  /** Collects error replies that should never occur. Each one is reported as a violation. */
  readonly strange: string[];
  /** The ID of the node that the client connects to first. */
  readonly home: string;
  /**
   * True if the client stays on its node unless that node is removed from the cluster. Otherwise it
   * follows MOVED and switches nodes after errors.
   */
  readonly stays: boolean;
  /** True to send READONLY on every new connection. */
  readonly readonly: boolean;
  /** A separate client for reads, which stays on its node while this one follows redirects. */
  readonly reader?: Client;
  /** The reply timeout, after which an operation's outcome is unknown. */
  readonly timeoutMs: number;
}

const refusal = /^(MOVED|CLUSTERDOWN|TRYAGAIN|LOADING|OOM|EXECABORT) /;
/** How long a client pauses after a failed operation or connection attempt. */
export const afterErrorMs = 25;

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

export class Client {
  /** The ID of the node that the client currently sends commands to. */
  node: string;
  /** True while the client is following a MOVED redirect to the other shard. */
  private isAway = false;
  private process: number;
  private connection: Connection | null = null;

  constructor(private readonly options: ClientOptions) {
    this.node = options.home;
    this.process = options.history.newProcess();
  }

  /**
   * Runs an operation and records it with key `k`, function `f` and argument `a`, as in the history
   * format. `body` sends the commands and returns the result. Returns null, and records nothing, if
   * the client couldn't connect.
   */
  async operation(
    k: string,
    f: string,
    a: unknown,
    body: (exchange: Exchange) => Promise<Result>,
  ): Promise<Result | null> {
    if (!(await this.connect())) return null;
    const call = Recorder.now();
    const result = await body((...commands) => this.exchange(commands));
    const ret = Recorder.now();
    const argument = a === undefined ? {} : { a };
    this.options.history.add({ p: this.process, k, f, ...argument, call, ret, ...result });
    if (result.st === 'unknown') this.process = this.options.history.newProcess();
    if (result.st !== 'ok') await pause(afterErrorMs);
    return result;
  }

  /** Runs an operation with a single command. */
  command(
    k: string,
    f: string,
    a: unknown,
    words: readonly string[],
    value: (reply: Reply) => unknown = (reply) => reply,
  ): Promise<Result | null> {
    return this.operation(k, f, a, async (exchange) => {
      const outcome = await exchange(this.asScript(words));
      if (outcome.kind !== 'done') return outcomeOf(outcome);
      return { st: 'ok', r: value(outcome.replies[0]!) };
    });
  }

  /** Sends one write in eight as a script, which must have the same effect. */
  private asScript(words: readonly string[]): readonly string[] {
    const [name, ...given] = words;
    // EVAL may write, but it is listed with the reads because it is already a script.
    const isRead = /^(GET|EVAL|LRANGE|ZSCORE|HGET)$/.test(name!);
    if (isRead || this.options.random.next() % 8 !== 0) return words;
    return ['EVAL', `return redis.call('${name}', KEYS[1], unpack(ARGV))`, '1', ...given];
  }

  /**
   * Reads a key over HTTP from the same node, or over RESP if the node does not listen for HTTP.
   */
  async httpGet(key: string): Promise<Result> {
    const address = this.options.cluster.httpAddress(this.node);
    if (address === null) {
      const outcome = await this.exchange([['GET', key]]);
      return outcome.kind === 'done' ? { st: 'ok', r: outcome.replies[0] } : outcomeOf(outcome);
    }
    try {
      const signal = AbortSignal.timeout(this.options.timeoutMs);
      const url = `http://${address}/v1/keys/${encodeURIComponent(key)}`;
      const response = await fetch(url, { signal });
      const text = await response.text();
      if (response.status === 404) return { st: 'ok', r: null };
      // Status 503 means that no node could answer in time.
      if (response.status !== 200 && response.status !== 503) this.options.strange.push(text);
      return response.status === 200 ? { st: 'ok', r: text } : { st: 'fail' };
    } catch {
      // A read without an answer provides no information.
      return { st: 'fail' };
    }
  }

  get reader(): Client {
    return this.options.reader ?? this;
  }

  /**
   * Connects if necessary. Returns false if the node is unreachable, in which case the next attempt
   * may use another node.
   */
  async connect(): Promise<boolean> {
    if (this.connection !== null && !this.connection.isClosed) return true;
    const { cluster, otherShard } = this.options;
    const address = this.isAway ? otherShard!.addresses[0]! : cluster.address(this.node);
    this.connection = await Connection.open(address);
    if (this.connection !== null && this.options.readonly) {
      if ((await this.connection.ask([['READONLY']])) === null) this.connection = null;
    }
    if (this.connection !== null) return true;
    this.moveOn();
    await pause(afterErrorMs);
    return false;
  }

  close(): void {
    this.options.reader?.close();
    this.leave();
  }

  private leave(): void {
    this.connection?.close();
    this.connection = null;
  }

  async exchange(commands: readonly (readonly string[])[]): Promise<Outcome> {
    const replies = (await this.connection?.ask(commands, this.options.timeoutMs)) ?? null;
    if (replies === null) {
      this.moveOn();
      return { kind: 'unknown' };
    }
    const errors = replies.filter((reply) => reply instanceof Error);
    if (errors.length === 0) return { kind: 'done', replies };
    for (const { message } of errors) this.checkMessage(message);
    // A refusal of the last command only proves that nothing happened if every command failed, or
    // if the first reply shows that MULTI opened a transaction.
    const last = replies.at(-1);
    const refused = last instanceof Error && refusal.test(last.message);
    if (refused && (replies[0] === 'OK' || errors.length === replies.length)) {
      return { kind: 'refused' };
    }
    this.moveOn();
    return { kind: 'unknown' };
  }

  private checkMessage(text: string): void {
    const { cluster, otherShard, stays, strange } = this.options;
    if (!refusal.test(text) && !text.startsWith('UNCERTAIN ')) strange.push(text);
    const port = /^MOVED \d+ .*:(\d+)$/.exec(text)?.[1];
    if (port === undefined) {
      if (refusal.test(text) && !text.startsWith('EXECABORT')) this.moveOn();
      return;
    }
    this.leave();
    if (otherShard !== undefined) {
      this.isAway = otherShard.addresses[0]!.port === Number(port);
      return;
    }
    // A client that stays on its node should never be redirected: either it only reads, or its node
    // forwards commands to the leader.
    if (stays) strange.push(text);
    const leader = cluster.places.find(({ clientPort }) => clientPort === Number(port));
    if (leader === undefined) strange.push(text);
    else if (!stays) this.node = leader.id;
  }

  /** Disconnects and picks a random node, unless the client must stay on its current one. */
  private moveOn(): void {
    this.leave();
    const { cluster, stays, random } = this.options;
    if (stays && cluster.ids.includes(this.node)) return;
    this.node = cluster.ids[random.next() % cluster.ids.length]!;
  }
}

export function outcomeOf({ kind }: Outcome): Result {
  return { st: kind === 'refused' ? 'fail' : 'unknown' };
}
