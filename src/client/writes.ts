/** Writes the values of near caches and replicas to the cluster, together with their tags. */

import type { Codec } from './codecs.js';
import { isPermissionDenied } from './connect/outcome.js';
import type { Reply } from './driver/driver.js';
import { type Duration, milliseconds, millisecondsLeft } from './duration.js';
import { TgcacheError } from './errors.js';
import type { Keyspace } from './keyspace.js';
import { isLibraryKey, loadKey, sourceKeys, tagKey } from './library-keys.js';
import { checkName } from './names.js';
import { refuseUnknown } from './option-checks.js';
import { prepared } from './prepared-write.js';
import { type TagVersions, tagAttemptsMax, tagConflict } from './tag-versions.js';
import { noTags, type Versions, withTags } from './tagged.js';
import { warnOfTagsWithoutTtl } from './warnings.js';
import { type Turn, WriteOrder } from './write-order.js';

/**
 * Options for writing a value to the cluster. In a near cache, an option that you omit is taken
 * from the cache, so the defaults only apply if the cache doesn't set it either.
 */
export interface EntryOptions<T = unknown> {
  /**
   * How long the key lives in the cluster, such as `60_000` or `'1m'`, or a function that computes
   * this from the value. If the function returns `undefined`, the near cache's `ttl` applies. If it
   * returns 0 or less, the value isn't stored and any existing value is deleted. Defaults to none.
   */
  readonly ttl?: Duration | ((value: T) => Duration | undefined);
  /**
   * Shortens each TTL by a random fraction up to this value, so that values stored together don't
   * expire together. It must be at least 0 and less than 1. Defaults to `0`.
   */
  readonly jitter?: number;
  /** Tags to attach to the value, so that `invalidateTags` can invalidate it. Defaults to `[]`. */
  readonly tags?: readonly string[];
}

export const entryOptions = ['ttl', 'jitter', 'tags'] as const satisfies (keyof EntryOptions)[];
const entryOptionsSet: ReadonlySet<string> = new Set(entryOptions);

/** The TTL in ms, or null for no expiry, or a function that computes it from the value. */
export type Ttl = number | null | ((value: unknown) => number | null);

/** The TTL and the tags of values in the cluster. */
export interface Expiry {
  readonly ttl: Ttl;
  readonly jitter: number;
  readonly tags: readonly string[];
}

export class Writes<T> {
  /** Decides which values `clear` may delete, because several Keyv stores can share a prefix. */
  mayClear: (key: string) => boolean = () => true;
  readonly order: WriteOrder;

  constructor(
    private readonly keyspace: Keyspace,
    private readonly tags: TagVersions,
    private readonly codec: Codec<T>,
  ) {
    this.order = new WriteOrder(keyspace.timeoutMs);
  }

  /** Writes the result of encode() with its tags. With a TTL of 0 it deletes the key instead. */
  set(key: string, bytes: Buffer, ttlMs: number | null, tags: readonly string[]): Promise<unknown> {
    if (ttlMs === 0) return this.delete([key]);
    const { keyspace } = this;
    const fullKey = keyspace.fullKey(key);
    const send = (versions: Versions) =>
      prepared(
        this.forgetMiss(key),
        keyspace.write(['SET', fullKey, withTags(bytes, versions), ...expiryArguments(ttlMs)]),
      );
    const written = { keys: [key], tags, overwrites: true };
    if (tags.length > 0 && ttlMs === null) warnOfTagsWithoutTtl();
    if (tags.length > 0) return this.order.run(written, this.taggedWrite(tags, ttlMs, send));
    return this.order.run(written, async ({ pass }) => {
      const sent = send(noTags);
      pass();
      await sent;
    });
  }

