/**
 * Stores a near cache's values and decides whether they are still valid. Each value was read at a
 * log position, and the feed reports each change with its log position. A value is valid as long as
 * no later change has been reported, and the feed is fresh enough that it would have reported one.
 * It doesn't matter whether the value or the change arrives first.
 */

import { elapsedMs } from '../clock.js';
import { type Codec, codecs } from '../codecs.js';
import { CommandSender } from '../command-sender.js';
import type { Driver } from '../driver/driver.js';
import { KnownNodes } from '../driver/known-nodes.js';
import { ErrorReporter } from '../error-reporter.js';
import { TgcacheError } from '../errors.js';
import { type FeedEntry, unpack } from '../feed-entries.js';
import { frozen } from '../frozen.js';
import { Keyspace } from '../keyspace.js';
import {
  isLibraryKey,
  isVersionKey,
  loadedKeyOf,
  loadKey,
  missKey,
  noValueMarker,
  tagKey,
  tagOf,
} from '../library-keys.js';
import { isAfter, isFillAt, type LogPosition, logStart } from '../log-position.js';
import { checkName } from '../names.js';
import { type FeedsUser, ShardFeeds, type ShardId } from '../shards/shard-feeds.js';
import { Agreement } from '../source/agreement.js';
import { ProvenReads, unproven } from '../source/proven-reads.js';
import type { InvalidationSource } from '../source/source.js';
import { type TagRetries, TagVersions } from '../tag-versions.js';
import { noTags, parseStored, type Versions, withTags } from '../tagged.js';
import { areTimersFaked, nextTick } from '../timers.js';
import { bounded } from '../waiting.js';
import { Writes } from '../writes.js';
import { Entries } from './entries.js';
import { Entry, entryBytes } from './entry.js';
import { EvictionShield } from './fills/eviction-shield.js';
import { HeapSizes, stringBytes } from './heap-size.js';
import { OwnWrites } from './own-writes.js';
import type { PendingInvalidations } from './pending-invalidations.js';
import { Reachability } from './reachability.js';
import { type Answer, Reads } from './reads.js';
import { TagIndex } from './tag-index.js';
import { Touches } from './touches.js';
import { type Watch, Watches } from './watches.js';

/** The result of reading a key from the cluster. */
export interface ReadValue<T> {
  /** The decoded value, or `undefined` if the key does not exist. */
  readonly value: T | undefined;
  /** The stored bytes including the tags, or null if the key does not exist. */
  readonly raw: Buffer | null;
  /** The value's tags, each with the version that the value was stored with. */
  readonly versions: Versions;
  /** When the key expires, on the `elapsedMs()` clock. NaN unless `withExpiry` was set. */
  readonly dueMs: number;
  /**
   * True if `withMiss` was set, and the cluster has a valid note that the loader found no value.
   */
  readonly isMissing: boolean;
  /** True if the key has a value, but the cluster shows that one of its tags has changed. */
  readonly isInvalidated: boolean;
  /** The codec's error if it couldn't decode the value. In that case, `value` is `undefined`. */
  readonly unreadable: Error | null;
  /** The cluster's reply, with the bytes and log position of every key that was read. */
  readonly answer: Answer;
}

/** What is read together with a key. */
export interface Wanted {
  /** The tags that the value probably has. */
  readonly tags: readonly string[];
  /** Asks for the time at which the key expires. */
  readonly withExpiry?: boolean;
  /** Asks for the note that the loader found no value (see fills/miss-note.ts). */
  readonly withMiss?: boolean;
  readonly libraryKeys?: readonly string[];
}

/** A value to cache, with everything that it depends on. Its tags were read in `answer`. */
interface Kept<T>
  extends Pick<ReadValue<T>, 'value' | 'raw' | 'versions' | 'dueMs' | 'isMissing' | 'answer'> {
  readonly position: LogPosition;
}

export interface NearStoreParts<T> {
  readonly driver: Driver;
  readonly prefix: string;
  readonly codec: Codec<T>;
  readonly entriesMax: number;
  readonly bytesMax: number;
  readonly maxStalenessMs: number;
  readonly pending: Pick<PendingInvalidations, 'covers' | 'acknowledged'> & TagRetries;
  readonly source: InvalidationSource | null;
  readonly maxLagMs: number;
  readonly listener: NearStoreListener;
}

