/**
 * Interfaces between the parts of a node, as types only. Each has a real adapter and an in-memory
 * implementation for the simulator (test/harness/in-memory/), and both pass the same tests.
 */
import type { LogWrite } from './raft/effects.js';
import type { Message } from './raft/messages.js';
import type {
  Configuration,
  Entry,
  GroupId,
  LogIndex,
  Member,
  NodeId,
  RestoredLog,
  SnapshotMeta,
} from './raft/types.js';

export interface LogStore {
  /**
   * Reads and checks the stored log. Throws TgError CORRUPT rather than return less than was
   * acknowledged. About `windowBytesMax` of the newest entries stay in memory. `onEntries` reports
   * progress: it receives the last index and the data size of each run of entries that was read.
   */
  load(
    windowBytesMax: number,
    onEntries?: (index: LogIndex, bytes: number) => void,
  ): Promise<RestoredLog>;
  /**
   * For stores whose load() also writes to the disk, these split it in two: inspect() reads the log
   * without changing anything, and accept() prepares it for writes.
   */
  inspect?: LogStore['load'];
  accept?(): Promise<void>;
  /**
   * Tells the store how much free disk space to leave for the UndoStore, which keeps the data from
   * before a FLUSHALL or FLUSHDB.
   */
  reserveSpace?(bytes: number): void;
  /** Tells the store how large the log can become before a snapshot shortens it. */
  expectLog?(bytes: number): void;
  /**
   * The listener is called regularly while the store can only give back disk space once the entries
   * up to `through` have been compacted.
   */
  onSpaceBlocked?(listener: (through: LogIndex) => void): void;
  /** Null unless the store is keeping entries in the hope that a snapshot replaces them. */
  readonly backlog?: LogBacklog | null;
  /** The size of the entries that will need more disk space when the store moves them. */
  readonly unmovedBytes?: number;
  /**
   * The index of the entry that the previous process was applying when it died, or 0. Only entries
   * that may take long are recorded. Read it before applying any.
   */
  readonly applying?: LogIndex;
  /** Records that an entry that may take long is being applied. Pass 0 when it is done. */
  recordApplying?(index: LogIndex): void;
  /**
   * The store no longer refers to the memory of entries up to this index once their write has
   * finished, so that memory can be reused.
   */
  readonly copiedThrough: LogIndex;
  /**
   * With `write.sync` the data is durable when the promise resolves. If a crash interrupts it, any
   * number of its last entries may be missing. The next write may start before this one ends if
   * both only append; they complete in order. After a failed write all later calls are rejected.
   */
  write(write: LogWrite): Promise<void>;
  /**
   * Returns entries from `from` on, at least one and about `maxBytes`. Rejects when `from` was
   * compacted away.
   */
  read(from: LogIndex, maxBytes: number): Promise<readonly Entry[]>;
  /**
   * Deletes entries up to and including `through`. `snapshot` must be durable. Does nothing when
   * the log already starts after a newer snapshot.
   */
  compact(through: LogIndex, snapshot: SnapshotMeta): Promise<void>;
  /** Removes compacted entries from the files now, however few they are. */
  reclaim?(): Promise<void>;
  /**
   * Verifies the parts of the files that read() doesn't. It awaits `rest` after each file, so that
   * the caller can slow it down. Rejects with CORRUPT.
   */
  checkFiles?(rest: (bytes: number) => Promise<void>): Promise<void>;
  /** Replaces the whole log by a received snapshot (raft/REQUIREMENTS.md, number 46). */
  reset(snapshot: SnapshotMeta): Promise<void>;
  close(): Promise<void>;
}

export interface LogBacklog {
  readonly bytes: number;
  /** How much more can be logged before writes slow down. */
  readonly roomBytes: number;
}

/**
 * Called if the log has lost entries. It receives the last index that the log still has, and the
 * last one that it had reported as durable.
 */
export type OnShorterLog = (last: LogIndex, promised: LogIndex) => void;

/**
 * Stores snapshots. A staged snapshot is invisible until commit(), and abort() removes all of it.
 */
