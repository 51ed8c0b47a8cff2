/** The options of near caches, with their defaults. */

import { type Codec, checkCodec, codecs } from '../codecs.js';
import type { KeyPrefixOptions } from '../driver/driver-of.js';
import { type Duration, milliseconds } from '../duration.js';
import { atLeast1, checkBoolean, refuseOther, refuseUnknown } from '../option-checks.js';
import type { InvalidationSource } from '../source/source.js';
import { type EntryOptions, type Expiry, entryOptions, expiryOf } from '../writes.js';

/** Options of `getOrLoad` and `getManyOrLoad`. Missing ones are taken from the near cache. */
export interface LoadOptions<T = unknown> extends EntryOptions<T> {
  /**
   * How long it is remembered that the loader returned `undefined`, and how long a `null` that it
   * returned is cached. By default `undefined` is not remembered, and `null` is cached for `ttl`.
   */
  readonly missTtl?: Duration;
  /**
   * How long after its `ttl` the old value is still returned while a new one is loaded. By default
   * it is not returned.
   */
  readonly staleFor?: Duration;
  /**
   * How long to wait for the new value before the old one is returned. By default there is no wait.
   * Used with `staleFor`. It does not end the loader: `hardTimeout` does.
   */
  readonly timeout?: Duration;
  /**
   * The time after which a loader is given up: its signal is aborted, and callers get the old value
   * if `staleFor` allows it, or an error with the code `LOAD_TIMEOUT`. Waiting for the loader of
   * another process counts too. By default there is no limit.
   */
  readonly hardTimeout?: Duration;
  /**
   * Which callers share one call of the loader: those in this `process` (the default), or those in
   * all processes of the `cluster`.
   */
  readonly singleFlight?: 'process' | 'cluster';
  /**
   * Returns a loaded value at once, and stores it within 20 ms together with others. Until then,
   * other processes may load it too. The default is false.
   */
  readonly backgroundStore?: boolean;
  /**
   * Aborts this call. The signal of the loader is aborted when no caller waits for it any more. By
   * default there is no signal.
   */
  readonly signal?: AbortSignal;
}

/**
 * What `get` does when cached values may be older than `maxStaleness` because the cluster is
 * unreachable: `read-through` still asks the cluster, `fail` throws an error, and `staleFor`
 * returns cached values up to that age.
 */
export type WhenDisconnected = 'read-through' | 'fail' | { readonly staleFor: Duration };

/** Options of `nearCache()`. The options of `getOrLoad` are defaults for all its calls. */
export interface NearCacheOptions<T> extends Omit<LoadOptions<T>, 'signal'>, KeyPrefixOptions {
  /** The text that is put before each key in the cluster. The default is none. */
  readonly prefix?: string;
  /** How values are converted to bytes. The default is `codecs.json`. */
  readonly codec?: Codec<T>;
  /** Maximum number of cached entries. The default is 100,000. */
  readonly maxEntries?: number;
  /** Maximum size of the cached entries in bytes. The default is 64 MiB. */
  readonly maxBytes?: number;
  /**
   * Maximum age of the values that `get` returns, compared to the cluster. The default is `'1s'`,
   * and the minimum is 50 ms.
   */
  readonly maxStaleness?: Duration;
  /**
   * What `get` does when cached values may be too old because the cluster is unreachable. The
   * default is `'read-through'`.
   */
  readonly whenDisconnected?: WhenDisconnected;
  /**
   * The database that invalidates this cache, such as `postgres(pool)`. The cache may then clear
   * its `prefix` at any time, and refuses `set` and `update`. The default is none.
   */
  readonly source?: InvalidationSource;
  /**
   * Maximum time by which the cache may be behind its `source`. Beyond it, reads miss. The default
   * is `'5s'`, and the minimum is one second.
   */
  readonly maxLag?: Duration;
  /**
   * Takes a lease for each load, which costs two more writes. Set it while processes with version
   * 0.8 or older of this library call `clear(start)` or delete with `update` under the same prefix.
   * The default is false.
   */
  readonly leases?: boolean;
  /**
   * Keeps an invalidation that has failed, and sends it again until it succeeds. The call still
   * rejects. Meanwhile this process does not return the old values. After a failed `set` or
   * `update`, the key is deleted. Above 10,000 keys or tags the whole `prefix` is cleared, so it
   * must hold only what can be loaded again. The default is false.
   */
  readonly retryInvalidations?: boolean;
}

/** The parsed options for loading, with durations in milliseconds. */
export interface LoadSettings extends Expiry {
  readonly missMs: number | null;
  readonly staleMs: number;
  readonly timeoutMs: number;
  /** Null if loaders may take any time. */
  readonly hardTimeoutMs: number | null;
  readonly isClusterWide: boolean;
  readonly storesInBackground: boolean;
  readonly keepsLeases: boolean;
  readonly signal: AbortSignal | null;
}

export interface CacheSettings<T> {
  readonly prefix: string;
  readonly codec: Codec<T>;
  readonly entriesMax: number;
  readonly bytesMax: number;
  readonly maxStalenessMs: number;
  readonly source: InvalidationSource | null;
  readonly maxLagMs: number;
  readonly whenDisconnected: 'read-through' | 'fail' | number;
  readonly retriesInvalidations: boolean;
  readonly loads: LoadSettings;
}

