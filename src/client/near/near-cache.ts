/**
 * The public API of `nearCache()`, which keeps values from the cluster in the application's memory,
 * and never lets them lag by more than `maxStaleness`. near-store.ts decides which values are kept
 * and whether they are still valid.
 */

import { EventEmitter } from 'node:events';
import { isOutage, isPermissionDenied, reasonText, UncertainError } from '../connect/outcome.js';
import { codeOf, type Driver } from '../driver/driver.js';
import { driverOf, type RedisClient } from '../driver/driver-of.js';
import { TgcacheError } from '../errors.js';
import { tagKey } from '../library-keys.js';
import { notifySafely } from '../listeners.js';
import { checkName } from '../names.js';
import { noRequest } from '../no-request.js';
import type { SourceStats } from '../source/agreement.js';
import { unproven } from '../source/proven-reads.js';
import { clearInterval, Timer } from '../timers.js';
import { bounded } from '../waiting.js';
import { type EntryOptions, parseEntryOptions, storedMsFor, Writes } from '../writes.js';
import type { Entry } from './entry.js';
import { InvalidatedValues } from './invalidated-values.js';
import { type BatchLoader, BatchSource } from './loads/batch-source.js';
import { isAnswer } from './loads/load.js';
import { type Loader, type LoaderSource, singleSource } from './loads/loader-calls.js';
import { Loads } from './loads/loads.js';
import { NearStore } from './near-store.js';
import {
  type CacheSettings,
  type LoadOptions,
  type LoadSettings,
  type NearCacheOptions,
  parseCacheOptions,
  parseLoadOptions,
} from './options.js';
import { type InvalidationKind, PendingInvalidations } from './pending-invalidations.js';
import { checksPerMaxStaleness } from './reachability.js';
import { type Change, Updates } from './updates.js';

/** The cache's current state, and counters since it was created. */
export interface NearCacheStats {
  /** The number of reads served from memory. */
  readonly hits: number;
  /** The number of reads that went to the cluster or a loader. */
  readonly misses: number;
  /** The number of loader calls. */
  readonly loads: number;
  /** The number of loader calls that threw an error or reached `hardTimeout`. */
  readonly loadErrors: number;
  /** The total duration of finished loader calls, in milliseconds. */
  readonly loadMs: number;
  /** The number of loaded values that weren't stored because their key changed during the load. */
  readonly fillsRefused: number;
  /** The number of loaded values that couldn't be stored for other reasons, such as an outage. */
  readonly fillsFailed: number;
  /** The number of keys, tags and `clear` calls whose invalidation is being retried. */
  readonly pendingInvalidations: number;
  /** The number of stale values returned under `staleFor`. */
  readonly stale: number;
  /** The number of entries removed because of a change in the cluster. */
  readonly invalidations: number;
  /** The number of entries evicted to stay within `maxEntries` and `maxBytes`. */
  readonly evictions: number;
  /** The number of entries in memory. */
  readonly entries: number;
  /** The entries' estimated memory use, in bytes. */
  readonly bytes: number;
  /** True if the cached values are known to be within `maxStaleness`. */
  readonly connected: boolean;
  /**
   * Cached values reflect every change that was acknowledged more than this many milliseconds ago.
   * It is `Infinity` until the cache first reaches the cluster.
   */
  readonly stalenessMs: number;
  /** How far the cache lags behind its `source`. Only present if the cache has a source. */
  readonly source?: SourceStats;
}

/** A `this` type that enables an overload only if the cache declares its values' type. */
type Typed<T> = unknown extends T ? never : unknown;
/**
 * A `this` type that enables an overload only if the cache doesn't declare its values' type, so
 * that the loader's return type is used instead.
 */
type Untyped<T> = unknown extends T ? unknown : never;

/** The events that a near cache emits, with their listener arguments. */
export interface NearCacheEvents {
  /** Emitted when an entry is removed because its key or one of its tags changed in the cluster. */
  invalidate: [key: string];
  /** Emitted when an entry is removed to stay within `maxEntries` and `maxBytes`. */
  evict: [key: string];
  /**
   * Emitted when cached values become known to be within `maxStaleness`, both initially and after
   * `disconnected`.
   */
  connected: [];
  /** Emitted when the cached values may be older than `maxStaleness`. */
  disconnected: [];
  /**
   * Emitted when the cache becomes known to be within `maxLag` of its `source`, both initially and
   * after `unproven`.
   */
  proven: [];
  /**
   * Emitted when the cache can't prove that it is within `maxLag`, so that reads miss, and again
   * for each new cause. The error is also emitted as `error`.
   */
  unproven: [error: Error];
  /**
   * Emitted for background errors, once per cluster outage. The cache keeps working, and these
   * errors are ignored if there is no listener.
   */
  error: [error: Error];
}