export interface SnapshotStore {
  /** Rejects when the disk has no space for `aboutBytes`, the expected size if it is known. */
  stage(meta: SnapshotMeta, aboutBytes?: number): Promise<SnapshotWriter>;
  /** Returns the newest snapshot by index and term, or null if there is none. */
  latest(): Promise<SnapshotMeta | null>;
  /** Returns the total size of all chunks. */
  byteLength(meta: SnapshotMeta): Promise<number>;
  /**
   * Returns the chunks as they were written, each verified. Rejects with CORRUPT on damage. If
   * `reusesMemory` is true, a chunk is only valid until the next one is requested.
   */
  read(
    meta: SnapshotMeta,
    options?: { readonly reusesMemory?: boolean },
  ): AsyncIterable<Uint8Array>;
  /**
   * Moves the newest snapshot to where stage() would write it, such as from LevelDB to a plain
   * file. Stores with only one location omit this method. It rejects as stage() does, and the
   * snapshot then stays where it is.
   */
  followLayout?(): Promise<void>;
  checkFiles?: LogStore['checkFiles'];
  /** Deletes the snapshots that a commit with `keepsOlder` has left. */
  removeOld?(): Promise<void>;
  /** Deletes what a crash has left. Nothing is changed before this call or the first stage(). */
  accept?(): Promise<void>;
  close(): Promise<void>;
  /**
   * Opens the spool, a temporary file for chunks that are waiting to be stored. There is only one.
   * Rejects unless the disk has space for both it and a snapshot of this size.
   */
  openSpool(aboutBytes: number): Promise<SnapshotSpool>;
}

/** Holds chunks outside of the memory until a SnapshotWriter takes them. It is not durable. */
export interface SnapshotSpool {
  add(chunk: Uint8Array): void;
  /** Yields the chunks in their order. Each is valid until the next one. */
  read(): AsyncIterable<Uint8Array>;
  remove(): Promise<void>;
}

export interface SnapshotWriter {
  /**
   * The store may collect up to `chunksPerWrite` chunks before it writes them together. That takes
   * more memory, but fewer event loop iterations.
   */
  write(chunk: Uint8Array, chunksPerWrite?: number): Promise<void>;
  /**
   * Makes the snapshot durable and visible, and then deletes older ones. With `keepsOlder`, the
   * store may leave that to removeOld().
   */
  commit(options?: { readonly keepsOlder: boolean }): Promise<void>;
  abort(): Promise<void>;
}

/**
 * Where a node's data came from, and whether it was ever found to be wrong. The node must remember
 * this across a restart. An index of 0 means never.
 */
export interface Trust {
  /** The index of the last snapshot that it received from another node. */
  readonly copiedIndex: LogIndex;
  /**
   * That node's incarnation (see PeerHello). Null until the snapshot is loaded, or if it is not
   * known.
   */
  readonly copiedFrom: string | null;
  /**
   * The index of the last consistency check, in which nodes compare hashes of their data, that
   * found this node different from the majority.
   */
  readonly wrongIndex: LogIndex;
}

/** An entry of the log, and its Unix time in ms. */
export interface LogMoment {
  readonly index: LogIndex;
  readonly unixMs: number;
}

/**
 * Saved history from which an accidental mass deletion can be undone: a snapshot at `from`, and the
 * entries after it up to `through`, which removed most keys.
 */
export interface UndoSpan {
  readonly from: LogMoment;
  readonly through: LogMoment;
  /** The most keys that one of its entries has removed. */
  readonly lostKeys: number;
  /**
   * Present if another node's snapshot replaced the state instead, directly after `through`.
   * `outvoted` means that a consistency check found the state wrong, and `disputed` that it
   * couldn't tell which node was right.
   */
  readonly replaced?: 'disputed' | 'outvoted';
}

/** Keeps the data from before a flush, after newer snapshots have replaced it. */
export interface UndoStore {
  /** Returns the complete spans, the oldest first. */
  list(): Promise<UndoSpan[]>;
  /** Resolves when the span is durable. If it rejects, nothing of it is left. */
  write(span: UndoSpan, pieces: AsyncIterable<Uint8Array>): Promise<void>;
  read(span: UndoSpan, fromByte?: number): AsyncIterable<Uint8Array>;
  /** Deletes all other spans, and what a crash has left. Do not call it during a write. */
  keepOnly(spans: readonly UndoSpan[]): Promise<void>;
  freeBytes(): Promise<number>;
}

/** Reusable memory for a large command or message, which may become a log entry in place. */
export interface CommandMemory {
  /** Returns unshared memory with unknown contents, or null if this size isn't pooled. */
  takeUnshared(bytes: number): Buffer | null;
  /** Allows reuse of memory that hasn't gone to the log. Memory from elsewhere is ignored. */
  giveBack(bytes: Uint8Array): void;
}

