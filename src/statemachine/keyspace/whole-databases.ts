/** Changes whole databases: FLUSHDB, FLUSHALL and SWAPDB. See "Databases" in README.md. */
import { Level } from '../../levels.js';
import type { Budget } from '../bytes/budget.js';
import { Int, Num } from './memory/header.js';
import type { KeyListener } from './records/key-listener.js';
import { type KeyspaceState, newKeyspaceState } from './state/keyspace-state.js';
import type { KeyspaceStats } from './state/keyspace-stats.js';
import type { RelayDeadlines } from './state/relay-deadlines.js';
import type { RemovalHistory } from './state/removal-history.js';

/** The header fields that survive a flush, because they don't describe the current keys. */
const keptByFlush = [
  Num.nowMs,
  Num.maxmemory,
  Num.maxkeys,
  Num.memoryCapacity,
  Num.memoryHeadroom,
  Num.expired,
  Num.evicted,
  Num.evictedWithoutTtl,
  Num.evictedUnlinked,
  Num.expiredMembers,
  Num.wallAhead,
  Num.wallShift,
  Num.ownAfter,
  Num.lastWriteAfter,
  Num.ownReleaseStep,
];

/** The part of the keyspace that these changes need. */
interface FlushedKeyspace {
  readonly nowMs: number;
  readonly size: number;
  readonly recordLimit: number;
  readonly budget: Budget;
  readonly history: RemovalHistory;
  readonly listener: KeyListener | null;
  readonly relayed: RelayDeadlines;
  readonly stats: KeyspaceStats;
  sizeOf(database: number): number;
  remove(record: number): void;
}

export class WholeDatabases {
  /** Called with the database that is about to be flushed, or with null for all of them. */
  beforeFlush: ((database: number | null) => void) | null = null;

  /** A flush may replace the keyspace's state, which it does by calling `mount`. */
  constructor(
    private readonly keyspace: FlushedKeyspace,
    private readonly currentState: () => KeyspaceState,
    private readonly mount: (state: KeyspaceState) => void,
  ) {}

  private get state(): KeyspaceState {
    return this.currentState();
  }

  /** Exchanges the contents of two databases. */
  swap(one: number, other: number): void {
    const { keyspace } = this;
    // A relayed prefix only makes the keys of one database reloadable.
    if (keyspace.relayed.all.length > 0) this.state.startSweep();
    this.invalidateAll([one, other]);
    this.state.databases.swap(one, other);
    if (keyspace.sizeOf(one) + keyspace.sizeOf(other) > 0) keyspace.listener?.flushed?.();
    keyspace.listener?.databases?.('swapdb', one, other);
  }

  /**
   * Removes all keys in a database. If other databases have keys too, it has to scan the records,
   * unless `isAsync` leaves that to later entries.
   */
  flush(database: number, isAsync = false): void {
    const { keyspace } = this;
    this.beforeFlush?.(database);
    this.invalidateAll([database]);
    const others = keyspace.size - keyspace.sizeOf(database);
    if (others === 0) this.clear();
    else if (isAsync && this.state.level >= Level.asyncFlush) this.hideAllOf(database);
    else this.removeAllOf(database, others);
    keyspace.listener?.databases?.('flushdb', database, database);
  }

  /** Removes all keys. */
  flushAll(): void {
    this.beforeFlush?.(null);
    this.invalidateAll(null);
    this.clear();
    this.keyspace.listener?.databases?.('flushall', 0, 0);
  }

  /** Records that keys may have disappeared from these databases, or from all if that is null. */
  private invalidateAll(databases: readonly number[] | null): void {
    this.keyspace.history.fence();
    if (this.state.level >= Level.missingKeyWatches)
      this.keyspace.history.removedAny(this.state.changes, databases);
  }

  private hideAllOf(database: number): void {
    if (this.keyspace.sizeOf(database) === 0) return;
    this.state.flushed.addAll(this.state.databases.internal(database));
    this.keyspace.listener?.flushed?.(database);
  }

  /**
   * Removes a database's keys until only the `others` keys of the other databases remain. The scan
   * costs one step per four records.
   */
  private removeAllOf(database: number, others: number): void {
    const { keyspace } = this;
    if (keyspace.size > others) keyspace.budget.visited(keyspace.recordLimit / 4);
    const { records, databases } = this.state;
    const internal = databases.internal(database);
    for (let record = 0; keyspace.size > others; record++) {
      if (records.database(record) === internal && this.state.isStored(record))
        keyspace.remove(record);
    }
  }

  /**
   * Replaces the state with an empty one, without visiting any key. Readers of the old state keep
   * its memory. If there are none, the memory is reused, so that a flush doesn't leave tens of
   * megabytes of garbage.
   */
  private clear(): void {
    const { keyspace } = this;
    this.state.streamedReads.abandoned();
    const before = this.state.header;
    const fresh = newKeyspaceState(this.state.views);
    this.state.views.flushed(this.state.epoch, keyspace.stats.allocatedBytes);
    if (!this.state.isStillRead) fresh.blocks.pages.takeOver(this.state.blocks.pages);
    for (const at of keptByFlush) fresh.header.nums[at] = before.nums[at]!;
    fresh.header.ints[Int.policy] = before.ints[Int.policy]!;
    fresh.header.ints[Int.changes] = before.ints[Int.changes]!;
    // The history knows removed keys by their hashes, so the other databases' seeds must stay.
    if (this.state.level >= Level.exactMissingWatches)
      fresh.databases.copySeeds(this.state.databases);
    fresh.level = this.state.level;
    fresh.wheel.catchUp(keyspace.nowMs);
    this.mount(fresh);
    keyspace.listener?.flushed?.();
  }
}
