/**
 * Defines command specs, and the contexts in which commands run. A spec is the single source of a
 * command's arity, flags, keys, ACL categories, documentation and routing. Commands that never
 * reach the log are described in src/server with the same base type.
 */

import { firstLevel, Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type {
  KeyspaceControls,
  MutableKeyspace,
  MutableTrees,
  StreamedView,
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
  // ACL rules may mention these, although no command has them (specs/lacking-types.ts).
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
   * If fewer arguments follow than the count says, treat the command as having no keys. It reports
   * the error itself.
   */
  readonly allOrNone?: true;
  /**
   * A keyword that precedes the keys, such as STREAMS in XREAD. It may be anywhere from `first`
   * onward, and the first half of the arguments after it are keys (Redis: keyword).
   */
  readonly behind?: string;
  /**
   * An option that may precede that keyword, and how many names it takes, such as GROUP in
   * XREADGROUP. The search skips those names, because one of them could equal the keyword.
   */
  readonly skipped?: { readonly option: string; readonly names: number };
  /** True if argument 1 is an additional destination key, as in ZUNIONSTORE. */
  readonly storesFirst?: true;
  /** Returns the position of a destination key that an option gives, as in SORT ... STORE, or 0. */
  readonly storedAt?: (args: Args) => number;
  /**
   * The names of those options (Redis: keyword). If absent, COMMAND reports an unknown position.
   */
  readonly storedAfter?: readonly string[];
  /**
   * Returns the position of the first pattern that reads other keys, as in SORT ... BY, or 0. Using
   * a pattern requires permission to read all keys.
   */
  readonly patternAt?: (args: Args) => number;
  /**
   * Returns the positions of keys that are only compared, as in SET ... GUARD, or null. They
   * require read permission, and may be in other hash slots.
   */
  readonly guardsAt?: (args: Args) => readonly number[] | null;
  /** Position of a prefix. It needs the permission to write all keys that begin with it. */
  readonly prefixAt?: number;
  /**
   * Returns true if an argument in a key's position needs no permission, because it isn't a real
   * key. The name of a change feed in XREAD is an example.
   */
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
   * Returns the use that COMMAND GETKEYSANDFLAGS shows, where Redis requires fewer permissions than
   * `useOf`. We are stricter because Redis lets users compare a value that they can't read, which
   * reveals it.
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
  /** The level (levels.ts) that introduced the command. By default, every member knows it. */
  readonly level?: number;
  /** Returns the level that these arguments need, if only some arguments need a higher one. */
  readonly levelOf?: (args: Args) => number;
  /** Returns false if a command with the flag `denyoom` needs no memory with these arguments. */
  readonly needsMemory?: (args: Args) => boolean;
  /** Set if a command with that flag only moves elements, and so works in a full cache too. */
  readonly movesElements?: true;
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

/** Returns true if the command is a move that a full cache admits at this level. */
export function movesWhenFull({ movesElements }: SpecBase, level: number): boolean {
  return movesElements === true && level >= Level.movesWhenFull;
}

/** Commands that Redis does not flag as fast, but that are fast with few arguments. */
const alsoFast = new Set(
  'set setex psetex mset msetnx msetex setrange setbit bitfield del'.split(' '),
);
/** With up to this number of arguments, or members to remove, a command is quick. */
export const fewArguments = 1000;

/** Returns true if the command's work doesn't grow with the size of the stored data. */
export function isQuickCommand({ flags, name }: SpecBase): boolean {
  return flags.includes('fast') || alsoFast.has(name);
}

/** Returns true if mayTakeLong() is false for every command with this number of arguments. */
export function isAlwaysQuick(spec: KeyspaceSpec, count: number): boolean {
  const depends = spec.kind === 'write' && spec.isQuick !== undefined;
  return count <= fewArguments && !depends && isQuickCommand(spec);
}

/** Returns true if the command's work may grow with the stored data, or it has many arguments. */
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

/** The part of the script engine that every command may see. */
export interface KnownScripts {
  /** True while a script or function runs. */
  readonly isRunning: boolean;
  /** Returns true if the script in argument `at` cannot take long. */
  isQuick(args: Args, at: number): boolean;
  /** Like isQuick(), for a script that is given by its SHA-1. */
  isQuickSha(args: Args, at: number): boolean;
}

/** Lets state other than keys refuse a write before it changes anything. */
export interface WriteGuard {
  /** False if refusal() currently returns null for every command, so callers can skip it. */
  readonly mayRefuse: boolean;
  /** Returns an error text, or null if the write may run. */
  refusal(spec: WriteSpec, args: Args, level: number): string | null;
}

/** State other than keys that refers to databases, and must follow their flushes and swaps. */
export interface DatabaseWatcher {
  /** All keys of a database were deleted; null stands for all databases. */
  flushed(database: number | null): void;
  swapped(one: number, other: number): void;
  /** Sets a savepoint, which keepChanges() or undoChanges() ends. Savepoints nest. */
  beginUndoable(): void;
  keepChanges(): void;
  undoChanges(): void;
}

/** What a read wants from a key. TOUCH, EXISTS and TTL, for example, don't want its value. */
export type Wanted = 'value' | 'key-only';

/** The commands' view of the parts, which hold the state other than keys (parts/part.ts). */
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
  /**
   * Looks up a key argument, and counts that as a use for eviction. Returns its record or ABSENT.
   */
  find(args: Args, index: number, wanted?: Wanted): number;
  /** Like find(), but misses if the key is under a relayed prefix whose deadline has passed. */
  findFresh(args: Args, index: number): number;
  /** Looks up a key argument without recording a use (TYPE, TTL, EXISTS ...). */
  peek(args: Args, index: number): number;
  /**
   * Reports that a read found no key, which sends a `keymiss` notification. Eviction counts it as a
   * miss if the value was wanted. find() calls this itself.
   */
  missed(args: Args, index: number, wanted?: Wanted): void;
  /**
   * Returns a random unsigned 32-bit number. For a logged command, it is derived from a seed in the
   * log entry, so that all nodes get the same one.
   */
  random(): number;
  /** A limited view of the scripts. scriptsOf() (scripts/scripts.ts) returns the full interface. */
  readonly scripts: KnownScripts;
  /** True if the command comes from the log, so that all nodes execute it. */
  readonly isApplied: boolean;
}

export interface ApplyContext extends ReadContext {
  /**
   * The running write's arguments, or null. find() doesn't count a use of their keys, because
   * key-uses.ts does that once for the whole write.
   */
  writeArgs: Args | null;
  readonly keyspace: MutableKeyspace & MutableTrees & KeyspaceControls & StreamedView;
  /** Commands may use the databases below this number, which is a setting. */
  readonly databaseCount: number;
  /** The log index of the entry that is being applied. */
  readonly entryIndex: number;
  readonly parts: KnownParts;
  /** True while popped elements are being put back, which is allowed even when memory is full. */
  returnsElements: boolean;
  /** True while a transaction runs writes whose memory has already been checked together. */
  isAdmitted: boolean;
  /** True once the running script or transaction has written. */
  hasBegunWriting: boolean;
  /** True while a script runs that `maxmemory` and `maxkeys` must let finish. */
  readonly isFinishingScript: boolean;
  /**
   * The maximum total size of the elements that a blocking command takes, although it always takes
   * at least one per key. It is only finite for clients that had to wait.
   */
  answerBytes: number;
  /**
   * Returns false if the bytes do not fit: memory is full and eviction is not allowed, or the limit
   * itself is smaller.
   */
  hasRoomFor(bytes: number): boolean;
  /**
   * Sets the key in argument `key`, and returns its record. A `dueMs` of 0 means no TTL.
   * `default-ttl` fills in a missing TTL and `max-ttl` caps it, unless the key is *exempt*.
   * Protected keys are exempt, except for a link's copies and keys that only NOEVICT protects.
   * `type` is a ValueType.code, and defaults to string.
   */
  put(args: Args, key: number, value: Uint8Array, dueMs: number, type?: number): number;
  /** Like put(), with the string in argument `value`. */
  putArgument(
    args: Args,
    key: number,
    value: number,
    dueMs: number,
    isReloadable?: boolean,
  ): number;
  /**
   * Sends a keyspace notification about the key in argument `index`, with the event name of Redis.
   */
  notify(kind: EventClass, event: string, args: Args, index: number, database?: number): void;
  /** Sets the time at which the key expires, capped by `max-ttl` unless the key is exempt. */
  setDue(record: number, dueMs: number): void;
  /** Returns the deadline after applying `default-ttl` and `max-ttl`, as for a non-exempt key. */
  applyTtlSettings(dueMs: number): number;
}

export interface ReadSpec extends SpecBase {
  readonly kind: 'read';
  /** Identifies the command in log entries. It is never reused and never changed. */
  readonly opcode: number;
  read(context: ReadContext, args: Args, reply: ReplySink): void;
}

/** Returns the length for arguments that have passed check(), or 0 if nothing will be written. */
export type ResultBytes = (context: ReadContext, args: Args) => number;

/** The commands that put popped elements back. */
export type Undo = 'lpush' | 'rpush' | 'zadd';

/**
 * Describes how a client blocks when the command finds nothing (features/waiting/). In transactions
 * and scripts, the command replies immediately.
 */
export interface Waiting {
  /** The code of the value type whose elements unblock the client (values/value-type.ts). */
  readonly type: number;
  /** The position of the timeout in seconds, where -1 means the last argument. */
  readonly timeoutAt: number;
  /** Returns the command that puts the elements back, or null if they remain in some key. */
  readonly undoneBy: (args: Args) => Undo | null;
  /** Returns the maximum number of elements that the command removes. Absent if that is one. */
  readonly countIn?: (args: Args) => number;
  /** Returns how many elements the key must have before it takes any. Absent if that is one. */
  readonly countMinIn?: (args: Args) => number;
  /** Returns true if these arguments can never find anything, so that the client doesn't block. */
  readonly findsNothing?: (args: Args) => boolean;
  /** Position of the key to which the command moves its elements, if there is one. */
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
  /** Returns the idle time in ms after which the command claims pending entries, or null. */
  claimMsIn(args: Args): number | null;
  /**
   * Counts, up to `limit`, the entries that the group hasn't read or that have been idle since
   * `idleSinceMs` on the log's clock. Returns null if the stream has no such group.
   */
  unread(
    keyspace: StreamedView,
    record: number,
    group: Uint8Array,
    limit: number,
    idleSinceMs: number | null,
  ): number | null;
  /**
   * Returns true if the command should run even without new entries: it would reply immediately, or
   * its consumer is new or was last seen before `seenMs` on the log's clock.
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
   * For a command that unpacks its arguments, such as RESTORE, returns the maximum ratio of the
   * stored size to the arguments' size. The bound must hold for damaged arguments too.
   */
  readonly unpackedGrowth?: (context: ReadContext, args: Args) => number;
  /** Set if the second key gets the value of the first. */
  readonly movesValue?: true;
  /**
   * For a command that stores values from its arguments, returns whether it is a guarded `fill`,
   * has another `condition`, or is `plain`. Relayed prefixes treat them differently.
   */
  readonly storing?: (args: Args) => 'fill' | 'condition' | 'plain';
  /** For a command that stores its first key's value elsewhere, returns that key and database. */
  readonly copiesTo?: (args: Args, database: number) => { at: number; database: number };
  /**
   * Returns an equivalent read if these arguments change nothing, as in SORT without STORE, so that
   * the command needs no log entry. Returns null if it must be logged. That includes a very slow
   * read: followers apply a logged command too, so they don't mistake the busy leader for a dead
   * one.
   */
  readonly readFor?: (args: Args, keyspace: StreamedView, database: number) => ReadSpec | null;
  /** Position of another command among the arguments, which this one runs. */
  readonly commandAt?: number;
  /** Set if clients wait when the command finds nothing. */
  readonly waiting?: Waiting;
  /** Returns true if the command cannot take long, where this depends on its arguments. */
  readonly isQuick?: (args: Args, scripts: KnownScripts) => boolean;
  /**
   * Validates whatever doesn't depend on the keyspace, such as syntax and numbers, and returns an
   * error text or null. It runs before the command is proposed, so that bad requests never reach
   * the log, and again when it is applied. Making a check stricter therefore requires a new
   * `level`. To accept new arguments, use `levelOf`.
   */
  check(args: Args, level: number): string | null;
  apply(context: ApplyContext, args: Args, reply: ReplySink): void;
}

export type KeyspaceSpec = ReadSpec | WriteSpec;