/** Memory for received messages, which is used again when the log is done with their entries. */
export interface MessageMemory extends CommandMemory {
  /** Returns memory with unknown contents, or null if this size should get a buffer of its own. */
  take(bytes: number): Buffer | null;
  /**
   * Records that the entries in `messages` are views of `bytes`, the memory from which they were
   * decoded, so that it is only reused once the log no longer needs them.
   */
  handMessagesToLog(bytes: Uint8Array, messages: readonly Message[]): void;
}

/** Why a peer couldn't be connected although it responds, such as a wrong cluster secret. */
export interface PeerRefusal {
  readonly peer: NodeId;
  /** True if the peer refused this node. `reason` is then in the peer's words. */
  readonly isByPeer: boolean;
  readonly reason: string;
}

/** What a node sends first on every peer connection. */
export interface PeerHello {
  readonly nodeId: NodeId;
  /** Null until the node belongs to a cluster. */
  readonly clusterId: string | null;
  /** The random ID of the node's data directory, which changes if the node loses its data. */
  readonly incarnation: string;
  /** HOST:PORT of the node's Raft port, as other nodes reach it. */
  readonly peerAddress: string;
  /** The newest configuration that the node knows, or null before it has one. */
  readonly configuration: Configuration | null;
  /**
   * Log index at which that configuration is committed, or 0 if the node does not know that it is.
   */
  readonly configurationIndex: LogIndex;
  /** True while the node has no data yet and asks to join as a learner. */
  readonly joining: boolean;
  /** True if the node was started with --spare. It then joins without a vote, as a standby. */
  readonly isSpare: boolean;
  /**
   * Present if the node asks to join and was started with --learner. It then gets no vote until an
   * operator promotes it.
   */
  readonly joinsAsLearner?: true;
  /** Present if the node was started with `restore-from`, to form its cluster from a backup. */
  readonly restores?: true;
  /** Present while the node stores or loads the first snapshot of a restored cluster. */
  readonly isFilling?: true;
  /** Present while `listen-when-ready` keeps its client ports closed. */
  readonly isPortClosed?: true;
  readonly clientAddress: string;
  /**
   * HOST:PORT for clients with TLS. Absent if there is no such port. If it is clientAddress, there
   * is no port for plain text.
   */
  readonly clientTlsAddress?: string;
  readonly httpAddress: string | null;
  readonly zone: string | null;
  /** Latitude and longitude as "LAT,LON". */
  readonly location: string | null;
  /** Feature level of the node's build (levels.ts). */
  readonly level: number;
  /** Feature level of the cluster, as far as the node has applied the log. */
  readonly clusterLevel: number;
  /** Newest kind of application message (codec/application.ts) that the node's build knows. */
  readonly messageKinds: number;
  /** Always 0. The field only remains because it is part of the hello's fixed layout. */
  readonly leaseMs: number;
  /** The node's memory limit. A tool's hello has none. */
  readonly memory?: MemoryLimit;
  /** The `DiskShare.id` of the node's data directory, if it has one. */
  readonly diskId?: string;
}

/** The disk that holds a node's data, which other members of its cluster may use too. */
export interface DiskShare {
  /** The same for all directories on one disk of one machine. Null if that can't be determined. */
  readonly id: string | null;
  /** The number of members that divide the free space among them, including this node. */
  nodeCount: number;
}

/** The memory of a node. */
export interface MemoryLimit {
  readonly limitBytes: number;
  /** True if the operator has set `memory-limit`, and false if the node has detected it. */
  readonly isSet: boolean;
  /** The setting `io-processes`. Those helper processes share the limit. */
  readonly ioProcesses: number;
  /**
   * The lowest limit among the node's cgroup and its parents, unless `memory-limit` is set. Newer
   * clusters use it instead of `limitBytes`.
   */
  readonly hardBytes?: number;
  /** The limit of V8's heap. */
  readonly heapBytes?: number;
  /** True with `memory-reserve small`. */
  readonly hasSmallReserve?: boolean;
}

