/**
 * A storage adapter for Keyv 5 on a near cache. It only has the shape that Keyv expects, and
 * imports nothing of it.
 *
 * A key in the cluster is the prefix, the percent-encoded namespace, a slash, and the key that Keyv
 * passes. Keyv's own `namespace:` is not enough for `clear`: it can be switched off, and the keys
 * of the namespace `a:b` begin like those of `a`.
 */
import { EventEmitter } from 'node:events';
import { type Codec, codecs } from './codecs.js';
import type { RedisClient } from './driver/driver-of.js';
import { notifySafely } from './listeners.js';
import { type NearCache, type NearCacheStats, nearCache } from './near/near-cache.js';
import type { NearCacheOptions } from './near/options.js';
import { refuseUnknown } from './option-checks.js';

const nearOptions = [
  'maxEntries',
  'maxBytes',
  'maxStaleness',
  'whenDisconnected',
  'useClientPrefix',
] as const;
const knownOptions: ReadonlySet<string> = new Set(['prefix', 'codec', ...nearOptions]);
/** Maximum number of keys in one deletion. */
const deletedKeysMax = 1000;

/** Options of `keyvStore()`. The TTL and the namespace are options of Keyv. */
export interface KeyvStoreOptions
  extends Pick<NearCacheOptions<string>, (typeof nearOptions)[number]> {
  /** The text before each key in the cluster, which must not be empty. The default is `'keyv:'`. */
  readonly prefix?: string;
  /** How the texts that Keyv serializes are converted to bytes. The default is `codecs.text`. */
  readonly codec?: Codec<string>;
}

/** The store of one Keyv. Create it with `keyvStore()`. */
export class KeyvStore extends EventEmitter {
  /** Keyv requires this member of each store. It has no effect. */
  readonly opts: Record<string, unknown> = {};
  private readonly cache: NearCache<string>;
  /** Null until Keyv has set the namespace. */
  private name: string | null = null;
  private keyStart = '/';

  constructor(client: RedisClient, options: KeyvStoreOptions) {
    super();
    refuseUnknown(options, knownOptions, 'keyvStore');
    const { prefix = 'keyv:', codec = codecs.text } = options;
    if (prefix === '') {
      throw new TypeError('keyvStore(): prefix must not be empty, or clear() deletes other keys');
    }
    this.cache = nearCache(client, { ...options, prefix, codec });
    this.cache.on('error', (error) => this.reportError(error));
  }

  /**
   * The namespace, which Keyv sets. It cannot be changed: `clear` does not learn who calls it, so
   * in a shared store one Keyv would delete the keys of another.
   */
  get namespace(): string | undefined {
    return this.name || undefined;
  }

  set namespace(namespace: string | undefined) {
    const name = namespace ?? '';
    if (this.name !== null && this.name !== name) {
      throw new TypeError(
        `this store already has the namespace '${this.name}': use a new one, as in ` +
          `new Keyv({ store: keyvStore(client), namespace: '${name}' })`,
      );
    }
    this.keyStart = `${encodeURIComponent(name)}/`;
    this.name = name;
  }

  /** The counters and the state of the near cache. */
  get stats(): NearCacheStats {
    return this.cache.stats;
  }

  /** Returns the text that Keyv has stored, or `undefined` if the key does not exist. */
  async get<Value = string>(key: string): Promise<Value | undefined> {
    try {
      return (await this.cache.get(this.keyStart + key)) as Value | undefined;
    } catch (error) {
      // Keyv takes a failed read for a miss, and does not emit the error as it does for writes.
      this.reportError(error);
      throw error;
    }
  }

  /** Does the same for several keys, with few commands. */
  getMany<Value = string>(keys: readonly string[]): Promise<(Value | undefined)[]> {
    return Promise.all(keys.map((key) => this.get<Value>(key)));
  }

  /** Stores a text for `ttl` ms. Without one, or with 0, it does not expire. */
  async set(key: string, value: string, ttl?: number): Promise<void> {
    if (!ttl || ttl === Number.POSITIVE_INFINITY) await this.cache.set(this.keyStart + key, value);
    // A value that has already expired still replaces the old one.
    else if (ttl < 0) await this.delete(key);
    else await this.cache.set(this.keyStart + key, value, { ttl });
  }

  /** Deletes a key, and returns true if it existed. */
  delete(key: string): Promise<boolean> {
    return this.deleteMany([key]);
  }

  /** Deletes keys, and returns true if any of them existed. */
  async deleteMany(keys: readonly string[]): Promise<boolean> {
    const counts: Promise<number>[] = [];
    for (let at = 0; at < keys.length; at += deletedKeysMax) {
      const some = keys.slice(at, at + deletedKeysMax);
      counts.push(this.cache.delete(...some.map((key) => this.keyStart + key)));
    }
    return (await Promise.all(counts)).some((count) => count > 0);
  }

  /** Deletes the keys of this namespace, and no others. */
  clear(): Promise<void> {
    return this.cache.clear(this.keyStart);
  }

  /** Closes the near cache. The client stays open. */
  disconnect(): Promise<void> {
    return this.cache.close();
  }

  private reportError(error: unknown): void {
    if (this.listenerCount('error') > 0) notifySafely(() => this.emit('error', error));
  }
}

/**
 * Creates a store that gives Keyv, and so cache-manager and NestJS, a near cache:
 * `new Keyv(keyvStore(client))`. `client` is a client of `connect()`, node-redis or ioredis.
 */
export function keyvStore(client: RedisClient, options: KeyvStoreOptions = {}): KeyvStore {
  return new KeyvStore(client, options);
}