/** Maximum time in ms between two checks of the age of the cached values. */
const checkMsMax = 10_000;
const closeMsMax = 1000;

/** The parts of a cache that the Keyv store needs. */
export interface CacheInternals<T> {
  readonly store: NearStore<T>;
  readonly settings: CacheSettings<T>;
  readonly counts: { hits: number; misses: number };
  readonly writes: Pick<Writes<T>, 'encode' | 'mayClear'>;
  /** Calls the cache's private method of the same name. */
  readonly staleWhileDisconnected: (key: string) => Entry | null;
}

/** An in-process cache of values from the cluster. Create it with `nearCache()`. */
export class NearCache<T> extends EventEmitter<NearCacheEvents> implements AsyncDisposable {
  private readonly settings: CacheSettings<T>;
  private readonly store: NearStore<T>;
  private readonly writes: Writes<T>;
  private readonly updates: Updates<T>;
  private readonly loads: Loads<T>;
  private readonly pending: PendingInvalidations;
  private readonly invalidated: InvalidatedValues;
  private readonly counts = {
    hits: 0,
    misses: 0,
    loads: 0,
    loadErrors: 0,
    loadMs: 0,
    fillsRefused: 0,
    fillsFailed: 0,
    stale: 0,
    invalidations: 0,
    evictions: 0,
  };
  private closedBy: Error | null = null;
  private isConnected = false;
  private readonly checkTimer: Timer;

  constructor(
    private readonly driver: Driver,
    options: NearCacheOptions<T>,
  ) {
    super();
    this.settings = parseCacheOptions(options);
    const onError = (error: Error) => this.reportError(error);
    this.pending = new PendingInvalidations({
      byShard: (kind, names) => this.byShard(kind, names),
      send: (kind, names) => this.sendInvalidation(kind, names),
      onError: (error) => this.store.onError(error),
      mayClear: this.settings.mayDropValues,
      onOverflow: () => this.reportOverflow(),
    });
    this.store = new NearStore({
      ...this.settings,
      driver,
      pending: this.pending,
      listener: {
        counts: this.counts,
        invalidated: (key) => this.emitInvalidation(key),
        evicted: (key) => this.emitEviction(key),
        onProof: (error) => this.emitProof(error),
        onError,
      },
    });
    const { tags } = this.store;
    this.writes = new Writes(this.store.keyspace, tags, this.settings.codec);
    this.updates = new Updates(this.store, tags, this.writes);
    this.invalidated = new InvalidatedValues(this.store.keyspace, this.store.onError);
    this.loads = new Loads({
      store: this.store,
      encode: (value) => this.writes.encode(value),
      onStale: () => this.counts.stale++,
      onLoaderError: onError,
    });
    // Unlike the library's other intervals, this one keeps its creator's async context, because it
    // calls the application's listeners.
    this.checkTimer = new Timer(
      'setInterval',
      () => this.check(),
      Math.min(this.settings.maxStalenessMs / checksPerMaxStaleness, checkMsMax),
    );
    this.checkTimer.unref();
  }

  /** The cache's current state, and counters since it was created. */
  get stats(): NearCacheStats {
    const { size: entries, bytes, stalenessMs } = this.store;
    const connected = stalenessMs <= this.settings.maxStalenessMs;
    const source = this.store.agreement?.stats;
    const pendingInvalidations = this.pending.size;
    return {
      ...this.counts,
      pendingInvalidations,
      entries,
      bytes,
      connected,
      stalenessMs,
      ...(source && { source }),
    };
  }

  /**
   * Returns the value from memory if it is within `maxStaleness`, or `undefined` otherwise. It
   * never contacts the cluster.
   */
  peek(key: string): T | undefined {
    const entry = this.store.fresh(key);
    if (entry === undefined) return undefined;
    this.counts.hits++;
    return entry.value as T | undefined;
  }

  /** Returns a key's value, or `undefined` if the key doesn't exist. */
  get(key: string): Promise<T | undefined> {
    const entry = this.store.fresh(key);
    if (entry === undefined) return this.readThrough(key);
    this.counts.hits++;
    return entry.promised as Promise<T | undefined>;
  }

