/** What a node reports to operators, and the maintenance tasks that they can start. */

import type { PeerRefusal } from '../ports.js';
import type { LatencyHistogram } from './latency-histogram.js';
import type { UncertainWrites } from './leadership-history.js';
import type { LogReport } from './log-report.js';
import type { LeaseReport, MemberStatus, MemoryFacts } from './node-reports.js';
import type { SettingPairs } from './shared-settings.js';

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
  capture(): Promise<{ readonly opened: Promise<OpenBackup | null> } | null>;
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
  /** The memory for TLS connections, apart from their buffers. It shrinks as the data grows. */
  readonly connectionsBytesMax: number;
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
