/**
 * The public API of `replica`, which keeps all keys under a prefix in the memory of the application
 * and receives every change to them in the order of the log. Reads are synchronous. Writes go
 * through the cluster and are visible here when they resolve.
 */

import { EventEmitter } from 'node:events';
import { elapsedMs } from '../clock.js';
import { type Codec, checkCodec, codecs } from '../codecs.js';
import { CommandSender } from '../command-sender.js';
import { isPermissionDenied, refusesLogin } from '../connect/outcome.js';
import type { Driver } from '../driver/driver.js';
import { driverOf, type KeyPrefixOptions, type RedisClient } from '../driver/driver-of.js';
import { KnownNodes } from '../driver/known-nodes.js';
import { ErrorReporter } from '../error-reporter.js';
import { TgcacheError } from '../errors.js';
import type { FeedEntry } from '../feed-entries.js';
import { type FeedOptions, FeedReader, type FeedUser } from '../feed-reader.js';
import { Keyspace } from '../keyspace.js';
import { notifySafely } from '../listeners.js';
import { atLeast1, refuseUnknown } from '../option-checks.js';
import { TagVersions } from '../tag-versions.js';
import { type EntryOptions, parseEntryOptions, storedMsFor, Writes } from '../writes.js';
import { CatchUp } from './catch-up.js';
import { type ReplicaChange, ReplicaState } from './state.js';

/** Options for `replica()`. */
export interface ReplicaOptions<T> extends KeyPrefixOptions {
  /** The prefix of the keys to replicate. An empty prefix selects all keys. Defaults to `''`. */
  readonly prefix?: string;
  /** Converts values to and from bytes. Defaults to `codecs.json`. */
  readonly codec?: Codec<T>;
  /**
   * The memory limit for keys and values, in bytes. A replica that exceeds it stops with a
   * `TOO_LARGE` error. Defaults to 1 GiB.
   */
  readonly maxBytes?: number;
}

/** The events that a replica emits, with their listener arguments. */
export interface ReplicaEvents<T> {
  /** Emitted for every change once the replica is ready, in log order. */
  change: [change: ReplicaChange<T>];
  /** Emitted when the replica starts receiving changes, both initially and after `disconnected`. */
  connected: [];
  /** Emitted when the replica stops receiving changes. It keeps trying to reconnect. */
  disconnected: [];
  /**
   * Emitted for background errors, once per cluster outage. These errors are ignored if there is no
   * listener.
   */
  error: [error: Error];
}

/**
 * The feed's timing. An idle feed proves its freshness every `idleMs`. `silenceMs` is long, because
 * a large chunk of the initial state can take a while to arrive.
 */
const times = { idleMs: 200, silenceMs: 3000, restMs: 0 };
const bytesMaxDefault = 1024 ** 3;
const names: ReadonlySet<string> = new Set([
  'prefix',
  'useClientPrefix',
  'codec',
  'maxBytes',
] satisfies (keyof ReplicaOptions<unknown>)[]);

