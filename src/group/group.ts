/**
 * The interfaces through which the server uses the replicated keyspace: operations (Group),
 * settings that all nodes share, and the report for operators. src/node implements them; tests of
 * the server use a single-node implementation. The reply to an accepted operation is written later,
 * in order, into the reply sink of its origin.
 */

import type { HostPort } from '../net/host-port.js';
import type { CommandMemory } from '../ports.js';
import type { Args } from '../resp/args.js';
import type { ReplySink } from '../resp/reply-sink.js';
import type { KeyListener, StreamedView } from '../statemachine/api/keys.js';
import type { ScriptHost } from '../statemachine/api/scripts.js';
import type { KeyspaceSpec, ReadContext, SpecBase } from '../statemachine/api/specs.js';
import type { FeatureState } from '../statemachine/state-machine.js';
import type { LatencyHistogram } from './latency-histogram.js';
import type { UncertainWrites } from './leadership-history.js';
import type { LogReport } from './log-report.js';
import type { LeaseReport, MemberStatus, MemoryFacts, NodeHealth } from './node-reports.js';
import type { NodeRefusal, NodeStatus } from './node-status.js';

/** Is notified of the reads of a client that uses CLIENT TRACKING, to register the keys. */
export interface ReadTracker {
  /** Called when the read was executed at this node. */
  read(spec: SpecBase, args: Args): void;
  /** Called before the transaction with these arguments is applied at this node. */
  beforeTransaction(args: Args): void;
}

/** The sender of operations, usually a client. */
export interface Origin {
  /** Replies are written here in the order in which the operations were submitted. */
  readonly reply: ReplySink;
  /** Number of operations that were submitted and not answered yet. The group maintains it. */
  pending: number;
  /**
   * The number of the batch that holds this origin's newest write. The group maintains it, and
   * makes the origin's later reads wait for that batch.
   */
  lastWrite: number;
  /** The newest log index whose effects the client has seen at another node, or 0. */
  seenIndex: number;
  /** The RESP version in which other nodes must encode their replies. */
  readonly protocol: 2 | 3;
  /** Null if the reads of this origin are not tracked. */
  readonly tracker: ReadTracker | null;
  /** True after READONLY: with `replica-reads local`, reads may be local and stale. */
  readonly stale: boolean;
  /** The database chosen with SELECT. It changes only while no operation is pending. */
  readonly database: number;
  /**
   * The number under which the node of the client remembers it (clients/senders.ts). Absent if it
   * remembers none.
   */
  readonly sender?: number | undefined;
  /** While the origin rests after slow commands, its waiting reads let other operations pass. */
  readonly time?: {
    readonly isResting: boolean;
    /** Calls `run` when the current rest ends. It replaces an earlier callback. */
    whenRested(run: () => void): void;
  };
  /** True if the origin has sent nothing after the current operation. */
  readonly hasSentNoMore?: boolean;
  /** True after CLIENT NO-TOUCH: reads do not count as a use of their keys. */
  readonly noTouch?: boolean;
  /** True for the web console, whose reads must not change the metrics. It also has `noTouch`. */
  readonly isOfConsole?: boolean;
  /**
   * Called when an operation needs the leader and another node leads. Returns whether the operation
   * is forwarded to the leader whatever `follower-writes` says.
   */
  forwardsToLeader?(): boolean;
  /**
   * Called before a read that had to wait is executed, because rights may have changed since.
   * Returns an error text, or null if the read is allowed.
   */
  denied?(spec: SpecBase, args: Args): string | null;
  /**
   * Checks a write again that was allowed when this node had applied the log up to `index`, because
   * users have changed since. Returns an error text, or null if it is still allowed.
   */
  deniedSince?(index: number, spec: SpecBase, args: Args): string | null;
  /**
   * True if the client has closed its connection. It may have sent its commands again elsewhere, so
   * those that had to wait must not run.
   */
  readonly isGone?: boolean;
  /** Names the client and its user in the log of the node. */
  readonly logFields?: object;
  /**
   * Called when pending operations fail because the leader was lost. Later operations may still
   * succeed.
   */
  leaderLost?(): void;
  /** Ends this origin alone after an exception in a read. If absent, the exception is passed on. */
  fail?(what: string, error: unknown): void;
  /**
   * Called when the reply to the oldest pending operation is in `reply`; `pending` is already
   * lower.
   */
  answered(): void;
}

