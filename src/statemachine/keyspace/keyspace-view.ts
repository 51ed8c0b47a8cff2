/**
 * The interfaces through which commands use the keyspace. Keys and values are bytes in arrays that
 * the keyspace owns. A key is identified by its record number, a small integer that stays the same
 * as long as the key exists. A position (buffer, start, length) is only valid until the next
 * change.
 */

import type { Args } from '../../resp/args.js';
import type { Budget } from '../bytes/budget.js';
import type { ByteRange } from '../bytes/byte-ranges.js';
import type { EvictionPolicy, MissObserver } from './eviction/eviction.js';
import type { EvictionPreview } from './eviction/eviction-preview.js';
import type { Overshoot } from './eviction/overshoot.js';
import type { ProtectedNames } from './eviction/protected-names.js';
import type { Unevictable } from './eviction/unevictable.js';
import type { KeyListener } from './records/key-listener.js';
import type { Capacity } from './state/capacity.js';
import type { KeyspaceStats } from './state/keyspace-stats.js';
import type { PolicyName } from './state/policy-numbers.js';
import type { RelayDeadline, RelayDeadlines } from './state/relay-deadlines.js';
import type { RemovalHistory } from './state/removal-history.js';
import type { HistoryMark } from './state/removals.js';
import type { Savepoints } from './state/savepoints.js';
import type { ServedSlots } from './state/served-slots.js';
import type { HeldValue, KeyWalk, VisitKey } from './state/streamed-reads.js';
import type { Collection, CollectionClass } from './trees/collection.js';
import type { HeldTree } from './trees/held-tree.js';
import type { DropNodes, ItemTree } from './trees/item-tree.js';
import type { Nodes } from './trees/nodes.js';

export { ABSENT, Protection } from './records/record-table.js';

export interface KeyspaceView {
  /** The level of the cluster (levels.ts). */
  readonly level: number;
  /** The log's time in unix ms. A key no longer exists once this has reached its due time. */
  readonly nowMs: number;
  /** Number of keys, including expired ones that are not removed yet (as DBSIZE in Redis). */
  readonly size: number;
  /** Sum of all charges (docs/operate/eviction.md). */
  readonly usedBytes: number;
  /** Limit for usedBytes; 0 means no limit. */
  readonly maxmemory: number;
  /**
   * Returns a live key's record, or ABSENT. Changes nothing, not even recency. The default
   * database is 0.
   */
  find(bytes: Uint8Array, start: number, end: number, database?: number): number;
  /** The code of the value's type (values/value-type.ts). */
  typeOf(record: number): number;
  keyBuffer(record: number): Uint8Array;
  keyStart(record: number): number;
  keyLength(record: number): number;
  valueBuffer(record: number): Uint8Array;
  valueStart(record: number): number;
  valueLength(record: number): number;
  /** The log's time at which the key expires, in whole ms, or 0 if it never expires. */
  dueMs(record: number): number;
  /**
   * The deadline in the form that put() and setDue() accept, to copy it to another key
   * (deadline.ts).
   */
  deadline(record: number): number;
  /** How far the wall clock is ahead of the log's time, in ms. */
  readonly wallAheadMs: number;
  /** The wall-clock time of the newest entry, in Unix ms. */
  readonly unixMs: number;
  /** Bytes that the key counts towards maxmemory (docs/operate/eviction.md). */
  charge(record: number): number;
  /** Uses of the key, 0 to 3, or null if the policy does not count them. */
  useCount(record: number): number | null;
  /** True if the value was changed in place (APPEND, SETRANGE) since it was written as a whole. */
  isEdited(record: number): boolean;
  /** Changes with every modification of the key; for WATCH. */
  version(record: number): number;
  /** All record numbers are below this. SCAN and KEYS visit each of them, and check isLive(). */
  readonly recordLimit: number;
  /** Returns true if the record holds a key that has not expired. */
  isLive(record: number): boolean;
  /** Like isLive(), but the key must also be in this database. */
  isLiveIn(record: number, database: number): boolean;
  databaseOf(record: number): number;
  readonly listener: KeyListener | null;
  /** Number of keys in one database, counted as in `size`. */
  sizeOf(database: number): number;
}

