/**
 * One read of a key for a load, and the commands that depend on it. The result of the loader is
 * stored only if the key is unchanged since that read, and its guard still has the same value. The
 * guard is the lease of the load, or else one key for all loads under the prefix (tagged.ts).
 */

import { elapsedMs } from '../clock.js';
import { isRefused } from '../connect/outcome.js';
import { type Argument, codeOf, type Reply } from '../driver/driver.js';
import { TgcacheError } from '../errors.js';
import { loadKey, missKey, noValueMarker, tagKey } from '../library-keys.js';
import { parseReadPosition } from '../log-position.js';
import { slotOf } from '../shards/hash-slots.js';
import { type Versions, withTags } from '../tagged.js';
import { expiryArguments, withJitter } from '../writes.js';
import type { Lease } from './lease.js';
import type { NearStore, ReadValue } from './near-store.js';
import type { LoadSettings } from './options.js';
import type { Watch } from './watches.js';

/** While a load runs, the versions that it needs have at least this TTL in ms. */
const versionMsMin = 30_000;

export class Fill<T> {
  /** The position of the read, or of the last one that has confirmed it. */
  private position: string;
  /** The same for the note that there is nothing to load. Null if its key has changed. */
  private notePosition: string | null;
  readonly needsLease: boolean;
  /** The keys of the versions that the fill names. */
  private readonly versionKeys: readonly string[];
  /** The value that was read may have other tags than this load. Each of them outdates the read. */
  private readonly tagKeys: readonly string[];

  private constructor(
    private readonly store: NearStore<T>,
    private readonly key: string,
    private readonly settings: LoadSettings,
    private readonly watch: Watch,
    readonly found: ReadValue<T>,
    /** False if the level of the cluster or the permissions allow only leases. */
    private readonly isGuarded: boolean,
    /** Null if the user may not read the keys of the library, so that nothing can be stored. */
    readonly guardKey: string | null,
  ) {
    this.position = found.answer.positionTextOf(key);
    this.notePosition = this.position;
    this.needsLease = guardKey === loadKey(key);
    const ofTags = settings.tags.map(tagKey);
    this.versionKeys = guardKey === null || this.needsLease ? ofTags : [guardKey, ...ofTags];
    this.tagKeys =
      found.versions.size === 0
        ? ofTags
        : Array.from(new Set([...settings.tags, ...found.versions.keys()]), tagKey);
  }

  static async read<T>(
    store: NearStore<T>,
    key: string,
    settings: LoadSettings,
    watch: Watch,
  ): Promise<Fill<T>> {
    const { keyspace } = store;
    if (!keyspace.directory.wasAnswered) await keyspace.directory.known();
    const common = keyspace.guardKeyOf(key);
    const isGuarded = await keyspace.fills.isAvailableFor(keyspace.fullKey(common));
    const guardKey =
      isGuarded && !settings.isClusterWide && !settings.keepsLeases ? common : loadKey(key);
    const [tags, withExpiry] = [settings.tags, settings.staleMs > 0];
    try {
      const all = { tags, withExpiry, withMiss: settings.missMs !== null, libraryKeys: [guardKey] };
      const found = await store.readWatched(key, all, watch);
      return new Fill(store, key, settings, watch, found, isGuarded, guardKey);
    } catch (error) {
      if (!isRefused(error)) throw error;
      const found = await store.readWatched(key, { tags, withExpiry }, watch);
      if (found.value === undefined) store.onError(error as Error);
      return new Fill(store, key, settings, watch, found, false, null);
    }
  }

  /** The value of the guard, or null if it was absent. */
  get guard(): string | null {
    return this.textOf(this.guardKey!);
  }

  /** True if the feed has reported a change that outdates the read. */
  get hasChanged(): boolean {
    const hasChanged = (key: string) => this.hasKeyChanged(key);
    return (
      hasChanged(this.key) || this.versionKeys.some(hasChanged) || this.tagKeys.some(hasChanged)
    );
  }

  hasKeyChanged(key: string): boolean {
    return this.watch.hasChanged(key, this.found.answer.positionOf(key));
  }

  /** True if a version must be created. It must exist before the loader is called. */
  get lacksVersions(): boolean {
    return this.versionKeys.some((key) => this.textOf(key) === null);
  }

  createVersions(): Promise<unknown> {
    const absent = this.versionKeys.filter((key) => this.textOf(key) === null);
    return Promise.all(absent.map((key) => this.store.tags.create(key, this.versionMs)));
  }

  /** Keeps the versions from expiring during the load. It rarely sends a command. */
  extendVersions(): Promise<unknown> {
    const { tags } = this.store;
    return Promise.all(
      this.versionKeys.map((key) => tags.extend(key, this.textOf(key)!, this.versionMs)),
    );
  }

  /**
   * Returns true if nothing has invalidated the read so far. It also renews the positions, because
   * the cluster refuses old ones.
   */
  async confirm(): Promise<boolean> {
    const { key, isGuarded, notePosition } = this;
    const compared = [this.guardKey!, ...this.tagKeys, ...(isGuarded ? [] : [key])];
    const mayNote = this.settings.missMs !== null && !this.needsLease && notePosition !== null;
    const [answer, position, ofNote] = await Promise.all([
      this.store.reads.read(compared),
      isGuarded ? this.renew(key, this.position) : this.position,
      mayNote ? this.renew(loadKey(key), notePosition) : notePosition,
    ]);
    if (position === null) return false;
    this.position = position;
    this.notePosition = ofNote;
    return compared.every((each) => areEqual(answer.value(each), this.found.answer.value(each)));
  }

