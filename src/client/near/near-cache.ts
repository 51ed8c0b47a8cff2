/**
 * The public API of `nearCache`, which keeps values of the cluster in the memory of the
 * application, never older than `maxStaleness`. near-store.ts decides which values are kept and
 * valid.
 */

import { EventEmitter } from 'node:events';
import { isOutage, isRefused } from '../connect/outcome.js';
import type { Driver } from '../driver/driver.js';
import { driverOf, type RedisClient } from '../driver/driver-of.js';
import { TgcacheError } from '../errors.js';
import { notifySafely } from '../listeners.js';
import { checkName } from '../names.js';
import type { SourceStats } from '../source/agreement.js';
import { unproven } from '../source/proven-reads.js';
import { bounded } from '../waiting.js';
import { type EntryOptions, parseEntryOptions, storedMsFor, Writes } from '../writes.js';
import type { Entry } from './entry.js';
import { type BatchLoader, BatchSource } from './loads/batch-source.js';
import { isAnswer } from './loads/load.js';
import { type Loader, type Source, singleSource } from './loads/loader-calls.js';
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

/** Counters since the cache was created, and its present state. */
export interface NearCacheStats {
  /** Number of reads that were answered from memory. */
  readonly hits: number;
  /** Number of reads that needed the cluster or a loader. */
  readonly misses: number;
  /** Number of calls of loaders. */
  readonly loads: number;
  /** Number of these calls that have thrown an error or reached `hardTimeout`. */
  readonly loadErrors: number;
  /** Total time in ms of those that have ended. */
  readonly loadMs: number;
  /** Number of loaded results that were not stored because their key had changed meanwhile. */
  readonly fillsRefused: number;
  /** Number of those that could not be stored for another reason, such as an outage. */
  readonly fillsFailed: number;
  /** Number of keys, tags and `clear` calls that `retryInvalidations` still has to send. */
  readonly pendingInvalidations: number;
  /** Number of old values that were returned because `staleFor` allows it. */
  readonly stale: number;
  /** Number of entries that were removed because of a change in the cluster. */
  readonly invalidations: number;
  /** Number of entries that were removed to stay within `maxEntries` and `maxBytes`. */
  readonly evictions: number;
  /** Number of entries in memory. */
  readonly entries: number;
  /** Estimated memory of the entries in bytes. */
  readonly bytes: number;
  /** True if the cached values are known to be within `maxStaleness`. */
  readonly connected: boolean;
  /**
   * Maximum age of the cached values in ms: they include every change that was acknowledged longer
   * ago. Infinity until the first contact with the cluster.
   */
  readonly stalenessMs: number;
  /** How far the cache is behind its `source`. A cache without a source lacks this field. */
  readonly source?: SourceStats;
}

/** Type of `this` for calls in which the cache has a type for its values. */
type Typed<T> = unknown extends T ? never : unknown;
/** Type of `this` for calls in which the cache has none, so that of the loader applies. */
type Untyped<T> = unknown extends T ? unknown : never;

/** The events of a near cache, with the arguments of their listeners. */
export interface NearCacheEvents {
  /** Emitted when an entry is removed because its key or one of its tags changed in the cluster. */
  invalidate: [key: string];
  /** Emitted when an entry is removed to stay within `maxEntries` and `maxBytes`. */
  evict: [key: string];
  /** Emitted when the cached values are known to be within `maxStaleness` (again). */
  connected: [];
  /** Emitted when the cached values may be older than `maxStaleness`. */
  disconnected: [];
  /** Emitted when the cache is known to be within `maxLag` of its `source` (again). */
  proven: [];
  /** Emitted when it is not, so that reads miss, and for each new cause. It is also an `error`. */
  unproven: [error: Error];
  /**
   * Emitted for errors outside of calls, once for each outage of the cluster. The cache continues
   * to work. Without a listener these errors are ignored.
   */
  error: [error: Error];
}

/** Maximum time in ms between two checks of the age of the cached values. */
const checkMsMax = 10_000;
/** Maximum time in ms for which `close` waits for writes, fills and the release of leases. */
const closeMsMax = 1000;