/** What streamed replies need to continue reading the present state. */
export interface StreamedView extends KeyspaceView {
  /** True once a snapshot has replaced this keyspace. Only its counters can still be read. */
  readonly isReleased: boolean;
  readonly stats: Readonly<KeyspaceStats>;
  readonly slots: ServedSlots;
  /** Length of a string, or what the items of a tree count towards maxmemory. */
  valueSize(record: number): number;
  /** Opens the tree that is the key's value. */
  openTree(record: number, collection: Collection): void;
  /**
   * Returns the shared object that commands use to open values of this class. It can only have one
   * value open at a time.
   */
  collection<Opened extends Collection>(type: CollectionClass<Opened>): Opened;
  /**
   * Keeps `count` items of an open tree readable as they are now, starting at the current item and
   * going backward if `isReversed` is true. Call close() on the result.
   */
  holdTree(tree: ItemTree, count: number, isReversed?: boolean): HeldTree;
  /** Number of modifications modulo 2^32, which is also the newest version(). */
  readonly changes: number;
  /** Returns true if the record has the same key and version as when `changes` was `validAt`. */
  isUnchanged(record: number, validAt: number): boolean;
  /** Returns true if the key has definitely not been written or invalidated since entry `index`. */
  isUnchangedSince(index: number, key: ByteRange, database: number): boolean;
  /** Returns the current point in the history of removals, for haveStayedMissing(). */
  historyMark(): HistoryMark;
  /** Returns true if none of these keys, which are missing now, has existed since its mark. */
  haveStayedMissing(keys: readonly MissingKey[]): boolean;
  /** Limit for the number of keys; 0 means no limit. */
  readonly maxkeys: number;
  /** The policy's name is for reports. To find out what the policy does, ask `eviction`. */
  readonly policy: PolicyName;
  readonly eviction: Pick<EvictionPolicy, 'scope'>;
  readonly capacity: Capacity;
  readonly savepoints: Pick<Savepoints, 'spareBytes'>;
  readonly budget: Budget;
  /** Returns true if a limit is set, and the policy can make space by evicting keys. */
  canEvict(): boolean;
  /** True if the string's last write said that it can be loaded again, as a guarded fill does. */
  isMarkedReloadable(record: number): boolean;
  /** Returns true if the current policy may evict this key. */
  isEvictable(record: number): boolean;
  /** The keys that the current policy may not evict, including the protected ones. */
  readonly unevictable: Unevictable;
  /** The preview is only valid until the next change. */
  readonly evictionPreview: EvictionPreview;
  /** Null if the current eviction policy has no use for misses. */
  readonly misses: MissObserver | null;
  /** Returns the hash by which `misses` knows the key in argument `index`. */
  hashOf(args: Args, index: number, database: number): number;
  readonly names: ProtectedNames;
  readonly relayed: RelayDeadlines;
  /** The number of keys that no policy may evict, and their total charge. */
  readonly protectedKeys: number;
  readonly protectedBytes: number;
  /** Returns why the key is never evicted (Protection in record-table.ts), or Protection.none. */
  protection(record: number): number;
  isBlessed(record: number): boolean;
  /** Returns the first record in this range that may have a key of the database, or `end`. */
  nextRecordIn(database: number, from: number, end: number): number;
  /** Keeps the present value readable. Call release() on the result. */
  holdValue(record: number): HeldValue;
  /** Iterates over the live keys of a database. Call close() on the result. */
  walkKeys(database: number, visit: VisitKey): KeyWalk;
}

/** Changes of values that are trees (trees/collection.ts). */
export interface MutableTrees {
  /** The nodes of all trees. */
  readonly nodes: Nodes;
  /**
   * Stores the changes of an open tree. Counts as a modification and a touch. May evict other keys,
   * but never this one.
   */
  saveTree(record: number, collection: Collection): void;
  /**
   * Prepares a copy of a handle to be stored under another key. The two values share their items
   * copy-on-write, so later changes to one don't affect the other.
   */
  shareTree(handle: Uint8Array): void;
  /** Frees the tree of a handle that isn't stored under any key. */
  dropTree(handle: Uint8Array): void;
  readonly dropNodes: DropNodes;
  /** Call after each write. Frees removed trees in proportion to what the write allocated. */
  keepPace(): void;
}