export interface NearStoreListener {
  readonly counts: {
    readonly hits: number;
    readonly misses: number;
    fillsRefused: number;
    fillsFailed: number;
  };
  /** Called when a change in the cluster has removed an entry. */
  invalidated(key: string): void;
  evicted(key: string): void;
  /** Serves as `AgreementParts.onChange` if the cache has a source. */
  readonly onProof: (error: Error | null) => void;
  onError(error: Error): void;
}

/**
 * Maximum size in bytes up to which a value is cached when this process writes it. Larger ones are
 * decoded only when they are read.
 */
const ownBytesMax = 64 * 1024;
/** The memory in bytes that an entry's tag list takes, and that each tag adds. */
const tagBytes = { list: 200, each: 150 };
/**
 * The feed's timing, as fractions of `maxStaleness`. An idle feed's reply only proves freshness as
 * of its request, so cached values reach an age of twice `idle`. A connection is closed after
 * `idle` plus `silence`, which leaves time to try another node. After a change, the reader pauses
 * for `rest`, so that a burst is fetched in one reply.
 */
const shares = { idle: 0.2, silence: 0.3, rest: 0.01 };
/**
 * Caps the `maxStaleness` that those fractions apply to, so that a hung connection is detected
 * early even if `maxStaleness` is long.
 */
const feedPaceMsMax = 10_000;

/** How often `caughtUp` checks the feed's progress while its own request is unanswered. */
const catchUpCheckMs = 50;

export class NearStore<T> implements FeedsUser {
  readonly keyspace: Keyspace;
  readonly tags: TagVersions;
  readonly watches = new Watches();
  readonly reads: Pick<Reads, 'read'>;
  /** Null if the cache has no source. */
  readonly agreement: Agreement | null = null;
  readonly shield: EvictionShield;
  private readonly sizes = new HeapSizes();
  private readonly touches: Touches;
  /** The start time of the latest successful `caughtUp` call. */
  caughtUpAtMs = Number.NEGATIVE_INFINITY;
  private isClosed = false;
  private readonly sender: CommandSender;
  private readonly tagged = new TagIndex();
  /** This process's writes whose log positions the feed hasn't reported yet. */
  private readonly own = new OwnWrites();
  private readonly entries: Entries;
  private readonly feeds: ShardFeeds;
  readonly maxStalenessMs: number;
  readonly reachability: Reachability;
  private readonly errors: ErrorReporter;
  /**
   * The clock, looked up once. Access to the global `performance` calls a getter, which takes half
   * as long as reading the clock.
   */
  private clock = performance;
  /**
   * For each shard, the log position of its feed's first mark. Changes before that position may not
   * have been reported.
   */
  private readonly feedStarts = new Map<ShardId, LogPosition>();

  constructor(private readonly parts: NearStoreParts<T>) {
    const { driver, prefix, maxStalenessMs, listener } = parts;
    this.maxStalenessMs = maxStalenessMs;
    this.errors = new ErrorReporter((error) => listener.onError(error));
    const fullPrefix = driver.keyPrefix + prefix;
    const stream = Buffer.from(`tgcache:changed-keys:${fullPrefix}`);
    const paceMs = Math.min(maxStalenessMs, feedPaceMsMax);
    const times = {
      idleMs: paceMs * shares.idle,
      silenceMs: paceMs * shares.silence,
      restMs: paceMs * shares.rest,
    };
    const nodes = new KnownNodes(driver);
    this.sender = new CommandSender(driver, nodes);
    const { identity } = this.sender;
    const feed = {
      driver,
      nodes,
      identity,
      stream,
      from: '$',
      delaysFills: true,
      ...times,
    } as const;
    this.feeds = new ShardFeeds(feed, this.sender.directory, this);
    this.reachability = new Reachability(this.feeds, maxStalenessMs, this.onError);
    this.keyspace = new Keyspace(this.sender, fullPrefix);
    this.tags = new TagVersions(this.keyspace, parts.pending);
    this.reads = new Reads(this.keyspace);
    if (parts.source !== null) {
      this.agreement = new Agreement({
        source: parts.source,
        maxLagMs: parts.maxLagMs,
        keyspace: this.keyspace,
        writes: new Writes(this.keyspace, this.tags, parts.codec),
        nodes,
        onChange: listener.onProof,
        onError: this.onError,
      });
      this.reads = new ProvenReads(this.reads, this.agreement);
    }
    this.shield = new EvictionShield(this.keyspace, this.onError);
    this.touches = new Touches(this.keyspace, this.onError);
    this.entries = new Entries(parts, (entry, isEvicted) => {
      this.tagged.delete(entry);
      if (isEvicted) listener.evicted(entry.key);
    });
    this.feeds.start();
  }