  /** Returns true if the key has a value. */
  async has(key: string): Promise<boolean> {
    return (await this.get(key)) !== undefined;
  }

  /** Returns the values of the keys that exist. Keys that aren't in memory are read in batches. */
  async getMany(keys: readonly string[]): Promise<Map<string, T>> {
    return mapOf(keys, await Promise.all(keys.map((key) => this.get(key))));
  }

  /**
   * Returns a key's value. On a miss, it calls `load` and stores the result in the cluster.
   * Concurrent callers in this process share one call. A result of `undefined` is not stored. A
   * result of `null` is stored for `missTtl`, or for `ttl` if `missTtl` isn't set.
   * The loader is called as `load(signal)`, with an `AbortSignal`.
   */
  getOrLoad(this: Typed<T>, key: string, load: Loader<T>, options?: LoadOptions<T>): Promise<T>;
  getOrLoad(
    this: Typed<T>,
    key: string,
    load: Loader<T | undefined>,
    options?: LoadOptions<T>,
  ): Promise<T | undefined>;
  getOrLoad(
    this: Typed<T>,
    key: string,
    load: Loader<T | null | undefined>,
    options?: LoadOptions<T>,
  ): Promise<T | null | undefined>;
  getOrLoad<L>(
    this: Untyped<T>,
    key: string,
    load: Loader<L>,
    options?: LoadOptions<L>,
  ): Promise<L>;
  // In a generic function or class that wraps a cache, T is still a type parameter. TypeScript
  // can't resolve Typed<T> or Untyped<T> there, so such callers need these three overloads.
  getOrLoad(key: string, load: Loader<T>, options?: LoadOptions<T>): Promise<T>;
  getOrLoad(
    key: string,
    load: Loader<T | undefined>,
    options?: LoadOptions<T>,
  ): Promise<T | undefined>;
  getOrLoad(
    key: string,
    load: Loader<T | null | undefined>,
    options?: LoadOptions<T>,
  ): Promise<T | null | undefined>;
  getOrLoad(key: string, load: Loader<T>, options?: LoadOptions<T>): Promise<T | undefined> {
    const entry = this.store.fresh(key);
    const isPlainHit =
      entry?.value !== undefined &&
      (options === undefined ||
        (entry.hasCheckedCaller && options.staleFor === undefined && !options.signal?.aborted));
    if (!isPlainHit || !isAnswer(entry, this.settings.loads))
      return this.loadOne(key, load, entry, options);
    this.counts.hits++;
    return entry.promised as Promise<T>;
  }

  /**
   * Like `getOrLoad`, but for several keys. It calls `load` once with all missing keys that aren't
   * already being loaded, and returns the keys that have a value, in the order given.
   * The loader is called as `load(keys, signal)`, and must return a `Map` from keys to values.
   */
  getManyOrLoad<L>(
    this: Untyped<T>,
    keys: readonly string[],
    load: BatchLoader<L>,
    options?: LoadOptions<L>,
  ): Promise<Map<string, L>>;
  getManyOrLoad(
    keys: readonly string[],
    load: BatchLoader<T>,
    options?: LoadOptions<T>,
  ): Promise<Map<string, T>>;
  getManyOrLoad(
    keys: readonly string[],
    load: BatchLoader<T | null>,
    options?: LoadOptions<T>,
  ): Promise<Map<string, T | null>>;
  async getManyOrLoad(
    keys: readonly string[],
    load: BatchLoader<T>,
    options: LoadOptions<T> = {},
  ): Promise<Map<string, T>> {
    this.checkOpen();
    if (!Array.isArray(keys)) throw new TypeError('getManyOrLoad(): the keys must be an array');
    const distinct = [...new Set<string>(keys)];
    for (const key of distinct) checkName(key, 'key');
    const settings = parseLoadOptions(options, 'getManyOrLoad', this.settings.loads);
    const source = new BatchSource(load, this.counts);
    const values = distinct.map(async (key) =>
      this.load(key, source, settings, this.store.fresh(key)),
    );
    return mapOf(distinct, await Promise.all(values));
  }

  /**
   * Waits until reads reflect every write and invalidation that was acknowledged to any process
   * before this call. Rejects with `UNREACHABLE` during an outage. With a `source`, it also waits
   * for everything that the database has committed, and rejects with `UNPROVEN` after `maxLag`.
   */
  async caughtUp(): Promise<void> {
    this.checkOpen();
    if (this.store.agreement !== null) await this.store.agreement.caughtUp();
    await this.store.caughtUp();
  }