export interface TransportHandler {
  /** Returns the current hello. Called for each connection. */
  hello(): PeerHello;
  /** Returns an error text that refuses the peer, or null to accept it. */
  admit(peer: PeerHello): string | null;
  /**
   * Called for the first working connection to or from the peer, and when the peer sends a new
   * hello.
   */
  onPeerUp(peer: PeerHello): void;
  /** Called when any of the peer's connections breaks. If another works, onPeerUp() follows. */
  onPeerDown(peer: NodeId): void;
  /**
   * Called while a long message is in flight from or to the peer, which shows that the peer is
   * alive.
   */
  onPeerAlive(peer: NodeId): void;
  /**
   * Returns true while peers may be applying a slow entry, during which they can't send anything.
   * Silent connections are then kept open.
   */
  peersMayBeBusy(): boolean;
  /** The memory in which messages with entries should arrive, if the handler has a log. */
  readonly entryMemory?: MessageMemory;
  onMessages(from: NodeId, messages: readonly Message[]): void;
  /**
   * Receives a message of the layer above Raft, such as forwarded commands. Here and below, `group`
   * identifies the Raft log that the message belongs to.
   */
  onApplication(from: NodeId, group: GroupId, payload: Uint8Array): void;
  /** Receives a snapshot, one at a time. Resolves when it is durable and rejects to refuse it. */
  onSnapshot(
    from: NodeId,
    group: GroupId,
    term: number,
    meta: SnapshotMeta,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void>;
}

/** A peer and its addresses. `otherAddresses` are tried in turn with the known one. */
export interface PeerAddresses extends Pick<Member, 'id' | 'peerAddress'> {
  readonly otherAddresses?: readonly string[];
}

export interface Transport {
  start(handler: TransportHandler): Promise<void>;
  stop(): Promise<void>;
  /** Sets the peers to keep connections with. This node itself is skipped. */
  setPeers(members: readonly PeerAddresses[]): void;
  /**
   * Never waits or throws, and may drop messages. Messages of one event loop iteration leave in one
   * write per peer. Entries that are needed after that iteration must be protected from reuse with
   * lendBytes() (codec/entry-memory.ts).
   */
  send(to: NodeId, messages: readonly Message[]): void;
  /**
   * Works like send(). Returns false if the message was certainly not sent. The parts of `payload`
   * must not change afterwards, except that their memory may be reused once the message has
   * arrived.
   */
  sendApplication(to: NodeId, group: GroupId, ...payload: readonly Uint8Array[]): boolean;
  /** Resolves when the snapshot is durable at the peer. */
  sendSnapshot(
    to: NodeId,
    group: GroupId,
    term: number,
    meta: SnapshotMeta,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void>;
}

/**
 * Stages at the end of an event loop iteration, in this order:
 *
 * - `work` makes decisions and starts writes to the disk and to peers.
 * - `peers` does one socket write to each peer.
 * - `apply` applies committed entries and runs reads.
 * - `clients` does one socket write to each client.
 */
export type IterationStage = 'work' | 'peers' | 'apply' | 'clients';

export interface Clock {
  /** Unix time in ms. It may jump. */
  wallMs(): number;
  /** Ms since an arbitrary start. It never goes back. */
  monotonicMs(): number;
  /**
   * Like monotonicMs(), but includes the time in which the machine was suspended, if the system
   * reports it.
   */
  elapsedMs(): number;
  /**
   * Calls `run` about every `periodMs`. If the process was paused for several periods, the missed
   * calls become a single one. Returns a function after which `run` is never called.
   */
  every(periodMs: number, run: () => void): () => void;
  /** Calls `run` once after `delayMs`. Returns a function after which `run` is never called. */
  after(delayMs: number, run: () => void): () => void;
  /** CPU time in ms that this process has used. */
  cpuMs(): number;
  /** True if this process has recently had little CPU time left. */
  readonly isBusy: boolean;
  /**
   * Calls `run` once, after the input of this event loop iteration was read. The default stage is
   * `work`.
   */
  endOfIteration(run: () => void, stage?: IterationStage): void;
  /**
   * Calls `input`. If no other work is waiting for the end of this iteration, the work that `input`
   * queues with endOfIteration() may run right after it, before other sockets are read.
   */
  promptly(input: () => void): void;
  /** Calls `run` once, after sockets were served. */
  nextIteration(run: () => void): void;
}

/** The source of random values. Those of a real node are fit for secrets. */
export interface Random {
  /** Returns an integer in [0, bound). The maximum of `bound` is 2^32. */
  below(bound: number): number;
  bytes(count: number): Buffer;
}