/** An in-process copy of all keys under a prefix. Create it with `replica()`. */
export class Replica<T>
  extends EventEmitter<ReplicaEvents<T>>
  implements AsyncDisposable, Iterable<[string, T]>
{
  /**
   * Resolves once the replica contains everything that was written before it was created. Rejects
   * if the server isn't tgcache, or if the user doesn't have permission to read changes.
   */
  readonly ready: Promise<void>;
  private readonly state: ReplicaState<T>;
  private readonly reader: FeedReader;
  private readonly catchUp: CatchUp;
  private readonly writes: Writes<T>;
  private readonly sender: CommandSender;
  private readonly errors = new ErrorReporter((error) => this.reportError(error));
  private closedBy: Error | null = null;
  private isConnected = false;
  /** Number of reads. All of them are answered from memory. */
  private reads = 0;

  constructor(driver: Driver, options: ReplicaOptions<T>) {
    super();
    refuseUnknown(options, names, 'replica');
    const { prefix = '', codec = codecs.json as Codec<T>, maxBytes = bytesMaxDefault } = options;
    checkCodec(codec);
    const fullPrefix = driver.keyPrefix + prefix;
    const stream = Buffer.from(`tgcache:changes:${fullPrefix}`);
    this.state = new ReplicaState<T>({
      codec,
      prefixBytes: Buffer.byteLength(fullPrefix),
      bytesMax: atLeast1(maxBytes, 'maxBytes'),
      failed: (error) => {
        this.reader.close();
        this.reportError(error);
      },
      unreadable: (error) => this.errors.report(error),
      changed: (change) => notifySafely(() => this.emit('change', change)),
    });
    this.ready = this.state.untilWhole();
    // Avoids an unhandled rejection. Callers that do not await it get the error when they read.
    this.ready.catch(() => {});
    const nodes = new KnownNodes(driver);
    this.sender = new CommandSender(driver, nodes);
    const { identity } = this.sender;
    this.reader = this.newReader(
      { driver, nodes, identity, stream, from: '0', ...times },
      fullPrefix,
    );
    const keyspace = new Keyspace(this.sender, fullPrefix);
    this.catchUp = new CatchUp({
      state: this.state,
      stream,
      keyspace,
      take: (received) => this.take(received),
    });
    this.writes = new Writes(keyspace, new TagVersions(keyspace), codec);
    this.reader.start();
  }

  /** The number of keys. */
  get size(): number {
    return this.state.shown.size;
  }

  /** The approximate size of the keys and values, in bytes. */
  get bytes(): number {
    return this.state.bytes;
  }

  /** The index of the last log entry that the replica includes. */
  get index(): bigint {
    return this.state.index;
  }

  /**
   * The replica reflects every change that was acknowledged more than this many milliseconds ago.
   * It is `Infinity` until the replica first reaches the cluster.
   */
  get stalenessMs(): number {
    return elapsedMs() - Math.max(this.reader.provenAtMs, this.catchUp.provenAtMs);
  }

  /** Returns a key's value, or `undefined` if the key doesn't exist. */
  get(key: string): T | undefined {
    this.reads++;
    return this.state.shown.get(key);
  }

  /** Returns true if the key exists. */
  has(key: string): boolean {
    return this.state.shown.has(key);
  }

  /** Returns all keys, without the prefix. */
  keys(): IterableIterator<string> {
    return this.state.shown.keys();
  }

  /**
   * Iterates over all keys and values. If the codec can't decode a value, the replica skips it and
   * emits `error`.
   */
  *[Symbol.iterator](): IterableIterator<[string, T]> {
    const { shown } = this.state;
    for (const key of shown.keys()) {
      let value: T;
      try {
        value = shown.get(key)!;
      } catch (error) {
        // Skip this value. The codec may still be able to decode the others.
        this.errors.report(error as Error);
        continue;
      }
      yield [key, value];
    }
  }

  /**
   * Waits until the replica reflects everything that was acknowledged before this call, which makes
   * the reads that follow linearizable.
   */
  caughtUp(): Promise<void> {
    return this.catchUp.run();
  }

  /** Stores a value in the cluster. Resolves once the value is visible in this replica. */
  async set(key: string, value: T, options: EntryOptions<T> = {}): Promise<void> {
    if (this.closedBy !== null) throw this.closedBy;
    const expiry = parseEntryOptions(options, 'set');
    await this.writes.set(key, this.writes.encode(value), storedMsFor(expiry, value), expiry.tags);
    await this.untilVisible();
  }

  /**
   * Deletes keys from the cluster and returns how many existed. Resolves once the deletion is
   * visible in this replica.
   */
  async delete(...keys: readonly string[]): Promise<number> {
    if (this.closedBy !== null) throw this.closedBy;
    if (keys.length === 0) return 0;
    const count = await this.writes.delete(keys);
    await this.untilVisible();
    return count;
  }

  /** Closes the replica and frees its memory. The client stays open. */
  async close(): Promise<void> {
    this.reader.close();
    this.sender.close();
    this.closedBy = new TgcacheError('CLOSED', 'the replica was closed');
    this.state.fail(this.closedBy);
  }

  /** Calls `close()`, for explicit resource management. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Waits until a write is visible here. The error says that the write succeeded, so that it is not
   * mistaken for a failed write.
   */
  private async untilVisible(): Promise<void> {
    await this.caughtUp().catch((cause: Error) => {
      const text = 'the write succeeded, but may not be visible in the replica yet';
      throw new TgcacheError('WRITTEN', `${text}: ${cause.message}`, cause);
    });
  }

  private newReader(options: FeedOptions, prefix: string): FeedReader {
    const user: FeedUser = {
      take: (received) => {
        this.errors.recovered();
        this.setConnected(true);
        this.take(received);
      },
      restart: () => this.state.restart(),
      onError: (error) => this.feedFailed(error),
      stats: () => {
        const { state, reads } = this;
        const held = { KEYS: state.size, BYTES: state.bytes };
        return { KIND: 'REPLICA', PREFIX: prefix, ...held, READS: reads, HITS: reads };
      },
    };
    return new FeedReader(options, user);
  }

  private take(received: readonly FeedEntry[]): void {
    if (received.at(-1)?.shard == null) return this.state.take(received);
    const text =
      'replicas do not support shards, because a replica follows a single log: use nearCache()';
    const error = new TgcacheError('UNSUPPORTED', text);
    this.reader.close();
    this.state.fail(error);
    this.setConnected(false);
    this.reportError(error);
  }

  private feedFailed(error: Error): void {
    this.setConnected(false);
    this.errors.report(error);
    // Callers are waiting for the initial load, so fail it if a retry can't help.
    const isPermanent = isPermissionDenied(error) || refusesLogin(error) || isUnsupported(error);
    if (!isPermanent || this.state.wasWhole) return;
    this.reader.close();
    this.state.fail(error);
  }

  private setConnected(isConnected: boolean): void {
    if (isConnected === this.isConnected) return;
    this.isConnected = isConnected;
    notifySafely(() => this.emit(isConnected ? 'connected' : 'disconnected'));
  }

  private reportError(error: Error): void {
    if (this.listenerCount('error') > 0) notifySafely(() => this.emit('error', error));
  }
}

function isUnsupported(error: Error): boolean {
  return error instanceof TgcacheError && error.code === 'UNSUPPORTED';
}

/**
 * Creates a replica, which keeps all keys under a prefix in this process's memory and applies every
 * change to them. `client` can come from `connect()`, node-redis or ioredis, and you can keep using
 * it for other commands.
 */
export function replica<T = unknown>(
  client: RedisClient,
  options: ReplicaOptions<T> = {},
): Replica<T> {
  return new Replica(driverOf(client, options), options);
}
