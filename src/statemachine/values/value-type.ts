/**
 * Defines what each value type must provide, so that generic commands work on keys of any type.
 *
 * The keyspace stores a value as a range of bytes and a type code. For codes of 8 and above, those
 * bytes are the handle of a tree that holds the members (keyspace/trees/). That is enough for
 * RENAME, COPY, MOVE, MEMORY USAGE, expiry, eviction and snapshots. Everything else is defined
 * here.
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
  /** False if the members have no order that is visible to clients. */
  readonly isOrdered: boolean;
  /**
   * Set if one item holds several members, as a stream's block does. Returns them in an encoding
   * that doesn't depend on how they are grouped. It then applies to every item from
   * `collection.membersFrom` onward, and `strings` isn't used.
   */
  readonly membersIn?: (bytes: Uint8Array, start: number) => Iterable<Uint8Array>;
}

/**
 * Converts values to and from JSON for exports and imports. The caller supplies the text encoding.
 */
export interface JsonForm {
  /** True if the value is one text, which write() gets as it is, even if it contains JSON. */
  readonly isText?: true;
  /**
   * Converts a dump() payload to a JSON value, or returns null if that can't express all of it.
   * `textOf` decodes each string.
   */
  read(payload: DumpReader, textOf: (bytes: Uint8Array) => string): unknown;
  /** Lists the members in a dump() payload. `unixMs` is the current time, for computing TTLs. */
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

/** A command with its arguments. In `MemberCommands`, they omit the key. */
export type Words = readonly (string | Uint8Array)[];

/** The commands that links send for changed members, instead of a large value. */
export interface MemberCommands {
  /** The commands' names. No other commands are accepted from another cluster. */
  readonly names: readonly string[];
  /**
   * Returns commands that bring these members up to date, or null to send the whole value instead.
   * If the commands cover other members too, their names are added to `sent`, in latin1.
   */
  commandsFor(
    keyspace: StreamedView,
    record: number,
    members: readonly Uint8Array[],
    sent: Set<string>,
  ): readonly Words[] | null;
}

/** A consumer group's progress through its stream. */
export interface GroupProgress {
  /** As latin1. */
  readonly name: string;
  /** The highest ID that was delivered. */
  readonly lastId: bigint;
  /** Number of entries that are not delivered yet, or null if it is unknown. */
  readonly lag: number | null;
  readonly hasUndelivered: boolean;
  /** The number of entries that were delivered but not yet acknowledged. */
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
  /**
   * The Unix time in ms in the oldest entry's ID. Null if there is none, or it isn't a timestamp.
   */
  readonly oldestMs: number | null;
  readonly groupCount: number;
  /**
   * Returns up to `limit` groups whose names sort after `name`, or the first ones if it is null.
   * Groups with names above about 1 KiB (`agreedLimits.waitedNameBytesMax`) are left out.
   */
  groupsAfter(name: string | null, limit: number): readonly GroupProgress[];
}

/** What every type has. */
interface AnyType {
  /** The name that TYPE returns. It may contain capitals, but lookups ignore case. */
  readonly name: string;
  /** The level (levels.ts) that introduced the type. Its commands must require at least this. */
  readonly level: number;
  readonly commands: readonly KeyspaceSpec[];
  /** Returns the encoding that Redis would use for the value (OBJECT ENCODING). */
  encodingOf(keyspace: StreamedView, record: number): string;
  dump(keyspace: StreamedView, record: number, reply: ReplySink): void;
  /**
   * Converts a dump() payload for Valkey, or returns null if Valkey can read it unchanged. Omit
   * this if that is always the case.
   */
  dumpForValkey?(payload: DumpReader): Uint8Array | null;
  /**
   * Converts a dump() payload for an older server, dropping the features that it doesn't support.
   * `onLost` receives the name of each. Omit this if dropping them would make the value wrong.
   */
  olderDump?(payload: DumpReader, onLost: (part: string) => void): Uint8Array;
  /**
   * The module's name in MODULE LIST, if Redis implements this type in a module. Its payloads then
   * have the kind `moduleKind`, and are identified by the type's name (payloads/module-values.ts).
   */
  readonly module?: 'ReJSON' | 'bf';
  /** The first bytes of DUMP payloads that contain a value of this type. */
  readonly dumpKinds: readonly number[];
  /** The level that introduced each of those kinds that is newer than the type. */
  readonly kindLevels?: Readonly<Record<number, number>>;
  /**
   * Reads a value and returns it as the keyspace stores it, or null if it is damaged. More bytes
   * may follow it. If the result is the handle of a tree, the tree must be stored or dropped.
   */
  restore(payload: DumpReader, keyspace: MutableTrees & StreamedView): Uint8Array | null;
  /** Returns the restored value's length, or a tree's total member length, without unpacking it. */
  restoredBytes(payload: DumpReader): number;
  /**
   * Returns an upper bound on the extra bytes that RESTORE stores by repeating parts of a payload.
   * Only streams need this: a payload lists field names once for many entries, but we may spread
   * those entries over several tree items, each with a copy of the names.
   */
  repeatedBytes?(payload: DumpReader): number;
}

/** A type whose values are trees of members. */
export interface TreeType extends AnyType {
  /** The type code that is stored with each value. It must never change or be reused. */
  readonly code: 8 | 9 | 10 | 11 | 12 | 13 | 14 | 15;
  /**
   * Opens a value for reading its members. Null if equal values can have different items, depending
   * on their history. Links then compare the output of dump() instead.
   */
  readonly openMembers: ((keyspace: StreamedView, record: number) => Members) | null;
  /** The value's form in exports, imports, HTTP responses and the console. */
  readonly json: JsonForm;
  /** True if clients can block until it has members, so that it is monitored as a queue. */
  readonly isQueue: boolean;
  /** Missing unless the type has consumer groups. */
  progress?(keyspace: StreamedView, record: number): StreamProgress;
  /** True if its trees' items aren't sorted by their bytes. */
  readonly hasOwnOrder?: true;
  /**
   * Adds `ms` to the log timestamps in an item, when it moves to a shard whose log has a different
   * time. `form` is the Nodes.form() of the tree's root, which differs between small and large
   * hashes. Omit this if items contain no such timestamps.
   */
  shiftTimes?(item: Uint8Array, ms: number, form: number): void;
  /** True if SORT refuses the type, although it has members. */
  readonly isUnsortable?: true;
  /** Missing if members have no names. Links then send the whole value. */
  readonly memberCommands?: MemberCommands;
}

/**
 * The string type, whose values are the only ones stored as a plain range of bytes. Exports, links
 * and change streams pass those bytes on directly. Every other type must be a TreeType.
 */
export type StringType = AnyType & { readonly code: 0 } & {
  readonly [Part in Exclude<keyof TreeType, keyof AnyType | 'code'>]?: never;
};

export type ValueType = StringType | TreeType;
