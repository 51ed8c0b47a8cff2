/**
 * Stores the values of a near cache and decides whether they are still valid. A value was read at a
 * log position, and the feed reports changes with their log positions. So a value is valid while no
 * change after its position was reported and the feed proves that it would have been. The order in
 * which the two arrive does not matter.
 */

import { elapsedMs } from '../clock.js';
import type { Codec } from '../codecs.js';
import { CommandSender } from '../command-sender.js';
import type { Driver } from '../driver/driver.js';
import { KnownNodes } from '../driver/known-nodes.js';
import { ErrorReporter } from '../error-reporter.js';
import { TgcacheError } from '../errors.js';
import type { FeedEntry } from '../feed-entries.js';
import { frozen } from '../frozen.js';
import { Keyspace } from '../keyspace.js';
import { isAfter, type LogPosition, logStart } from '../log-position.js';
import { type FeedsUser, ShardFeeds, type ShardId } from '../shards/shard-feeds.js';
import { TagVersions } from '../tag-versions.js';
import { isOwnKey, noTags, parseStored, tagKey, tagOf, type Versions } from '../tagged.js';
import { Entries } from './entries.js';
import { Entry } from './entry.js';
import { OwnWrites } from './own-writes.js';
import { type Answer, Reads } from './reads.js';
import { TagIndex } from './tag-index.js';

/** The answer of the cluster for a key. */
export interface ReadValue<T> {
  /** The decoded value, or `undefined` if the key does not exist. */
  readonly value: T | undefined;
  /** The stored bytes including the tags, or null if the key does not exist. */
  readonly raw: Buffer | null;
  readonly versions: Versions;
  readonly dueMs: number;
}

export interface NearStoreParts<T> {
  readonly driver: Driver;
  readonly prefix: string;
  readonly codec: Codec<T>;
  readonly entriesMax: number;
  readonly bytesMax: number;
  readonly promiseMs: number;
  readonly listener: NearStoreListener;
}

export interface NearStoreListener {
  readonly counts: { readonly hits: number; readonly misses: number };
  /**
   * Called for each change that the cluster reports. `wasHeld` is true if the change removed an
   * entry.
   */
  changed(key: string, wasHeld: boolean): void;
  evicted(key: string): void;
  trouble(error: Error): void;
}

/**
 * Maximum size in bytes up to which a value is cached when this process writes it. Larger ones are
 * decoded only when they are read.
 */
const ownBytesMax = 64 * 1024;
/** Approximate memory in bytes that an entry takes in addition to its key and value. */
const entryBytes = 200;
/**
 * The times of the feed as shares of `maxStaleness`. Each answer of an idle feed proves the state
 * as of its request, so the cached values reach an age of twice `idle`. After `idle` and `silence`
 * a connection is closed, which leaves time to ask another node. Changes in quick succession are
 * fetched together after `rest`.
 */
const shares = { idle: 0.2, silence: 0.3, rest: 0.01 };
/**
 * Maximum time on which these shares are based. With a long `maxStaleness` a hanging connection is
 * still detected early.
 */
const feedPaceMsMax = 10_000;

/** How often the feed is checked within `maxStaleness`. */
export const checksPerPromise = 4;

/** The codec cannot read the value of a key. */
export class UnreadableError extends TgcacheError {
  constructor(
    message: string,
    cause: unknown,
    /** The stored bytes, with the tags. */
    readonly raw: Buffer,
  ) {
    super('UNREADABLE', message, cause);
  }
}

export class NearStore<T> implements FeedsUser {
  readonly keyspace: Keyspace;
  readonly tags: TagVersions;
  private readonly sender: CommandSender;
  private readonly tagged = new TagIndex();
  private readonly own = new OwnWrites();
  private readonly entries: Entries;
  private readonly reads: Reads;
  private readonly feeds: ShardFeeds;
  private readonly promiseMs: number;
  /** The number of consecutive checks in which the feed has proven nothing new. */
  private silentChecks = 0;
  private checkedProofMs = Number.NEGATIVE_INFINITY;
  private readonly errors: ErrorReporter;
  /**
   * The clock, looked up once. Access to the global `performance` calls a getter, which takes half
   * as long as reading the clock.
   */
  private readonly clock = performance;
  /**
   * The log position where each feed began, from its first mark on. Earlier changes may not have
   * been reported.
   */
  private readonly feedStarts = new Map<ShardId, LogPosition>();

