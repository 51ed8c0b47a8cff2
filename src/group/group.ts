/**
 * The interfaces through which the server uses the replicated keyspace: operations (Group),
 * settings that all nodes share, and the report for operators. src/node implements them; tests of
 * the server use a single-node implementation. The reply to an accepted operation is written later,
 * in order, into the reply sink of its origin.
 */

import type { HostPort } from '../net/host-port.js';
import type { CommandMemory, PeerRefusal } from '../ports.js';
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

/** Registers the keys that a client reads while it uses CLIENT TRACKING. */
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
   * The number by which the console shows that this client changed a key
   * (server/clients/senders.ts). Absent if the node hasn't assigned one.
   */
  readonly sender?: number | undefined;
  /**
   * The origin's time budget. An origin that has used it up on slow commands must rest for a while.
   * Other origins' operations pass its waiting reads in the meantime.
   */
  readonly time?: {
    readonly isResting: boolean;
    /** Calls `run` when the current rest ends. It replaces an earlier callback. */
    whenRested(run: () => void): void;
  };
  /** True if no further command is pipelined behind the current one. */
  readonly isLastInPipeline?: boolean;
  /** True after CLIENT NO-TOUCH: reads do not count as a use of their keys. */
  readonly noTouch?: boolean;
  /** True for the web console, whose reads must not change the metrics. It also has `noTouch`. */
  readonly isOfConsole?: boolean;
  /**
   * Called when an operation needs the leader, and this node isn't the leader. Returns true if the
   * operation should be forwarded regardless of `follower-writes`.
   */
  forwardsToLeader?(): boolean;
  /**
   * Called before a read that had to wait is executed, because permissions may have changed.
   * Returns an error text, or null if the read is allowed.
   */
  denied?(spec: SpecBase, args: Args): string | null;
  /**
   * Checks a write's permissions again, because the users have changed since it was authorized at
   * log index `index`. Returns an error text, or null if the write is still allowed.
   */
  deniedSince?(index: number, spec: SpecBase, args: Args): string | null;
  /**
   * True if the client has closed its connection. It may have sent its commands again elsewhere, so
   * those that had to wait must not run.
   */
  readonly isGone?: boolean;
  /** The fields that identify the client and its user in the node's log messages. */
  readonly logFields?: object;
  /**
   * Called when pending operations fail because the leader was lost. Later operations may still
   * succeed.
   */
  leaderLost?(): void;
  /** Closes only this origin after a read has thrown. If it is absent, the error is rethrown. */
  fail?(what: string, error: unknown): void;
  /**
   * Called when the reply to the oldest pending operation has been written to `reply`, and
   * `pending` has been decremented.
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
   * True if a write that depends on this read will follow. The read is then routed like a write.
   * Otherwise, a client might only get MOVED for the write, and resend it to the leader without its
   * WATCH.
   */
  readonly beforeWrite?: true;
  /** True if the read always needs a ReadIndex round, regardless of the settings. */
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
  /**
   * The command isn't allowed until the client's login is confirmed. It waits, like a held write.
   */
  | 'unconfirmed-login'
  /** A member runs a version that does not know the command. */
  | 'older-member'
  /** A member may not know the command, as it has not reported its version to this leader yet. */
  | 'unknown-member'
  /** The command needs a higher level, but the setting `auto-raise-level` is `no`. */
  | 'held-level'
  /** maxmemory is reached and no key may be evicted. */
  | 'out-of-memory'
  /** A majority of the disks are nearly full. */
  | 'full-disk'
  /** The value alone is larger than maxmemory, or than memory-limit allows. */
  | 'too-large';

export type SettingPairs = readonly (readonly [string, string])[];

/**
 * The result of changing shared settings. It is null if the change was applied, and 'unknown' if
 * leadership was lost after it was logged. It is 'outdated' if the settings that it was based on
 * have changed, or if the client's permissions may have.
 */
export type SettingOutcome = Refusal | 'unknown' | 'outdated' | null;