  get counts(): NearStoreListener['counts'] {
    return this.parts.listener.counts;
  }

  get size(): number {
    return this.entries.size;
  }

  get bytes(): number {
    return this.entries.bytes;
  }

  get stalenessMs(): number {
    return elapsedMs() - this.feeds.provenAtMs;
  }

  /** Resolves when the feed has reported all changes that were acknowledged before the call. */
  async caughtUp(): Promise<void> {
    const sinceMs = elapsedMs();
    while (this.feeds.provenAtMs < sinceMs) {
      if (this.isClosed) throw new TgcacheError('CLOSED', 'the cache was closed');
      if (this.reachability.isLost || elapsedMs() - sinceMs > this.keyspace.timeoutMs) {
        const text = 'the cluster is unreachable, so the cache cannot catch up';
        throw new TgcacheError('UNREACHABLE', text);
      }
      await bounded(this.feeds.hurry(sinceMs), { ms: catchUpCheckMs, keepsProcess: true });
    }
    this.caughtUpAtMs = Math.max(this.caughtUpAtMs, sinceMs);
  }

  /** Forgets all values at once. Commands can be sent until `lastWork` resolves. */
  async close(lastWork: Promise<unknown>): Promise<void> {
    this.isClosed = true;
    this.feeds.close();
    this.touches.close();
    this.own.forgetAll();
    this.entries.clear();
    await lastWork;
    this.sender.close();
  }

  /** Call it regularly. A cache that was created under fake timers must not keep their clock. */
  refreshClock(): void {
    if (!areTimersFaked()) this.clock = performance;
  }

  /**
   * Returns an entry if it is within `maxStaleness` and `maxLag`, and counts a use. This is the hot
   * path, so it only reads the clock once.
   */
  fresh(key: string): Entry | undefined {
    const entry = this.entries.get(key);
    if (entry === undefined) return undefined;
    const nowMs = elapsedMs(this.clock);
    if (this.agreement !== null && nowMs > this.agreement.provenUntilMs) return undefined;
    const since = nowMs - this.maxStalenessMs;
    if (this.feeds.provenAtMs < since && this.asOfMs(entry) < since) return undefined;
    this.entries.use(entry);
    this.touches.used(entry);
    return entry;
  }

  /** Returns an entry of any age, with its age in ms. */
  entryOfAnyAge(key: string): { readonly entry: Entry; readonly ageMs: number } | null {
    const entry = this.entries.get(key);
    if (entry === undefined) return null;
    return { entry, ageMs: Math.max(elapsedMs() - this.asOfMs(entry), this.agreement?.lagMs ?? 0) };
  }

  /** Returns when an entry was last known to be current, from its shards' feeds or its own read. */
  private asOfMs({ positions, readAtMs }: Entry): number {
    const proofs = positions.map(({ shard }) => this.feeds.provenAtMsOf(shard));
    return Math.max(Math.min(...proofs), readAtMs);
  }

  /** Reads and caches the present value of a key. Rejects if the codec cannot read it. */
  async read(key: string, wanted: Wanted): Promise<ReadValue<T>> {
    const watch = this.watches.open();
    try {
      const found = await this.readWatched(key, wanted, watch);
      if (found.unreadable !== null) throw found.unreadable;
      return found;
    } finally {
      watch.close();
    }
  }

