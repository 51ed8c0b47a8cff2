/**
 * Receives the changes of keys while an entry is applied, equally on every node. It may read the
 * keyspace but must not change it. Byte ranges are valid during the call only.
 */
import type { Args } from '../../../resp/args.js';

export type Removal = 'deleted' | 'expired' | 'evicted';

/**
 * Classes of notify-keyspace-events in Redis: generic, string, list, set, hash, sorted set, stream,
 * types of modules, expired, evicted, new key, key miss. The order is that of the letters below.
 */
export type EventClass = 'g' | '$' | 'l' | 's' | 'h' | 'z' | 't' | 'd' | 'x' | 'e' | 'n' | 'm';

/** Receives the names of changed fields and members. */
export interface MemberListener {
  changed(bytes: Uint8Array, start: number, end: number): void;
  /** The command changes too many members to name them. */
  manyChanged(): void;
}

export interface CommandName {
  readonly name: string;
  /** The name of the command of which this is a subcommand. */
  readonly container?: string;
}

export type DatabaseEvent = 'flushall' | 'flushdb' | 'swapdb';

/** A listener leaves out methods that it does not need, and the keyspace skips their work. */
export interface KeyListener {
  /** The key was created, or its value or due time changed. */
  changed?(bytes: Uint8Array, start: number, end: number): void;
  /** The key in this slot was created, changed, moved or removed. */
  slotChanged?(slot: number): void;
  /** The key was removed. `valueBytes` is the length that its value had. */
  removed?(bytes: Uint8Array, start: number, end: number, why: Removal, valueBytes: number): void;
  /** A keyspace event with its name in Redis. */
  event?(
    kind: EventClass,
    name: string,
    bytes: Uint8Array,
    start: number,
    end: number,
    database: number,
  ): void;
  /** A new value replaces the whole value of a key. The event of the command follows. */
  overwritten?(key: Uint8Array, database: number, isOtherType: boolean): void;
  /** The key of the last event was absent, and a guarded fill has stored it. */
  filled?(): void;
  /** A command would have removed this key, had it existed. No event follows. */
  invalidated?(bytes: Uint8Array, start: number, end: number, database: number): void;
  /** A fence has invalidated the absent keys under this prefix. No event follows. */
  fenced?(prefix: Uint8Array): void;
  /** Names the fields of a hash that the event just reported is about. */
  fieldEvent?(name: string, key: Uint8Array, database: number, fields: readonly Uint8Array[]): void;
  /** A command has changed a consumer group, perhaps without an event. */
  regrouped?(bytes: Uint8Array, start: number, end: number, database: number): void;
  /** A command of the log looked for a key that does not exist. It may have been evicted. */
  lacked?(bytes: Uint8Array, start: number, end: number, database: number): void;
  /**
   * Receives the members that a command changes in a value with many. The event of the key follows,
   * or regrouped().
   */
  readonly members?: MemberListener;
  /** A write has ended, also within a script or a transaction. No value is open now. */
  applied?(command: CommandName, args: Args): void;
  /**
   * The changes since the last call belong together: those of one command with its complete reply,
   * or those of an entry that came from expiry, eviction or an entry without commands.
   */
  settled(): void;
  /**
   * A script or transaction sets a savepoint, to which it may return. `depth` is the number of
   * savepoints around it.
   */
  undoable?(depth: number): void;
  /** All changes since the last call of undoable() with this depth were undone. */
  undone?(depth: number): void;
  /** All keys were removed or replaced, or only those of `database`. They aren't named. */
  flushed?(database?: number): void;
  /**
   * An event of a whole database, reported after those of its keys. `other` is the second one of
   * SWAPDB.
   */
  databases?(event: DatabaseEvent, database: number, other: number): void;
  /**
   * A shard has stopped or begun to serve hash slots, whose keys go and come without events. Both
   * arrays have a byte for each hash slot, which is 1 for these.
   */
  servedSlotsChanged?(left: Uint8Array, arrived: Uint8Array): void;
  /** The key is never evicted from now on, although it has not changed. */
  becameProtected?(bytes: Uint8Array, start: number, end: number): void;
  /** A node was found with wrong data, so the readers of changes must start again. */
  distrusted?(): void;
  /** The whole state was replaced by a snapshot. Called after flushed(). */
  replaced?(): void;
}