export interface NodeAddress {
  readonly id: string;
  readonly host: string;
  readonly port: number;
  /**
   * The address for TLS clients, or null if there is none. If it equals `host` and `port`, the node
   * has no plain-text port.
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
  /** True for the node that produces this list. */
  readonly self: boolean;
  readonly connected: boolean;
  /** True for a peer while `listen-when-ready` keeps its client ports closed. */
  readonly isPortClosed?: boolean;
  /** The health that the node last reported. Absent for other shards' nodes. */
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
  /** How long the last snapshot took, or -1 if there hasn't been one. */
  readonly lastMs: number;
  /** How long the snapshot in progress has taken so far, or -1 if there is none. */
  readonly currentMs: number;
  /** The number of snapshots that this process has taken. */
  readonly taken: number;
  /**
   * True while too many bytes have been logged since the snapshot in progress began, so that very
   * large commands must wait. The limit is at least half of `maxmemory`, and grows with each chunk
   * of the snapshot that is written.
   */
  readonly isOvertaken: boolean;
  /** Number of writes since the last snapshot that changed a key. */
  readonly changes: number;
  /** True if the last attempt to write a snapshot failed. */
  readonly failed: boolean;
  /**
   * The last index of each state that this node has kept a copy of because a consistency check
   * disputed it.
   */
  readonly disputedIndexes: readonly number[];
  /** The oldest point in the log that `backup extract` can recover, or null if there is no log. */
  readonly earliest: { readonly index: number; readonly unixMs: number } | null;
}

export interface DamageReport {
  /** Unix time in ms at which a damaged file was last found. */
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
  /** Frees the disk space. It must be called even if all pieces have been read. */
  close(): void;
}