  /**
   * Reads and caches a key, and adds every key that it reads to the watch. If the value turns out
   * to have unexpected tags, it is read again together with them, because the value and its tags'
   * versions must come from the same log position.
   */
  async readWatched(key: string, wanted: Wanted, watch: Watch): Promise<ReadValue<T>> {
    checkName(key, 'key');
    const asked = new Set([...wanted.tags, ...(this.entries.get(key)?.tags ?? [])]);
    const notes = wanted.withMiss ? [loadKey(key), missKey(key)] : [];
    const { pending } = this.parts;
    // The stored bytes whose tags didn't match at the previous read.
    let doubted: Buffer | null = null;
    for (;;) {
      const keys = [key, ...Array.from(asked, tagKey), ...notes, ...(wanted.libraryKeys ?? [])];
      watch.add(keys);
      const { acknowledged } = pending;
      const reading = this.reads.read(keys);
      const [answer, dueMs] = wanted.withExpiry
        ? await Promise.all([reading, this.dueMs(key)])
        : [await reading, Number.NaN];
      const raw = answer.value(key);
      const hasNote = wanted.withMiss && String(answer.value(loadKey(key))) === noValueMarker;
      const stored = raw ?? (hasNote ? answer.value(missKey(key)) : null);
      const { value: bytes, tags } = stored === null ? absent : parseStored(stored);
      const others = [...tags.keys()].filter((tag) => !asked.has(tag));
      if (others.length > 0 || acknowledged !== pending.acknowledged) {
        for (const tag of others) asked.add(tag);
        continue;
      }
      const hasCurrentTags = haveTagsOf(answer, tags);
      const isValid = stored !== null && hasCurrentTags && !pending.covers(key, tags);
      if (
        stored !== null &&
        !isValid &&
        this.keyspace.directory.isSharded &&
        !doubted?.equals(stored)
      ) {
        // A tag in another slot may have been read before the value was written, so read both again
        // before treating the value as invalid.
        doubted = stored;
        continue;
      }
      const { value, unreadable } = isValid && raw !== null ? this.tryDecode(key, bytes) : noValue;
      // An invalid value can never become valid again, so its tags don't need to be tracked.
      const versions = isValid ? tags : noTags;
      const isMissing = isValid && raw === null;
      const position = answer.positionOf(key);
      const kept = { value, raw, versions, dueMs, isMissing, answer, position };
      if (unreadable === null) this.keep(key, kept, watch);
      const isInvalidated =
        raw !== null && !hasCurrentTags && [...tags.values()].some((each) => this.tags.isOwn(each));
      return { ...kept, unreadable, isInvalidated };
    }
  }

  /** Caches a value that a guarded fill has stored. */
  filled(key: string, fill: Kept<T>, watch: Watch): void {
    const change = watch.onlyChangeAfter(key, fill.position);
    const position = change !== null && isFillAt(fill.position, change) ? change : fill.position;
    if (!this.keep(key, { ...fill, position }, watch)) this.forget(key);
  }

  /** Writes a value that has no tags, and caches it without reading it back (see own-writes.ts). */
  async writeOwn(
    key: string,
    bytes: Buffer,
    ttlMs: number | null,
    write: () => Promise<unknown>,
  ): Promise<void> {
    const seen = this.entries.get(key)?.position ?? logStart;
    // The reply to a write does not say which shard's feed will report it.
    const ownWrite = this.keyspace.directory.isSharded ? null : this.own.begin(key, seen);
    try {
      await write();
    } catch (error) {
      this.written([key]);
      throw error;
    }
    this.watches.written(key);
    this.forget(key);
    if (ownWrite === null || bytes.length > ownBytesMax) return this.own.forget(key);
    // The write has succeeded even if the codec cannot read it. The next read reports that.
    const { value, unreadable } = this.tryDecode(key, bytes);
    const charge = this.chargeOf(key, value, withTags(bytes, noTags), []);
    const entry = new Entry({
      key,
      value,
      position: logStart,
      readAtMs: ownWrite.sentAtMs,
      charge,
    });
    entry.dueMs = ownWrite.sentAtMs + (ttlMs ?? Number.POSITIVE_INFINITY);
    if (unreadable === null && this.own.done(ownWrite, entry)) this.entries.put(entry);
    else this.own.forget(key);
  }

  /** Removes the entry of a key, so that the next call asks the cluster. */
  forget(key: string): void {
    const entry = this.entries.get(key);
    if (entry !== undefined) this.entries.delete(entry);
  }

  /** Called after this process has written keys. Later reads must see these writes. */
  written(keys: readonly string[]): void {
    for (const key of keys) {
      this.own.forget(key);
      this.watches.written(key);
      this.forget(key);
    }
  }

  /** Called after this process has invalidated tags. Removes all entries with these tags. */
  tagsWritten(tags: readonly string[]): void {
    for (const tag of tags) {
      this.watches.writtenForAll(tagKey(tag));
      this.tags.forget(tag);
      for (const entry of this.tagged.with(tag)) this.entries.delete(entry);
    }
  }

  cleared(start: string): void {
    this.own.forgetAll();
    this.watches.cleared(start);
    if (start === '') this.tags.forgetAll();
    for (const entry of this.entries.values()) {
      if (entry.key.startsWith(start)) this.entries.delete(entry);
    }
  }

