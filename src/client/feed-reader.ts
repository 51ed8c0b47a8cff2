/**
 * Reads the feed of changes under a prefix on a dedicated connection, and tracks how fresh that
 * information is. A reply that ends with a *mark* entry contains every change that was acknowledged
 * before its request arrived. That proves that the reader is up to date as of the moment when it
 * sent the request. Neither an open connection nor a reply's arrival time proves anything.
 *
 * After a disconnect, it resumes from the last ID on any node. If a connection is silent for too
 * long, the reader closes it and tries another node.
 */

import { elapsedMs } from './clock.js';
import { type ClusterIdentity, identityCommand, identityIn } from './connect/identity.js';
import {
  type Address,
  type Command,
  codeOf,
  type Driver,
  type OwnConnection,
  type Reply,
} from './driver/driver.js';
import type { KnownNodes } from './driver/known-nodes.js';
import { TgcacheError } from './errors.js';
import { type FeedEntry, parseFeedEntries } from './feed-entries.js';
import { isOfOtherLog } from './log-position.js';
import { noRequest } from './no-request.js';
import { clearTimeout, setImmediate, setTimeout } from './timers.js';
import { bounded, pauseInBackground, timedOut } from './waiting.js';

/** The consumer of a feed, such as a near cache or a replica. */
export interface FeedUser {
  /**
   * Receives entries in the order of the log. `sentAtMs` is the time at which their request was
   * sent.
   */
  take(received: readonly FeedEntry[], sentAtMs: number): void;
  /** Throws if the mark isn't from the expected cluster. The whole reply is then ignored. */
  checkMark?(mark: FeedEntry): void;
  /** Called when `provenAtMs` has advanced. */
  proven?(): void;
  /**
   * Called when the changes after the last ID are no longer available, so the feed starts over at
   * `from`. If `mayBeOtherLog` is true, the new positions can't be compared with earlier ones.
   */
  restart(mayBeOtherLog: boolean): void;
  /**
   * Called with each error, unless one of the first retries succeeds. The reader continues to
   * retry, at this node and at the others.
   */
  onError(error: Error): void;
  /**
   * Returns the statistics that the reader sends to its node with TGCACHE NEAR, as argument names
   * and values, or null if there are none. Operators see them in the cluster's web console.
   */
  stats(): Readonly<Record<string, string | number>> | null;
}

export interface FeedOptions {
  readonly driver: Driver;
  readonly identity: ClusterIdentity;
  /** The id of the shard whose changes are read. It is undefined without shards. */
  readonly shard?: string;
  readonly nodes: Pick<KnownNodes, 'addresses' | 'learn'>;
  /** The stream that XREAD reads, including the prefix. */
  readonly stream: Buffer;
  /** Where to start. `0` starts with all present keys, `$` with the next change. */
  readonly from: '0' | '$';
  /**
   * How long the server waits before replying if nothing has changed. Even an empty reply proves
   * freshness.
   */
  readonly idleMs: number;
  /** How much longer than `idleMs` a connection may stay silent before it is closed. */
  readonly silenceMs: number;
  /**
   * The pause after an answer with changes, so that changes in quick succession are fetched
   * together.
   */
  readonly restMs: number;
  /**
   * Lets the server postpone reporting fills and evictions until it has some other change to
   * report, or for at most `idleMs`.
   */
  readonly delaysFills?: boolean;
}

interface Request {
  /** The request asks for the entries after this ID. */
  readonly id: string;
  readonly sentAtMs: number;
  readonly answer: Promise<Reply>;
}

const entriesMax = 10_000;
const statsEveryMs = 5000;
const pauseMsMin = 20;
const pauseMsMax = 1000;
/** How long `hurry` pauses if it can't use the second connection, before it can try again. */
const secondRetryMs = 250;
/**
 * Maximum number of times that the time limit for an answer is doubled. A large answer may need
 * more time on a slow network.
 */
const timeoutDoublingsMax = 6;
/**
 * How many consecutive failures go unreported. Losing a node causes one. Timeouts get more leeway,
 * because a node or process that is busy with thousands of commands replies late, and each retry
 * waits longer.
 */
