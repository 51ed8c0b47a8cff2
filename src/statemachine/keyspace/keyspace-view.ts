/**
 * The interfaces through which commands use the keyspace. Keys and values are bytes in arrays that
 * the keyspace owns. A key is identified by its record number, a small integer that stays the same
 * as long as the key exists. A position (buffer, start, length) is only valid until the next
 * change.
 */

import type { Budget } from '../bytes/budget.js';
import type { ByteRange } from '../bytes/byte-ranges.js';
import type { EvictionPolicy } from './eviction/eviction.js';
import type { Overshoot } from './eviction/overshoot.js';
import type { ProtectedNames } from './eviction/protected-names.js';
import type { Unevictable } from './eviction/unevictable.js';
import type { ExpirySchedule } from './expiry-schedule.js';
import type { KeyProtections } from './key-protections.js';
import type { KeyVersions } from './key-versions.js';
import type { LimitChecks } from './limit-checks.js';
import type { KeyListener } from './records/key-listener.js';
import type { Capacity } from './state/capacity.js';
import type { KeyspaceStats } from './state/keyspace-stats.js';
import type { PolicyName } from './state/policy-numbers.js';
import type { RelayDeadlines } from './state/relay-deadlines.js';
import type { RemovalHistory } from './state/removal-history.js';
import type { Savepoints } from './state/savepoints.js';
import type { ServedSlots } from './state/served-slots.js';
import type { KeyWalk, StreamedReads, VisitKey } from './state/streamed-reads.js';
import type { Collection, CollectionClass } from './trees/collection.js';
import type { DropNodes } from './trees/item-tree.js';
import type { Nodes } from './trees/nodes.js';
import type { UseCounter } from './use-counter.js';
import type { WholeDatabases } from './whole-databases.js';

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
  /** Number of modifications modulo 2^32, which is also the newest version(). */
  readonly changes: number;
  /** Limit for the number of keys; 0 means no limit. */
  readonly maxkeys: number;
  /** The policy's name is for reports. To find out what the policy does, ask `eviction`. */
  readonly policy: PolicyName;
  readonly eviction: Pick<EvictionPolicy, 'scope' | 'mayEvict'>;
  readonly limits: LimitChecks;
  readonly protections: Pick<KeyProtections, 'reasonOf' | 'isBlessed'>;
  readonly uses: Pick<UseCounter, 'countOf' | 'misses' | 'hashOf'>;
  readonly versions: Omit<KeyVersions, 'invalidate' | 'skip'>;
  readonly streamedReads: Pick<StreamedReads, 'holdValue' | 'holdTree'>;
  readonly capacity: Capacity;
  readonly savepoints: Pick<Savepoints, 'spareBytes'>;
  readonly budget: Budget;
  /** True if the string's last write said that it can be loaded again, as a guarded fill does. */
  isMarkedReloadable(record: number): boolean;
  readonly names: ProtectedNames;
  readonly relayed: RelayDeadlines;
  /** The number of keys that no policy may evict, and their total charge. */
  readonly protectedKeys: number;
  readonly protectedBytes: number;
  /** The keys that the current policy may not evict, including the protected ones. */
  readonly unevictable: Unevictable;
  /** Returns the first record in this range that may have a key of the database, or `end`. */
  nextRecordIn(database: number, from: number, end: number): number;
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
  reclaimAfterWrite(): void;
}

/** What a command from the log may change, besides single keys and trees. */
export interface KeyspaceControls {
  readonly databases: WholeDatabases;
  readonly protections: KeyProtections;
  readonly uses: UseCounter;
  readonly versions: Pick<KeyVersions, 'invalidate'>;
  readonly history: Pick<RemovalHistory, 'fence'>;
  readonly expiry: Pick<ExpirySchedule, 'countPast'>;
  readonly savepoints: Savepoints;
  readonly overshoot: Overshoot;
  /** Takes the reloadable mark from a string, which counts as a modification. */
  retain(record: number): void;
}

export interface MutableKeyspace extends KeyspaceView {
  /**
   * Inserts or overwrites a key. Frees space first, but never evicts this key. The bytes must not
   * be in the keyspace's own arrays. A `deadline` of 0 means no TTL. Counts as a touch.
   * Returns the record. By default the value is a string in database 0. A string can be marked as
   * reloadable, which lasts until its value or its database changes.
   */
  put(
    key: ByteRange,
    value: ByteRange,
    deadline: number,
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
  setDue(record: number, deadline: number): void;
  remove(record: number): void;
  /**
   * Moves the key to a database that does not hold it. Counts as a modification and a touch.
   */
  moveTo(record: number, database: number): void;
}