  /**
   * Returns when a key expires. PTTL is sent right after the value's read, which Reads sends on the
   * next tick. If the key is written between the two, the old value gets the new TTL and looks
   * fresh, until the feed removes it.
   */
  private async dueMs(key: string): Promise<number> {
    await new Promise<void>((resolve) => nextTick(resolve));
    const nowMs = elapsedMs();
    const leftMs = Number(await this.keyspace.read(['PTTL', this.keyspace.fullKey(key)]));
    return leftMs === -1 ? Number.POSITIVE_INFINITY : nowMs + leftMs;
  }

  /** Decodes a value that all callers share, and freezes it. */
  decode(key: string, bytes: Buffer): T {
    return frozen(this.decodeUnfrozen(key, bytes));
  }

  /** Decodes a value for a single caller, which may change it. `raw` includes the tags. */
  decodeAgain(key: string, raw: Buffer): T {
    return this.decodeUnfrozen(key, Buffer.from(parseStored(raw).value));
  }

  private tryDecode(key: string, bytes: Buffer): Pick<ReadValue<T>, 'value' | 'unreadable'> {
    try {
      return { value: this.decode(key, bytes), unreadable: null };
    } catch (error) {
      return { value: undefined, unreadable: error as Error };
    }
  }

  private decodeUnfrozen(key: string, bytes: Buffer): T {
    try {
      return this.parts.codec.decode(bytes);
    } catch (cause) {
      const name = this.keyspace.fullKey(key);
      const text = `${name} has a value that the codec cannot read: ${String(cause)}`;
      throw new TgcacheError('UNREADABLE', text, cause);
    }
  }

  /** Caches a value. Returns false if it is outdated or too large, and no newer one is cached. */
  private keep(key: string, kept: Kept<T>, watch: Watch): boolean {
    const { value, raw, versions, answer, position, isMissing } = kept;
    if (this.isClosed || watch.isWritten || watch.hasChanged(key, position)) return false;
    const tags = [...versions.keys()];
    const needed = [...tags.map(tagKey), ...(isMissing ? [loadKey(key), missKey(key)] : [])];
    if (needed.some((each) => watch.hasChanged(each, answer.positionOf(each)))) return false;
    const ofTags = tags.map((tag) => answer.positionOf(tagKey(tag)));
    const tagPositions =
      tags.length === 0 ? undefined : new Map(tags.map((tag, at) => [tag, ofTags[at]!]));
    const before = this.entries.get(key);
    if (this.isNotCoveredByFeed(position) || ofTags.some(this.isNotCoveredByFeed)) return false;
    if (before !== undefined && isAfter(before.position, position)) return true;
    const charge = this.chargeOf(key, value, raw, tags);
    const readAtMs = answer.sentAtMs;
    const entry = new Entry({ key, value, position, readAtMs, charge, tagPositions });
    entry.dueMs = kept.dueMs;
    entry.isMissing = isMissing;
    if (!this.entries.put(entry)) return false;
    this.tagged.add(entry);
    return true;
  }

  /** Estimates an entry's memory use. */
  private chargeOf(
    key: string,
    value: T | undefined,
    raw: Buffer | null,
    tags: readonly string[],
  ): number {
    const { codec } = this.parts;
    let charge = entryBytes + stringBytes(key) + (tags.length === 0 ? 0 : tagBytes.list);
    for (const tag of tags) charge += tagBytes.each + tag.length;
    if (raw === null || value === undefined) return charge;
    const encoded = codec.decodedSize?.(parseStored(raw).value) ?? raw.length;
    const isJson = codec === codecs.json;
    const decoded = this.sizes.of(value, encoded, isJson);
    // Other codecs' values may hold memory that the estimate can't see.
    return charge + (isJson ? decoded : Math.max(decoded, encoded));
  }

  /** Returns true if changes after this position may never be reported. */
  private readonly isNotCoveredByFeed = (position: LogPosition): boolean => {
    const start = this.feedStarts.get(position.shard);
    if (start !== undefined) return isAfter(start, position);
    return !this.feeds.shards.includes(position.shard);
  };

  // FeedsUser methods, which the feeds call

