/**
 * Reads, creates and caches the versions of tags (see tagged.ts). A value can only be written once
 * its tags have versions. To save a round trip, the write uses cached versions and checks them in
 * parallel. The keys that guard fills hold versions too, so some methods take a key instead of a
 * tag.
 *
 * Evicting a tag's version invalidates its values. So a version that a load creates is marked as
 * reloadable, like the loaded values, and loses that mark before `set` or `update` uses it.
 */

import { randomBytes } from 'node:crypto';
import { elapsedMs } from './clock.js';
import type { Reply } from './driver/driver.js';
import { TgcacheError } from './errors.js';
import type { Keyspace } from './keyspace.js';
import { tagKey, tagOf } from './library-keys.js';
import type { Versions } from './tagged.js';

interface Known {
  readonly version: string;
  /** The version's key won't expire before this `elapsedMs()` time. */
  readonly dueMs: number;
  /** True if this process has taken the reloadable mark from the version's key. */
  readonly isRetained: boolean;
}

/**
 * A near cache's failed invalidations of tags. Their retries would invalidate a value that was
 * written with the version that they delete, so that version doesn't count as current.
 */
export interface TagRetries {
  /** Counts the retries that have succeeded. */
  readonly acknowledgedTags: number;
  hasTag(tag: string): boolean;
  /** Resolves when the tag's retry has succeeded. Rejects if that takes longer than `timeoutMs`. */
  waitForTag(tag: string, timeoutMs: number): Promise<void>;
}

/** How often a write may start again because one of its tags was invalidated or evicted. */
export const tagAttemptsMax = 1000;

export function tagConflict(tags: readonly string[]): TgcacheError {
  const text = `the write's tags (${tags.join(', ')}) changed ${tagAttemptsMax} times in a row`;
  return new TgcacheError('CONFLICT', `${text}: invalidate them less often`);
}

/**
 * Maximum number of cached versions. Above it the cache is cleared, and versions in use are soon
 * cached again.
 */
const knownMax = 10_000;
/** Only a version that was created as reloadable starts with this. */
const reloadableSign = '~';
/** The TTL of a version that was created by chance. Whoever uses it extends it. */
const unusedVersionMs = 60_000;

export class TagVersions {
  /** Both maps are indexed by the key that holds the version. */
  private readonly known = new Map<string, Known>();
  private readonly creating = new Map<string, Promise<string>>();

  constructor(
    private readonly keyspace: Keyspace,
    private readonly retries: TagRetries | null = null,
  ) {}

  forget(tag: string): void {
    this.known.delete(tagKey(tag));
  }

  forgetAll(): void {
    this.known.clear();
  }

  /**
   * Returns true if a version was created under this prefix. A cache with a shorter or longer one
   * can read the same value, but looks for its tags in the wrong place.
   */
  isOwn(version: string): boolean {
    return version.endsWith(this.versionEnding);
  }

  /** All prefixes of one key differ in length, so that is enough to tell them apart. */
  private get versionEnding(): string {
    return `.${this.keyspace.prefixBytes}`;
  }

  private newVersion(): string {
    return randomBytes(9).toString('base64url') + this.versionEnding;
  }

  /**
   * Returns the tags' versions, and makes sure that they won't expire within `ttlMs` (or ever, if
   * it is null) and aren't marked as reloadable. `isSure` is true if all of them were just read
   * from the cluster.
   */
  async of(
    tags: readonly string[],
    ttlMs: number | null,
  ): Promise<{ versions: Versions; isSure: boolean }> {
    const dueMs = ttlMs === null ? Number.POSITIVE_INFINITY : elapsedMs() + ttlMs;
    let isSure = true;
    const versions = tags.map(async (tag): Promise<[string, string]> => {
      const key = tagKey(tag);
      for (let attempt = 0; attempt < tagAttemptsMax; attempt++) {
        if (this.retries?.hasTag(tag)) {
          await this.retries.waitForTag(tag, this.keyspace.timeoutMs);
          this.forget(tag);
        }
        const isRetried = this.watchRetries();
        const cached = this.known.get(key);
        const isCached = cached !== undefined && cached.dueMs >= dueMs;
        if (isCached) isSure = false;
        const version = isCached ? cached.version : await this.readOrCreate(key, ttlMs);
        const isRetained = this.isRetained(key, version) || (await this.retain(key, version));
        if (isRetained && !isRetried(tag)) return [tag, version];
        this.forget(tag);
      }
      throw tagConflict([tag]);
    });
    return { versions: new Map(await Promise.all(versions)), isSure };
  }

