/**
 * The options of Keyv stores. A store can't see whether it holds cached values or sessions, and
 * what is right for one is wrong for the other, so the application has to choose.
 */

import { type Codec, codecs } from '../codecs.js';
import type { NearCacheOptions } from '../near/options.js';
import { checkBoolean, refuseUnknown } from '../option-checks.js';
import { warnOfOption } from '../warnings.js';

/** The options that only matter for values in the process's memory. */
const memoryOptions = ['maxEntries', 'maxBytes', 'maxStaleness', 'whenDisconnected'] as const;
const nearOptions = [...memoryOptions, 'useClientPrefix'] as const;

/**
 * Options for `keyvStore()`. One of `guardFills`, `failFast` and `throwOnErrors` must be `true`.
 * Set the TTL and the namespace on Keyv itself.
 */
export interface KeyvStoreOptions
  extends Pick<NearCacheOptions<string>, (typeof nearOptions)[number]> {
  /** The prefix for every key in the cluster. It must not be empty. Defaults to `'keyv:'`. */
  readonly prefix?: string;
  /** Converts Keyv's serialized strings to and from bytes. Defaults to `codecs.text`. */
  readonly codec?: Codec<string>;
  /**
   * Makes this a store for values that can be loaded again. It prevents `wrap` and
   * `CacheInterceptor` from storing a value if its key was deleted while it was loading. A `set`
   * that follows a miss may then leave the key empty. Defaults to `failFast`.
   */
  readonly guardFills?: boolean;
  /**
   * Makes reads, and the `set` after a miss, fail immediately during a known outage, so that `wrap`
   * calls its loader without waiting. Keys can then appear to be missing during an election, so
   * don't use this for sessions. It is always on when `guardFills` is on. Defaults to `false`.
   */
  readonly failFast?: boolean;
  /**
   * Whether `has` and `hasMany` throw if a read fails, instead of reporting a miss. Give it the
   * same value as Keyv's option of this name. Without `guardFills` or `failFast`, it makes this a
   * store for sessions, which sends every read to the cluster. Defaults to `false`.
   */
  readonly throwOnErrors?: boolean;
  /**
   * Lets the store delete more after a failure, so don't use this for sessions. A failed `delete`
   * is always retried. With this option, so is `clear`, the key of a failed `set` is deleted, and
   * the namespace is cleared if more than 10,000 keys are pending. Defaults to `guardFills`.
   */
  readonly retryInvalidations?: boolean;
}

export interface StoreSettings {
  readonly near: NearCacheOptions<string>;
  readonly guardFills: boolean;
  readonly failFast: boolean;
  readonly throwOnErrors: boolean;
}

const knownOptions: ReadonlySet<string> = new Set([
  'prefix',
  'codec',
  'guardFills',
  'failFast',
  'throwOnErrors',
  'retryInvalidations',
  ...nearOptions,
] satisfies (keyof KeyvStoreOptions)[]);

/** No entry fits into one byte, so a cache with these options reads each key from the cluster. */
const withoutMemory = { maxBytes: 1, whenDisconnected: 'read-through' } as const;

export function parseStoreOptions(options: KeyvStoreOptions = {}): StoreSettings {
  refuseUnknown(options, knownOptions, 'keyvStore');
  for (const name of ['guardFills', 'failFast', 'throwOnErrors'] as const) {
    if (options[name] !== undefined) checkBoolean(options[name], name);
  }
  const {
    prefix = 'keyv:',
    codec = codecs.text,
    failFast = options.guardFills === true,
    guardFills = failFast,
    throwOnErrors = false,
    // In an outage, every guarded `set` becomes a deletion, so the queue of retries soon fills up.
    retryInvalidations = guardFills,
    ...others
  } = options;
  if (guardFills && !failFast) {
    throw new TypeError('keyvStore(): guardFills always fails fast, so remove failFast: false');
  }
  if (!failFast && !throwOnErrors) {
    throw new TypeError(
      'keyvStore() must know what it holds: pass { guardFills: true } for values that can be ' +
        'loaded again, or { throwOnErrors: true } for sessions, and give Keyv that option too',
    );
  }
  if (prefix === '') {
    throw new TypeError(
      'keyvStore(): prefix must not be empty, because clear() would delete unrelated keys',
    );
  }
  const isForSessions = !failFast;
  for (const name of isForSessions ? memoryOptions : []) {
    if (options[name] === undefined) continue;
    warnOfOption(`keyvStore() ignores ${name}: a store for sessions always reads from the cluster`);
  }
  const near = {
    ...others,
    prefix,
    codec,
    retryInvalidations,
    ...(isForSessions && withoutMemory),
  };
  return { near, guardFills, failFast, throwOnErrors };
}