const unreportedMax = { lost: 1, silent: 3 };

export class FeedReader {
  /**
   * The time, on the clock of `elapsedMs()`, up to which all acknowledged changes have been
   * received.
   */
  provenAtMs = Number.NEGATIVE_INFINITY;
  /** The ID after which the next request starts. */
  private next: string;
  /** A moving average of how long changes take to be reported. Null before the first change. */
  private lagMs: number | null = null;
  /** The newest mark from the current log, or null. */
  private mark: FeedEntry | null = null;
  /**
   * When the last accepted reply was requested, or the feed started on a new log. A node that has
   * been running since then has the log that this feed has been reading. One that started later may
   * have been restored from an older disk.
   */
  private knownAtMs = elapsedMs();
  /** Incremented when the log is replaced, so that replies to earlier requests are ignored. */
  private generation = 0;
  private statsSentAtMs = Number.NEGATIVE_INFINITY;
  /** Counts all failed connections, so that each retry goes to the next address. */
  private attempt = 0;
  /** The number of failures since the last accepted reply. */
  private failures = 0;
  /** True if the last connection was closed because it was silent. */
  private wasSilent = false;
  private connection: OwnConnection | null = null;
  /** The connected node's address. Null until its first reply. */
  private address: Address | null = null;
  /**
   * A second connection to that node, for `hurry`, because the first is usually blocked in XREAD.
   */
  private second: OwnConnection | null = null;
  private hurrying: Promise<void> | null = null;
  /** The next request, if it was sent before the current reply had been processed. */
  private nextQuestion: Request | null = null;
  private wake = () => {};
  private isClosed = false;

  constructor(
    private readonly options: FeedOptions,
    private readonly user: FeedUser,
  ) {
    this.next = options.from;
  }

  /** Starts reading. Call it only once. */
  start(): void {
    this.options.identity.listeners.add(this);
    void noRequest.runInAsyncScope(() => this.run());
  }

  /**
   * Tries to advance `provenAtMs` immediately. It may share a request that is already in flight.
   */
  hurry(): Promise<void> {
    this.hurrying ??= this.readAtOnce().finally(() => {
      this.hurrying = null;
    });
    return this.hurrying;
  }

  /** Starts over on a new connection if it was this feed's log that was replaced. */
  replaced(shard: string | undefined): void {
    if (this.isClosed || (shard !== undefined && shard !== (this.options.shard ?? shard))) return;
    this.generation++;
    this.failures = 0;
    this.mark = null;
    this.address = null;
    this.closeSecond();
    this.connection?.close();
    this.wake();
    this.restart(true);
  }

  close(): void {
    this.isClosed = true;
    this.options.identity.listeners.delete(this);
    this.connection?.close();
    this.wake();
  }

  /**
   * Builds the request for the entries after `id`. `blockMs` is how long the server may wait for a
   * change, or null to answer at once.
   */
  static command(
    stream: Buffer,
    id: string,
    blockMs: number | null = null,
    delaysFills = false,
  ): Command {
    // See features/changes/xread.ts for DELAYFILLS and PACKED.
    const delay = delaysFills && blockMs !== null ? ['DELAYFILLS', 'PACKED'] : [];
    const block = blockMs === null ? [] : ['BLOCK', String(blockMs)];
    return ['XREAD', ...delay, 'COUNT', String(entriesMax), ...block, 'STREAMS', stream, id];
  }

  private async run(): Promise<void> {
    while (!this.isClosed) {
      try {
        await this.follow();
      } catch (error) {
        if (this.isClosed) return;
        this.failures++;
        this.attempt++;
        const max = this.wasSilent ? unreportedMax.silent : unreportedMax.lost;
        if (this.failures > max) this.user.onError(error as Error);
      }
      // The first retry starts immediately, so that `provenAtMs` may advance again before the
      // consumer has to treat its data as too stale.
      if (this.failures > 1) await this.pause(this.pauseMs());
    }
  }