  /** Returns a write that is repeated if its tag versions turn out to be outdated. */
  private taggedWrite(
    tags: readonly string[],
    ttlMs: number | null,
    send: (versions: Versions) => Promise<unknown>,
  ): (turn: Turn) => Promise<unknown> {
    // A key's writes take turns. Fetch the tags' versions before this write's turn, so that the
    // writes that are queued for a key share a round trip, unless a running invalidation is about
    // to delete them.
    const early = this.order.isInvalidating(tags) ? null : this.tags.of(tags, ttlMs);
    // Avoid an unhandled rejection. If the write never gets its turn, it fails with its own error.
    early?.catch(() => {});
    return async (turn) => {
      let { versions, isSure } = await (early ?? this.tags.of(tags, ttlMs));
      // The tags' versions may have changed while this write was waiting for earlier ones.
      if (early !== null && turn.hasWaited) isSure = false;
      for (let attempt = 1; ; attempt++) {
        // Cached versions are checked in parallel with the write.
        const sent = Promise.all([send(versions), isSure || this.tags.areCurrent(versions)]);
        turn.offer();
        if ((await sent)[1]) return;
        if (turn.overwrittenBy === null) ({ versions, isSure } = await this.tags.of(tags, ttlMs));
        if (turn.overwrittenBy !== null) break;
        if (attempt === tagAttemptsMax) throw tagConflict(tags);
      }
      turn.pass();
      await turn.overwrittenBy;
    };
  }

  /** Deletes keys and returns how many of them existed. */
  delete(keys: readonly string[]): Promise<number> {
    for (const key of keys) checkName(key, 'key');
    return this.order.run({ keys, tags: [], overwrites: true }, async ({ pass }) => {
      // Delete the leases first, or a load that relies on one could store its result in between.
      const sent = prepared(this.forgetLoads(keys), this.keyspace.delete(keys));
      // Later writes wait until a multi-key deletion is answered. If the cluster turns out to have
      // shards, it is resent as one DEL per slot, which could otherwise delete their values.
      if (keys.length === 1) pass();
      return sent;
    });
  }

  /**
   * Call it whenever a value is written, to delete any note that says that the key has no value.
   */
  async forgetMiss(key: string): Promise<void> {
    try {
      await this.forgetLoads([key]);
    } catch (error) {
      // Users that only write values need no permission for the keys of the library.
      if (!isPermissionDenied(error)) throw error;
    }
  }

  /**
   * Deletes these keys' load leases and their notes that there is no value. Other processes then
   * stop waiting for outdated loads, and those loads can no longer turn their leases into notes.
   */
  async forgetLoads(keys: readonly string[]): Promise<void> {
    const { keyspace } = this;
    const { directory } = keyspace;
    const wasSharded = directory.isSharded;
    await Promise.all([keyspace.delete(keys.map(loadKey)), directory.known()]);
    // If we have only just learned that there are shards, we used the wrong names, because a
    // lease's name then includes a hash tag.
    if (directory.isSharded !== wasSharded) await keyspace.delete(keys.map(loadKey));
  }

  /**
   * Deletes all keys that begin with `start`, and stops the loads of such keys. `deleted` is called
   * with each batch of deleted keys.
   */
  async clear(start: string, deleted: (keys: readonly string[]) => void): Promise<void> {
    await this.order.runAfterKeys(start, () => this.clearShards(start, deleted));
  }

  private async clearShards(
    start: string,
    deleted: (keys: readonly string[]) => void,
  ): Promise<void> {
    const { directory } = this.keyspace;
    await directory.known();
    // A key that migrates during the scans may be missed on both shards, so repeat them whenever
    // the shard list has changed.
    for (let version = -1; version !== directory.version; ) {
      version = directory.version;
      await this.fence(start);
      await this.deleteMatching(this.patternsFor(start), deleted);
      if (directory.isSharded) await directory.refresh();
    }
  }

  /** Makes all shards refuse fills from loads that began earlier. */
  private async fence(start: string): Promise<void> {
    const { prefix, directory, write } = this.keyspace;
    // Fence these keys' miss notes too. With shards, their names may start with a NUL and a hash
    // tag.
    const notes = start === '' ? [] : [loadKey(start), ...(directory.isSharded ? ['\0{'] : [])];
    try {
      await Promise.all(
        [start, ...notes].map((each) => write(['TGCACHE', 'FENCE', prefix + each])),
      );
    } catch (error) {
      if (!isPermissionDenied(error)) throw error;
      const text =
        "clear() can't stop the loads that are running: give the user +tgcache|fence " +
        `and write access to all keys under '${prefix}'`;
      throw new TgcacheError('UNSUPPORTED', text, error);
    }
  }

  /**
   * Returns the SCAN patterns for a `clear`. Leases come first, so that a load that depends on one
   * can't store its result after the scan for values has passed it.
   */
  private patternsFor(start: string): readonly string[] {
    const { prefix, directory } = this.keyspace;
    const literal = (text: string) => text.replace(/[\\*?[\]]/g, '\\$&');
    const leases = literal(loadKey(start));
    const libraryStarts = [leases, ...(directory.isSharded ? [`\0{*}${leases}`] : [])];
    const starts = start === '' ? ['\0', ''] : [...libraryStarts, literal(start)];
    return starts.map((each) => `${literal(prefix)}${each}*`);
  }

