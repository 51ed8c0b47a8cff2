/**
 * Data types of the consensus core. They hold plain data that can be sent, stored or replayed.
 * Names follow the Raft paper (Ongaro and Ousterhout 2014) and dissertation.
 */

/** Permanent name of a node. It is never reused and never an address. */
export type NodeId = string;
/**
 * Number of a Raft group. A process may run several groups; every message and storage key has it.
 */
export type GroupId = number;
/** Terms and indexes are safe integers. No cluster lives long enough to use up 2^53 entries. */
export type Term = number;
export type LogIndex = number;

export type EntryKind = 'noop' | 'command' | 'config';

export interface Entry {
  readonly term: Term;
  readonly index: LogIndex;
  readonly kind: EntryKind;
  /**
   * Opaque to the core, and empty for `noop` and `config`. When the codec encodes the entry, it
   * points this field at the same bytes inside `record`.
   */
  data: Uint8Array;
  /** The new configuration for a `config` entry, otherwise null. */
  readonly configuration: Configuration | null;
  /**
   * Number of bytes before `data` in its buffer that the codec may overwrite, so that it need not
   * copy the data.
   */
  readonly room?: number;
  /** The encoded entry, cached by the codec. It is made once for the disk and all followers. */
  record?: Uint8Array;
}

/** What the cluster agrees on about a member, in addition to its role. */
export interface Member {
  readonly id: NodeId;
  /** HOST:PORT of its Raft port, as others reach it. */
  readonly peerAddress: string;
  /**
   * Random name of the data directory with which the member votes. A node that lost its directory
   * returns with a new name and is not trusted as the old member (requirement 8). Empty for a
   * learner that was added before its directory was known.
   */
  readonly incarnation: string;
  /** Set for a learner that is not promoted automatically. */
  readonly staysLearner?: true;
}

/**
 * Membership of the cluster (dissertation 4.3). It takes effect when appended to the log. It is
 * joint while `outgoing` is not empty.
 */
export interface Configuration {
  readonly voters: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** One member for each id named above. */
  readonly members: readonly Member[];
}

/**
 * State that must be durable before a message that depends on it is sent (Figure 2, "persistent
 * state").
 */
export interface HardState {
  readonly term: Term;
  readonly votedFor: NodeId | null;
  /** Saves work at a restart. Not needed for safety. */
  readonly commit: LogIndex;
}

export interface SnapshotMeta {
  readonly lastIncludedIndex: LogIndex;
  readonly lastIncludedTerm: Term;
  readonly configuration: Configuration;
}

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader' | 'learner';

/** What storage passes to the core at start. Entries are contiguous and end the log. */
export interface RestoredLog {
  readonly hardState: HardState;
  readonly snapshot: SnapshotMeta | null;
  /**
   * The newest entries, as many as fit in the memory window. Always includes all entries above both
   * `hardState.commit` and the snapshot's index. Those may be uncommitted, so the core needs their
   * terms to detect a conflict with a leader's log.
   */
  readonly entries: readonly Entry[];
  /** Index and term before entries[0]: those of the snapshot, of an entry on disk, or 0 and 0. */
  readonly beforeIndex: LogIndex;
  readonly beforeTerm: Term;
  /** First index on disk, for followers that lag behind the memory window. */
  readonly firstIndex: LogIndex;
  /** All configuration entries of the log above the snapshot, oldest first. */
  readonly configurations: readonly Entry[];
}

/** What a follower knows from its leader, or a leader from its majority, about the commit index. */
export interface Contact {
  readonly term: Term;
  /**
   * Upper bound of what was committed when the leader sent it. It may be above the end of this
   * node's log.
   */
  readonly committed: LogIndex;
  /** Newest heartbeat round that this node answered or, on a leader, sent. 0 if there was none. */
  readonly round: number;
  /**
   * On a follower, the newest heartbeat round for which two things are known: the leader had
   * received this node's response when it sent `committed`, and a majority still followed the
   * leader after that response. So `committed` covers everything that was committed before this
   * node responded. On a leader, the newest round that a majority answered.
   */
  readonly confirmed: number;
  /**
   * The newest round that the leader has seen both this node and a majority answer. On a follower,
   * this is known one round earlier than `confirmed`, but it proves less: the majority may have
   * answered before this node did, by as long as a heartbeat takes to arrive.
   */
  readonly majorityAnswered: number;
}

export interface PeerStatus {
  readonly id: NodeId;
  readonly state: 'probe' | 'replicate' | 'snapshot';
  readonly matchIndex: LogIndex;
  readonly nextIndex: LogIndex;
  readonly inflightBytes: number;
  /** True if the peer has responded in this term, and within the last election timeout. */
  readonly recentlyActive: boolean;
  readonly lastContactTicksAgo: number;
}

/** The newest election in which a node was a candidate. Ticks are those of its own clock. */
export interface ElectionStatus {
  readonly term: Term;
  readonly preVote: boolean;
  readonly isHandOver: boolean;
  /** The previous leader, or null if this node has known none since its start. */
  readonly before: NodeId | null;
  readonly begunTicksAgo: number;
  /**
   * Ticks between the last contact with that leader and the start of the election, or null if there
   * was no contact.
   */
  readonly silentTicks: number | null;
  /**
   * Ticks between that last contact and the first commit of the new term, or null if there was none
   * yet.
   */
  readonly leaderlessTicks: number | null;
  readonly votes: readonly { readonly node: NodeId; readonly granted: boolean }[];
}

export interface RaftStatus {
  readonly id: NodeId;
  readonly group: GroupId;
  readonly role: Role;
  readonly term: Term;
  readonly leader: NodeId | null;
  readonly votedFor: NodeId | null;
  readonly commitIndex: LogIndex;
  readonly lastApplied: LogIndex;
  readonly lastLogIndex: LogIndex;
  readonly firstLogIndex: LogIndex;
  readonly snapshotIndex: LogIndex;
  readonly uncommittedBytes: number;
  /** Average size of the entries in memory. */
  readonly entryBytes: number;
  readonly configuration: Configuration;
  /** The latest configuration that is known to be committed. */
  readonly committedConfiguration: Configuration;
  /** `Leader.readyToServe` on a leader, and false on other nodes. */
  readonly readyToServe: boolean;
  readonly transferTarget: NodeId | null;
  readonly lastLeader: NodeId | null;
  /**
   * Ticks since the last contact with `lastLeader`, or null without any contact or if this node
   * leads.
   */
  readonly leaderContactTicksAgo: number | null;
  /** Null if this node has not been a candidate since its start. */
  readonly election: ElectionStatus | null;
  readonly peers: readonly PeerStatus[];
}
