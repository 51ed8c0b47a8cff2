/**
 * The contexts in which commands run: one that may change the keyspace, for commands from the log,
 * and a read-only one for local reads.
 */

import { Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import { ByteRange } from '../bytes/byte-ranges.js';
import { isLibraryKey } from '../bytes/library-keys.js';
import type { Prng } from '../bytes/prng.js';
import type { Keyspace } from '../keyspace/keyspace.js';
import { ABSENT, type StreamedView } from '../keyspace/keyspace-view.js';
import { DATABASES_MAX } from '../keyspace/records/databases.js';
import { imposed, isImposed } from '../keyspace/records/deadline.js';
import type { EventClass } from '../keyspace/records/key-listener.js';
import { CHARGE_OVERHEAD_BYTES } from '../keyspace/state/keyspace-state.js';
import type { Scripts } from '../scripts/scripts.js';
import type { ApplyContext, KnownParts, ReadContext, Wanted } from '../specs/command-spec.js';

/** Receives a key that a local read has missed, as an argument of that read. */
export type MissListener = (args: Args, index: number, database: number) => void;

/**
 * Returns whether tgcache's client library is looking up one of its internal keys, such as a tag's
 * version, which shouldn't count as a hit or miss. It only does so with TGCACHE GET and TOUCH, so
 * for other commands we skip inspecting the key's name.
 */
function isBookkeeping(args: Args, index: number): boolean {
  return (args.is(0, 'TGCACHE') || args.is(0, 'TOUCH')) && isLibraryKey(args, index);
}

/**
 * The context for a local read. It reports which keys were used, but changes nothing. One object
 * serves all reads.
 */
export class LocalReadContext implements ReadContext {
  readonly isApplied = false;
  database = 0;
  clockMs = 0;
  random: () => number = () => 0;
  /** Receives the record (the key's number in the keyspace) of each key that a read has used. */
  onTouch: ((record: number) => void) | null = null;
  onMiss: MissListener | null = null;
  /** False if the current read does not count as a use of its keys (CLIENT NO-TOUCH). */
  counts = true;
  /** Number of lookups that found a key; `misses` counts the others (INFO keyspace_hits). */
  hits = 0;
  misses = 0;

  constructor(
    readonly keyspace: StreamedView,
    readonly scripts: Scripts,
  ) {}

  get level(): number {
    return this.keyspace.level;
  }

  get nowMs(): number {
    return this.keyspace.nowMs;
  }

  find(args: Args, index: number, wanted: Wanted = 'value'): number {
    const record = this.peek(args, index);
    const isCounted = !isBookkeeping(args, index);
    if (record === ABSENT) {
      if (isCounted) this.misses++;
      this.missed(args, index, wanted);
    } else {
      if (isCounted) this.hits++;
      if (this.counts) this.onTouch?.(record);
    }
    return record;
  }

  findFresh(args: Args, index: number): number {
    const { relayed, nowMs } = this.keyspace;
    if (!relayed.hides(args, index, this.database, nowMs)) return this.find(args, index);
    this.misses++;
    this.missed(args, index);
    return ABSENT;
  }

  missed(args: Args, index: number, wanted: Wanted = 'value'): void {
    if (this.counts && wanted === 'value') this.onMiss?.(args, index, this.database);
    const { listener } = this.keyspace;
    if (listener?.event === undefined) return;
    listener.event('m', 'keymiss', args.bytes, args.start(index), args.end(index), this.database);
  }

  peek(args: Args, index: number): number {
    return this.keyspace.find(args.bytes, args.start(index), args.end(index), this.database);
  }
}

/** The context for logged commands. Key uses take effect immediately, and equally on all nodes. */
export class LogApplyContext implements ApplyContext {
  readonly isApplied = true;
  database = 0;
  entryIndex = 0;
  databaseCount = DATABASES_MAX;
  /** Default TTL in milliseconds; 0 means none. */
  defaultTtlMs = 0;
  maxTtlMs = 0;
  returnsElements = false;
  isAdmitted = false;
  hasBegunWriting = false;
  writeArgs: Args | null = null;
  answerBytes = Number.POSITIVE_INFINITY;
  /** The key and the value that are being written. The same two objects serve all writes. */
  private readonly key = new ByteRange();
  private readonly value = new ByteRange();

  constructor(
    readonly keyspace: Keyspace,
    private readonly prng: Prng,
    readonly scripts: Scripts,
    readonly parts: KnownParts,
  ) {}

  get isFinishingScript(): boolean {
    return this.hasBegunWriting && this.scripts.isRunning && this.level >= Level.wholeScripts;
  }

  hasRoomFor(bytes: number): boolean {
    const { maxmemory } = this.keyspace;
    const fits = maxmemory === 0 || bytes + CHARGE_OVERHEAD_BYTES <= maxmemory;
    return fits && this.keyspace.limits.canMakeRoom();
  }

  get level(): number {
    return this.keyspace.level;
  }

  get nowMs(): number {
    return this.keyspace.nowMs;
  }

  get clockMs(): number {
    return this.keyspace.nowMs;
  }

  random(): number {
    return this.prng.next();
  }

  find(args: Args, index: number, wanted: Wanted = 'value'): number {
    const record = this.peek(args, index);
    if (record === ABSENT) this.missed(args, index, wanted);
    else if (args !== this.writeArgs) this.keyspace.uses.touch(record);
    return record;
  }

  findFresh(args: Args, index: number): number {
    const { relayed, nowMs } = this.keyspace;
    if (!relayed.hides(args, index, this.database, nowMs)) return this.find(args, index);
    this.missed(args, index);
    return ABSENT;
  }

  missed(args: Args, index: number, wanted: Wanted = 'value'): void {
    const { keyspace } = this;
    if (wanted === 'value' || this.level < Level.valueMissesOnly) {
      keyspace.uses.misses?.missed(keyspace.uses.hashOf(args, index, this.database));
    }
    this.notify('m', 'keymiss', args, index);
  }

  notify(
    kind: EventClass,
    event: string,
    args: Args,
    index: number,
    database = this.database,
  ): void {
    const { listener } = this.keyspace;
    if (listener?.event === undefined) return;
    listener.event(kind, event, args.bytes, args.start(index), args.end(index), database);
  }

  peek(args: Args, index: number): number {
    const start = args.start(index);
    const end = args.end(index);
    const record = this.keyspace.find(args.bytes, start, end, this.database);
    if (record === ABSENT) this.keyspace.listener?.lacked?.(args.bytes, start, end, this.database);
    return record;
  }

  put(args: Args, key: number, value: Uint8Array, dueMs: number, type = 0): number {
    this.value.set(value, 0, value.length);
    return this.putValue(args, key, dueMs, type);
  }

  putArgument(args: Args, key: number, value: number, dueMs: number, isReloadable = false): number {
    this.value.set(args.bytes, args.start(value), args.end(value));
    return this.putValue(args, key, dueMs, 0, isReloadable);
  }

  private putValue(
    args: Args,
    key: number,
    dueMs: number,
    type: number,
    isReloadable = false,
  ): number {
    const due = this.applyTtlSettings(dueMs);
    this.key.set(args.bytes, args.start(key), args.end(key));
    const record = this.keyspace.put(this.key, this.value, due, this.database, type, isReloadable);
    this.key.release();
    this.value.release();
    // We only know whether a key is protected once it exists. If it is, restore the deadline that
    // `max-ttl` shortened. If the key had no deadline and `default-ttl` or `max-ttl` imposed one,
    // there is nothing to restore, because put() ignores imposed deadlines for such keys.
    const isShortened = dueMs !== 0 && due !== dueMs;
    if (isShortened && this.keyspace.protections.isExempt(record))
      this.keyspace.setDue(record, dueMs);
    return record;
  }

  setDue(record: number, dueMs: number): void {
    this.keyspace.setDue(
      record,
      this.keyspace.protections.isExempt(record) ? dueMs : this.capped(dueMs),
    );
  }

  applyTtlSettings(dueMs: number): number {
    if (dueMs !== 0 || this.defaultTtlMs === 0) return this.capped(dueMs);
    return this.capped(this.imposedIn(this.defaultTtlMs));
  }

  private capped(dueMs: number): number {
    if (this.maxTtlMs === 0) return dueMs;
    const latest = this.nowMs + this.maxTtlMs;
    if (dueMs !== 0 && dueMs <= latest) return dueMs;
    return dueMs === 0 || isImposed(dueMs) ? this.imposedIn(this.maxTtlMs) : latest;
  }

  /** Returns a deadline `ms` from now, marked with imposed() if the level allows that. */
  private imposedIn(ms: number): number {
    return this.level < Level.imposedDeadlines ? this.nowMs + ms : imposed(this.nowMs + ms);
  }
}
