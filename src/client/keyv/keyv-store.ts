/**
 * A storage adapter for Keyv 5 and 6 that is backed by a near cache. It implements the interface
 * that Keyv expects without importing Keyv. Keyv 6 only passes its namespace to a store that has
 * all of these methods.
 */

import { EventEmitter } from 'node:events';
import type { RedisClient } from '../driver/driver-of.js';
import { milliseconds } from '../duration.js';
import { notifySafely } from '../listeners.js';
import { NearCache, type NearCacheStats, nearCache } from '../near/near-cache.js';
import { type Access, PlainAccess } from './access.js';
import { isExpired } from './envelope.js';
import { GuardedAccess } from './guarded-access.js';
import { namesForKeyv5, namesForKeyv6 } from './key-names.js';
import { acceptDirectCalls, createSetMany, directCapabilities, type SetMany } from './keyv-6.js';
import { type KeyvStoreOptions, parseStoreOptions } from './options.js';

/** Maximum number of keys in one deletion. */
const deletedKeysMax = 1000;

/** A storage adapter for one Keyv instance. Create it with `keyvStore()`. */
export class KeyvStore extends EventEmitter {
  /** Keyv requires this property on every store. It has no effect. */
  readonly opts: Record<string, unknown> = {};
  /**
   * Stores several keys. Only available with Keyv 6, because Keyv 5.3 would pass different key
   * names.
   */
  setMany?: SetMany;
  private readonly cache: NearCache<string>;
  /** Null until Keyv has set the namespace. */
  private name: string | null = null;
  /** Maps Keyv's keys to the cache's keys, in the format for the Keyv version in use. */
  private namesFor = namesForKeyv5;
  private names = namesForKeyv5('');
  /** True once the store has been used, after which its namespace can't change. */
  private isUsed = false;
  /**
   * The number of error listeners when the namespace was last set. Each Keyv instance adds a
   * listener before it sets the namespace, so a higher number reveals a second instance.
   */
  private listenersAtNaming = 0;
  /** The number of error listeners before the first Keyv 6 added its own. Null without Keyv 6. */
  private listenersBeforeKeyv6: number | null = null;
  /**
   * The number of error listeners before an additional Keyv 6 adds its own. Null unless one is
   * being created.
   */
  private listenersBeforeNext: number | null = null;
  /** True once a second Keyv 6 instance has attached this store. */
  private isShared = false;
  private readonly throwsInHas: boolean;
  /** True if the options allow deleting a key whose `set` has failed. */
  private readonly canDropValues: boolean;
  private readonly newCache: () => NearCache<string>;
  private readonly plain: PlainAccess;
  private access: Access;
  private isDisconnected = false;
  /**
   * A temporary cache for deletions after `disconnect`, and the number of calls that are using it.
   */
  private late: { readonly cache: NearCache<string>; calls: number } | null = null;

  constructor(client: RedisClient, options: KeyvStoreOptions) {
    super();
    const { near, guardFills, failFast, throwOnErrors } = parseStoreOptions(options);
    this.throwsInHas = throwOnErrors;
    this.canDropValues = guardFills || near.retryInvalidations === true;
    this.newCache = () => {
      const cache = nearCache(client, near);
      NearCache.internalsOf(cache).writes.mayClear = (name) => this.names.owns(name);
      return cache;
    };
    this.cache = this.newCache();
    this.plain = new PlainAccess(this.cache, failFast);
    this.access = guardFills ? new GuardedAccess(this.plain) : this.plain;
    this.cache.on('error', (error) => this.reportError(error));
  }

  /** Lets the store detect the Keyv version: Keyv 6 reads this property, and Keyv 5 doesn't. */
  get capabilities(): undefined {
    const listeners = this.listenerCount('error');
    if (listeners <= (this.listenersBeforeKeyv6 ?? listeners)) {
      if (this.name === null && !this.isUsed) this.adaptToKeyv6();
      return undefined;
    }
    // An additional Keyv 6 instance is attaching. Keyv normally wraps a store in its own adapter,
    // through which an instance without a namespace would silently use the first one's. Returning
    // `directCapabilities` makes it call the store directly instead. It then either sets or reads
    // `namespace`, which lets us detect a mismatch.
    this.listenersBeforeNext = listeners;
    return (this.name ? directCapabilities : undefined) as undefined;
  }

  /**
   * The namespace, which Keyv sets. It can be changed until the store is first used, but not by a
   * second Keyv instance. `clear` can't tell which instance is calling, so one instance would
   * delete the other's keys.
   */
  get namespace(): string | undefined {
    if (this.name && this.consumeNewKeyv6()) throw this.namespaceError('');
    return this.name || undefined;
  }

  set namespace(namespace: string | undefined) {
    const name = namespace ?? '';
    const listeners = this.listenerCount('error');
    const isFurther = this.consumeNewKeyv6();
    this.isShared ||= isFurther;
    const isTaken = this.isShared || (this.name !== null && listeners > this.listenersAtNaming);
    if ((this.isUsed || isTaken) && (this.name ?? '') !== name) throw this.namespaceError(name);
    if (isFurther && name !== '') acceptDirectCalls(this);
    this.names = this.namesFor(name);
    this.name = name;
    this.listenersAtNaming = listeners;
  }

  /** The underlying near cache's statistics. */
  get stats(): NearCacheStats {
    return this.cache.stats;
  }