  constructor(private readonly parts: NearStoreParts<T>) {
    const { driver, prefix, promiseMs, listener } = parts;
    this.promiseMs = promiseMs;
    this.errors = new ErrorReporter((error) => listener.trouble(error));
    const fullPrefix = driver.keyPrefix + prefix;
    const stream = Buffer.from(`tgcache:changed-keys:${fullPrefix}`);
    const paceMs = Math.min(promiseMs, feedPaceMsMax);
    const times = {
      idleMs: paceMs * shares.idle,
      silenceMs: paceMs * shares.silence,
      restMs: paceMs * shares.rest,
    };
    const nodes = new KnownNodes(driver);
    this.sender = new CommandSender(driver, nodes);
    const feed = { driver, nodes, stream, from: '$', ...times } as const;
    this.feeds = new ShardFeeds(feed, this.sender.directory, this);
    this.keyspace = new Keyspace(this.sender, fullPrefix);
    this.tags = new TagVersions(this.keyspace);
    this.reads = new Reads(this.keyspace);
    this.entries = new Entries(parts, (entry, isEvicted) => {
      this.tagged.delete(entry);
      if (isEvicted) listener.evicted(entry.key);
    });
    this.feeds.start();
  }

  get size(): number {
    return this.entries.size;
  }

  get bytes(): number {
    return this.entries.bytes;
  }

  /**
   * Maximum age of the cached values in ms: they include every change that was acknowledged longer
   * ago.
   */
  get stalenessMs(): number {
    return elapsedMs() - this.feeds.provenAtMs;
  }

  /**
   * Checks whether the feed has proven something new since the last check. Call it
   * `checksPerPromise` times within `maxStaleness`.
   */
  check(): void {
    const { provenAtMs } = this.feeds;
    this.silentChecks = provenAtMs === this.checkedProofMs ? this.silentChecks + 1 : 0;
    this.checkedProofMs = provenAtMs;
  }

  /**
   * True if the feed is down: the cache had time to hear from the cluster, but does not know
   * whether its values have changed. Checks are counted, because in a process that was busy all
   * values are too old until it reads the answers that arrived meanwhile.
   */
  get isLost(): boolean {
    return this.silentChecks > checksPerPromise && this.stalenessMs > this.promiseMs;
  }

  close(): void {
    this.feeds.close();
    this.sender.close();
    this.entries.clear();
  }

  /**
   * Returns an entry if it is within the promised age, and counts a use. The clock is read once.
   */
  fresh(key: string): Entry | undefined {
    const entry = this.entries.get(key);
    if (entry === undefined) return undefined;
    const since = elapsedMs(this.clock) - this.promiseMs;
    if (this.feeds.provenAtMs < since && this.asOfMs(entry) < since) return undefined;
    this.entries.use(entry);
    return entry;
  }

  /** Returns an entry of any age, with its age in ms. */
  any(key: string): { readonly entry: Entry; readonly ageMs: number } | null {
    const entry = this.entries.get(key);
    if (entry === undefined) return null;
    return { entry, ageMs: elapsedMs() - this.asOfMs(entry) };
  }

  /** A value needs only the feeds of its own shards, and none if it was just read. */
  private asOfMs({ positions, readAtMs }: Entry): number {
    const proofs = positions.map(({ shard }) => this.feeds.provenAtMsOf(shard));
    return Math.max(Math.min(...proofs), readAtMs);
  }

  /**
   * Reads the present value of a key. `tags` are the tags that it probably has. If it has others,
   * it is read again with them, because the value and its tags must be of one log position.
   * `withExpiry` also requests the time at which the key expires.
   */
  async read(key: string, tags: readonly string[], withExpiry = false): Promise<ReadValue<T>> {
    const known = this.entries.get(key)?.tags ?? [];
    const asked = new Set([...tags, ...known]);
    let doubted: Buffer | null = null;
    for (;;) {
      const reading = this.reads.read([key, ...Array.from(asked, tagKey)]);
      const expiry = withExpiry ? this.dueMs(key) : Promise.resolve(Number.NaN);
      // Avoids an unhandled rejection if the read fails or is repeated.
      expiry.catch(() => {});
      const answer = await reading;
      const raw = answer.value(key);
      const { value, tags: versions } = raw === null ? absent : parseStored(raw);
      const others = [...versions.keys()].filter((tag) => !asked.has(tag));
      if (others.length > 0) {
        for (const tag of others) asked.add(tag);
        continue;
      }
      const isThere = raw !== null && haveTagsOf(answer, versions);
      if (raw !== null && !isThere && this.keyspace.directory.isSharded && !doubted?.equals(raw)) {
        // A tag in another slot may have been read before the value was written.
        doubted = raw;
        continue;
      }
      const decoded = isThere ? this.decode(key, value, raw) : undefined;
      // The entry is stored before the next await, as changes that are reported in between would be
      // missed.
      const entry = this.keep(key, decoded, raw, versions, answer);
      const dueMs = await expiry;
      if (entry !== null) entry.dueMs = dueMs;
      return { value: decoded, raw, versions, dueMs };
    }
  }