/**
 * A read that needs more than the keyspace, such as WATCH, which also records versions in a
 * session.
 */
export interface SessionReadSpec extends SpecBase {
  readonly kind: 'session-read';
  /**
   * True if a write that depends on this read will follow. The read then goes where writes go: a
   * client that receives MOVED only for the write would send it to the leader without what it
   * watched.
   */
  readonly beforeWrite?: true;
  /** True if the read is always confirmed by a round to the leader, whatever the settings say. */
  readonly isAlwaysConfirmed?: true;
  /** Called on each attempt, before the read is submitted. Returns an error text, or null. */
  begin?(origin: Origin, args: Args): string | null;
  run(origin: Origin, context: ReadContext, args: Args, reply: ReplySink): void;
}

/**
 * The reason why an operation was not accepted. The operation certainly did not and will not
 * happen, so clients can safely retry it.
 */
export type Refusal =
  | NodeRefusal
  /** A WriteGate holds the write: it waits for a short time, then the client receives TRYAGAIN. */
  | 'held-write'
  /** The same for a command that a provisional login may not run. */
  | 'unconfirmed-login'
  /** A member runs a version that does not know the command. */
  | 'older-member'
  /** A member may not know the command, as it has not reported its version to this leader yet. */
  | 'unknown-member'
  /** The command needs a higher level, and `auto-raise-level` is no. */
  | 'held-level'
  /** maxmemory is reached and no key may be evicted. */
  | 'out-of-memory'
  /** The value alone is larger than maxmemory, or than memory-limit allows. */
  | 'too-large';

export type SettingPairs = readonly (readonly [string, string])[];

/**
 * Null if the change was applied. 'unknown' if leadership was lost after the change was logged.
 * 'outdated' if the settings that it was based on were replaced meanwhile, or if the rights of the
 * client may have changed.
 */
export type SettingOutcome = Refusal | 'unknown' | 'outdated' | null;

export interface NodeAddress {
  readonly id: string;
  readonly host: string;
  readonly port: number;
  /**
   * The address for clients with TLS, or null if there is none. If it is the address above, there
   * is no port for plain text.
   */
  readonly tls?: HostPort | null;
}

export interface ClusterNode extends NodeAddress {
  readonly peerPort: number;
  /**
   * HOST:PORT; null if the node has no HTTP listener, or has not reported it since this node
   * started.
   */
  readonly httpAddress: string | null;
  /** Latitude and longitude, as "LAT,LON". */
  readonly location: string | null;
  readonly role: 'leader' | 'follower' | 'learner';
  /** True for this node until it has formed or joined a cluster. */
  readonly hasNoCluster?: boolean;
  readonly self: boolean;
  readonly connected: boolean;
  /** True for a peer while `listen-when-ready` keeps its client ports closed. */
  readonly isPortClosed?: boolean;
  /** What the node has reported last. Absent for the nodes of other shards. */
  readonly health?: NodeHealth;
  /**
   * Unix time in milliseconds when the connection to this node ended; null if it is open or was
   * never opened.
   */
  readonly lostAt: number | null;
  readonly zone: string | null;
  /**
   * The level that the node's version supports (levels.ts); null if the node has not reported it
   * since this node started.
   */
  readonly level: number | null;
  /** The last index known to be applied or matched at that node; used for replication offsets. */
  readonly offset: number;
}