  /** Reads on one connection until it fails. */
  private async follow(): Promise<void> {
    const { driver, nodes, idleMs, silenceMs } = this.options;
    const { addresses } = nodes;
    const address = addresses[this.attempt % addresses.length]!;
    const connection = driver.open(address, Math.ceil(silenceMs));
    this.connection = connection;
    this.wasSilent = false;
    try {
      await this.begin(connection, address);
      await this.read(connection, null);
      this.address = address;
      void nodes.learn(connection);
      while (!this.isClosed) {
        this.reportStats(connection);
        await this.read(connection, Math.ceil(idleMs));
      }
    } finally {
      this.nextQuestion = null;
      this.address = null;
      this.closeSecond();
      connection.close();
    }
  }

  /** Requests the next entries on the second connection, without blocking. */
  private async readAtOnce(): Promise<void> {
    const { address } = this;
    try {
      const connection = this.second ?? (address && (await this.openSecond(address)));
      if (connection !== null) {
        const request = this.request(connection, null);
        const { generation } = this;
        const received = this.accept(request, await this.replyTo(request), generation);
        if (received !== null) this.deliver(received, request.sentAtMs);
        return;
      }
    } catch {
      // Ignore the error. The main connection will soon advance `provenAtMs`, or report its own
      // error.
    }
    this.closeSecond();
    await pauseInBackground(secondRetryMs);
  }

  /** Returns null if the node may not have the log that the first connection has read. */
  private async openSecond(address: Address): Promise<OwnConnection | null> {
    const { driver, identity, silenceMs } = this.options;
    this.second = driver.open(address, Math.ceil(silenceMs));
    const node = await identityIn(this.ask(this.second, identityCommand));
    await identity.admit(address, node);
    return node.startedAtMs > this.knownAtMs ? null : this.second;
  }

  private closeSecond(): void {
    this.second?.close();
    this.second = null;
  }

  /** Sends the first request, and checks that the node has our log before its answer is used. */
  private async begin(connection: OwnConnection, address: Address): Promise<void> {
    const { generation } = this;
    // This request does not block, so that its answer proves the state at once.
    const first = this.request(connection, null);
    const [, node] = await Promise.all([
      first.answer.catch((error: unknown) => {
        if (codeOf(error) !== 'TOOOLD') throw error;
      }),
      identityIn(this.ask(connection, identityCommand)),
    ]);
    await this.options.identity.admit(address, node);
    if (this.isClosed || generation !== this.generation) return;
    if (node.startedAtMs > this.knownAtMs) this.restart(true);
    else this.nextQuestion = first;
  }

  private restart(mayBeOtherLog: boolean): void {
    this.next = this.options.from;
    this.nextQuestion = null;
    if (mayBeOtherLog) this.knownAtMs = elapsedMs();
    this.user.restart(mayBeOtherLog);
  }

  private async read(connection: OwnConnection, blockMs: number | null): Promise<void> {
    const { restMs } = this.options;
    const { generation } = this;
    const request = this.nextQuestion ?? this.request(connection, blockMs);
    this.nextQuestion = null;
    const received = this.accept(request, await this.replyTo(request), generation);
    if (received === null) return;
    if (received.at(-1)!.event === 'mark') {
      this.deliver(received, request.sentAtMs);
      if (received.length > 1 && restMs > 0) await this.pause(restMs);
      return;
    }
    // More entries follow. The next request is sent first, so that the node prepares its answer
    // while this one is processed. Redis clients only write to the socket at the end of an event
    // loop iteration, so wait for that.
    this.nextQuestion = this.request(connection, null);
    await new Promise<void>((resolve) => setImmediate(resolve));
    if (!this.isClosed && generation === this.generation) this.deliver(received, request.sentAtMs);
  }

  /**
   * Waits for a reply. `TOOOLD` means that the node no longer has the changes after the request's
   * ID.
   */
  private replyTo({ id, answer }: Request): Promise<Reply> {
    return answer.catch((error: unknown) => {
      if (codeOf(error) === 'TOOOLD' && id !== this.options.from) return 'TOOOLD';
      throw error;
    });
  }