  /** Reads and caches the text under one of the library's own keys. */
  async readNote(key: string): Promise<void> {
    const answer = await this.reads.read([key]);
    const raw = answer.value(key);
    this.keep(key, raw?.toString(), raw, noTags, answer);
  }

  /**
   * Runs the write of a value without tags and caches the value. `write` returns the bytes that it
   * has written.
   */
  async writeOwn(key: string, write: () => Promise<Buffer>): Promise<void> {
    // The reply to a write does not say which shard's feed will report it.
    const own = this.keyspace.directory.isSharded ? null : this.own.begin(key);
    let bytes: Buffer;
    try {
      bytes = await write();
    } catch (error) {
      this.written([key]);
      throw error;
    }
    this.reads.written(key);
    const before = this.entries.get(key);
    if (before !== undefined) this.entries.delete(before);
    if (own === null || bytes.length > ownBytesMax) return this.own.forget(key);
    const charge = key.length + bytes.length + entryBytes;
    const value = this.decode(key, bytes);
    const entry = new Entry(key, value, logStart, own.sentAtMs, charge, []);
    if (this.own.done(own, entry)) this.entries.put(entry);
    else this.own.forget(key);
  }

  /** Called after this process has written keys. Later reads must see these writes. */
  written(keys: readonly string[]): void {
    for (const key of keys) {
      this.own.forget(key);
      this.reads.written(key);
      const entry = this.entries.get(key);
      if (entry !== undefined) this.entries.delete(entry);
    }
  }

  /** Called after this process has invalidated tags. Removes all entries with these tags. */
  tagsWritten(tags: readonly string[]): void {
    for (const tag of tags) {
      this.reads.written(tagKey(tag));
      this.tags.forget(tag);
      for (const entry of this.tagged.with(tag)) this.entries.delete(entry);
    }
  }

  /** Called after this process has deleted all keys that begin with this text. */
  cleared(start: string): void {
    this.own.forgetAll();
    this.reads.allWritten();
    this.tags.forgetAll();
    for (const entry of this.entries.values()) {
      if (entry.key.startsWith(start) || isOwnKey(entry.key)) this.entries.delete(entry);
    }
  }

  private async dueMs(key: string): Promise<number> {
    const nowMs = elapsedMs();
    const leftMs = Number(await this.keyspace.read(['PTTL', this.keyspace.fullKey(key)]));
    return leftMs < 0 ? Number.POSITIVE_INFINITY : nowMs + leftMs;
  }

  /** Decodes a value that all callers share, and freezes it. `raw` includes the tags. */
  decode(key: string, bytes: Buffer, raw = bytes): T {
    return frozen(this.decodeOwn(key, bytes, raw));
  }

  /** Decodes a value for a single caller, which may change it. `bytes` includes the tags. */
  decodeAgain(key: string, bytes: Buffer): T {
    return this.decodeOwn(key, parseStored(bytes).value, bytes);
  }

  private decodeOwn(key: string, bytes: Buffer, raw: Buffer): T {
    try {
      return this.parts.codec.decode(bytes);
    } catch (cause) {
      const name = this.keyspace.fullKey(key);
      const text = `${name} has a value that the codec cannot read: ${String(cause)}`;
      throw new UnreadableError(text, cause, raw);
    }
  }

  /** Caches a value. Returns null if it is outdated or too large. */
  private keep(
    key: string,
    value: T | string | undefined,
    raw: Buffer | null,
    versions: Versions,
    answer: Answer,
  ): Entry | null {
    const tags = [...versions.keys()];
    if (![key, ...tags.map(tagKey)].every((each) => answer.isNewest(each))) return null;
    const position = answer.positionOf(key);
    const ofTags =
      tags.length === 0 ? undefined : tags.map((tag) => answer.positionOf(tagKey(tag)));
    const before = this.entries.get(key);
    if (this.isUnfollowed(position) || ofTags?.some(this.isUnfollowed)) return null;
    if (before !== undefined && isAfter(before.position, position)) return null;
    const charge = key.length + (raw?.length ?? 0) + entryBytes;
    const entry = new Entry(key, value, position, answer.sentAtMs, charge, tags, ofTags);
    if (!this.entries.put(entry)) return null;
    this.tagged.add(entry);
    return entry;
  }