  /** Returns the string that Keyv stored, or `undefined` if the key doesn't exist. */
  async get<Value = string>(key: string): Promise<Value | undefined> {
    try {
      return (await this.access.get(this.keyOf(key))) as Value | undefined;
    } catch (error) {
      // Keyv takes a failed read for a miss, and does not emit the error as it does for writes.
      this.reportError(error);
      throw error;
    }
  }

  /** Like `get`, but reads several keys in batches. */
  getMany<Value = string>(keys: readonly string[]): Promise<(Value | undefined)[]> {
    return Promise.all(keys.map((key) => this.get<Value>(key)));
  }

  /**
   * Returns true if the key exists. A failed read emits `error`, and counts as a miss unless
   * `throwOnErrors` is on.
   */
  async has(key: string): Promise<boolean> {
    const text = await this.plain.read(this.keyOf(key)).catch((error: unknown) => {
      // Keyv 6 emits the error itself, or throws it if there is no listener.
      if (this.listenersBeforeKeyv6 !== null && this.throwsInHas) throw error;
      this.reportError(error);
      if (this.throwsInHas) throw error;
    });
    // Keyv writes its own expiry time into the stored text.
    return typeof text === 'string' && !isExpired(text);
  }

  /** Like `has`, but checks several keys. */
  hasMany(keys: readonly string[]): Promise<boolean[]> {
    return Promise.all(keys.map((key) => this.has(key)));
  }

  /**
   * Stores a string for `ttl` milliseconds, given as a number or a string of digits. If `ttl` is
   * omitted or 0, the key doesn't expire.
   */
  async set(key: string, value: string, ttl?: number | string): Promise<void> {
    const given = typeof ttl === 'string' && /^\d+$/.test(ttl) ? Number(ttl) : ttl;
    const isOver = typeof given === 'number' && given < 0;
    // A value that has already expired must still remove the old one. So must a `set` after
    // `disconnect`, which is about to fail, if the options allow dropping values.
    if (isOver || (this.isDisconnected && this.canDropValues)) await this.delete(key);
    if (isOver) return;
    const isEndless = !given || given === Number.POSITIVE_INFINITY;
    const ttlMs = isEndless ? null : milliseconds(given as number, 'ttl');
    await this.access.set(this.keyOf(key), value, ttlMs);
  }

  /** Deletes a key, and returns true if it existed. */
  delete(key: string): Promise<boolean> {
    return this.deleteKeys([key]);
  }

  /** Deletes keys, and returns true if any of them existed. */
  async deleteMany(keys: readonly string[]): Promise<boolean> {
    return this.deleteKeys(keys);
  }

  private async deleteKeys(keys: readonly string[]): Promise<boolean> {
    const counts: Promise<number>[] = [];
    for (let at = 0; at < keys.length; at += deletedKeysMax) {
      const some = keys.slice(at, at + deletedKeysMax).map((key) => this.keyOf(key));
      counts.push(this.invalidate((cache) => cache.delete(...some)));
    }
    return (await Promise.all(counts)).some((count) => count > 0);
  }

  /** Deletes all keys in this namespace. */
  clear(): Promise<void> {
    return this.invalidate((cache) => cache.clear(this.keyOf('')));
  }

  /** Closes the near cache but not the client. Deletions keep working while the client is open. */
  disconnect(): Promise<void> {
    this.isDisconnected = true;
    this.access.close();
    this.access = this.plain;
    return this.cache.close();
  }

  private adaptToKeyv6(): void {
    this.listenersBeforeKeyv6 = this.listenerCount('error');
    this.namesFor = namesForKeyv6;
    this.names = namesForKeyv6('');
    this.setMany = createSetMany(this);
  }

  /** Returns true if an additional Keyv 6 has attached itself since the last call. */
  private consumeNewKeyv6(): boolean {
    const before = this.listenersBeforeNext;
    this.listenersBeforeNext = null;
    return before !== null && this.listenerCount('error') > before;
  }

  private namespaceError(wanted: string): TypeError {
    return new TypeError(
      `this store already has the namespace '${this.name ?? ''}': use a new one, as in ` +
        `new Keyv({ store: keyvStore(client, options), namespace: '${wanted}' })`,
    );
  }

  private keyOf(key: string): string {
    this.isUsed = true;
    return this.names.nameOf(key);
  }

  /**
   * Runs a deletion. After `disconnect` it uses a temporary cache, because a framework may
   * disconnect its stores before its last requests have finished.
   */
  private async invalidate<Result>(
    call: (cache: NearCache<string>) => Promise<Result>,
  ): Promise<Result> {
    if (!this.isDisconnected) return call(this.cache);
    this.late ??= { cache: this.newCache(), calls: 0 };
    const { late } = this;
    late.calls++;
    try {
      return await call(late.cache);
    } finally {
      if (--late.calls === 0) {
        this.late = null;
        await late.cache.close();
      }
    }
  }

  private reportError(error: unknown): void {
    if (this.listenerCount('error') === 0) return;
    notifySafely(() => {
      try {
        this.emit('error', error);
      } catch (thrown) {
        // Keyv 6 throws the error back if it has no listener. An outage must not end the process.
        if (thrown !== error) throw thrown;
      }
    });
  }
}

/**
 * Creates a Keyv store backed by a near cache, for use with Keyv, cache-manager or NestJS. Pass
 * `guardFills: true` if it holds values that can be loaded again, or `throwOnErrors: true` if it
 * holds sessions. `client` can come from `connect()`, node-redis or ioredis.
 */
export function keyvStore(client: RedisClient, options: KeyvStoreOptions): KeyvStore {
  return new KeyvStore(client, options);
}