  /** Stores a value in the cluster. Resolves when the write is acknowledged. */
  async set(key: string, value: T, options: EntryOptions<T> = {}): Promise<void> {
    this.checkWritable('set');
    const expiry = parseEntryOptions(options, 'set', this.settings.loads);
    const { tags } = expiry;
    const bytes = this.writes.encode(value);
    const ttlMs = storedMsFor(expiry, value, this.settings.loads.staleMs);
    checkName(key, 'key');
    const send = () => this.writes.set(key, bytes, ttlMs, tags);
    const write = () => this.write(key, send, (error) => this.canRetry(error));
    if (tags.length === 0 && ttlMs !== 0) return this.store.writeOwn(key, bytes, ttlMs, write);
    try {
      await write();
    } finally {
      this.store.written([key]);
    }
  }

  /**
   * Replaces a value with the result of `change(old)` and returns the new value. A result of
   * `undefined` deletes the key. If the key changes in the meantime, `change` is called again. An
   * existing key keeps its TTL unless you pass `ttl`.
   */
  async update(
    key: string,
    change: Change<T>,
    options: EntryOptions<T> = {},
  ): Promise<T | undefined> {
    this.checkWritable('update');
    const { loads: defaults } = this.settings;
    const given = parseEntryOptions(options, 'update', defaults);
    const ttl = options.ttl === undefined ? null : given.ttl;
    const tags = options.tags === undefined ? null : given.tags;
    this.loads.storeNow(key);
    const settings = { ttl, jitter: given.jitter, tags, defaults };
    // Other errors than an outage may have been thrown by `change`.
    const isUnanswered = (error: unknown) => error instanceof TgcacheError && isOutage(error);
    try {
      return await this.write(key, () => this.updates.update(key, change, settings), isUnanswered);
    } finally {
      this.store.written([key]);
    }
  }

  /**
   * Deletes keys in the cluster and returns how many of them existed. In an outage, it rejects with
   * `UNCERTAIN`, and the cache keeps retrying in the background.
   */
  async delete(...keys: readonly string[]): Promise<number> {
    this.checkOpen();
    if (keys.length === 0) return 0;
    for (const key of keys) checkName(key, 'key');
    try {
      const counts = await this.invalidate('keys', keys, (some) => this.writes.delete(some));
      return counts.reduce((sum, count) => sum + count);
    } finally {
      this.store.written(keys);
    }
  }

  /**
   * Deletes all keys under the cache's prefix from the cluster, or only the keys that begin with
   * `start` after the prefix. A cache without a `prefix` requires `start`.
   */
  async clear(start = ''): Promise<void> {
    this.checkOpen();
    checkName(start, 'key');
    if (this.settings.prefix === '' && start === '') {
      throw new TypeError(
        'clear() would also delete unrelated keys, such as jobs, sessions and locks: ' +
          "give the cache a prefix, or pass the start of its keys, as in clear('user:')",
      );
    }
    try {
      const send = () => this.writes.clear(start, (keys) => this.store.written(keys));
      await this.invalidate('starts', [start], send);
    } finally {
      this.store.cleared(start);
    }
  }

  /**
   * Invalidates every value that has any of these tags, in all processes, no matter which process
   * stored it. In an outage, it is retried like `delete`.
   */
  async invalidateTags(...tags: readonly string[]): Promise<void> {
    this.checkOpen();
    if (tags.length === 0) return;
    for (const tag of tags) checkName(tag, 'tag');
    try {
      await this.invalidate('tags', tags, (some) => this.writes.invalidateTags(some));
    } finally {
      this.store.tagsWritten(tags);
    }
  }

  /**
   * Closes the cache and frees its memory. Calls that are waiting for a loader, and all later
   * calls, reject with `CLOSED`. Pending writes and fills get one second to finish. The client
   * stays open.
   */
  async close(): Promise<void> {
    clearInterval(this.checkTimer);
    this.closedBy = new TgcacheError('CLOSED', 'the cache was closed');
    const lastWork = Promise.all([
      this.loads.close(this.closedBy),
      this.writes.order.ended(),
      this.pending.close(),
      this.store.agreement?.close(),
    ]);
    await this.store.close(bounded(lastWork, { ms: closeMsMax, keepsProcess: true }));
    if (this.pending.size === 0) return;
    const text = 'the cache was closed with failed invalidations, so stale values may reappear';
    this.reportError(new TgcacheError('CLOSED', `${text}: clear its prefix`));
  }

