/**
 * What a node reports about itself to other nodes and over HTTP. This file contains only types and
 * imports nothing, because the console, which runs in browsers, uses them too.
 */

/**
 * Why a node is unhealthy:
 * - `hung-disk`: a write to its disk isn't finishing.
 * - `slow-disk`: its disk is far slower than the disks of a majority of the nodes.
 * - `pauses`: its process is paused far more than the other nodes' processes.
 * - `wrong-data`: its data has diverged from the other nodes' data.
 */
export type Ailment = 'hung-disk' | 'slow-disk' | 'pauses' | 'wrong-data';

/**
 * Whether a node has applied its log, and so could serve clients or lead:
 * - `loading`: it has started, and is still applying the log that it had stored.
 * - `behind`: it has yet to catch up with the cluster.
 * - `ready`: it is up to date.
 */
export type Readiness = 'loading' | 'behind' | 'ready';

/**
 * The current condition of a node's disk and process. The HTTP API publishes this type and
 * `Ailment`, so their names and fields must not change.
 */
export interface NodeHealth {
  /** How the node is degraded, or null if it is healthy. */
  readonly ailment: Ailment | null;
  /**
   * True from the moment that the node's disk hangs until the node has caught up again. In the
   * meantime, it turns clients away so that they use other nodes.
   */
  readonly isStuck: boolean;
  /** True during the cooldown after the node gave up leadership because it was degraded. */
  readonly isResting: boolean;
  /** The typical duration of recent writes to the node's log, in milliseconds. */
  readonly diskMs: number;
  /**
   * The duration of the slowest log write in the last few seconds, in milliseconds. This includes a
   * write that is still in progress.
   */
  readonly worstDiskMs: number;
  /** The percentage of the last 20 seconds during which the node's process was paused. */
  readonly pausedPercent: number;
  /** Absent until the node has reported it. */
  readonly readiness?: Readiness;
}

/**
 * Why a leader was elected, by `kind`:
 * - `first`: the cluster was created.
 * - `silent`: the previous leader, `node`, had sent nothing for `ms` milliseconds.
 * - `handed-over`: the previous leader, `node`, transferred the leadership because it was being
 *   stopped, an operator asked it to, or it had the `ailment`.
 * - `cut-off`: the leader, `node`, lost its connection to the majority and was elected again.
 * - `restarted`: the nodes had just started and found no leader.
 * - `unknown`: the reason isn't known.
 */
export type LeaderReason =
  | { readonly kind: 'first' }
  | { readonly kind: 'silent'; readonly node: string; readonly ms: number }
  | { readonly kind: 'handed-over'; readonly node: string; readonly ailment?: Ailment }
  | { readonly kind: 'cut-off'; readonly node: string }
  | { readonly kind: 'restarted' }
  | { readonly kind: 'unknown' };

/** How one node voted in an election. */
export interface Vote {
  readonly node: string;
  /** `none` means that the candidate has no answer from the node. */
  readonly answer: 'for' | 'against' | 'none';
}

/** One leader's time in office, and the election that began it. */
export interface LeaderTerm {
  /** The Raft term, a number that increases with each election. */
  readonly term: number;
  readonly leader: string;
  /** When the leader was elected, as a Unix time in milliseconds. */
  readonly since: number;
  readonly why: LeaderReason;
  readonly votes: readonly Vote[];
  /**
   * How long the cluster couldn't accept writes before this leader was elected, in milliseconds.
   * Null if it isn't known.
   */
  readonly withoutWritesMs: number | null;
  /**
   * The number of writes whose clients weren't told the outcome because of this change of leader.
   * Null if the number isn't known.
   */
  readonly notKnown: number | null;
}

/** A member that a spare node has replaced. If the member returns, it becomes a spare. */
export interface ReplacedMember {
  readonly node: string;
  /** The spare that took over the member's vote. */
  readonly by: string;
  /** When the member was replaced, as a Unix time in milliseconds. */
  readonly at: number;
  /** How long the member had been unreachable when it was replaced, in milliseconds. */
  readonly awayMs: number;
}