/** Protects keys from eviction. */
export interface KeyProtection {
  /** Protects all keys with this name from now on, because a client has blocked on it. */
  protectWaitedFor(name: Uint8Array): void;
  /** Protects a single key in the same way, for as long as it exists. */
  protectKey(record: number): void;
  /** Protects a key for as long as it has a TTL that a client set. */
  protectUntilDue(record: number): void;
  /** Sets or clears the flag of BLESS. Returns true if that has modified the key. */
  setBlessed(record: number, isBlessed: boolean): boolean;
  /** Takes the reloadable mark from a string, which counts as a modification. */
  retain(record: number): void;
  /** Applies a new value of `keep-prefixes`. */
  protectPrefixes(text: string): void;
  /** Replaces the relayed prefixes. One call may add or remove prefixes, but not both. */
  setRelayed(all: readonly RelayDeadline[]): void;
  /** Returns true if `default-ttl` and `max-ttl` don't apply, because the key is protected. */
  isExempt(record: number): boolean;
}

/** Changes that belong together, so that either all of them remain or none. */
export interface UndoableChanges {
  readonly savepoints: Savepoints;
  /** A flush or an undo replaces this object. */
  readonly overshoot: Overshoot;
}

/** Invalidates keys without changing them, so that guarded fills that began earlier are refused. */
export interface Invalidations {
  /** Records the removal of a key that does not exist. */
  invalidate(bytes: Uint8Array, start: number, end: number, database: number): void;
  readonly history: Pick<RemovalHistory, 'fence'>;
}

export interface ExpiryCounts {
  /** Counts a key or member that is not stored, because a command gave it a time in the past. */
  countPast(what: 'expired' | 'expiredMembers'): void;
}

export interface MutableKeyspace extends KeyspaceView {
  /**
   * Inserts or overwrites a key. Frees space first, but never evicts this key. The bytes must not
   * be in the keyspace's own arrays. `dueMs` is a deadline, or 0 for no TTL. Counts as a touch.
   * Returns the record. By default the value is a string in database 0. A string can be marked as
   * reloadable, which lasts until its value or its database changes.
   */
  put(
    key: ByteRange,
    value: ByteRange,
    dueMs: number,
    database?: number,
    type?: number,
    isReloadable?: boolean,
  ): number;
  /**
   * Replaces the value of a live key and keeps its type and due time. Counts as a modification and
   * a touch. May evict other keys.
   */
  replaceValue(record: number, value: Uint8Array, start: number, end: number): void;
  /**
   * Makes the value `length` bytes long, keeping what fits and filling the rest with zeros. The
   * caller then writes the bytes between `from` and `to` (by default, all) in valueBuffer(). Counts
   * as a modification and a touch (APPEND, SETRANGE).
   */
  resizeValue(record: number, length: number, from?: number, to?: number): void;
  /** Marks a value that was just put as edited, because it is a copy of an edited one. */
  markEdited(record: number): void;
  /**
   * Sets a deadline; 0 removes the TTL. Counts as a modification (as in Redis, EXPIRE affects
   * WATCH) and a touch.
   */
  setDue(record: number, dueMs: number): void;
  remove(record: number): void;
  /**
   * Moves the key to a database that does not hold it. Counts as a modification and a touch.
   */
  moveTo(record: number, database: number): void;
  /** Exchanges the contents of two databases. */
  swapDatabases(one: number, other: number): void;
  flushDatabase(database: number, isAsync?: boolean): void;
  /** Records a use of the key. */
  touch(record: number): void;
  /** Removes all keys. */
  flush(): void;
}

/** Makes a write count as exactly one use of each of its keys. */
export interface UseCounting {
  /** Until endCommand(), only the first change of a key counts as a touch. Returns `changes`. */
  beginCommand(): number;
  endCommand(): void;
  /** Records the use of a key by a write that has left it unchanged. */
  touchUnchanged(record: number): void;
  readonly changes: number;
  isUnchanged(record: number, validAt: number): boolean;
  /** Returns the use count that a renamed key keeps. The rename itself counts as a use. */
  usesToCarry(record: number): number;
  addCarriedUses(record: number, uses: number): void;
}

/** A key that was missing, or had expired, at `mark`. */
export interface MissingKey {
  readonly key: ByteRange;
  readonly database: number;
  readonly mark: HistoryMark;
}
