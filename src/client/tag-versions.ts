/**
 * Manages the versions of tags in the cluster (see tagged.ts). The tags of a value need versions
 * before it is written. Cached versions are used at once and checked in parallel with the write.
 */

import { randomBytes } from 'node:crypto';
import { elapsedMs } from './clock.js';
import type { Reply } from './driver/driver.js';
import type { Keyspace } from './keyspace.js';
import { tagKey, tagOf, type Versions } from './tagged.js';

interface Known {
  readonly version: string;
  /**
   * The time, on the clock of `elapsedMs()`, until which the key of the tag exists at least.
   */
  readonly dueMs: number;
}

/**
 * Maximum number of cached versions. Above it the cache is cleared, and versions in use are soon
 * cached again.
 */
const knownMax = 10_000;

export class TagVersions {
  private readonly known = new Map<string, Known>();

  constructor(private readonly keyspace: Keyspace) {}

  forget(tag: string): void {
    this.known.delete(tag);
  }

  forgetAll(): void {
    this.known.clear();
  }

  /**
   * Returns versions that exist for at least `ttlMs` (null for no expiry). `isSure` is true if all
   * of them were just read from the cluster.
   */
  async of(
    tags: readonly string[],
    ttlMs: number | null,
  ): Promise<{ versions: Versions; isSure: boolean }> {
    const dueMs = ttlMs === null ? Number.POSITIVE_INFINITY : elapsedMs() + ttlMs;
    const missing = tags.filter((tag) => !((this.known.get(tag)?.dueMs ?? 0) >= dueMs));
    const fetched = new Map(
      await Promise.all(
        missing.map(async (tag) => [tag, await this.readOrCreate(tag, ttlMs)] as [string, string]),
      ),
    );
    const versions = new Map(
      tags.map((tag) => [tag, fetched.get(tag) ?? this.known.get(tag)?.version ?? '']),
    );
    return { versions, isSure: missing.length === tags.length };
  }

  /** Checks cached versions against the cluster. Those that differ are removed from the cache. */
  async areCurrent(versions: Versions): Promise<boolean> {
    const { keyspace } = this;
    const groups = await keyspace.bySlot([...versions.keys()].map(tagKey), async (full, keys) => {
      const [, ...found] = (await keyspace.read(['TGCACHE', 'GET', ...full])) as readonly Reply[];
      const tags = keys.map((key) => tagOf(key)!);
      return tags.filter((tag, at) => String(found[at]) !== versions.get(tag));
    });
    const wrong = groups.flat();
    for (const tag of wrong) this.known.delete(tag);
    return wrong.length === 0;
  }

  /**
   * Reads the version of a tag, and creates one if there is none. Its key outlives the value, so
   * that the next value with the tag can use the cached version.
   */
  private async readOrCreate(tag: string, ttlMs: number | null): Promise<string> {
    const key = this.keyspace.fullKey(tagKey(tag));
    const made = randomBytes(9).toString('base64url');
    const keyTtlMs = ttlMs === null ? Number.POSITIVE_INFINITY : 2 * ttlMs;
    const expiry = ttlMs === null ? [] : ['PX', String(keyTtlMs)];
    const dueMs = elapsedMs() + keyTtlMs;
    const [found] = await Promise.all([
      this.keyspace.write(['SET', key, made, ...expiry, 'NX', 'GET']),
      this.keyspace.write(
        ttlMs === null ? ['PERSIST', key] : ['PEXPIRE', key, String(keyTtlMs), 'GT'],
      ),
    ]);
    const version = found === null ? made : String(found);
    if (this.known.size >= knownMax) this.known.clear();
    this.known.set(tag, { version, dueMs });
    return version;
  }
}