  /** Stores a value, and caches it if the cluster has certainly accepted it. */
  async storeValue(
    value: T,
    bytes: Buffer,
    ttlMs: number | null,
    lease: Lease | null,
  ): Promise<void> {
    const { store, key, versions, found } = this;
    const raw = withTags(bytes, versions);
    const dueMs = elapsedMs() + (ttlMs ?? Number.POSITIVE_INFINITY);
    store.forget(key);
    const stored = this.isGuarded
      ? this.set(key, raw, ttlMs, [...this.condition(this.position), 'WITHPOSITION'])
      : lease!.store(this.guard!, raw, ttlMs, found.raw);
    const [reply] = await Promise.all([
      stored.catch((error) => this.explain(error)),
      store.tags.extendAll(versions, ttlMs),
      // The feeds delay a fill, so the end of the lease must come with it to wake the waiters.
      this.isGuarded ? lease?.release() : null,
    ]);
    if (reply === null) return;
    const { answer } = found;
    if (this.isGuarded) {
      const { shard } = answer.positionOf(key);
      const { index, nth } = parseReadPosition(String(reply)).position;
      const position = { index, nth, shard };
      store.filled(
        key,
        { value, raw, versions, dueMs, isMissing: false, answer, position },
        this.watch,
      );
    } else {
      // A script does not know its position.
      store
        .read(key, { tags: this.settings.tags, withExpiry: this.settings.staleMs > 0 })
        .catch(store.onError);
    }
  }

  /** Deletes the value that was read, and with `missTtl` notes that there is nothing to load. */
  async storeNothing(): Promise<void> {
    const { store, key, versions, notePosition } = this;
    const { raw } = this.found;
    const missMs =
      this.settings.missMs === null ? null : withJitter(this.settings.missMs, this.settings.jitter);
    const writes: Promise<unknown>[] = [];
    if (raw !== null) {
      const condition = this.isGuarded ? ['IFUNCHANGED', this.position] : ['IFEQ', raw];
      writes.push(store.keyspace.write(['DELEX', store.keyspace.fullKey(key), ...condition]));
    }
    if (missMs !== null && notePosition !== null) {
      const condition = this.needsLease ? ['IFEQ', this.guard!] : this.condition(notePosition);
      const tags = withTags(Buffer.from(noValueMarker), versions);
      writes.push(
        store.tags.extendAll(versions, missMs),
        // As a guarded fill it wakes no other process.
        this.set(missKey(key), tags, missMs, this.needsLease ? [] : condition),
        this.set(loadKey(key), noValueMarker, missMs, condition),
      );
    }
    await Promise.all(writes);
    if (raw !== null) store.forget(key);
  }

  private get versions(): Versions {
    return new Map(this.settings.tags.map((tag) => [tag, this.textOf(tagKey(tag))!]));
  }

  /** A TTL that depends on the value, or has no end, is given to the tags when it is stored. */
  private get versionMs(): number {
    const { ttl, staleMs } = this.settings;
    return Math.max(versionMsMin, typeof ttl === 'number' ? ttl + staleMs : 0);
  }

  private textOf(key: string): string | null {
    return this.found.answer.value(key)?.toString() ?? null;
  }

  /**
   * A tag in another shard cannot be a guard. The value then names an old version, and is invalid.
   */
  private condition(position: string): readonly string[] {
    const { fullKey, directory } = this.store.keyspace;
    const ownerOf = (key: string) => directory.ownerOf(slotOf(fullKey(key)));
    const words = ['IFUNCHANGED', position, 'GUARD', fullKey(this.guardKey!), this.guard!];
    for (const key of this.tagKeys) {
      if (directory.isSharded && ownerOf(key) !== ownerOf(this.key)) continue;
      words.push('GUARD', fullKey(key), this.textOf(key)!);
    }
    return words;
  }

  private set(
    key: string,
    value: Argument,
    ttlMs: number | null,
    options: readonly string[],
  ): Promise<Reply> {
    const { keyspace } = this.store;
    return keyspace.write([
      'SET',
      keyspace.fullKey(key),
      value,
      ...expiryArguments(ttlMs),
      ...options,
    ]);
  }

  private async renew(key: string, position: string): Promise<string | null> {
    const { keyspace } = this.store;
    const reply = await keyspace
      .read(['TGCACHE', 'UNCHANGED', keyspace.fullKey(key), position])
      .catch((error) => this.explain(error));
    return reply === null ? null : String(reply);
  }

  private explain(error: unknown): never {
    const { keyspace } = this.store;
    keyspace.fills.failed(error);
    if (codeOf(error) !== 'WRONGTYPE') throw error;
    const name = keyspace.fullKey(this.key);
    const text = `${name} is not a string, so the loaded value cannot be stored there`;
    throw new TgcacheError('UNREADABLE', text, error);
  }
}

function areEqual(one: Buffer | null, other: Buffer | null): boolean {
  return one === null || other === null ? one === other : one.equals(other);
}
