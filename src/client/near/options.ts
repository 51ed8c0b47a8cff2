/** The options of near caches, with their defaults. */

import { type Codec, checkCodec, codecs } from '../codecs.js';
import type { KeyPrefixOptions } from '../driver/driver-of.js';
import { type Duration, milliseconds } from '../duration.js';
import { atLeast1, checkBoolean, refuseOther, refuseUnknown } from '../option-checks.js';
import type { InvalidationSource } from '../source/source.js';
import { type EntryOptions, type Expiry, entryOptions, expiryOf } from '../writes.js';

/**
 * Options for `getOrLoad()` and `getManyOrLoad()`. An option that you omit is taken from the near
 * cache, so the defaults only apply if the cache doesn't set it either.
 */
export interface LoadOptions<T = unknown> extends EntryOptions<T> {
  /**
   * How long to remember that the loader returned `undefined` or `null`. Without this option,
   * `undefined` isn't remembered and `null` is cached for `ttl`. Defaults to none.
   */
  readonly missTtl?: Duration;
  /**
   * How long after its `ttl` a stale value may still be returned while a new one is loading.
   * Defaults to none.
   */
  readonly staleFor?: Duration;
  /**
   * With `staleFor`, how long to wait for the new value before returning the stale one. This
   * doesn't stop the loader; use `hardTimeout` for that. Defaults to no wait.
   */
  readonly timeout?: Duration;
  /**
   * How long a load may take, including time spent waiting for another process's loader. After
   * that, the loader's signal is aborted, and callers get the stale value if `staleFor` allows it,
   * or a `LOAD_TIMEOUT` error otherwise. Defaults to no limit.
   */
  readonly hardTimeout?: Duration;
  /**
   * Whether a loader call is shared by the callers in this process, or by the callers in all
   * processes that use the cluster. Defaults to `'process'`.
   */
  readonly singleFlight?: 'process' | 'cluster';
  /**
   * Returns a loaded value immediately, and stores it in a batch within 20 ms. Other processes may
   * load the same key in the meantime. Defaults to `false`.
   */
  readonly backgroundStore?: boolean;
  /**
   * A signal that cancels this call. The loader's own signal is aborted once no caller is waiting
   * for it. Defaults to none.
   */
  readonly signal?: AbortSignal;
}

/**
 * What `get` does when the cluster is unreachable and cached values may be older than
 * `maxStaleness`. `'read-through'` tries the cluster anyway, `'fail'` throws an error, and
 * `{ staleFor }` returns cached values up to that age.
 */
export type WhenDisconnected = 'read-through' | 'fail' | { readonly staleFor: Duration };

/** Options for `nearCache()`. Any load options set here become the defaults for every call. */
export interface NearCacheOptions<T> extends Omit<LoadOptions<T>, 'signal'>, KeyPrefixOptions {
  /** The prefix for every key in the cluster. Defaults to `''`. */
  readonly prefix?: string;
  /** Converts values to and from bytes. Defaults to `codecs.json`. */
  readonly codec?: Codec<T>;
  /** The maximum number of entries to keep in memory. Defaults to `100_000`. */
  readonly maxEntries?: number;
  /** The maximum total size of the entries in memory, in bytes. Defaults to 64 MiB. */
  readonly maxBytes?: number;
  /**
   * How far the values that `get` returns may lag behind the cluster. The minimum is 50 ms.
   * Defaults to `'1s'`.
   */
  readonly maxStaleness?: Duration;
  /**
   * What `get` does when the cluster is unreachable and cached values may be too stale. Defaults to
   * `'read-through'`.
   */
  readonly whenDisconnected?: WhenDisconnected;
  /**
   * The database that invalidates this cache, such as `postgres(pool)`. A cache with a source
   * requires a `prefix`, may clear it at any time, and rejects `set` and `update`. Defaults to
   * none.
   */
  readonly source?: InvalidationSource;
  /**
   * How far the cache may lag behind its `source` before reads become misses. The minimum is one
   * second. Defaults to `'5s'`.
   */
  readonly maxLag?: Duration;
  /**
   * Guarded fills have replaced this option, so `true` is an error. Defaults to `false`.
   */
  readonly leases?: boolean;
  /**
   * Lets the cache delete more after a failure, so its `prefix` must only hold data that can be
   * reloaded. A failed `delete` or `invalidateTags` is always retried. With this option, so is
   * `clear`, the key of a failed `set` or `update` is deleted, and the whole prefix is cleared if
   * more than 10,000 keys or tags are pending. Defaults to `false`.
   */
  readonly retryInvalidations?: boolean;
}

/** The parsed options for loading, with durations in milliseconds. */
export interface LoadSettings extends Expiry {
  /** The `missTtl` option, or null if it isn't set. */
  readonly missMs: number | null;
  /** The `staleFor` option, or 0 if it isn't set. */
  readonly staleMs: number;
  readonly timeoutMs: number;
  /** Null if loaders may take any time. */
  readonly hardTimeoutMs: number | null;
  /** True for `singleFlight: 'cluster'`. */
  readonly isClusterWide: boolean;
  readonly storesInBackground: boolean;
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
  /** A number is the `staleFor` of `whenDisconnected: { staleFor }`, in milliseconds. */
  readonly whenDisconnected: 'read-through' | 'fail' | number;
  /** The `retryInvalidations` option. */
  readonly mayDropValues: boolean;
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

/** The lowest allowed `maxStaleness`. Network latency alone would use up a shorter time. */
const maxStalenessMsMin = 50;
const maxLagMsMin = 1000;

export function parseCacheOptions<T>(options: NearCacheOptions<T>): CacheSettings<T> {
  refuseUnknown(options, cacheOptions, 'nearCache');
  const { prefix = '', codec = codecs.json as Codec<T>, maxStaleness = '1s' } = options;
  const { maxEntries = 100_000, maxBytes = 64 * 1024 * 1024 } = options;
  const { whenDisconnected = 'read-through', leases = false, retryInvalidations = false } = options;
  checkCodec(codec);
  if (checkBoolean(leases, 'leases')) {
    throw new TypeError(
      'leases: true is no longer supported: remove it, and make any program that deletes part of ' +
        'this prefix by pattern send TGCACHE FENCE first',
    );
  }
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
    mayDropValues: retryInvalidations,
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
    signal: signal ?? null,
  };
}