export interface SnapshotInfo {
  /** Unix time in milliseconds; null before the first snapshot of this process. */
  readonly lastAtMs: number | null;
  /** Duration of the last snapshot, and of the one in progress until now; -1 if there is none. */
  readonly lastMs: number;
  readonly currentMs: number;
  readonly taken: number;
  /** True while the log is more than half of `maxmemory` ahead of the snapshot in progress. */
  readonly isOvertaken: boolean;
  /** Number of writes since the last snapshot that changed a key. */
  readonly changes: number;
  readonly failed: boolean;
  /** The last entries of the disputed states of which this node keeps a copy. */
  readonly disputedIndexes: readonly number[];
  /** The last entry of the oldest state that can be extracted, or null without a log. */
  readonly earliest: { readonly index: number; readonly unixMs: number } | null;
}

export interface DamageReport {
  /** Unix time in ms at which it was last found. */
  readonly atMs: number;
  readonly isRepaired: boolean;
}

/** A backup that is being read. */
export interface OpenBackup {
  /** The log index whose state it contains. */
  readonly index: number;
  /** Size of the state. */
  readonly bytes: number;
  /** Unix time in milliseconds. */
  readonly takenAtMs: number;
  /** The bytes of the backup, in pieces of about a MiB. */
  readonly pieces: AsyncGenerator<Uint8Array, void, void>;
  /** Frees the disk space. Call it also after the last piece. */
  close(): void;
}

/** Keeps a node from beginning snapshots of its own, so that a backup can begin without a wait. */
export interface BackupReservation {
  /** False while a snapshot is being written. */
  readonly isReady: boolean;
  /**
   * Resolves as soon as the state of the backup is fixed, with all that was applied before the
   * call, or to null if the node is not ready. `opened` resolves as openBackup() does.
   */
  fix(): Promise<{ readonly opened: Promise<OpenBackup | null> } | null>;
  /** Call it once. */
  end(): void;
}

/** The progress of loading the data at start. */
export interface LoadingInfo {
  /** Unix time in milliseconds. */
  readonly startedAtMs: number;
  readonly totalBytes: number;
  readonly loadedBytes: number;
}

export interface DatabaseInfo {
  readonly database: number;
  readonly keys: number;
  readonly keysWithTtl: number;
  /** Number of hashes with fields that expire. */
  readonly timedValues: number;
}

export interface KeyspaceInfo {
  readonly keys: number;
  readonly keysWithTtl: number;
  /** The databases that hold keys. */
  readonly databases: readonly DatabaseInfo[];
  /** What the keys count towards maxmemory. */
  readonly usedBytes: number;
  /** What deleted values counted that are not freed yet. */
  readonly unfreedBytes: number;
  /** The memory that this node holds for keys, values and their tables, used or not. */
  readonly allocatedBytes: number;
  /** What the engine counts for them in addition, although it takes no memory of the system. */
  readonly untouchedBytes: number;
  /** The keys that are never evicted, whatever the policy is, and what they count. */
  readonly protectedKeys: number;
  readonly protectedBytes: number;
  readonly expired: number;
  /** Number of expired fields of hashes. */
  readonly expiredMembers: number;
  /** Those of both that no command removed, since this node loaded its state. */
  readonly activelyExpired: number;
  readonly activelyExpiredMembers: number;
  readonly evicted: number;
  /** Those of them without a TTL of their own, since clients first waited for a queue. */
  readonly evictedWithoutTtl: number;
  readonly hits: number;
  readonly misses: number;
}

export interface ScriptsInfo {
  readonly scripts: number;
  readonly scriptBytes: number;
  readonly libraries: number;
  readonly functions: number;
  readonly libraryBytes: number;
}

/** Statistics of TGCACHE ONCE. */
export interface OnceInfo {
  readonly sessions: number;
  /** Approximate size of the stored replies. */
  readonly bytes: number;
}

