/**
 * The interface through which other code observes changes to keys. The calls that an entry causes
 * are the same on every node, whereas a snapshot or a consistency check only affects its own node.
 * A listener may read the keyspace, but must not change it. Byte ranges are only valid during the
 * call.
 */
import type { Args } from '../../../resp/args.js';

export type Removal = 'deleted' | 'expired' | 'evicted';

/**
 * The event classes of Redis's notify-keyspace-events. In order, the letters stand for generic,
 * string, list, set, hash, sorted set, stream, module type, expired, evicted, new key and key miss.
 */
export type EventClass = 'g' | '$' | 'l' | 's' | 'h' | 'z' | 't' | 'd' | 'x' | 'e' | 'n' | 'm';

/** Receives the names of changed fields and members. */
export interface MemberListener {
  changed(bytes: Uint8Array, start: number, end: number): void;
  /** The command changes too many members to list them. */
  manyChanged(): void;
}

export interface CommandName {
  readonly name: string;
  /** The parent command's name, if this is a subcommand. */
  readonly container?: string;
}

export type DatabaseEvent = 'flushall' | 'flushdb' | 'swapdb';

/** A listener leaves out methods that it does not need, and the keyspace skips their work. */
export interface KeyListener {
  /** The key was created, or its value or due time changed. */
  changed?(bytes: Uint8Array, start: number, end: number): void;
  /** The key in this record was created, changed, moved or removed. */
  recordChanged?(record: number): void;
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
  /** Lists the hash fields or set members that the preceding event affected. */
  fieldEvent?(
    kind: EventClass,
    name: string,
    key: Uint8Array,
    database: number,
    fields: readonly Uint8Array[],
  ): void;
  /** A command has changed a consumer group in this key's stream, perhaps without an event. */
  regrouped?(bytes: Uint8Array, start: number, end: number, database: number): void;
  /** A logged command looked up a key that doesn't exist, perhaps because it was evicted. */
  lacked?(bytes: Uint8Array, start: number, end: number, database: number): void;
  /**
   * Receives the members that a command changes in a collection. The key's event, or regrouped(),
   * follows.
   */
  readonly members?: MemberListener;
  /**
   * Called after each write command, including those in a script or a transaction. The command has
   * finished with its trees, so the listener may open any value.
   */
  applied?(command: CommandName, args: Args): void;
  /**
   * Ends a group of changes that belong together. They come either from one command, whose reply is
   * now complete, or from an entry's other work, such as expiry and eviction.
   */
  settled(): void;
  /**
   * A script or transaction sets a savepoint, to which it may return. `depth` is the number of
   * savepoints around it.
   */
  undoable?(depth: number): void;
  /** All changes since the last call of undoable() with this depth were undone. */
  undone?(depth: number): void;
  /** All keys, or only those in `database`, were removed or replaced, without a call per key. */
  flushed?(database?: number): void;
  /**
   * An event for a whole database, reported after its keys' events. `other` is SWAPDB's second
   * database.
   */
  databases?(event: DatabaseEvent, database: number, other: number): void;
  /**
   * This shard has stopped or started serving some hash slots, so their keys disappear or appear
   * without events. Both arrays have one byte per hash slot, which is 1 for the affected ones.
   */
  servedSlotsChanged?(left: Uint8Array, arrived: Uint8Array): void;
  /** The key is never evicted from now on, although it has not changed. */
  becameProtected?(bytes: Uint8Array, start: number, end: number): void;
  /**
   * A consistency check has found that a node's data was wrong, so consumers of these changes must
   * start over.
   */
  distrusted?(): void;
  /** The whole state was replaced by a snapshot. Called after flushed(). */
  replaced?(): void;
}