  /**
   * Gives the Keyv store access to a cache's private parts. The package exports only the type of
   * this class, so applications cannot call this.
   */
  static internalsOf<T>(cache: NearCache<T>): CacheInternals<T> {
    const { store, settings, counts, writes } = cache;
    const staleWhileDisconnected = (key: string) => cache.staleWhileDisconnected(key);
    return { store, settings, counts, writes, staleWhileDisconnected };
  }

  /** Calls `close()`, for explicit resource management. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Runs an invalidation separately in each shard, so that only those that fail are retried. */
  private async invalidate<Result>(
    kind: InvalidationKind,
    names: readonly string[],
    send: (names: readonly string[]) => Promise<Result>,
  ): Promise<Result[]> {
    const groups = [...this.byShard(kind, names).values()];
    const calls = groups.map((some) => this.invalidateInShard(kind, some, send));
    // An error that isn't retried matters more than one that is.
    for (const outcome of calls.length > 1 ? await Promise.allSettled(calls) : []) {
      if (outcome.status === 'rejected' && !(outcome.reason instanceof UncertainError))
        throw outcome.reason;
    }
    return Promise.all(calls);
  }

  /** A `clear` concerns all shards, so its names form one group. */
  private byShard(kind: InvalidationKind, names: readonly string[]) {
    if (kind === 'starts') return new Map([[undefined, names]]);
    return this.store.keyspace.byShard(names, kind === 'tags' ? tagKey : (key) => key);
  }

  /**
   * Queues the invalidation for a retry if it fails. It may then still take effect, so the error
   * becomes `UNCERTAIN`.
   */
  private async invalidateInShard<Result>(
    kind: InvalidationKind,
    names: readonly string[],
    send: (names: readonly string[]) => Promise<Result>,
  ): Promise<Result> {
    const call = this.pending.begin(kind, names);
    try {
      return await send(names);
    } catch (error) {
      // Repeating a `clear` deletes everything that was written in the meantime.
      const isAllowed = kind !== 'starts' || this.settings.mayDropValues;
      if (!isAllowed || !this.canRetry(error) || !this.pending.add(call)) throw error;
      if (this.closedBy !== null) throw error;
      const reason = `the cache keeps retrying it in the background (${reasonText(error)})`;
      throw new UncertainError('del', reason, error);
    } finally {
      this.pending.end(call);
    }
  }

  /** Returns false if waiting won't help, because the client is closed or the call is refused. */
  private canRetry(error: unknown): boolean {
    if (!this.driver.isOpen || isPermissionDenied(error) || codeOf(error) === 'NOTHOME')
      return false;
    return !(error instanceof TgcacheError && error.code === 'UNSUPPORTED');
  }

  /**
   * Runs a `set` or `update`. With `retryInvalidations`, it queues a deletion of the key if the
   * write fails with an error that `leavesStaleValue` accepts.
   */
  private async write<Result>(
    key: string,
    send: () => Promise<Result>,
    leavesStaleValue: (error: unknown) => boolean,
  ): Promise<Result> {
    const call = this.pending.begin('keys', [key], { isWrite: true });
    try {
      const result = await send();
      this.pending.written(call);
      return result;
    } catch (error) {
      if (this.settings.mayDropValues && leavesStaleValue(error)) this.pending.add(call);
      throw error;
    } finally {
      this.pending.end(call);
    }
  }

  private sendInvalidation(kind: InvalidationKind, names: readonly string[]): Promise<unknown> {
    if (kind === 'keys') return this.writes.delete(names);
    // Unlike `invalidateTags`, this can't wait for the writes with these tags, which wait for it.
    if (kind === 'tags') return this.store.keyspace.delete(names.map(tagKey));
    return this.writes.clear(names[0]!, () => {});
  }

  /** The warning reaches applications that have no listener, and whose framework hides errors. */
  private reportOverflow(): void {
    const text =
      `too many invalidations under the prefix '${this.store.keyspace.prefix}' have failed, so ` +
      'some of them are not retried: clear its stale values once the cluster is back';
    process.emitWarning(text, { code: 'TGCACHE_LOST_INVALIDATIONS' });
    this.reportError(new TgcacheError('QUEUE_FULL', text));
  }