/** Runs commands. The reply to an accepted one is written later, in order, to its origin. */
export interface Operations {
  /** Copies what it needs of `args` before it returns. `spec.check` has passed. */
  write(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null;
  /**
   * Like write(), for what a leader has decided and what holds only in its own term. The command is
   * never forwarded, and no WriteTrigger is called for it.
   */
  writeAsLeader(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null;
  /**
   * Returns the reason why a write would be refused now. MULTI uses it to refuse commands while
   * they are queued.
   */
  writeRefusal(spec: SpecBase, args: Args, origin?: Origin): Refusal | null;
  /**
   * Runs the read and replies at once where that is allowed, otherwise when the read is confirmed.
   */
  read(origin: Origin, spec: KeyspaceSpec | SessionReadSpec, args: Args): Refusal | null;
  /**
   * Queues an encoded reply after the origin's pending operations. Copies `bytes`. If no operation
   * is pending, the reply is written at once, and the caller completes it like any other.
   */
  defer(origin: Origin, bytes: Uint8Array): void;
  /**
   * Resolves to true when everything that was acknowledged before the call is applied here, and to
   * false if the index to wait for could not be learned in time. Calls in the same event loop
   * iteration share one round to the leader.
   */
  catchUp(): Promise<boolean>;
  /** True if a lease proves that every acknowledged change of users or settings is applied here. */
  readonly hasLeasedSettings: boolean;
}

/** What this node has applied of the log, and how current that is. */
export interface Applied {
  /** The level of the cluster (levels.ts). */
  readonly level: number;
  /** All entries up to this index are applied at this node; the next one may be in progress. */
  readonly appliedIndex: number;
  /**
   * Best estimate of the log's time now, in unix ms. The time of the keyspace is that of the newest
   * entry, which is many seconds old in an idle cluster.
   */
  readonly clockMs: number;
  /**
   * Returns the keys. A snapshot replaces the object, and a follower has no keys while it loads
   * one. So check `isReleased`, except in a read, in a KeyListener, or if catchUp() just succeeded.
   */
  keyspace(): StreamedView;
  /** True if a limit is reached and no key may be evicted. */
  readonly isFull: boolean;
  /** Resolves when keyspace() is not released. */
  untilKeys(): Promise<void>;
  /** The state in addition to the keys. A snapshot replaces the object. */
  readonly state: FeatureState;
  /** A number that is equal on nodes that have applied the same users. */
  readonly usersMark: number;
  /**
   * True if the applied state was current half an election timeout ago, so that the leader has not
   * given up this node.
   */
  readonly isCurrent: boolean;
  /** Returns whether the applied state was certainly current at most `ms` ago. */
  isFreshWithin(ms: number): boolean;
}

/** The members, and which of them leads. */
export interface Leadership {
  readonly isLeader: boolean;
  /** Size of the writes that followers have forwarded to this leader, until they are applied. */
  readonly forwardedBytes: number;
  /** The leader as this node knows it; null if none is known. */
  leader(): NodeAddress | null;
  /** All members, this node included, ordered by id. */
  nodes(): readonly ClusterNode[];
  /**
   * Registers a callback for changes of the role, the term or the leader, and for changes of free
   * capacity or loading.
   */
  onChange(run: () => void): void;
  /** Sends the followers what they lack, and the commit index, at once and not at the next tick. */
  replicateNow(): void;
  /** Does the same, and resolves when a peer has responded. */
  replicaAnswer(): Promise<void>;
}

/** Called before and after each command of a client that is executed at this node. */
export interface ExecutionMeter {
  /** Returns the value to pass to end() as `begun`. */
  begin(spec: SpecBase, args: Args): number;
  end(origin: Origin, spec: SpecBase, args: Args, begun: number): void;
  /** Does not count the last command. */
  undoBegin(): void;
}

/** Makes writes wait at the leader. They are refused as `held-write`, which is retried. */
export interface WriteGate {
  holds(spec: SpecBase, args: Args): boolean;
  /** True if it may hold any command. Batches of followers, which are not read, are then held. */
  readonly mayHold: boolean;
  /** True if it is released within a moment. Such batches then wait instead of being refused. */
  readonly isBrief?: boolean;
}

export interface WriteHold {
  /** Call it when the gate holds fewer writes than before. */
  loosened(): void;
  /** Removes the gate. */
  release(): void;
}

/** Adds commands to the log directly after those of clients. */
export interface WriteTrigger {
  /**
   * Called on the leader when a write is in the forming entry, also for clients of other nodes.
   * What it passes to `writeAsLeader` follows in the same entry. It is not called for a write that
   * fills the entry.
   */
  afterWrite(spec: SpecBase, args: Args, database: number): void;
}

/** The places at which the server and the features take part in the path of commands. */
export interface GroupHooks {
  /** Makes writes wait until the hold is released. */
  holdWrites(gate: WriteGate): WriteHold;
  /** Adds or removes a trigger. */
  useWriteTrigger(trigger: WriteTrigger, isUsed: boolean): void;
  /**
   * Registers a callback for an election of this node before which it knew no leader, as after all
   * nodes were down. It is called before any write is accepted, with the last index of the log.
   */
  onFirstElection(run: (lastIndex: number) => void): void;
  /** Calls `run` as soon as this index is applied here. Returns a function that cancels that. */
  whenApplied(index: number, run: () => void): () => void;
  /** `listener` is notified of each change to a key that is applied here. Null removes it. */
  listen(listener: KeyListener | null): void;
  /** Sets what scripts may use outside of the state. */
  hostScripts(host: ScriptHost): void;
  meter: ExecutionMeter | null;
  /**
   * The origin of the command that is being applied; null if it belongs to another node's client,
   * or if no command is being applied.
   */
  readonly applyingOrigin: Origin | null;
  /** The tracker of the read that is running outside of the log; null if there is none. */
  readonly readTracker: ReadTracker | null;
}

/** The measurements of this node (node/health). Decisions use Group.status instead. */
export interface OwnHealth {
  /** The time that writes to the log have taken at least, for several seconds. */
  readonly lastingDiskMs: number;
  readonly own: NodeHealth;
}

/** The replicated keyspace, as the server and the features use it. */
export interface Group extends Operations, Applied, Leadership {
  readonly hooks: GroupHooks;
  readonly health: OwnHealth;
  /** The memory in which large commands should be collected, so that the log can take it over. */
  readonly commandMemory: CommandMemory;
  /** What this node may do now, and why not. */
  readonly status: NodeStatus;
}

/** The names of the shared settings that hold users begin with this. */
export const userPrefix = 'user:';
/** The shared setting that lists the users who are locked out, as JSON. Only shards have it. */
export const blockedUsersSetting = 'blocked-users';

/** Receives the names of the settings that changed, or null if the whole state was replaced. */
export type SettingsWatcher = (changed: ReadonlySet<string> | null) => void;

/** Settings that all nodes share and that are stored in the log. They include the users. */
export interface SharedSettings {
  /**
   * Changes all pairs at once and resolves when they are applied. An empty value removes a setting.
   * Without pairs, it resolves when everything that was logged before is applied. With `fromKnown`,
   * the change is applied only if the settings still have the values that are known here now.
   */
  changeSettings(pairs: SettingPairs, fromKnown?: boolean): Promise<SettingOutcome>;
  clusterSetting(name: string): string | null;
  /** Returns all settings whose names begin with `prefix`. */
  clusterSettings(prefix: string): readonly (readonly [string, string])[];
  /** Registers a callback for shared settings that were applied here or came with a snapshot. */
  onSettings(run: SettingsWatcher): void;
  /**
   * How current the settings of this node are after its start: 'loading' while it reads its disk,
   * 'recovered' when it has the state that it had when it stopped, and 'current' when it has also
   * received the state from a leader.
   */
  readonly settingsKnown: 'loading' | 'recovered' | 'current';
}

/** Durations of replication between the nodes, measured since this node started. */
export interface RaftTimes {
  readonly leaderChanges: number;
  /** Number of entries that this node proposed as leader. */
  readonly proposals: number;
  readonly logWrites: LatencyHistogram;
  /** Time from the proposal of an entry until a majority has stored it. */
  readonly commits: LatencyHistogram;
  /** Round-trip times of heartbeats, by peer. */
  readonly roundTrips: ReadonlyMap<string, LatencyHistogram>;
  readonly newestRoundTripMs: ReadonlyMap<string, number>;
}

/** The position of this node in the log. Term and indexes are 0 until it has a log. */
export interface RaftNumbers {
  readonly term: number;
  readonly commitIndex: number;
  readonly lastApplied: number;
  readonly lastLogIndex: number;
  readonly snapshotIndex: number;
  /** Number of committed entries that are not applied here. */
  readonly lagEntries: number;
  /** Number of connected peers without TLS. */
  readonly plainTextPeers: number;
  /** How far the wall clock of this node is ahead of those of most others. */
  readonly clockAheadMs: number;
}

/** The state of this node for operators, and the maintenance tasks that they can start. */
export interface GroupReport {
  /** The fields of INFO raft, in the order in which they are shown. */
  raftInfo(): ReadonlyMap<string, string | number>;
  raftNumbers(): RaftNumbers;
  /** Hexadecimal digits that are unique to the cluster; null until the node belongs to one. */
  readonly clusterId: string | null;
  /** Null until the node has a log. */
  memberStatus(): MemberStatus | null;
  /** Returns the voters that run without their data, if the rest is no majority, or else none. */
  emptiedMajority(): readonly string[];
  uncertainWrites(): UncertainWrites;
  /** Null until the node has a log. */
  readonly raftTimes: RaftTimes | null;
  /** Null until the node has a log. */
  readonly log: LogReport | null;
  keyspaceInfo(): KeyspaceInfo;
  scriptsInfo(): ScriptsInfo;
  leases(): LeaseReport;
  /** Returns the source of each library of functions. */
  libraries(): readonly string[];
  /**
   * Returns whether a script has the flag `no-writes`, and false for an unknown script. `command`
   * is eval, evalsha or fcall, and `script` its first argument.
   */
  scriptOnlyReads(command: string, script: string): boolean;
  onceInfo(): OnceInfo;
  /** Resets the counts of hits and misses, for CONFIG RESETSTAT. */
  forgetHits(): void;
  /** Null when the node has loaded the state that it had before its start. */
  loadingInfo(): LoadingInfo | null;
  /** Number of bytes received of the snapshot that the leader is sending; null if it sends none. */
  receivedBytes(): number | null;
  /** Number of bytes of that snapshot that are loaded, which begins when all have arrived. */
  restoredBytes(): number;
  snapshotInfo(): SnapshotInfo;
  /** Returns null if this process has found no damaged file. */
  damage(): DamageReport | null;
  readonly memory: MemoryReport;
  /**
   * Writes a snapshot of all that is applied here. Resolves to whether it is on the disk. Returns
   * null if another snapshot is being written, or if there is no state yet.
   */
  takeSnapshot(): Promise<boolean> | null;
  /** Deletes the data from before flushes. Resolves to false if that has failed. */
  dropUndo(): Promise<boolean>;
  /**
   * Opens a backup of everything that was applied here before the call. Resolves to null if no
   * snapshot could be written.
   */
  openBackup(): Promise<OpenBackup | null>;
  /** Returns null if there is no state yet. */
  reserveBackup(): BackupReservation | null;
  /** Returns the applied index and the digest of the state at that index. */
  digest(): Promise<{ readonly index: number; readonly digest: string }>;
  /**
   * Rebuilds the state from a snapshot of itself, as a start does. Everything else waits meanwhile.
   */
  reload(): void;
}

/** What the server needs of the memory plan of its node (node/memory). */
export interface MemoryReport {
  facts(): MemoryFacts;
  /** The setting in bytes, also if it is `auto`. */
  readonly maxmemory: number;
  readonly isAuto: boolean;
  /** What keys and indexes may count: `maxmemory`, or less if that does not fit. 0 means any. */
  readonly usedBytesMax: number;
  /** The budget of all clients; 0 means none. */
  readonly clientsBytesMax: number;
  /** The most that commands in flight may take of that budget. */
  readonly inputBytesMax: number;
  /** The part of their limits in bytes that searches may use, up to 1. */
  readonly searchesShare: number;
  /** Returns why this value of `maxmemory` would do the opposite of what it says, or null. */
  problemWith(maxmemory: string): string | null;
  /** Returns the shared settings to log for a value of `maxmemory`. */
  settingsFor(maxmemory: string): SettingPairs;
}
