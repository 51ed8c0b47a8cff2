/**
 * Reads, creates and caches the versions of tags (see tagged.ts). A value can only be written once
 * its tags have versions. To save a round trip, the write uses cached versions and checks them in
 * parallel. The keys that guard fills hold versions too, so some methods take a key instead of a
 * tag.
 */

import { randomBytes } from 'node:crypto';
import { elapsedMs } from './clock.js';
import type { Reply } from './driver/driver.js';
import type { Keyspace } from './keyspace.js';
import { tagKey, tagOf } from './library-keys.js';
import type { Versions } from './tagged.js';

interface Known {
  readonly version: string;
  /** The version's key won't expire before this `elapsedMs()` time. */
  readonly dueMs: number;
}

/**
 * Maximum number of cached versions. Above it the cache is cleared, and versions in use are soon
 * cached again.
 */
const knownMax = 10_000;

export class TagVersions {
  /** Both maps are indexed by the key that holds the version. */
  private readonly known = new Map<string, Known>();
  private readonly creating = new Map<string, Promise<string>>();

  constructor(private readonly keyspace: Keyspace) {}

  forget(tag: string): void {
    this.known.delete(tagKey(tag));
  }

  forgetAll(): void {
    this.known.clear();
  }

  /**
   * Returns the tags' versions, and makes sure that they won't expire within `ttlMs` (or ever, if
   * it is null). `isSure` is true if all of them were just read from the cluster.
   */
  async of(
    tags: readonly string[],
    ttlMs: number | null,
  ): Promise<{ versions: Versions; isSure: boolean }> {
    const dueMs = ttlMs === null ? Number.POSITIVE_INFINITY : elapsedMs() + ttlMs;
    let isSure = true;
    const versions = tags.map(async (tag): Promise<[string, string]> => {
      const cached = this.known.get(tagKey(tag));
      if (cached === undefined || cached.dueMs < dueMs) {
        return [tag, await this.readOrCreate(tagKey(tag), ttlMs)];
      }
      isSure = false;
      return [tag, cached.version];
    });
    return { versions: new Map(await Promise.all(versions)), isSure };
  }

  /**
   * Returns true if the cluster still has all these versions. Those that differ are removed from
   * the cache.
   */
  async areCurrent(versions: Versions): Promise<boolean> {
    const { keyspace } = this;
    const groups = await keyspace.bySlot([...versions.keys()].map(tagKey), async (full, keys) => {
      const [, ...found] = (await keyspace.read(['TGCACHE', 'GET', ...full])) as readonly Reply[];
      const tags = keys.map((key) => tagOf(key)!);
      return tags.filter((tag, at) => String(found[at]) !== versions.get(tag));
    });
    const wrong = groups.flat();
    for (const tag of wrong) this.forget(tag);
    return wrong.length === 0;
  }

  /** Creates a missing version. Concurrent loads that need it share one command. */
  create(key: string, ttlMs: number | null): Promise<string> {
    const created =
      this.creating.get(key) ??
      this.readOrCreate(key, ttlMs).finally(() => this.creating.delete(key));
    this.creating.set(key, created);
    return created;
  }

  /** Makes the versions of these tags exist for at least `ttlMs`, unless they are invalidated. */
  async extendAll(versions: Versions, ttlMs: number | null): Promise<void> {
    await Promise.all(
      [...versions].map(([tag, version]) => this.extend(tagKey(tag), version, ttlMs)),
    );
  }

  /** Like extendAll(), for one version. It sets twice the TTL, so most calls send nothing. */
  async extend(key: string, version: string, ttlMs: number | null): Promise<void> {
    const cached = this.known.get(key);
    const neededMs = elapsedMs() + (ttlMs ?? Number.POSITIVE_INFINITY);
    if (cached?.version === version && cached.dueMs >= neededMs) return;
    const fullKey = this.keyspace.fullKey(key);
    this.remember(key, version, elapsedMs(), ttlMs);
    try {
      await this.keyspace.write(
        ttlMs === null ? ['PERSIST', fullKey] : ['PEXPIRE', fullKey, String(2 * ttlMs), 'GT'],
      );
    } catch (error) {
      this.known.delete(key);
      throw error;
    }
  }

  /** Reads a version, and creates one if there is none. */
  private async readOrCreate(key: string, ttlMs: number | null): Promise<string> {
    const { keyspace } = this;
    const made = randomBytes(9).toString('base64url');
    const expiry = ttlMs === null ? [] : ['PX', String(2 * ttlMs)];
    // If a guard were evicted, the cluster would refuse the fills of all running loads.
    const protection = tagOf(key) === null ? ['NOEVICT'] : [];
    const sentAtMs = elapsedMs();
    const found = await keyspace
      .write(['SET', keyspace.fullKey(key), made, ...expiry, ...protection, 'NX', 'GET'])
      .catch((error: unknown) => {
        if (protection.length > 0) keyspace.fills.failed(error);
        throw error;
      });
    const version = found === null ? made : String(found);
    // A key created without a TTL may have received `default-ttl`, so it needs extending too.
    if (found === null && ttlMs !== null) this.remember(key, version, sentAtMs, ttlMs);
    else await this.extend(key, version, ttlMs);
    return version;
  }

  private remember(key: string, version: string, sentAtMs: number, ttlMs: number | null): void {
    if (this.known.size >= knownMax) this.known.clear();
    this.known.set(key, { version, dueMs: sentAtMs + 2 * (ttlMs ?? Number.POSITIVE_INFINITY) });
  }
}
