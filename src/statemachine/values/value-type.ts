/**
 * What a type of values provides for the commands that work on keys of any type.
 *
 * The keyspace holds a value as one range of bytes with the code of its type. From code 8 on, these
 * are the handle of a tree with the members (keyspace/trees/). Moving, copying, counting and
 * removing values needs no further knowledge of the type. This applies to RENAME, COPY, MOVE,
 * MEMORY USAGE, expiry, eviction and snapshots. The rest is defined here.
 */
import type { ReplySink } from '../../resp/reply-sink.js';
import type { MutableTrees, StreamedView } from '../keyspace/keyspace-view.js';
import type { Collection } from '../keyspace/trees/collection.js';
import type { DumpReader } from '../payloads/dump-reader.js';
import type { KeyspaceSpec } from '../specs/command-spec.js';
import type { ItemStrings } from './item-replies.js';

/** The members of a value, as SORT and the digests of links read them. */
export interface Members {
  readonly collection: Collection;
  /** Finds the name of a member in an item, and then its value or score, if it has one. */
  readonly strings: ItemStrings;
  /** False if the members have no order that clients know. */
  readonly isOrdered: boolean;
  /**
   * Set if an item has several members. Returns them, in bytes that do not depend on the item. All
   * items from `collection.membersFrom` on are then such items, and `strings` is not used.
   */
  readonly membersIn?: (bytes: Uint8Array, start: number) => Iterable<Uint8Array>;
}

/** Values as JSON, in exports and imports. The caller converts between texts and bytes. */
export interface JsonForm {
  /** True if the value is one text, which write() gets as it is, even if it contains JSON. */
  readonly isText?: true;
  /** Returns the value in a payload of dump(), or null if it has more than texts and scores. */
  read(payload: DumpReader, textOf: (bytes: Uint8Array) => string): unknown;
  /** Returns all members in such a payload. `unixMs` is the time by the clock of its deadlines. */
  members(
    payload: DumpReader,
    jsonOf: (bytes: Uint8Array) => unknown,
    unixMs: number,
  ): readonly unknown[];
  /**
   * Returns the payload for RESTORE. Throws an Error that explains what is wrong with the value.
   */
  write(value: unknown, bytesOf: (text: string) => Uint8Array): Uint8Array;
}

/** A command with its arguments. */
export type Words = readonly (string | Uint8Array)[];

/** The commands that links send for changed members, instead of a large value. */
export interface MemberCommands {
  /** Their names. No others are accepted from other clusters. */
  readonly names: readonly string[];
  /**
   * Returns commands that bring these members into their present state. `sent` receives the names
   * of others, in latin1, for which the commands do the same. Returns null if the whole value is
   * to be sent instead.
   */
  commandsFor(
    keyspace: StreamedView,
    slot: number,
    members: readonly Uint8Array[],
    sent: Set<string>,
  ): readonly Words[] | null;
}

/** How far a consumer group is. */
export interface GroupProgress {
  /** As latin1. */
  readonly name: string;
  /** The highest ID that was delivered. */
  readonly lastId: bigint;
  /** Number of entries that are not delivered yet, or null if it is unknown. */
  readonly lag: number | null;
  readonly hasUndelivered: boolean;
  readonly pending: number;
  readonly consumers: number;
  /**
   * The log's time of the last command of any consumer, or 0 without consumers. Null if there are
   * too many to check.
   */
  readonly seenMs: number | null;
}

/** Facts about a stream, valid until the next change or until another stream is opened. */
export interface StreamProgress {
  /** Unix time in ms in the ID of the oldest entry. Null if there is none, or if it is no time. */
  readonly oldestMs: number | null;
  readonly groupCount: number;
  /** Returns at most `most` groups after this name, or from the first on, with short names. */
  groupsAfter(name: string | null, most: number): readonly GroupProgress[];
}

/** What every type has. */
interface AnyType {
  /** The name in the reply of TYPE. It may have capitals, and is found without regard to them. */
  readonly name: string;
  /**
   * Members below this level do not know the type (levels.ts). Its commands need at least this
   * level.
   */
  readonly level: number;
  readonly commands: readonly KeyspaceSpec[];
  /** Returns the encoding that Redis would use for the value (OBJECT ENCODING). */
  encodingOf(keyspace: StreamedView, slot: number): string;
  dump(keyspace: StreamedView, slot: number, reply: ReplySink): void;
  /**
   * Returns the value in a payload of dump() as a payload for Valkey, or null if that reads it as
   * it is. Missing if this is always so.
   */
  dumpForValkey?(payload: DumpReader): Uint8Array | null;
  /**
   * Returns the value in a payload of dump() for a server that does not read its kind, without what
   * that one does not know. `onLost` gets a name for each such part. Missing if the value would
   * then be wrong.
   */
  olderDump?(payload: DumpReader, onLost: (part: string) => void): Uint8Array;
  /**
   * Set if Redis has the type in a module: its name in MODULE LIST. The payloads then have the
   * kind `moduleKind`, and are known by the name of the type (module-values.ts).
   */
  readonly module?: 'ReJSON' | 'bf';
  /** The first bytes of DUMP payloads that contain a value of this type. */
  readonly dumpKinds: readonly number[];
  /**
   * Reads a value and returns it as the keyspace stores it, or null if it is damaged. More bytes
   * may follow it. If the result is the handle of a tree, the tree must be stored or dropped.
   */
  restore(payload: DumpReader, keyspace: MutableTrees & StreamedView): Uint8Array | null;
  /**
   * Returns the length of the restored value without unpacking it. For a tree it is that of its
   * members.
   */
  restoredBytes(payload: DumpReader): number;
  /** Returns at most how many bytes are stored again, if some of a payload may be stored often. */
  repeatedBytes?(payload: DumpReader): number;
}

/** A type whose values have members. Only what is optional here may be left out. */
export interface TreeType extends AnyType {
  /** Stored with each value of the state. It is never changed and never reused. */
  readonly code: 8 | 9 | 10 | 11 | 12 | 13 | 14 | 15;
  /**
   * Opens a value for a read of its members. Null if its items depend on how it was changed.
   * Links then compare what dump() returns.
   */
  readonly openMembers: ((keyspace: StreamedView, slot: number) => Members) | null;
  /** The value in exports, imports, answers of HTTP and the console. */
  readonly json: JsonForm;
  /** Whether clients wait for its members, so that it is watched as a queue. */
  readonly isQueue: boolean;
  /** Missing unless the type has consumer groups. */
  progress?(keyspace: StreamedView, slot: number): StreamProgress;
  /** True if the order of the items in its trees is not that of their bytes. */
  readonly hasOwnOrder?: true;
  /**
   * Adds `ms` to the times of the log in an item, for a shard whose log has another time. `form` is
   * that of the root. Missing if items contain no such times.
   */
  shiftTimes?(item: Uint8Array, ms: number, form: number): void;
  /** True if SORT refuses the type, although it has members. */
  readonly isUnsortable?: true;
  /** Missing if members have no names. Links then send the whole value. */
  readonly memberCommands?: MemberCommands;
}

/**
 * Strings, the only values that are one range of bytes. Exports, links and the stream of changes
 * pass them on as they are, so no other type can do without the parts of a TreeType.
 */
export type StringType = AnyType & { readonly code: 0 } & {
  readonly [Part in Exclude<keyof TreeType, keyof AnyType | 'code'>]?: never;
};

export type ValueType = StringType | TreeType;