  /**
   * Advances past a reply's entries and returns them, or returns null if the reply is discarded. A
   * mark that can't follow the previous one in the same log, such as one with a lower index, shows
   * that the log was replaced.
   */
  private accept(
    { id, sentAtMs }: Request,
    reply: Reply,
    generation: number,
  ): readonly FeedEntry[] | null {
    const { identity, shard } = this.options;
    if (this.isClosed || generation !== this.generation) return null;
    // The other connection has delivered some of these entries.
    if (id !== this.next) return null;
    if (reply === 'TOOOLD') {
      this.restart(false);
      return null;
    }
    // Redis treats the feed's name as a stream that doesn't exist, and replies with null.
    if (reply === null) throw new TgcacheError('UNSUPPORTED', 'this server is not a tgcache node');
    const received = parseFeedEntries(reply);
    const last = received.at(-1);
    if (last === undefined) throw new Error('the server sent an empty answer without a mark');
    if (last.event === 'mark') {
      this.user.checkMark?.(last);
      if (this.mark?.shard === last.shard && isOfOtherLog(last.position, this.mark.position)) {
        identity.reportReplaced(shard);
        return null;
      }
      this.mark = last;
    }
    this.knownAtMs = sentAtMs;
    this.next = last.id;
    this.failures = 0;
    return received;
  }

  private deliver(received: readonly FeedEntry[], sentAtMs: number): void {
    this.user.take(received, sentAtMs);
    if (received.at(-1)!.event !== 'mark') return;
    this.provenAtMs = Math.max(this.provenAtMs, sentAtMs);
    this.user.proven?.();
    this.measureLag(received);
  }

  private request(connection: OwnConnection, blockMs: number | null): Request {
    const sentAtMs = elapsedMs();
    const { stream, delaysFills } = this.options;
    const command = FeedReader.command(stream, this.next, blockMs, delaysFills);
    const answer = this.ask(connection, command);
    // Avoids an unhandled rejection if the connection is closed before the answer is awaited.
    answer.catch(() => {});
    return { id: this.next, sentAtMs, answer };
  }

  /** Sends a command, and closes the connection if the reply takes too long. */
  private async ask(connection: OwnConnection, command: Command): Promise<Reply> {
    const { idleMs, silenceMs } = this.options;
    const doublings = Math.min(Math.max(0, this.failures - 1), timeoutDoublingsMax);
    const timeoutMs = idleMs + silenceMs * 2 ** doublings;
    const reply = await bounded(connection.send(command), { ms: timeoutMs });
    if (reply !== timedOut) return reply;
    this.wasSilent = true;
    connection.close();
    throw new TgcacheError('UNREACHABLE', 'the node is not responding');
  }

  /**
   * Measures the time from a change to the answer that reported it, using only the clocks of the
   * cluster.
   */
  private measureLag(received: readonly FeedEntry[]): void {
    // Skip packed entries, because the node delayed them on purpose.
    const [first, last] = [received.find(({ packed }) => packed === null)!, received.at(-1)!];
    if (first === last || first.timeMs === null || last.timeMs === null) return;
    const ms = Math.max(0, last.timeMs - first.timeMs);
    this.lagMs = this.lagMs === null ? ms : this.lagMs + (ms - this.lagMs) / 10;
  }

  /** Errors are ignored, because the statistics are optional, and a user may lack permission. */
  private reportStats(connection: OwnConnection): void {
    const nowMs = elapsedMs();
    if (nowMs - this.statsSentAtMs < statsEveryMs) return;
    this.statsSentAtMs = nowMs;
    const stats = this.user.stats();
    if (stats === null) return;
    const lag = this.lagMs === null ? {} : { LAG: this.lagMs.toFixed(1) };
    const args = Object.entries({ ...stats, ...lag })
      .flat()
      .map(String);
    connection.send(['TGCACHE', 'NEAR', ...args]).catch(() => {});
  }

  private pauseMs(): number {
    const ms = Math.min(pauseMsMax, pauseMsMin * 2 ** this.failures);
    return ms * (0.5 + Math.random() / 2);
  }

  private async pause(ms: number): Promise<void> {
    if (this.isClosed) return;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, ms);
      timer.unref();
      this.wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}