/** An election in which the node is a candidate. */
export interface Candidacy {
  readonly term: number;
  /**
   * True for a pre-vote, in which the node checks whether it could win without increasing the term.
   */
  readonly isTrial: boolean;
  /** The time since the election began, in milliseconds. */
  readonly ms: number;
  readonly votes: readonly Vote[];
}

/** What a leader knows about another node. */
export interface Follower {
  readonly node: string;
  /** The number of log entries that the follower doesn't have yet. */
  readonly lacksEntries: number;
  /** The estimated size of the log entries that the follower doesn't have yet, in bytes. */
  readonly lacksBytes: number;
  /**
   * True if the follower needs a snapshot, because the leader's log no longer contains the entries
   * that it is missing.
   */
  readonly needsSnapshot: boolean;
  /** The time since the leader last heard from the follower, in milliseconds. */
  readonly heardMsAgo: number;
  /** The round-trip time to the follower in milliseconds, or null if it hasn't answered yet. */
  readonly roundTripMs: number | null;
}

/** A node's Raft state. */
export interface MemberStatus {
  /**
   * A `learner` receives the log but doesn't vote. A `candidate` is trying to become the leader.
   */
  readonly role: 'leader' | 'follower' | 'learner' | 'candidate';
  readonly term: number;
  /** The leader's ID, or null if the node doesn't know of a leader. */
  readonly leader: string | null;
  /** The candidate that the node voted for in this term, or null if it hasn't voted. */
  readonly votedFor: string | null;
  /**
   * The last leader that the node received a message from, even if that leader is down now, and how
   * many milliseconds ago that was. Null if the node hasn't heard from a leader since it started,
   * or is the leader itself.
   */
  readonly heard: { readonly node: string; readonly msAgo: number } | null;
  /** The election in which the node is currently a candidate, or null. */
  readonly candidacy: Candidacy | null;
  /** The index of the newest log entry that the node knows to be committed. */
  readonly commitIndex: number;
  /** The index of the newest log entry that the node has applied to its data. */
  readonly appliedIndex: number;
  /** The index of the newest entry in the node's log. */
  readonly lastIndex: number;
  /** The index of the newest log entry that the node's snapshot includes. */
  readonly snapshotIndex: number;
  /**
   * The maximum age of the data that the node returns for stale reads, in milliseconds. Null if the
   * node doesn't know of a leader.
   */
  readonly behindMs: number | null;
  /** The IDs of the members that vote. */
  readonly voters: readonly string[];
  /** The other nodes' replication progress. Empty unless this node is the leader. */
  readonly followers: readonly Follower[];
}

