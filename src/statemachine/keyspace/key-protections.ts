/**
 * Protects keys from eviction, and from the deadlines that `default-ttl` and `max-ttl` impose. A
 * change to one key takes effect immediately. A change to a setting starts a sweep, in which later
 * entries apply it to the existing keys.
 */
import { Level } from '../../levels.js';
import type { EvictionPolicy } from './eviction/eviction.js';
import type { ProtectedNames } from './eviction/protected-names.js';
import { Int } from './memory/header.js';
import { DATABASES_MAX } from './records/databases.js';
import { ABSENT, Protection } from './records/record-table.js';
import type { Entries } from './state/entries.js';
import type { KeyspaceState } from './state/keyspace-state.js';
import type { RelayDeadline } from './state/relay-deadlines.js';
import type { UseCounter } from './use-counter.js';

/** The part of the keyspace that protecting keys needs. */
interface ProtectedKeyspace {
  readonly protectedKeys: number;
  find(bytes: Uint8Array, start: number, end: number, database: number): number;
}

export class KeyProtections {
  constructor(
    private readonly state: KeyspaceState,
    private readonly entries: Entries,
    private readonly eviction: EvictionPolicy,
    private readonly names: ProtectedNames,
    private readonly uses: UseCounter,
    private readonly keys: ProtectedKeyspace,
  ) {}

  /** Returns why the key is never evicted (Protection in record-table.ts), or Protection.none. */
  reasonOf(record: number): number {
    return this.state.records.protection(record);
  }

  isBlessed(record: number): boolean {
    return this.state.records.isBlessed(record);
  }

  /** Returns true if `default-ttl` and `max-ttl` don't apply, because the key is protected. */
  isExempt(record: number): boolean {
    return this.state.level >= Level.imposedDeadlines && this.entries.isExempt(record);
  }

  /** Protects all keys with this name from now on, because a client has blocked on it. */
  protectWaitedFor(name: Uint8Array): void {
    if (!this.names.addWaitedFor(name)) return;
    for (let database = 0; database < DATABASES_MAX; database++) {
      const record = this.keys.find(name, 0, name.length, database);
      if (record !== ABSENT) this.protectKey(record);
    }
  }

  /** Protects a single key in the same way, for as long as it exists. */
  protectKey(record: number): void {
    // A key's name is stored just before its value.
    const { bytes, start: end } = this.state.valueAt(record);
    const start = end - this.state.records.keyLength(record);
    if (this.names.isEvictableQueue(bytes, start, end)) return;
    if (this.reasonOf(record) === Protection.none)
      this.entries.listener?.becameProtected?.(bytes, start, end);
    this.state.protect(record, Protection.waitedFor);
    this.entries.exempt(record);
  }

  /** Protects a key for as long as it has a TTL that a client set. */
  protectUntilDue(record: number): void {
    const reason = this.reasonOf(record);
    if (reason === Protection.none || reason === Protection.blessed)
      this.state.protect(record, Protection.untilDue);
  }

  /** Sets or clears the flag of BLESS. Returns true if that has modified the key. */
  setBlessed(record: number, isBlessed: boolean): boolean {
    if (this.isBlessed(record) === isBlessed) return false;
    const reason = this.reasonOf(record);
    if (reason === Protection.blessed) {
      this.state.detach(record);
      this.eviction.adopt(record);
    } else this.state.protect(record, reason, isBlessed);
    this.uses.touchForChange(record);
    this.entries.changed(record);
    return true;
  }

  /** Applies a new value of `keep-prefixes`. */
  protectPrefixes(text: string): void {
    if (this.names.usePrefixes(text)) this.state.startSweep();
  }

  /**
   * Applies a new value of `evictable-queues`. That setting lists the patterns of keys that may be
   * evicted even though clients have blocked on them.
   */
  setEvictableQueues(text: string): void {
    if (this.names.usePatterns(text)) this.state.startSweep();
  }

  /** Applies a new value of `evict-prefixes`. */
  setEvictPrefixes(text: string): void {
    if (this.names.useEvictPrefixes(text)) this.state.startSweep();
  }

  /** Replaces the relayed prefixes. One call may add or remove prefixes, but not both. */
  setRelayed(all: readonly RelayDeadline[]): void {
    const changesPrefixes = all.length !== this.names.relayed.all.length;
    this.names.relayed.use(all);
    if (changesPrefixes) this.state.startSweep();
  }

  /**
   * Call when this cluster takes over keys that it used to copy from another one. The protected
   * ones then lose their imposed deadlines.
   */
  exemptProtectedKeys(): void {
    if (this.state.level >= Level.imposedDeadlines && this.keys.protectedKeys > 0)
      this.state.startSweep();
  }

  /** True while a sweep is running. It also removes protected keys' imposed deadlines. */
  get isSweeping(): boolean {
    return this.state.header.ints[Int.sweepAt]! >= 0;
  }
}