  private async deleteMatching(
    patterns: readonly string[],
    deleted: (keys: readonly string[]) => void,
  ): Promise<void> {
    const { keyspace } = this;
    const isOwn = (key: string) => isLibraryKey(key) || this.mayClear(key);
    for (const pattern of patterns) {
      let cursor = '0';
      do {
        const reply = await keyspace.read(['SCAN', cursor, 'MATCH', pattern, 'COUNT', scanCount]);
        const [next, found] = reply as readonly [Reply, readonly Buffer[]];
        const keys = found.filter((key) => !key.includes(sourceKeys) && isOwn(keyspace.keyOf(key)));
        cursor = String(next);
        if (keys.length > 0) await keyspace.delete(keys);
        deleted(keys.map((key) => keyspace.keyOf(key)));
      } while (cursor !== '0');
    }
  }

  async invalidateTags(tags: readonly string[]): Promise<void> {
    const keys = tags.map(tagKey);
    await this.order.runAfterTags(tags, async () => {
      try {
        await this.keyspace.delete(keys);
      } finally {
        for (const tag of tags) this.tags.forget(tag);
      }
    });
  }

  encode(value: T): Buffer {
    if (value === undefined)
      throw new TypeError('undefined cannot be stored: delete the key instead');
    // The bytes are copied, because the caller or the codec may use them again.
    return Buffer.from(this.codec.encode(value));
  }
}

/** The number of keys that one SCAN examines. */
const scanCount = '1000';
const noExpiry: Expiry = { ttl: null, jitter: 0, tags: [] };

/** Parses the options of a write. `caller` is the function that got them, for errors. */
export function parseEntryOptions<T>(
  options: EntryOptions<T>,
  caller: string,
  defaults: Expiry = noExpiry,
): Expiry {
  refuseUnknown(options, entryOptionsSet, caller);
  return expiryOf(options, defaults);
}

/** Returns the TTL and tags of the options. `defaults` applies where an option is missing. */
export function expiryOf<T>(options: EntryOptions<T>, defaults: Expiry): Expiry {
  const { ttl, jitter = defaults.jitter, tags } = options;
  if (typeof jitter !== 'number' || !(jitter >= 0 && jitter < 1)) {
    throw new RangeError(
      `jitter must be a share from 0 to below 1, such as 0.1: ${String(jitter)}`,
    );
  }
  if (tags !== undefined && !Array.isArray(tags)) {
    throw new TypeError(`tags must be a list: use ['${String(tags)}']`);
  }
  for (const tag of tags ?? []) checkName(tag, 'tag');
  // The tags are copied, because a fill or refresh may use them after its call has returned.
  return { ttl: ttlOf(ttl, defaults.ttl), jitter, tags: tags?.slice() ?? defaults.tags };
}

function ttlOf<T>(ttl: EntryOptions<T>['ttl'], defaults: Ttl): Ttl {
  if (ttl === undefined) return defaults;
  if (typeof ttl !== 'function') return milliseconds(ttl, 'ttl');
  return (value) => {
    const computed = ttl(value as T);
    return computed === undefined ? ttlMsFor(defaults, value) : millisecondsLeft(computed, 'ttl');
  };
}

function ttlMsFor(ttl: Ttl, value: unknown): number | null {
  return typeof ttl === 'function' ? ttl(value) : ttl;
}

/**
 * Returns the TTL in the cluster of a value that may be returned for `staleMs` after its `ttl`. It
 * is 0 if the value must not be stored.
 */
export function storedMsFor(
  { ttl, jitter }: Pick<Expiry, 'ttl' | 'jitter'>,
  value: unknown,
  staleMs = 0,
): number | null {
  const ttlMs = ttlMsFor(ttl, value);
  return ttlMs === null || ttlMs === 0 ? ttlMs : withJitter(ttlMs, jitter) + staleMs;
}

export function withJitter(ttlMs: number, jitter: number): number {
  return jitter === 0 ? ttlMs : Math.ceil(ttlMs * (1 - jitter * Math.random()));
}

export function expiryArguments(ttlMs: number | null): string[] {
  return ttlMs === null ? [] : ['PX', String(ttlMs)];
}