/** Postpones a node's automatic snapshots, so that a backup can begin without waiting for one. */
export interface BackupReservation {
  /** False while a snapshot is being written. */
  readonly isReady: boolean;
  /**
   * Captures the state for the backup, including everything that was applied before the call. It
   * resolves as soon as later writes can no longer get into the backup, or to null if the node
   * isn't ready. `opened` resolves like openBackup().
   */
  fix(): Promise<{ readonly opened: Promise<OpenBackup | null> } | null>;
  /** Ends the reservation. Call it exactly once. */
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
  /** The keys' size as counted against maxmemory. */
  readonly usedBytes: number;
  /** The counted size of values that have been deleted but not freed yet. */
  readonly unfreedBytes: number;
  /** The memory that this node holds for keys, values and their tables, used or not. */
  readonly allocatedBytes: number;
  /** Additional buffer capacity that V8 counts, but that isn't backed by physical memory yet. */
  readonly untouchedBytes: number;
  /** The number and counted size of the keys that are never evicted, regardless of the policy. */
  readonly protectedKeys: number;
  readonly protectedBytes: number;
  readonly blessedKeys: number;
  /** The charges of all keys that the current policy may not evict. */
  readonly unevictableBytes: number;
  readonly expired: number;
  /** Number of hash fields and set members that have expired. */
  readonly expiredMembers: number;
  /**
   * How many keys and fields have expired in the background rather than during a command, since
   * this node loaded its state.
   */
  readonly activelyExpired: number;
  readonly activelyExpiredMembers: number;
  readonly evicted: number;
  /**
   * The number of evicted keys that had no TTL of their own, and so may have been part of a job
   * queue rather than cached data. Counting starts when a client first blocks on a key, as with
   * BLPOP, which shows that the cluster holds queues.
   */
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

/** Statistics of TGCACHE ONCE, which stores replies so that a retried write only runs once. */
export interface OnceInfo {
  readonly sessions: number;
  /** Approximate size of the stored replies. */
  readonly bytes: number;
}

/** Runs commands. The reply to an accepted one is written later, in order, to its origin. */
export interface Operations {
  /** Submits a write, which must have passed `spec.check`. `args` may be reused after the call. */
  write(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null;
  /**
   * Like write(), but for a leader's decision that is only valid in its own term. The command is
   * never forwarded, and doesn't fire any WriteTrigger.
   */
  writeAsLeader(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null;
  /**
   * Returns the reason why a write would be refused now. MULTI uses it to refuse commands while
   * they are queued.
   */
  writeRefusal(spec: SpecBase, args: Args, origin?: Origin): Refusal | null;
  /** Submits a read. It is answered immediately if that is safe, and otherwise once confirmed. */
  read(origin: Origin, spec: KeyspaceSpec | SessionReadSpec, args: Args): Refusal | null;
  /**
   * Queues a copy of an encoded reply behind the origin's pending operations. If there are none,
   * the reply is written immediately, without a call of `answered`.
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

/** The state that this node has applied, and how current it is. */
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
  /** A fingerprint of the users, which is equal on nodes that have applied the same ones. */
  readonly usersMark: number;
  /**
   * True if the applied state was current at most half an election timeout ago, so the leader can't
   * have given up on this node yet. On a leader, it is only false after its process was paused for
   * so long that it may have been replaced.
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
  /**
   * The newest entry with a batch from this node that fills the leader's backlog by itself, or 0.
   */
  readonly largeForwardIndex: number;
  /** The leader as this node knows it; null if none is known. */
  leader(): NodeAddress | null;
  /** All members, this node included, ordered by id. */
  nodes(): readonly ClusterNode[];
  /**
   * Registers a callback for changes of the role, the term or the leader, and for other events that
   * may let a waiting command continue, such as space in the write queue or the end of loading.
   */
  onChange(run: () => void): void;
  /** Sends the followers their missing entries and the commit index now, not at the next tick. */
  replicateNow(): void;
  /** Calls replicateNow(), and resolves when any peer has responded. */
  replicaAnswer(): Promise<void>;
}

/** Called before and after each command of a client that is executed at this node. */
export interface ExecutionMeter {
  /** Returns the value to pass to end() as `begun`. */
  begin(spec: SpecBase, args: Args): number;
  end(origin: Origin, spec: SpecBase, args: Args, begun: number): void;
  /** Removes the last command from the statistics. */
  undoBegin(): void;
}

/** Makes writes wait at the leader. They are refused as `held-write`, which is retried. */
export interface WriteGate {
  /** Returns true if this write must wait. */
  holds(spec: SpecBase, args: Args): boolean;
  /**
   * True if the gate may hold some command. Followers' batches aren't decoded, so all of them are
   * then held.
   */
  readonly mayHold: boolean;
  /**
   * True if the gate will be released soon. Followers' batches then wait instead of being refused.
   */
  readonly isBrief?: boolean;
}

export interface WriteHold {
  /** Call it when the gate holds fewer writes than before. */
  loosened(): void;
  /** Removes the gate. */
  release(): void;
}

/** Adds commands to the log directly after a client's write. */
export interface WriteTrigger {
  /**
   * Called on the leader when a write has joined the current batch, even if a follower forwarded
   * it. Commands that this passes to `writeAsLeader` follow in the same entry. It isn't called for
   * a write that fills the batch.
   */
  afterWrite(spec: SpecBase, args: Args, database: number): void;
}

/** The points at which the server and the features can take part in handling commands. */
export interface GroupHooks {
  /** Makes writes wait until the hold is released. */
  holdWrites(gate: WriteGate): WriteHold;
  /** Adds or removes a trigger. */
  useWriteTrigger(trigger: WriteTrigger, isUsed: boolean): void;
  /**
   * Registers a callback for when this node is elected without having known an earlier leader, such
   * as after all nodes were down. It receives the log's last index, before any write is accepted.
   */
  onFirstElection(run: (lastIndex: number) => void): void;
  /** Calls `run` as soon as this index is applied here. Returns a function that cancels that. */
  whenApplied(index: number, run: () => void): () => void;
  /** `listener` is notified of each change to a key that is applied here. Null removes it. */
  listen(listener: KeyListener | null): void;
  /** Sets the host that gives scripts access to data outside the state machine. */
  hostScripts(host: ScriptHost): void;
  /** Measures the clients' commands for statistics. Null if nothing measures them. */
  meter: ExecutionMeter | null;
  /**
   * The origin of the command that is being applied; null if it belongs to another node's client,
   * or if no command is being applied.
   */
  readonly applyingOrigin: Origin | null;
  /**
   * The tracker of the client whose read is running, so that a read-only script can report the keys
   * that it reads. Null if there is none, or if the command comes from the log.
   */
  readonly readTracker: ReadTracker | null;
}

/** This node's health measurements (node/health). Use Group.status to make decisions. */
export interface OwnHealth {
  /** The sustained latency of log writes over the last several seconds, ignoring brief spikes. */
  readonly lastingDiskMs: number;
  /** Roughly how long an entry waits at this node between its commit and being applied. */
  readonly backlogMs: number;
  readonly own: NodeHealth;
  readonly space: {
    /** Whether this node's disk, or a majority of the disks, have no space left for new data. */
    readonly isFull: boolean;
    readonly isMajorityFull: boolean;
    /** `nodeCount` is the number of members on this node's disk, including this one. */
    readonly diskShare: { readonly nodeCount: number };
  };
}

export interface Group extends Operations, Applied, Leadership {
  readonly hooks: GroupHooks;
  readonly health: OwnHealth;
  /**
   * The memory into which large commands should be read, so that the log doesn't have to copy them.
   */
  readonly commandMemory: CommandMemory;
  readonly status: NodeStatus;
}

/** The names of the shared settings that hold users begin with this. */
export const userPrefix = 'user:';
/** The shared setting that lists the users who are locked out, as JSON. Only shards have it. */
export const blockedUsersSetting = 'blocked-users';

/** Makes changeSettings() a compare-and-swap, as its `fromKnown` argument. */
export const ifUnchanged = true;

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

/** Replication latencies and counters, measured since this node started. */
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
  /** How far this node's wall clock is ahead of most other nodes' clocks. */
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
  /**
   * Returns the voters that are running with a new data directory, if there are so many that the
   * rest can't form a majority. Otherwise, the result is empty.
   */
  emptiedMajority(): readonly string[];
  peerRefusals(): readonly PeerRefusal[];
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
  resetHitCounts(): void;
  /** Returns null once the node has loaded the state that it had before it started. */
  loadingInfo(): LoadingInfo | null;
  /** Number of bytes received of the snapshot that the leader is sending; null if it sends none. */
  receivedBytes(): number | null;
  /** How many bytes of that snapshot have been loaded. Loading begins when all have arrived. */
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
  /** Deletes the copies that were kept to undo flushes. Resolves to false if that fails. */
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
  /** Serializes the state and loads it again, as a restart would. This blocks the event loop. */
  reload(): void;
}

/** The parts of the node's memory plan (node/memory) that the server needs. */
export interface MemoryReport {
  facts(): MemoryFacts;
  /** The value of `maxmemory` in bytes, even if it is set to `auto`. */
  readonly maxmemory: number;
  /** True if `maxmemory` is set to `auto`. */
  readonly isAuto: boolean;
  /**
   * The limit on the counted size of keys and indexes: `maxmemory`, or less if the voters don't
   * have that much memory. 0 means unlimited.
   */
  readonly usedBytesMax: number;
  /** The memory budget that all clients share. 0 means unlimited. */
  readonly clientsBytesMax: number;
  /** The part of `clientsBytesMax` that commands in flight may take. */
  readonly inputBytesMax: number;
  /** The factor, up to 1, by which the memory limits on search queries are scaled down. */
  readonly searchesShare: number;
  /**
   * Returns an error text if raising `maxmemory` to this value would shrink the cache, or null.
   * That can happen because a node allows more data while its `memory-limit` is far above
   * `maxmemory`.
   */
  problemWith(maxmemory: string): string | null;
  /** Returns the shared settings to log for a value of `maxmemory`. */
  settingsFor(maxmemory: string): SettingPairs;
}