  take(received: readonly FeedEntry[], sentAtMs: number, shard: ShardId): void {
    this.errors.recovered();
    for (const each of received) {
      const { event, key, position } = each;
      if (event === 'mark') this.settle(position, sentAtMs);
      else if (event === 'packed') unpack(each, this.keyspace.prefixBytes, this.takePacked);
      else if (key !== null) this.takeChange(this.keyspace.keyOf(key), event, position);
      else if (event !== 'place') this.takeFlush(position);
    }
    this.agreement?.take(received, sentAtMs, shard);
  }

  restart(shard: ShardId, mayBeOtherLog: boolean): void {
    this.feedStarts.delete(shard);
    this.agreement?.broke(shard);
    if (mayBeOtherLog) this.watches.cleared('');
    else if (this.feeds.shards.includes(shard)) return;
    // The log was replaced or the shard is gone, so future positions can't be compared with the
    // cached values' positions. Drop all of the shard's values.
    this.takeFlush({ index: Number.POSITIVE_INFINITY, nth: 0, shard });
  }

  readonly onError = (error: Error): void => {
    if (!this.isClosed && error !== unproven) this.errors.report(error);
  };

  /** Returns the statistics for the web console. */
  stats(): Readonly<Record<string, string | number>> {
    const { hits, misses } = this.parts.listener.counts;
    const reads = hits + misses;
    const sizes = { KEYS: this.size, BYTES: this.bytes };
    return { KIND: 'CACHE', PREFIX: this.keyspace.prefix, ...sizes, READS: reads, HITS: hits };
  }

  /** Handles a mark: all changes that were acknowledged by `sentAtMs` have been reported. */
  private settle(position: LogPosition, sentAtMs: number): void {
    if (!this.feedStarts.has(position.shard)) this.feedStarted(position);
    for (const { entry, position: reportedPosition } of this.own.settle(sentAtMs)) {
      if (reportedPosition !== null) entry.position = reportedPosition;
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

  private readonly takePacked = (key: string, event: string, position: LogPosition): void =>
    this.takeChange(this.keyspace.bareKey(key), event, position);

  private takeChange(key: string, event: string, position: LogPosition): void {
    if (event === 'evicted') this.shield.evicted();
    if (isLibraryKey(key)) return this.takeLibraryChange(key, event, position);
    this.watches.changed(key, position);
    const entry = this.entries.get(key);
    if (this.own.changed(key, position, entry) || entry === undefined) return;
    if (isFillAt(entry.position, position)) entry.position = position;
    else this.removeIfOlder(entry, position);
  }

  private takeLibraryChange(key: string, event: string, position: LogPosition): void {
    // Changing a version key's TTL or its reloadable mark doesn't change the version.
    if (isVersionKey(key) && ['expire', 'persist', 'retain'].includes(event)) return;
    this.watches.changed(key, position);
    const loaded = loadedKeyOf(key);
    const noted = loaded === null ? undefined : this.entries.get(loaded);
    if (noted?.isMissing) this.removeIfOlder(noted, position);
    const tag = tagOf(key);
    if (tag === null) return;
    // `set` only ever creates a missing version, often from this process, so keep the cached one.
    if (event !== 'set') this.tags.forget(tag);
    for (const entry of this.tagged.with(tag)) {
      this.removeIfOlder(entry, position, entry.tagPositions.get(tag));
    }
  }

  /** Removes an entry unless it already includes the change. */
  private removeIfOlder(entry: Entry, position: LogPosition, readAt = entry.position): void {
    // A listener may have closed the cache since the entry was found.
    if (this.isClosed || !isAfter(position, readAt)) return;
    this.entries.delete(entry);
    this.parts.listener.invalidated(entry.key);
  }

  private takeFlush(position: LogPosition): void {
    this.own.forgetAll();
    this.watches.flushed(position);
    this.tags.forgetAll();
    this.deleteBefore(position);
  }

  private deleteBefore(position: LogPosition): void {
    const isOlder = (read: LogPosition) => read.shard === position.shard && isAfter(position, read);
    for (const entry of this.entries.values()) {
      if (!entry.positions.some(isOlder)) continue;
      this.entries.delete(entry);
      this.parts.listener.invalidated(entry.key);
    }
  }
}

const absent = { value: Buffer.alloc(0), tags: noTags };
const noValue = { value: undefined, unreadable: null };

/** Returns true if all of a value's tags still have the versions that it was stored with. */
function haveTagsOf(answer: Answer, versions: Versions): boolean {
  return [...versions].every(([tag, version]) => {
    const now = answer.value(tagKey(tag));
    return now !== null && now.toString() === version;
  });
}