/** What the store for Keyv needs of its cache. */
export interface CacheInternals<T> {
  readonly store: NearStore<T>;
  readonly settings: CacheSettings<T>;
  readonly counts: { hits: number; misses: number };
  readonly writes: Pick<Writes<T>, 'encode' | 'mayClear'>;
  readonly staleWhileDisconnected: (key: string) => Entry | null;
}

/** Keeps values of the cluster in memory. Create it with `nearCache()`. */
export class NearCache<T> extends EventEmitter<NearCacheEvents> implements AsyncDisposable {
  private readonly settings: CacheSettings<T>;
  private readonly store: NearStore<T>;
  private readonly writes: Writes<T>;
  private readonly updates: Updates<T>;
  private readonly loads: Loads<T>;
  private readonly pending: PendingInvalidations = new PendingInvalidations(
    (kind, names) => this.sendInvalidation(kind, names),
    (error) => this.store.onError(error),
  );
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
  private readonly checkTimer: NodeJS.Timeout;

  constructor(
    private readonly driver: Driver,
    options: NearCacheOptions<T>,
  ) {
    super();
    this.settings = parseCacheOptions(options);
    const onError = (error: Error) => this.reportError(error);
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
    this.loads = new Loads({
      store: this.store,
      encode: (value) => this.writes.encode(value),
      onStale: () => this.counts.stale++,
      onLoaderError: onError,
    });
    this.checkTimer = setInterval(
      () => this.check(),
      Math.min(this.settings.maxStalenessMs / checksPerMaxStaleness, checkMsMax),
    );
    this.checkTimer.unref();
  }

  /** Counters since the cache was created, and its present state. */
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
   * Returns the cached value if it is within `maxStaleness`, otherwise `undefined`. It never asks
   * the cluster.
   */
  peek(key: string): T | undefined {
    const entry = this.store.fresh(key);
    if (entry === undefined) return undefined;
    this.counts.hits++;
    return entry.value as T | undefined;
  }

  /** Returns the value of a key, or `undefined` if the key does not exist. */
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

  /**
   * Returns the values of the keys that exist. Those that are not cached are read with few
   * commands.
   */
  async getMany(keys: readonly string[]): Promise<Map<string, T>> {
    return mapOf(keys, await Promise.all(keys.map((key) => this.get(key))));
  }

  /**
   * Returns the value of a key. If there is none, `load` is called, once at a time in this process,
   * and its result is stored in the cluster. If it returns `undefined`, nothing is stored. If it
   * returns `null`, that is stored for `missTtl`, or for `ttl` without a `missTtl`.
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
  // For functions and classes that wrap a cache and have a type parameter for its values.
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
    // Parsing the options takes longer than a hit, so only the first hit of an entry does it.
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
   * Does what `getOrLoad` does for several keys, with one call of `load` for all that are missing
   * and not being loaded already. Returns the keys that have a value, in the given order.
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
   * Resolves when later reads see all writes and invalidations that were acknowledged before this
   * call, in any process. In an outage it fails with the code `UNREACHABLE`. With a `source` it
   * also waits for all that the database has committed, and fails with `UNPROVEN` after `maxLag`.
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
    const ttlMs = storedMsFor(expiry, this.settings.loads.staleMs, value);
    checkName(key, 'key');
    const write = () => this.orRetry('keys', [key], this.writes.set(key, bytes, ttlMs, tags));
    if (tags.length === 0 && ttlMs !== 0) return this.store.writeOwn(key, bytes, ttlMs, write);
    try {
      await write();
    } finally {
      this.store.written([key]);
    }
  }

  /**
   * Replaces the value by the result of `change(old)`, or deletes the key if the result is
   * `undefined`. `change` is called again if the key changed in the meantime. Without a `ttl` an
   * existing key keeps its own. Returns the new value.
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
    try {
      return await this.updates.update(key, change, { ttl, jitter: given.jitter, tags, defaults });
    } catch (error) {
      // Other errors may be those of `change`.
      if (error instanceof TgcacheError && isOutage(error)) this.retry('keys', [key]);
      throw error;
    } finally {
      this.store.written([key]);
    }
  }

  /** Deletes keys in the cluster and returns how many of them existed. */
  async delete(...keys: readonly string[]): Promise<number> {
    this.checkOpen();
    if (keys.length === 0) return 0;
    try {
      return await this.orRetry('keys', keys, this.writes.delete(keys));
    } finally {
      this.store.written(keys);
    }
  }