const sharedOptions = [
  ...entryOptions,
  'missTtl',
  'staleFor',
  'timeout',
  'hardTimeout',
  'singleFlight',
  'backgroundStore',
] as const;
const loadOptions: ReadonlySet<string> = new Set([
  ...sharedOptions,
  'signal',
] satisfies (keyof LoadOptions)[]);
const cacheOptions: ReadonlySet<string> = new Set([
  ...sharedOptions,
  'prefix',
  'codec',
  'maxEntries',
  'maxBytes',
  'useClientPrefix',
  'maxStaleness',
  'source',
  'maxLag',
  'whenDisconnected',
  'leases',
  'retryInvalidations',
] satisfies (keyof NearCacheOptions<unknown>)[]);

/** Minimum of `maxStaleness`. A shorter time would be used up by the network alone. */
const maxStalenessMsMin = 50;
const maxLagMsMin = 1000;

export function parseCacheOptions<T>(options: NearCacheOptions<T>): CacheSettings<T> {
  refuseUnknown(options, cacheOptions, 'nearCache');
  const { prefix = '', codec = codecs.json as Codec<T>, maxStaleness = '1s' } = options;
  const { maxEntries = 100_000, maxBytes = 64 * 1024 * 1024 } = options;
  const { whenDisconnected = 'read-through', leases = false, retryInvalidations = false } = options;
  checkCodec(codec);
  if (checkBoolean(retryInvalidations, 'retryInvalidations') && prefix === '') {
    throw new TypeError(
      "retryInvalidations needs a prefix, because it may have to clear all of the cache's keys",
    );
  }
  if (typeof whenDisconnected !== 'object') {
    refuseOther(whenDisconnected, ['read-through', 'fail'], 'whenDisconnected');
  }
  const maxStalenessMs = milliseconds(maxStaleness, 'maxStaleness');
  if (maxStalenessMs < maxStalenessMsMin)
    throw new RangeError(`maxStaleness must be at least ${maxStalenessMsMin} ms`);
  return {
    prefix,
    codec,
    entriesMax: atLeast1(maxEntries, 'maxEntries'),
    bytesMax: atLeast1(maxBytes, 'maxBytes'),
    maxStalenessMs,
    ...parseSourceOptions(options),
    whenDisconnected:
      typeof whenDisconnected === 'object'
        ? milliseconds(whenDisconnected.staleFor, 'staleFor')
        : whenDisconnected,
    retriesInvalidations: retryInvalidations,
    loads: withDefaults(options, {
      ttl: null,
      jitter: 0,
      tags: [],
      missMs: null,
      staleMs: 0,
      timeoutMs: 0,
      hardTimeoutMs: null,
      isClusterWide: false,
      storesInBackground: false,
      keepsLeases: checkBoolean(leases, 'leases'),
      signal: null,
    }),
  };
}

function parseSourceOptions<T>({ source, maxLag, prefix = '' }: NearCacheOptions<T>) {
  const maxLagMs = milliseconds(maxLag ?? '5s', 'maxLag');
  if (source === undefined) {
    if (maxLag !== undefined) throw new TypeError('maxLag needs a source, such as postgres(pool)');
    return { source: null, maxLagMs };
  }
  if (typeof source?.openOutbox !== 'function') {
    throw new TypeError('source must be the result of postgres(pool)');
  }
  if (prefix === '') {
    throw new TypeError('a cache with a source needs a prefix, because it may delete all its keys');
  }
  if (maxLagMs < maxLagMsMin) throw new RangeError(`maxLag must be at least ${maxLagMsMin} ms`);
  return { source, maxLagMs };
}

/** Parses the options of the function `caller`. `defaults` applies where an option is missing. */
export function parseLoadOptions<T>(
  options: LoadOptions<T>,
  caller: string,
  defaults: LoadSettings,
): LoadSettings {
  refuseUnknown(options, loadOptions, caller);
  return withDefaults(options, defaults);
}

function withDefaults<T>(options: LoadOptions<T>, defaults: LoadSettings): LoadSettings {
  const { missTtl, staleFor, timeout, hardTimeout, singleFlight, signal } = options;
  if (singleFlight !== undefined) {
    refuseOther(singleFlight, ['process', 'cluster'], 'singleFlight');
  }
  const { backgroundStore = defaults.storesInBackground } = options;
  const { ttl, jitter, tags } = expiryOf(options, defaults);
  return {
    ttl,
    jitter,
    tags,
    missMs: missTtl === undefined ? defaults.missMs : milliseconds(missTtl, 'missTtl'),
    staleMs: staleFor === undefined ? defaults.staleMs : milliseconds(staleFor, 'staleFor'),
    timeoutMs: timeout === undefined ? defaults.timeoutMs : milliseconds(timeout, 'timeout'),
    hardTimeoutMs:
      hardTimeout === undefined ? defaults.hardTimeoutMs : milliseconds(hardTimeout, 'hardTimeout'),
    isClusterWide: singleFlight === undefined ? defaults.isClusterWide : singleFlight === 'cluster',
    storesInBackground: checkBoolean(backgroundStore, 'backgroundStore'),
    keepsLeases: defaults.keepsLeases,
    signal: signal ?? null,
  };
}