  /** Returns true if changes after this position may never be reported. */
  private readonly isUnfollowed = (position: LogPosition): boolean => {
    const start = this.feedStarts.get(position.shard);
    if (start !== undefined) return isAfter(start, position);
    return !this.feeds.shards.includes(position.shard);
  };

  // FeedsUser

  take(received: readonly FeedEntry[], sentAtMs: number): void {
    this.errors.recovered();
    for (const each of received) {
      const { event, key, position } = each;
      if (event === 'mark') this.settle(position, sentAtMs);
      else if (key !== null) this.takeChange(this.keyspace.keyOf(key), position);
      else if (event !== 'place') this.takeFlush(position);
    }
  }

  restart(shard: ShardId): void {
    this.feedStarts.delete(shard);
    if (this.feeds.shards.includes(shard)) return;
    // No further mark will come.
    this.takeFlush({ index: Number.POSITIVE_INFINITY, nth: 0, shard });
  }

  readonly trouble = (error: Error): void => this.errors.report(error);

  stats(): Readonly<Record<string, string | number>> {
    const { hits, misses } = this.parts.listener.counts;
    const reads = hits + misses;
    const sizes = { KEYS: this.size, BYTES: this.bytes };
    return { KIND: 'CACHE', PREFIX: this.keyspace.prefix, ...sizes, READS: reads, HITS: hits };
  }

  /** Handles a mark: all changes that were acknowledged by `sentAtMs` have been reported. */
  private settle(position: LogPosition, sentAtMs: number): void {
    if (!this.feedStarts.has(position.shard)) this.feedStarted(position);
    for (const { entry, position: known } of this.own.settle(sentAtMs)) {
      if (known !== null) entry.position = known;
      else if (this.entries.get(entry.key) === entry) this.entries.delete(entry);
    }
  }

  /**
   * Handles the first mark of a feed. All later changes will be reported, but values that were read
   * before may have changed unnoticed.
   */
  private feedStarted(position: LogPosition): void {
    this.feedStarts.set(position.shard, position);
    this.own.forgetAll();
    this.deleteBefore(position);
    this.tags.forgetAll();
  }

  private takeChange(key: string, position: LogPosition): void {
    this.reads.changed(key, position);
    const tag = isOwnKey(key) ? tagOf(key) : null;
    if (tag === null) {
      const entry = this.entries.get(key);
      const isOwn = this.own.changed(key, position, entry);
      const wasRemoved = entry !== undefined && !isOwn && this.removeIfOlder(entry, position);
      this.parts.listener.changed(key, wasRemoved);
      return;
    }
    this.tags.forget(tag);
    for (const entry of this.tagged.with(tag)) {
      const readAt = entry.tagPositions[entry.tags.indexOf(tag)];
      if (this.removeIfOlder(entry, position, readAt)) this.parts.listener.changed(entry.key, true);
    }
  }

  /**
   * Removes an entry that was read before a change. Returns false if the entry already includes the
   * change.
   */
  private removeIfOlder(entry: Entry, position: LogPosition, readAt = entry.position): boolean {
    if (!isAfter(position, readAt)) return false;
    this.entries.delete(entry);
    return true;
  }

  private takeFlush(position: LogPosition): void {
    this.own.forgetAll();
    this.reads.allChanged(position);
    this.tags.forgetAll();
    this.deleteBefore(position);
  }

  private deleteBefore(position: LogPosition): void {
    const isOlder = (read: LogPosition) => read.shard === position.shard && isAfter(position, read);
    for (const entry of this.entries.values()) {
      if (!entry.positions.some(isOlder)) continue;
      this.entries.delete(entry);
      this.parts.listener.changed(entry.key, true);
    }
  }
}

const absent = { value: Buffer.alloc(0), tags: noTags };

/** Returns true if all tags still have the versions that the value names. */
function haveTagsOf(answer: Answer, versions: Versions): boolean {
  return [...versions].every(([tag, version]) => {
    const now = answer.value(tagKey(tag));
    return now !== null && now.toString() === version;
  });
}
