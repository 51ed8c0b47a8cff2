/** Writes the values of near caches and replicas to the cluster, together with their tags. */

import type { Codec } from './codecs.js';
import type { Reply } from './driver/driver.js';
import { type Duration, milliseconds } from './duration.js';
import type { Keyspace } from './keyspace.js';
import { checkName } from './names.js';
import { refuseUnknown } from './option-checks.js';
import type { TagVersions } from './tag-versions.js';
import { loadKey, tagKey, withTags } from './tagged.js';

/** Options of one value that is written to the cluster. */
export interface EntryOptions<T = unknown> {
  /**
   * The time after which the key expires in the cluster, for example `60_000` (ms) or `'1m'`, or a
   * function that computes it from the value. By default the `ttl` of the near cache applies, also
   * where the function returns `undefined`. Without one the key has no expiry of its own.
   */
  readonly ttl?: Duration | ((value: T) => Duration | undefined);
  /**
   * The tags of the value. `invalidateTags` deletes all values that have a given tag. By default
   * the `tags` of the near cache apply, or none.
   */
  readonly tags?: readonly string[];
}

export const entryOptions = ['ttl', 'tags'] as const satisfies (keyof EntryOptions)[];
const entryOptionsSet: ReadonlySet<string> = new Set(entryOptions);

/** The TTL in ms, or null for no expiry, or a function that computes it from the value. */
export type Ttl = number | null | ((value: unknown) => number | null);

/** The TTL and the tags of values in the cluster. */
export interface Expiry {
  readonly ttl: Ttl;
  readonly tags: readonly string[];
}

export class Writes<T> {
  constructor(
    private readonly keyspace: Keyspace,
    private readonly tags: TagVersions,
    private readonly codec: Codec<T>,
  ) {}

  /** Writes a value with its tags and returns the bytes of the value. */
  async set(key: string, value: T, expiry: Expiry): Promise<Buffer> {
    const { keyspace, tags } = this;
    const bytes = this.encode(value);
    const ttlMs = ttlMsFor(expiry.ttl, value);
    for (;;) {
      const { versions, isSure } = await tags.of(expiry.tags, ttlMs);
      const stored = withTags(bytes, versions);
      const set = keyspace.write(['SET', keyspace.fullKey(key), stored, ...expiryArguments(ttlMs)]);
      // Cached versions of tags are checked in parallel with the write.
      const [, areCurrent] = await Promise.all([set, isSure || tags.areCurrent(versions)]);
      if (areCurrent) return bytes;
    }
  }

  /** Deletes keys and returns how many of them existed. */
  async delete(keys: readonly string[]): Promise<number> {
    const { keyspace } = this;
    for (const key of keys) checkName(key, 'key');
    const [count] = await Promise.all([keyspace.delete(keys), this.forgetLoads(keys)]);
    return count;
  }

  /**
   * Ends the leases for loading these keys, and the notes that there is nothing to load. A value
   * that is being loaded is older than this call.
   */
  async forgetLoads(keys: readonly string[]): Promise<void> {
    const { keyspace } = this;
    const { directory } = keyspace;
    const wasSharded = directory.isSharded;
    await Promise.all([keyspace.delete(keys.map(loadKey)), directory.known()]);
    // With shards, leases have other names.
    if (directory.isSharded !== wasSharded) await keyspace.delete(keys.map(loadKey));
  }

  /**
   * Deletes all keys that begin with this text, and ends the leases for loading them. `deleted` is
   * called with the keys of each step.
   */
  async clear(start: string, deleted: (keys: readonly string[]) => void): Promise<void> {
    const { directory } = this.keyspace;
    checkName(start, 'key');
    await directory.known();
    // Keys that move meanwhile may escape the scans of both shards.
    for (let version = -1; version !== directory.version; ) {
      version = directory.version;
      await this.deleteMatching(this.patternsFor(start), deleted);
      if (directory.isSharded) await directory.refresh();
    }
  }

  private patternsFor(start: string): readonly string[] {
    const { prefix, directory } = this.keyspace;
    const literal = (text: string) => text.replace(/[\\*?[\]]/g, '\\$&');
    const leases = literal(loadKey(start));
    // Without a start the first pattern includes the leases.
    const own = start === '' ? [] : [leases, ...(directory.isSharded ? [`\0{*}${leases}`] : [])];
    return [literal(start), ...own].map((each) => `${literal(prefix)}${each}*`);
  }

  private async deleteMatching(
    patterns: readonly string[],
    deleted: (keys: readonly string[]) => void,
  ): Promise<void> {
    const { keyspace } = this;
    for (const pattern of patterns) {
      let cursor = '0';
      do {
        const reply = await keyspace.read(['SCAN', cursor, 'MATCH', pattern, 'COUNT', scanCount]);
        const [next, keys] = reply as readonly [Reply, readonly Buffer[]];
        cursor = String(next);
        if (keys.length > 0) await keyspace.delete(keys);
        deleted(keys.map((key) => keyspace.keyOf(key)));
      } while (cursor !== '0');
    }
  }

  async invalidateTags(tags: readonly string[]): Promise<void> {
    await this.keyspace.delete(tags.map(tagKey));
  }

  encode(value: T): Buffer {
    if (value === undefined)
      throw new TypeError('undefined cannot be stored: delete the key instead');
    const bytes = this.codec.encode(value);
    return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes);
  }
}

/** The number of keys that one SCAN examines. */
const scanCount = '1000';
const noExpiry: Expiry = { ttl: null, tags: [] };

/** Parses the options of a write. `caller` is the function that got them, for errors. */
export function parseEntryOptions<T>(
  options: EntryOptions<T>,
  caller: string,
  usual: Expiry = noExpiry,
): Expiry {
  refuseUnknown(options, entryOptionsSet, caller);
  return expiryOf(options, usual);
}

/** Returns the TTL and tags of the options. `usual` applies where an option is missing. */
export function expiryOf<T>({ ttl, tags }: EntryOptions<T>, usual: Expiry): Expiry {
  if (tags !== undefined && !Array.isArray(tags)) {
    throw new TypeError(`tags must be a list: use ['${String(tags)}']`);
  }
  return { ttl: ttlOf(ttl, usual.ttl), tags: tags ?? usual.tags };
}

function ttlOf<T>(ttl: EntryOptions<T>['ttl'], usual: Ttl): Ttl {
  if (ttl === undefined) return usual;
  if (typeof ttl !== 'function') return milliseconds(ttl, 'ttl');
  return (value) => {
    const own = ttl(value as T);
    return own === undefined ? ttlMsFor(usual, value) : milliseconds(own, 'ttl');
  };
}

export function ttlMsFor(ttl: Ttl, value: unknown): number | null {
  return typeof ttl === 'function' ? ttl(value) : ttl;
}

export function expiryArguments(ttlMs: number | null): string[] {
  return ttlMs === null ? [] : ['PX', String(ttlMs)];
}