  /**
   * Deletes all keys under the prefix of the cache in the cluster, or only those that begin with
   * `start` after it. Without both it deletes all keys of the database.
   */
  async clear(start = ''): Promise<void> {
    this.checkOpen();
    checkName(start, 'key');
    if (this.driver.ignoredKeyPrefix !== undefined && this.store.keyspace.prefix === '') {
      throw new TypeError(
        'clear() would delete keys outside the keyPrefix of the client: give the cache a prefix, ' +
          'or useClientPrefix: true',
      );
    }
    try {
      const cleared = this.writes.clear(start, (keys) => this.store.written(keys));
      await this.orRetry('starts', [start], cleared);
    } finally {
      this.store.cleared(start);
    }
  }

  /**
   * Invalidates all values that were stored with one of the tags, in all processes, whichever
   * process stored them.
   */
  async invalidateTags(...tags: readonly string[]): Promise<void> {
    this.checkOpen();
    if (tags.length === 0) return;
    for (const tag of tags) checkName(tag, 'tag');
    try {
      await this.orRetry('tags', tags, this.writes.invalidateTags(tags));
    } finally {
      this.store.tagsWritten(tags);
    }
  }

  /**
   * Closes the cache and frees its memory. Calls that wait for a loader, and all later calls, fail
   * with the code `CLOSED`. Writes and queued fills get a second to end. The client stays open.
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

  /** The package exports only the type of this class, so applications cannot call this. */
  static internalsOf<T>(cache: NearCache<T>): CacheInternals<T> {
    const { store, settings, counts, writes } = cache;
    const staleWhileDisconnected = (key: string) => cache.staleWhileDisconnected(key);
    return { store, settings, counts, writes, staleWhileDisconnected };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Settles as the write does. Another attempt does not help a user who lacks the permission. */
  private orRetry<Result>(
    kind: InvalidationKind,
    names: readonly string[],
    write: Promise<Result>,
  ): Promise<Result> {
    return write.catch((error: unknown) => {
      if (!isRefused(error)) this.retry(kind, names);
      throw error;
    });
  }

  private retry(kind: InvalidationKind, names: readonly string[]): void {
    if (this.settings.retriesInvalidations) this.pending.add(kind, names);
  }

  private sendInvalidation(kind: InvalidationKind, names: readonly string[]): Promise<unknown> {
    if (kind === 'keys') return this.writes.delete(names);
    if (kind === 'tags') return this.writes.invalidateTags(names);
    return this.writes.clear(names[0]!, () => {});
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
      return (await this.store.read(key, this.settings.loads)).value;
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
    source: Source<T>,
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
   * Returns an old entry if the cluster is unreachable or the source has no proof, and
   * `whenDisconnected` allows entries of its age. Returns null otherwise.
   */
  private staleWhileDisconnected(key: string): Entry | null {
    const { whenDisconnected } = this.settings;
    if (typeof whenDisconnected !== 'number') return null;
    if (!this.store.reachability.isLost && !this.store.agreement?.hasLapsed) return null;
    const old = this.store.any(key);
    if (old === null || old.ageMs > whenDisconnected) return null;
    this.counts.stale++;
    return old.entry;
  }

  private checkOpen(): void {
    if (this.closedBy !== null) throw this.closedBy;
  }

  /** A written value could follow the invalidation of a newer row, and then stay. */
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
   * Emits `connected` and `disconnected`. The values become too old by the passing of time alone,
   * so this has to be checked regularly.
   */
  private check(): void {
    this.store.reachability.check();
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
 * Creates a near cache: it keeps values of the cluster in the memory of this process and removes
 * them when they change. `client` is a client of `connect()`, node-redis or ioredis, and stays
 * usable.
 */
export function nearCache<T = unknown>(
  client: RedisClient,
  options: NearCacheOptions<T> = {},
): NearCache<T> {
  return new NearCache(driverOf(client, options), options);
}