/** The space on the file system that holds a node's data. */
export interface DiskSpace {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/** A TLS certificate of a node, or of the certificate authority (CA) that issued it. */
export interface CertificateFacts {
  readonly use: 'server' | 'client' | 'authority';
  /** The name of the certificate's subject. */
  readonly name: string;
  readonly serial: string;
  /** When the certificate expires, as a Unix time in milliseconds. */
  readonly expiresAtMs: number;
  /** True if the certificate expires so soon that it should have been renewed by now. */
  readonly isDue: boolean;
}

/** How a node divides its `memory-limit`. The shares are in bytes, and add up to the limit. */
export interface MemoryShares {
  /** For Node.js, the code, the log's buffers and the I/O processes. */
  readonly program: number;
  /** For the memory that is allocated to keys, values and search indexes. */
  readonly data: number;
  /**
   * For the fragmentation that deleted keys leave behind, until that memory is compacted and
   * returned to the operating system.
   */
  readonly gaps: number;
  /** For clients' commands, replies and messages. */
  readonly clients: number;
  /** For waiting searches, and for the values that running searches have copied. */
  readonly searches: number;
  /** For copies of the data that changes while a snapshot is being written. */
  readonly snapshots: number;
  /** For objects that the garbage collector hasn't freed yet. */
  readonly garbage: number;
  /** The remainder, which the node doesn't need because its `maxmemory` is low. */
  readonly unused: number;
}

/** A node's memory limit, and how the node plans to use it. */
export interface MemoryFacts {
  readonly limitBytes: number;
  readonly shares: MemoryShares;
  /**
   * Explains what doesn't fit within the limit, and what to do about it. Null if everything fits.
   */
  readonly warning: string | null;
}

/** A failed health check: either a problem that an operator should fix, or only a notice. */
export interface Finding {
  /** The name of the check, such as `hung-disk`. */
  readonly check: string;
  /** The affected node, or null if the finding concerns the whole cluster. */
  readonly node: string | null;
  /** A description of the problem. */
  readonly cause: string;
  /** What to do about the problem. */
  readonly remedy: string;
}

/** A notice as `INFO`, the HTTP API and other nodes see it, where nodes can share one entry. */
export interface NoticeReport extends Omit<Finding, 'node'> {
  /** The affected nodes. Empty if the notice concerns the whole cluster. */
  readonly nodes: readonly string[];
}

/** What a node reports about itself. */
export interface NodeFacts {
  /** The node's Raft state, or null if the node doesn't belong to a cluster yet. */
  readonly standing: MemberStatus | null;
  readonly version: string;
  /** The time since the process started, in milliseconds. */
  readonly upMs: number;
  readonly keys: number;
  /** The memory that counts towards `maxmemory`, in bytes. */
  readonly usedBytes: number;
  /** The process's resident memory (RSS), in bytes. */
  readonly residentBytes: number;
  /**
   * The process's CPU usage over the last few seconds, where 1 is one fully busy core. Null until
   * it has been measured.
   */
  readonly cpuShare: number | null;
  /** Null until it has been measured, or if the file system doesn't report it. */
  readonly disk: DiskSpace | null;
  /** The layout of the data directory: `leveldb` or `files`. */
  readonly storage: string;
  /** Empty if the node does not use TLS. */
  readonly certificates: readonly CertificateFacts[];
  /** How far the node's wall clock is ahead of most other nodes' clocks, in milliseconds. */
  readonly clockAheadMs: number;
  /**
   * The age of the newest backup that this node wrote, or the node's uptime if it hasn't written
   * one yet, in milliseconds. Null if the node doesn't write backups.
   */
  readonly backupAgeMs: number | null;
  /**
   * How much of its snapshot and log a starting node has loaded, from 0 to 1. Null once loading is
   * complete.
   */
  readonly loaded: number | null;
  /**
   * The maximum age, in milliseconds, of the stale data that the node may return to clients that
   * have sent READONLY, even without a leader. This is `max-staleness-ms`. Null unless
   * `replica-reads` is `local`.
   */
  readonly oldReadsMsMax: number | null;
  /**
   * How many bytes the node has received of a snapshot that the leader is sending it. Null if no
   * snapshot is being sent.
   */
  readonly receivedBytes: number | null;
  readonly lease: LeaseReport;
  readonly memory: MemoryFacts;
  readonly health: NodeHealth;
  /** The problems that this node has detected. */
  readonly findings: readonly Finding[];
  readonly notices: readonly NoticeReport[];
  /**
   * The result of the last comparison of all nodes' data (`equal`, `different`, `disputed` or `not
   * checked`), and its age in milliseconds. Absent until the first comparison.
   */
  readonly verification?: { readonly result: string; readonly ageMs: number };
}

/** One node's view of the read leases, which let a node answer reads without asking the leader. */
export interface LeaseReport {
  /** True while this node has a lease. */
  readonly isHeld: boolean;
  /** The number of reads that this node has answered under a lease. */
  readonly reads: number;
  /** On the leader, the other nodes that hold a lease. */
  readonly holders: readonly string[];
  /**
   * How long writes have waited for each lease holder while this node was the leader, in
   * milliseconds, by node ID.
   */
  readonly waitedMs: Readonly<Record<string, number>>;
}

/**
 * What a blocked client is waiting for. Names are percent-encoded over HTTP, and latin1 between
 * nodes.
 */
export interface ClientWait {
  /** The name of the command, in lower case. */
  readonly command: string;
  readonly keys: readonly string[];
  /** The number of keys that are left out, for example because the user may not read them. */
  readonly moreKeys: number;
  /** The consumer group. Null if there is none, or if it is left out. */
  readonly group: string | null;
  /** When the client began to wait, as a Unix time in milliseconds. */
  readonly since: number;
}

/** A client connection to a node. */
export interface OwnClient {
  /** The client's ID, which is only unique within its node. */
  readonly id: number;
  /** Empty if the client has no name. */
  readonly name: string;
  /** The client's address, as HOST:PORT. */
  readonly address: string;
  readonly user: string;
  /** The name and version of the client library, if the client sent them. */
  readonly library: string;
  /** When the client connected, as a Unix time in milliseconds. */
  readonly since: number;
  /** The client's commands per second, averaged over the last few seconds. */
  readonly perSecond: number;
  /** True if the client uses client-side caching. */
  readonly tracks: boolean;
  readonly database: number;
  /** The number of channels and patterns that the client subscribes to. */
  readonly subscriptions: number;
  /** What the client is blocked on, or null if it isn't waiting for keys. */
  readonly waits: ClientWait | null;
}

/** One of the clients that use the most memory. */
export interface LargeClient {
  /** The client's ID, which is only unique within its node. */
  readonly id: number;
  /** Empty if the client has no name. */
  readonly name: string;
  /** The client's address, as HOST:PORT. */
  readonly address: string;
  /**
   * The size of the client's buffered commands, replies and messages, in bytes. This includes
   * messages that it shares with other clients.
   */
  readonly bytes: number;
}

/** The memory that all of a node's clients use. */
export interface ClientsMemory {
  /** The budget in bytes (`maxmemory-clients`), or 0 if there is no limit. */
  readonly bytesMax: number;
  /** How much of the budget is used or reserved, in bytes. */
  readonly usedBytes: number;
  /** The number of clients whose input the node has stopped reading until memory is available. */
  readonly waiting: number;
  /** The number of clients that were disconnected to stay within the budget. */
  readonly evicted: number;
  /** The clients that use the most memory, largest first. */
  readonly largest: readonly LargeClient[];
}

/** Clients with the same name and host. */
export interface ClientGroup {
  /** Empty if the clients have no name. */
  readonly name: string;
  readonly host: string;
  readonly connections: number;
}

/** The state of a link, which copies keys from another cluster, as the leader sees it. */
export interface LinkStatus {
  readonly name: string;
  /**
   * What the link is doing:
   * - `copies`: it is making a full copy of the keys.
   * - `follows`: it is receiving changes.
   * - `waits`: it isn't connected, or one of its prefixes was refused.
   * - `paused`: it has been paused.
   * - `idle`: all of its prefixes have their home in this cluster, or arrive through another link.
   */
  readonly state: 'copies' | 'follows' | 'waits' | 'paused' | 'idle';
  /** Why the link is waiting, or null if it is working. */
  readonly error: string | null;
  /** The address of the node that the link reads from, or null if it isn't connected. */
  readonly server: string | null;
  /** The fraction of the keys that have been copied, from 0 to 1. */
  readonly share: number;
  /**
   * The number of the other cluster's log entries that haven't been applied here yet, or null if it
   * isn't known.
   */
  readonly behindEntries: number | null;
  /**
   * The time since this cluster was last up to date, in milliseconds. If it never was, this is the
   * time since the leader started the link. Null if the link is paused.
   */
  readonly behindMs: number | null;
  /** The number of keys that the link has received since this node became the leader. */
  readonly keys: number;
  /** The number of bytes that the link has received since this node became the leader. */
  readonly bytes: number;
  /** The number of full copies since this node became the leader. */
  readonly copies: number;
}

/** A cluster's links to other clusters. Prefixes are percent-encoded. */
export interface LinksReport {
  /**
   * The name by which linked clusters know this cluster, or null if there are no linked clusters.
   */
  readonly name: string | null;
  readonly links: readonly (LinkStatus & {
    readonly servers: string;
    readonly prefixes: readonly string[];
  })[];
  /** Each prefix's home, which is the cluster where its keys are written. */
  readonly homes: Readonly<Record<string, string>>;
  /**
   * Each prefix's lineage, a random name that identifies the history of its keys. Clusters with
   * different lineages don't exchange keys. Null if the home dates from release 0.5.0 or earlier.
   */
  readonly lines: Readonly<Record<string, string | null>>;
  /** The prefixes whose links haven't learned their home yet. Their keys can't be written here. */
  readonly pending: readonly string[];
  /** The clusters that copy keys from this one. */
  readonly readers: readonly string[];
}