  private async readThrough(key: string): Promise<T | undefined> {
    this.checkOpen();
    if (this.settings.whenDisconnected === 'fail' && this.store.reachability.isLost) {
      throw new TgcacheError(
        'UNREACHABLE',
        'the cluster is unreachable, and cached values may be outdated',
      );
    }
    const old = this.staleWhileDisconnected(key);
    if (old !== null) return old.value as T | undefined;
    this.counts.misses++;
    this.loads.storeNow(key);
    try {
      const { value, raw, isInvalidated } = await this.store.read(key, this.settings.loads);
      // A running load replaces the value, and the cluster would refuse its fill after a deletion.
      if (isInvalidated && !this.loads.isLoading(key)) this.invalidated.delete(key, raw!);
      return value;
    } catch (error) {
      if (error === unproven) return undefined;
      throw error;
    }
  }

  private async loadOne(
    key: string,
    load: Loader<T>,
    entry: Entry | undefined,
    options: LoadOptions<T> = {},
  ): Promise<T | undefined> {
    this.checkOpen();
    const settings = parseLoadOptions(options, 'getOrLoad', this.settings.loads);
    if (entry !== undefined) entry.hasCheckedCaller = true;
    return await this.load(key, singleSource(load, this.counts), settings, entry);
  }

  private load(
    key: string,
    source: LoaderSource<T>,
    settings: LoadSettings,
    entry: Entry | undefined,
  ): Promise<T | undefined> | T | undefined {
    settings.signal?.throwIfAborted();
    if (entry !== undefined && isAnswer(entry, settings)) {
      this.counts.hits++;
      return entry.value as T | undefined;
    }
    const old = this.staleWhileDisconnected(key);
    if (old !== null && old.value !== undefined) return old.value as T;
    this.counts.misses++;
    return this.loads.get(key, source, settings, entry);
  }

  /**
   * Returns a stale entry if the cluster is unreachable or the source's proof has lapsed, and
   * `whenDisconnected` allows an entry of that age. Returns null otherwise.
   */
  private staleWhileDisconnected(key: string): Entry | null {
    const { whenDisconnected } = this.settings;
    if (typeof whenDisconnected !== 'number') return null;
    if (!this.store.reachability.isLost && !this.store.agreement?.hasLapsed) return null;
    const old = this.store.entryOfAnyAge(key);
    if (old === null || old.ageMs > whenDisconnected) return null;
    this.counts.stale++;
    return old.entry;
  }

  private checkOpen(): void {
    if (this.closedBy !== null) throw this.closedBy;
  }

  /**
   * Throws if the cache has a source. The application could write an old row's value just after the
   * database has invalidated that key, and the stale value would then stay cached.
   */
  private checkWritable(caller: string): void {
    this.checkOpen();
    if (this.store.agreement === null) return;
    throw new TypeError(
      `${caller}() does not work in a cache with a source: write to the database, and read ` +
        'with getOrLoad()',
    );
  }

  // Events

  private emitProof(error: Error | null): void {
    notifySafely(() => (error === null ? this.emit('proven') : this.emit('unproven', error)));
    if (error !== null) this.reportError(error);
  }

  private emitInvalidation(key: string): void {
    this.counts.invalidations++;
    notifySafely(() => this.emit('invalidate', key));
  }

  private emitEviction(key: string): void {
    this.counts.evictions++;
    notifySafely(() => this.emit('evict', key));
  }

  private reportError(error: Error): void {
    if (this.listenerCount('error') > 0) notifySafely(() => this.emit('error', error));
  }

  /**
   * Emits `connected` and `disconnected`. It runs on a timer, because values become too stale
   * simply as time passes.
   */
  private check(): void {
    this.store.refreshClock();
    noRequest.runInAsyncScope(() => this.store.reachability.check());
    const { connected } = this.stats;
    if (connected === this.isConnected || (!connected && !this.store.reachability.isLost)) return;
    this.isConnected = connected;
    notifySafely(() => this.emit(connected ? 'connected' : 'disconnected'));
  }
}

function mapOf<T>(keys: readonly string[], values: readonly (T | undefined)[]): Map<string, T> {
  const found = new Map<string, T>();
  for (const [at, value] of values.entries()) {
    if (value !== undefined) found.set(keys[at]!, value);
  }
  return found;
}

/**
 * Creates a near cache, which keeps values from the cluster in this process's memory and drops them
 * when they change. `client` can come from `connect()`, node-redis or ioredis, and you can keep
 * using it for other commands.
 */
export function nearCache<T = unknown>(
  client: RedisClient,
  options: NearCacheOptions<T> = {},
): NearCache<T> {
  return new NearCache(driverOf(client, options), options);
}