  /** Returns a test for whether a retry may delete a version that is read from now on. */
  private watchRetries(): (tag: string) => boolean {
    const { retries } = this;
    const before = retries?.acknowledgedTags;
    return (tag) =>
      retries !== null && (retries.hasTag(tag) || retries.acknowledgedTags !== before);
  }

  /** Takes the reloadable mark from these versions. Returns false if one turns out to be gone. */
  async retainAll(versions: Versions): Promise<boolean> {
    const results = [...versions].map(
      ([tag, version]) =>
        this.isRetained(tagKey(tag), version) || this.retain(tagKey(tag), version),
    );
    return (await Promise.all(results)).every(Boolean);
  }

  private isRetained(key: string, version: string): boolean {
    if (!version.startsWith(reloadableSign)) return true;
    const cached = this.known.get(key);
    return cached?.version === version && cached.isRetained;
  }

  /** Returns false if the key no longer has this version. */
  private async retain(key: string, version: string): Promise<boolean> {
    const { write, fullKey } = this.keyspace;
    const options = ['PX', String(unusedVersionMs), 'NX', 'GET', 'RETAIN'];
    const found = await write(['SET', fullKey(key), this.newVersion(), ...options]);
    if (String(found) !== version) {
      this.known.delete(key);
      return false;
    }
    const cached = this.known.get(key);
    const dueMs = cached?.version === version ? cached.dueMs : Number.NEGATIVE_INFINITY;
    this.store(key, { version, dueMs, isRetained: true });
    return true;
  }

  /**
   * Returns true if the cluster still has all these versions. Those that differ are removed from
   * the cache.
   */
  async areCurrent(versions: Versions): Promise<boolean> {
    const { keyspace } = this;
    const isRetried = this.watchRetries();
    const groups = await keyspace.bySlot([...versions.keys()].map(tagKey), async (full, keys) => {
      const [, ...found] = (await keyspace.read(['TGCACHE', 'GET', ...full])) as readonly Reply[];
      const tags = keys.map((key) => tagOf(key)!);
      return tags.filter((tag, at) => String(found[at]) !== versions.get(tag) || isRetried(tag));
    });
    const wrong = groups.flat();
    for (const tag of wrong) this.forget(tag);
    return wrong.length === 0;
  }

  /** Creates a missing version for a load. Concurrent loads that need it share one command. */
  create(key: string, ttlMs: number | null): Promise<string> {
    const created =
      this.creating.get(key) ??
      this.createForLoad(key, ttlMs).finally(() => this.creating.delete(key));
    this.creating.set(key, created);
    return created;
  }

  private createForLoad(key: string, ttlMs: number | null): Promise<string> {
    // If a guard were evicted, the cluster would refuse the fills of all running loads.
    const isGuard = tagOf(key) === null;
    return this.readOrCreate(key, ttlMs, [isGuard ? 'NOEVICT' : 'RELOADABLE']);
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

  /** Reads a version, and creates one with these SET options if there is none. */
  private async readOrCreate(
    key: string,
    ttlMs: number | null,
    options: readonly string[] = [],
  ): Promise<string> {
    const { keyspace } = this;
    const made = (options.includes('RELOADABLE') ? reloadableSign : '') + this.newVersion();
    const expiry = ttlMs === null ? [] : ['PX', String(2 * ttlMs)];
    const sentAtMs = elapsedMs();
    const found = await keyspace.write([
      'SET',
      keyspace.fullKey(key),
      made,
      ...expiry,
      ...options,
      'NX',
      'GET',
    ]);
    const version = found === null ? made : String(found);
    // A key created without a TTL may have received `default-ttl`, so it needs extending too.
    if (found === null && ttlMs !== null) this.remember(key, version, sentAtMs, ttlMs);
    else await this.extend(key, version, ttlMs);
    return version;
  }

  private remember(key: string, version: string, sentAtMs: number, ttlMs: number | null): void {
    const dueMs = sentAtMs + 2 * (ttlMs ?? Number.POSITIVE_INFINITY);
    this.store(key, { version, dueMs, isRetained: this.isRetained(key, version) });
  }

  private store(key: string, known: Known): void {
    if (this.known.size >= knownMax) this.known.clear();
    this.known.set(key, known);
  }
}
