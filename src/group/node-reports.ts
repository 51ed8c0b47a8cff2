/**
 * What a node reports about itself to other nodes and over HTTP. This file contains only types and
 * imports nothing, because the console, which runs in browsers, uses them too.
 */

/**
 * What makes a node sick: a write to its disk does not end, or its disk is far slower than those of
 * a majority, or its process is paused far more.
 */
export type Ailment = 'hung-disk' | 'slow-disk' | 'pauses' | 'wrong-data';

/**
 * The current condition of a node's disk and process. The HTTP API publishes this type and
 * `Ailment`, so their names and fields must not change.
 */
export interface NodeHealth {
  /** How the node is degraded, or null if it is healthy. */
  readonly ailment: Ailment | null;
  /** True from a hang of its disk until it has caught up. It sends clients away meanwhile. */
  readonly isStuck: boolean;
  /** True during the cooldown after it has given up leadership because it was degraded. */
  readonly isResting: boolean;
  /** The usual duration of recent writes to its log. */
  readonly diskMs: number;
  /** The longest write of the last seconds, also if it has not ended. */
  readonly worstDiskMs: number;
  /** The share of the last 20 seconds in which its process was paused. */
  readonly pausedPercent: number;
}

/** Why the leader changed. */
export type LeaderReason =
  /** The cluster was created. */
  | { readonly kind: 'first' }
  /** The previous leader had sent nothing for `ms`. */
  | { readonly kind: 'silent'; readonly node: string; readonly ms: number }
  /**
   * The previous leader transferred the leadership, because it was stopped, an operator requested
   * it, or it had the `ailment`.
   */
  | { readonly kind: 'handed-over'; readonly node: string; readonly ailment?: Ailment }
  /** The leader lost its connection to the majority and was elected again. */
  | { readonly kind: 'cut-off'; readonly node: string }
  /** The nodes had just started and found no leader. */
  | { readonly kind: 'restarted' }
  | { readonly kind: 'unknown' };

export interface Vote {
  readonly node: string;
  readonly answer: 'for' | 'against' | 'none';
}

export interface LeaderTerm {
  readonly term: number;
  readonly leader: string;
  /** Unix time in ms. */
  readonly since: number;
  readonly why: LeaderReason;
  readonly votes: readonly Vote[];
  /**
   * How long no writes were possible before this leader was elected, or null if it is not known.
   */
  readonly withoutWritesMs: number | null;
  /**
   * The number of writes whose outcome is unknown to the clients, or null if the number is not
   * known.
   */
  readonly notKnown: number | null;
}

/** A member that a spare has replaced. If it returns, it becomes a spare. */
export interface ReplacedMember {
  readonly node: string;
  /** The spare that got its vote. */
  readonly by: string;
  /** Unix time in ms of the replacement. */
  readonly at: number;
  /** Time for which the member was unreachable before. */
  readonly awayMs: number;
}

/** An election in which the node is a candidate. */
export interface Candidacy {
  readonly term: number;
  /** Whether this is a pre-vote, which does not increase the term. */
  readonly isTrial: boolean;
  /** Time since the candidacy began. */
  readonly ms: number;
  readonly votes: readonly Vote[];
}

/** What a leader knows about another node. */
export interface Follower {
  readonly node: string;
  /**
   * The part of the log that the follower does not have yet. The number of bytes is an estimate.
   */
  readonly lacksEntries: number;
  readonly lacksBytes: number;
  /**
   * The follower needs a snapshot, because the log no longer contains the entries that it lacks.
   */
  readonly needsSnapshot: boolean;
  readonly heardMsAgo: number;
  /** Null if the follower has not answered yet. */
  readonly roundTripMs: number | null;
}

/** The state of a node in its cluster. */
export interface MemberStatus {
  readonly role: 'leader' | 'follower' | 'learner' | 'candidate';
  readonly term: number;
  readonly leader: string | null;
  /** The candidate for which the node voted in this term. */
  readonly votedFor: string | null;
  /**
   * The leader from which the node last received a message, even if it is down now. Null if there
   * was none since the start, or if the node is the leader.
   */
  readonly heard: { readonly node: string; readonly msAgo: number } | null;
  readonly candidacy: Candidacy | null;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  readonly snapshotIndex: number;
  /** Maximum age of the data that the node returns for stale reads. Null if it knows no leader. */
  readonly behindMs: number | null;
  readonly voters: readonly string[];
  /** Empty unless the node is the leader. */
  readonly followers: readonly Follower[];
}

