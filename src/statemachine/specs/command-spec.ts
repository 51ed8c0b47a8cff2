/**
 * Describes a command of the keyspace. This is the only source for arity, flags, keys, ACL
 * categories, documentation and routing. Commands that never reach the log are described in
 * src/server with the same base type.
 */

import { firstLevel, Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type {
  ExpiryCounts,
  Invalidations,
  KeyProtection,
  MutableKeyspace,
  MutableTrees,
  StreamedView,
  UndoableChanges,
  UseCounting,
} from '../keyspace/keyspace-view.js';
import type { EventClass } from '../keyspace/records/key-listener.js';

/** The flags of COMMAND INFO, spelled as in Redis. */
export type CommandFlag =
  | 'write'
  | 'readonly'
  | 'denyoom'
  | 'admin'
  | 'pubsub'
  | 'noscript'
  | 'blocking'
  | 'loading'
  | 'stale'
  | 'skip_monitor'
  | 'skip_slowlog'
  | 'asking'
  | 'fast'
  | 'no_auth'
  | 'movablekeys'
  | 'no_multi'
  | 'no_mandatory_keys'
  | 'allow_busy'
  | 'no_async_loading';

export type AclCategory =
  | 'keyspace'
  | 'read'
  | 'write'
  | 'set'
  | 'sortedset'
  | 'list'
  | 'hash'
  | 'string'
  | 'bitmap'
  | 'hyperloglog'
  | 'geo'
  | 'stream'
  | 'pubsub'
  | 'admin'
  | 'fast'
  | 'slow'
  | 'blocking'
  | 'dangerous'
  | 'connection'
  | 'transaction'
  | 'scripting'
  | 'json'
  | 'bloom'
  | 'search'
  // Rules may name these, although no command has them (specs/lacking-types.ts).
  | ('array' | 'timeseries' | 'cuckoo' | 'cms' | 'topk' | 'tdigest');

/**
 * What a command does with a key, as in the flags of key specifications in COMMAND INFO of Redis.
 * ACL requires the permission to read if the value is returned or used ("access"), and the
 * permission to write if it is changed (insert, update, delete).
 */
export type KeyUse =
  | 'RO'
  | 'RO access'
  | 'RW access'
  | 'RW access insert'
  | 'RW access update'
  | 'RW access delete'
  | 'RW insert'
  | 'RW update'
  | 'RW delete'
  | 'OW insert'
  | 'OW update'
  | 'RM delete';

/**
 * Positions of the first and last key (negative: counted from the end) and the step, as in Redis.
 * If all are 0, the command has no keys.
 */
export interface KeySpec {
  readonly first: number;
  readonly last: number;
  readonly step: number;
  /** Position of the argument with the number of keys, which begin at `first` (Redis: keynum). */
  readonly countAt?: number;
  /**
   * If fewer arguments follow than the count says, there are no keys; the command reports the
   * error.
   */
  readonly allOrNone?: true;
  /**
   * The keys follow this word, at any position from `first` on, and are followed by the same number
   * of other arguments (Redis: keyword).
   */
  readonly behind?: string;
  /**
   * An option before that word, and the number of names that follow it. A name may be any text, so
   * the search for the word skips them.
   */
  readonly skipped?: { readonly option: string; readonly names: number };
  /** True if argument 1 is one more key, to which the command writes its result (ZUNIONSTORE). */
  readonly storesFirst?: true;
  /**
   * Returns the position of one more key, which an option names and to which the command writes its
   * result, or 0 if there is none (SORT ... STORE).
   */
  readonly storedAt?: (args: Args) => number;
  /**
   * The words of these options (Redis: keyword). Without them, COMMAND calls the position unknown.
   */
  readonly storedAfter?: readonly string[];
  /**
   * Returns the position of the first pattern for keys to read, or 0 if there is none (SORT ...
   * BY). It needs the permission to read all keys.
   */
  readonly patternAt?: (args: Args) => number;
  /**
   * Returns the positions of keys that the command only compares, or null without any (SET ...
   * GUARD). They need the permission to read, and may be in other slots.
   */
  readonly guardsAt?: (args: Args) => readonly number[] | null;
  /** Position of a prefix. It needs the permission to write all keys that begin with it. */
  readonly prefixAt?: number;
  /** Returns true if the argument is at the position of a key but needs no permission. */
  readonly isFree?: (args: Args, index: number) => boolean;
  /**
   * The use of each key in order; the last one also applies to all further keys. The default is 'RO
   * access' for a read and 'RW access update' for a write.
   */
  readonly uses?: readonly KeyUse[];
  /**
   * Returns the use if it depends on the arguments (Redis: variable_flags). `uses` then has the use
   * that needs most permissions.
   */
  readonly useOf?: (args: Args) => KeyUse;
  /**
   * Returns the use for COMMAND GETKEYSANDFLAGS, if Redis asks for fewer permissions than `useOf`.
   * It lets users compare a value that they may not read, which reveals the value.
   */
  readonly shownUseOf?: (args: Args) => KeyUse;
}

export type CommandGroup =
  | 'string'
  | 'bitmap'
  | 'list'
  | 'set'
  | 'sorted-set'
  | 'hash'
  | 'stream'
  | 'hyperloglog'
  | 'geo'
  | 'json'
  | 'bf'
  | 'search'
  | 'generic'
  | 'transactions'
  | 'connection'
  | 'server'
  | 'cluster'
  | 'pubsub'
  | 'scripting';

export interface SpecBase {
  /** Lower case, as in the reply of COMMAND. */
  readonly name: string;
  /** The name of the command of which this one is a subcommand. */
  readonly container?: string;
  /**
   * Set if Redis has no name for this subcommand and reports the container instead, as for DEBUG.
   */
  readonly unnamed?: true;
  /** The number of arguments with the name; -n means at least n, as in Redis. */
  readonly arity: number;
  readonly flags: readonly CommandFlag[];
  readonly acl: readonly AclCategory[];
  readonly keys: KeySpec;
  readonly group: CommandGroup;
  /** The version of Redis that introduced the command. */
  readonly since: string;
  /** Members below this level (levels.ts) do not know the command. By default all members do. */
  readonly level?: number;
  /** Returns the level that these arguments need, if only some arguments need a higher one. */
  readonly levelOf?: (args: Args) => number;
  /** Returns false if a command with the flag `denyoom` needs no memory with these arguments. */
  readonly needsMemory?: (args: Args) => boolean;
  readonly summary: string;
  readonly complexity: string;
  /** The arguments as on redis.io, e.g. "key value [NX | XX]". COMMAND DOCS parses them. */
  readonly syntax: string;
  /** Returns whether the slow log and MONITOR must hide an argument. */
  readonly isSecret?: (args: Args, at: number) => boolean;
}

/** Returns the level that all members must have before the command may be logged. */
export function neededLevel(
  { level = firstLevel, levelOf }: Pick<SpecBase, 'level' | 'levelOf'>,
  args: Args,
): number {
  const least = args.attempt === null ? level : Math.max(level, Level.onceSessions);
  return levelOf === undefined ? least : Math.max(least, levelOf(args));
}

/** Commands that Redis does not flag as fast, but that are fast with few arguments. */
const alsoFast = new Set(
  'set setex psetex mset msetnx msetex setrange setbit bitfield del'.split(' '),
);
/** With up to this number of arguments, or members to remove, a command is quick. */
export const fewArguments = 1000;

/** Returns true if the work does not grow with the data that the command finds. */
export function isQuickCommand({ flags, name }: SpecBase): boolean {
  return flags.includes('fast') || alsoFast.has(name);
}

/** Returns true if mayTakeLong() is false for every command with this number of arguments. */
export function isAlwaysQuick(spec: KeyspaceSpec, count: number): boolean {
  const depends = spec.kind === 'write' && spec.isQuick !== undefined;
  return count <= fewArguments && !depends && isQuickCommand(spec);
}

/**
 * Returns true for a write whose work may grow with the data that it finds, or that has many
 * arguments.
 */
export function mayTakeLong(spec: KeyspaceSpec, args: Args, scripts: KnownScripts): boolean {
  if (args.count > fewArguments) return true;
  const isQuick = spec.kind === 'write' ? spec.isQuick?.(args, scripts) : undefined;
  return !(isQuick ?? isQuickCommand(spec));
}

/** Returns the name as in COMMAND and INFO commandstats, e.g. "client|list". */
export function fullName({
  name,
  container,
  unnamed,
}: Pick<SpecBase, 'name' | 'container' | 'unnamed'>): string {
  if (container === undefined) return name;
  return unnamed === true ? container : `${container}|${name}`;
}

/** What all commands can know about scripts. */
export interface KnownScripts {
  /** True while a script or function runs. */
  readonly isRunning: boolean;
  /** Returns true if the script in argument `at` cannot take long. */
  isQuick(args: Args, at: number): boolean;
  /** Does the same for a script that is named by its SHA-1. */
  isQuickSha(args: Args, at: number): boolean;
}

/** Refuses writes because of state beside the keys, before they change anything. */
export interface WriteGuard {
  /** False if refusal() is null for all commands now. */
  readonly mayRefuse: boolean;
  /** Returns an error text, or null if the write may run. */
  refusal(spec: WriteSpec, args: Args, level: number): string | null;
}

/** State beside the keys that refers to databases, and so changes with them. */
export interface DatabaseWatcher {
  /** All keys of a database were deleted; null stands for all databases. */
  flushed(database: number | null): void;
  swapped(one: number, other: number): void;
  /** Sets a savepoint, which ends with one of the next two calls. Savepoints nest. */
  beginUndoable(): void;
  keepChanges(): void;
  undoChanges(): void;
}

/** What commands know about the parts of the state beside the keys (parts/part.ts). */
export interface KnownParts extends WriteGuard, DatabaseWatcher {
  /** Returns the state of a part by its class, for the commands of that part. */
  get<State>(type: new (...args: never[]) => State): State;
}

export interface ReadContext {
  readonly keyspace: StreamedView;
  /**
   * The level of the cluster (levels.ts). A release that changes what a command does to the
   * keyspace checks it: below the level of the change, the command behaves as before.
   */
  readonly level: number;
  /** The database of the current command (SELECT). It can change between the commands of EXEC. */
  database: number;
  /** The log's time in unix ms, which decides whether a key has expired. */
  readonly nowMs: number;
  /**
   * Best estimate of the current time in unix ms, at or after nowMs. Only for replies such as TTL.
   */
  readonly clockMs: number;
  /** Looks up a key argument and records the use (TLRU recency). Returns its slot or ABSENT. */
  find(args: Args, index: number, wantsValue?: boolean): number;
  /** Looks up a key argument without recording a use (TYPE, TTL, EXISTS ...). */
  peek(args: Args, index: number): number;
  /**
   * Tells subscribers (keymiss) that a read found no key. Eviction counts it as a lost read, unless
   * `wantsValue` is false. find() calls it.
   */
  missed(args: Args, index: number, wantsValue?: boolean): void;
  /** Returns an unsigned 32-bit number. In apply it is derived from the entry's seed. */
  random(): number;
  /** Commands that run scripts use scriptsOf() (scripts/scripts.ts). */
  readonly scripts: KnownScripts;
  /** True if the command comes from the log, so that all nodes execute it. */
  readonly isApplied: boolean;
}

export interface ApplyContext extends ReadContext {
  /** The arguments of the running write if key-uses.ts counts the uses of its keys, or null. */
  writeArgs: Args | null;
  readonly keyspace: MutableKeyspace &
    UseCounting &
    MutableTrees &
    KeyProtection &
    ExpiryCounts &
    Invalidations &
    UndoableChanges &
    StreamedView;
  /** Commands may use the databases below this number, which is a setting. */
  readonly databaseCount: number;
  /** The log index of the entry that is being applied. */
  readonly entryIndex: number;
  readonly parts: KnownParts;
  /** True while removed elements return to their key, also if it needs all of the memory. */
  returnsElements: boolean;
  /** True while the writes of a transaction run whose memory was checked for all together. */
  isAdmitted: boolean;
  /**
   * Commands that may wait take no more elements than have this size together, but at least one of
   * each key. It is a limit only for clients that have waited.
   */
  answerBytes: number;
  /**
   * Returns false if the bytes do not fit: memory is full and eviction is not allowed, or the limit
   * itself is smaller.
   */
  hasRoomFor(bytes: number): boolean;
  /**
   * Sets the key in argument `key`; `dueMs` 0 means no TTL. Applies default-ttl to a key without a
   * TTL and max-ttl to every key, unless it is kept. Without `type` (ValueType.code) the value is a
   * string. Returns the slot.
   */
  put(args: Args, key: number, value: Uint8Array, dueMs: number, type?: number): number;
  /** Does the same as put() with the string in argument `value`. */
  putArgument(args: Args, key: number, value: number, dueMs: number): number;
  /**
   * Sends a keyspace notification about the key in argument `index`, with the event name of Redis.
   */
  notify(kind: EventClass, event: string, args: Args, index: number, database?: number): void;
  /** Sets the due time as keyspace.setDue does, limited by max-ttl unless the key is protected. */
  setDue(slot: number, dueMs: number): void;
  /** Returns the deadline after default-ttl and max-ttl, as for a key that is not kept. */
  limited(dueMs: number): number;
}

export interface ReadSpec extends SpecBase {
  readonly kind: 'read';
  /** Identifies the command in log entries. It is never reused and never changed. */
  readonly opcode: number;
  read(context: ReadContext, args: Args, reply: ReplySink): void;
}

/** Returns the length for arguments that have passed check(), or 0 if nothing will be written. */
export type ResultBytes = (context: ReadContext, args: Args) => number;

/** The commands that add removed elements again. */
export type Undo = 'lpush' | 'rpush' | 'zadd';

/**
 * How a client waits if a command finds nothing (features/waiting/). In transactions and scripts
 * the command replies at once.
 */
export interface Waiting {
  /** The code of the type of values whose elements end the wait (values/value-type.ts). */
  readonly type: number;
  /** Position of the time-out in seconds; -1 is the last argument. */
  readonly timeoutAt: 1 | -1;
  /** Returns the command that undoes this one. Null if the elements are in another key. */
  readonly undoneBy: (args: Args) => Undo | null;
  /** Returns the maximum number of elements that the command removes. Absent if that is one. */
  readonly countIn?: (args: Args) => number;
  /** Position of the key to which the command moves its element, if there is one. */
  readonly targetAt?: number;
  /** Set if the command leaves the elements where they are (XREADGROUP). */
  readonly reads?: WaitingRead;
}

export interface WaitingRead {
  /**
   * Returns the maximum time to wait in ms, 0 for no limit, or null if the client does not wait.
   * `timeoutAt` is not used.
   */
  timeoutMs(args: Args): number | null;
  /** Returns the consumer group. Its consumers wait for the same entries. */
  groupIn(args: Args): string;
  /** Returns after how many ms the command also takes pending entries, or null if it never does. */
  claimMsIn(args: Args): number | null;
  /**
   * Returns the number of entries that the group has not read, or that are idle since this time of
   * the log, but at most `most`. Returns null if the stream has no such group.
   */
  unread(
    keyspace: StreamedView,
    slot: number,
    group: Uint8Array,
    most: number,
    idleSinceMs: number | null,
  ): number | null;
  /**
   * Returns true if the command has an effect even without new entries: it replies at once, or its
   * consumer is new, or was last seen before `seenMs` by the time of the log.
   */
  actsAtOnce(keyspace: StreamedView, args: Args, database: number, seenMs: number): boolean;
}

export interface WriteSpec extends SpecBase {
  readonly kind: 'write';
  readonly opcode: number;
  /** Returns the length of the value that the command produces, if its arguments do not show it. */
  readonly resultBytes?: ResultBytes;
  /**
   * Returns the length of the members that the command adds to a tree, if its arguments do not show
   * it.
   */
  readonly treeBytes?: ResultBytes;
  /**
   * Returns how many times as long as the arguments the stored members can be, if the command
   * unpacks them. It must hold for damaged arguments too.
   */
  readonly unpackedGrowth?: ResultBytes;
  /** Set if the second key gets the value of the first. */
  readonly movesValue?: true;
  /**
   * Returns the read that gives the same reply, if the command changes nothing with these arguments
   * (SORT without STORE). It then needs no entry in the log. Returns null if that could take so
   * long that the other nodes must know about it.
   */
  readonly readFor?: (args: Args, keyspace: StreamedView, database: number) => ReadSpec | null;
  /** Position of another command among the arguments, which this one runs. */
  readonly commandAt?: number;
  /** Set if clients wait when the command finds nothing. */
  readonly waiting?: Waiting;
  /** Returns true if the command cannot take long, where this depends on its arguments. */
  readonly isQuick?: (args: Args, scripts: KnownScripts) => boolean;
  /**
   * Makes the checks that need no keyspace (syntax, numbers) and returns an error text or null. It
   * runs before the command is proposed, so that bad requests never reach the log, and again in
   * apply. A check that becomes stricter therefore does so from a new `level` on. For arguments
   * that become valid, use `levelOf`.
   */
  check(args: Args, level: number): string | null;
  apply(context: ApplyContext, args: Args, reply: ReplySink): void;
}

export type KeyspaceSpec = ReadSpec | WriteSpec;