/** The file system with the data of a node. */
export interface DiskSpace {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/** A certificate that a node uses for TLS, or that of the authority (CA) that has issued it. */
export interface CertificateFacts {
  readonly use: 'server' | 'client' | 'authority';
  /** The name of its subject. */
  readonly name: string;
  readonly serial: string;
  /** Unix time in ms. */
  readonly expiresAtMs: number;
  /** Whether it expires so soon that it should have been renewed. */
  readonly isDue: boolean;
}

/** How a node divides its `memory-limit`, in bytes. The shares add up to it. */
export interface MemoryShares {
  /** Node.js, the code, the buffers of the log, and the I/O processes. */
  readonly program: number;
  /** Keys, values and search indexes, as they are allocated. */
  readonly data: number;
  /** What deleted keys leave, until it is compacted and returned to the system. */
  readonly gaps: number;
  readonly clients: number;
  /** Searches that wait, and the values that running ones have copied. */
  readonly searches: number;
  /** Copies of the data that changes while a snapshot is written. */
  readonly snapshots: number;
  readonly garbage: number;
  /** What a node with a low `maxmemory` does not need. */
  readonly unused: number;
}

export interface MemoryFacts {
  readonly limitBytes: number;
  readonly shares: MemoryShares;
  /** Says what does not fit the limit, and what to do. Null if everything fits. */
  readonly warning: string | null;
}

/** Something that is wrong now, and that someone should repair. */
export interface Finding {
  /** The name of the check, such as `hung-disk`. */
  readonly check: string;
  /** Null if the finding concerns the whole cluster. */
  readonly node: string | null;
  readonly cause: string;
  readonly remedy: string;
}

/** A setting that may not do what an operator expects. It changes no exit code and no alert. */
export interface Notice {
  /** The name of the check, such as `ignored-setting`. */
  readonly check: string;
  /** Empty if the notice concerns the whole cluster. */
  readonly nodes: readonly string[];
  readonly cause: string;
  readonly remedy: string;
}

/** The state that a node reports. */
export interface NodeFacts {
  /** Null if the node does not belong to a cluster yet. */
  readonly standing: MemberStatus | null;
  readonly version: string;
  /** Time since the start of the process. */
  readonly upMs: number;
  readonly keys: number;
  /** The memory that counts towards maxmemory, and the resident memory of the process. */
  readonly usedBytes: number;
  readonly residentBytes: number;
  /**
   * CPU time of the process in the last seconds, where 1 is one busy core. Null before it is known.
   * Nodes before 0.3 do not report this field and the next one.
   */
  readonly cpuShare?: number | null;
  /** Null before it is known, and if the file system does not report it. */
  readonly disk?: DiskSpace | null;
  /**
   * The layout of the data directory: `leveldb` or `files`. Nodes up to 0.4 use `files`, and do not
   * report this field.
   */
  readonly storage?: string;
  /** Empty if the node does not use TLS. Nodes before 0.3 do not report this field. */
  readonly certificates?: readonly CertificateFacts[];
  /**
   * How far the wall clock of the node is ahead of those of most others. Nodes before 0.4 do not
   * report this field and the next one.
   */
  readonly clockAheadMs?: number;
  /**
   * Age of the newest backup that the node wrote itself, or the time since its start if there is
   * none. Null if it writes no backups.
   */
  readonly backupAgeMs?: number | null;
  /**
   * Progress of reading the log and the snapshot at the start, from 0 to 1. Null when it is
   * complete.
   */
  readonly loaded: number | null;
  /**
   * Without a leader the node still answers reads after READONLY, with data of at most this age.
   * Null if it does not.
   */
  readonly oldReadsMsMax: number | null;
  /** Bytes received of a snapshot that the leader is sending. Null if there is none. */
  readonly receivedBytes: number | null;
  /** Nodes up to 0.4 do not report this field. */
  readonly lease?: LeaseReport;
  /** Nodes up to 0.6 do not report this field. */
  readonly memory?: MemoryFacts;
  /** Nodes up to 0.7 do not report this field and the next one. */
  readonly health?: NodeHealth;
  readonly findings?: readonly Finding[];
  /** Nodes up to 0.8 do not report this field. */
  readonly notices?: readonly Notice[];
  /** The last comparison of the data of all nodes. It is absent before the first one. */
  readonly verification?: { readonly result: string; readonly ageMs: number };
}

/** The read leases as one node knows them. */
export interface LeaseReport {
  /** True while this node has a lease. */
  readonly isHeld: boolean;
  /** Number of reads that it has answered under leases. */
  readonly reads: number;
  /** On the leader, the other nodes that have one. */
  readonly holders: readonly string[];
  /** For how long writes have waited for each holder while this node was the leader. */
  readonly waitedMs: Readonly<Record<string, number>>;
}

/** What a client waits for. Names are percent-encoded over HTTP, and latin1 between nodes. */
export interface ClientWait {
  /** The name of the command, in lower case. */
  readonly command: string;
  readonly keys: readonly string[];
  /** The number of keys that are left out, for example because the user may not read them. */
  readonly moreKeys: number;
  /** The consumer group. Null if there is none, or if it is left out. */
  readonly group: string | null;
  /** Unix time in ms at which the client began to wait. */
  readonly since: number;
}

/** A client of the node. */
export interface OwnClient {
  /** The id is unique only at its node. */
  readonly id: number;
  /** Empty if the client has no name. */
  readonly name: string;
  /** HOST:PORT */
  readonly address: string;
  readonly user: string;
  /** Name and version of the client library, if the client sent them. */
  readonly library: string;
  /** Unix time in ms at which the client connected. */
  readonly since: number;
  /** Commands per second, averaged over the last seconds. */
  readonly perSecond: number;
  /** Whether the client uses client-side caching. */
  readonly tracks: boolean;
  readonly database: number;
  /** The number of channels and patterns. */
  readonly subscriptions: number;
  /** Null unless the client waits for keys. Nodes before 0.5 do not report this field. */
  readonly waits?: ClientWait | null;
}

/** A client that holds much memory. */
export interface LargeClient {
  readonly id: number;
  /** Empty if the client has no name. */
  readonly name: string;
  /** HOST:PORT */
  readonly address: string;
  /** Its commands, replies and messages, also the messages that it shares with others. */
  readonly bytes: number;
}

/** The memory of all clients of a node. */
export interface ClientsMemory {
  /** The budget (maxmemory-clients); 0 if there is none. */
  readonly bytesMax: number;
  /** The part of it that is used or reserved. */
  readonly usedBytes: number;
  /** The number of clients that are not read until there is memory for them. */
  readonly waiting: number;
  /** The number of clients that were closed because of the budget. */
  readonly evicted: number;
  /** The clients that hold most, the largest first. */
  readonly largest: readonly LargeClient[];
}

/** Clients with the same name and host. */
export interface ClientGroup {
  /** Empty if the clients have no name. */
  readonly name: string;
  readonly host: string;
  readonly connections: number;
}

/** What the leader knows about a link. */
export interface LinkStatus {
  readonly name: string;
  /**
   * `copies` while all keys are sent, `follows` when it receives changes, `waits` while it is not
   * connected or a prefix is refused, and `idle` if all its prefixes have their home here or come
   * through another link.
   */
  readonly state: 'copies' | 'follows' | 'waits' | 'paused' | 'idle';
  /** Why it waits; null if it works. */
  readonly error: string | null;
  /** The address of the node that it reads from; null if it is not connected. */
  readonly server: string | null;
  /** Share of the keys that are copied, from 0 to 1. */
  readonly share: number;
  /** Number of log entries of the other cluster that are not applied here yet; null if unknown. */
  readonly behindEntries: number | null;
  /**
   * Time since this cluster had everything, or since the leader started the link if it never had;
   * null if the link is paused.
   */
  readonly behindMs: number | null;
  /** Counted since this node became the leader: keys, bytes, and how often all keys were copied. */
  readonly keys: number;
  readonly bytes: number;
  readonly copies: number;
}

/** The links of a cluster. Prefixes have `%` and two digits for unusual bytes. */
export interface LinksReport {
  /** The name of the cluster among those that are linked; null if there are none. */
  readonly name: string | null;
  readonly links: readonly (LinkStatus & {
    readonly servers: string;
    readonly prefixes: readonly string[];
  })[];
  /** The cluster in which the keys under each prefix are written. */
  readonly homes: Readonly<Record<string, string>>;
  /** The line of each of these homes; null if it dates from a release up to 0.5.0. */
  readonly lines: Readonly<Record<string, string | null>>;
  /** The prefixes whose links have not learned the home yet. Their keys cannot be written here. */
  readonly pending: readonly string[];
  /** The clusters that copy keys from this one. */
  readonly readers: readonly string[];
}
