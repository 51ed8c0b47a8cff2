/**
 * Messages between the cores of one group. Each has the group, sender, receiver and the sender's
 * term. A receiver first compares that term with its own, and only then handles the message by its
 * kind.
 */
import type { Entry, GroupId, LogIndex, NodeId, Term } from './types.js';

interface Envelope {
  readonly group: GroupId;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
}

/** RequestVote (Figure 2). With `preVote` it asks without raising terms (dissertation 9.6). */
export interface VoteRequest extends Envelope {
  readonly kind: 'vote-request';
  readonly preVote: boolean;
  readonly lastLogIndex: LogIndex;
  readonly lastLogTerm: Term;
  /**
   * True if the leader requested this election with TimeoutNow. Voters then ignore that they have
   * recently had contact with a leader.
   */
  readonly transfer: boolean;
}

export interface VoteResponse extends Envelope {
  readonly kind: 'vote-response';
  readonly preVote: boolean;
  readonly granted: boolean;
  /**
   * The term for which the vote was requested, so that a late answer does not count in another
   * election.
   */
  readonly requestTerm: Term;
  /**
   * How much longer an earlier leader's leases may last, as far as this voter knows. The new leader
   * needs that to know when it may commit. Absent if they have all expired.
   */
  readonly leaseMs?: number;
}

/** AppendEntries (Figure 2). Without entries it probes whether the logs match. */
export interface AppendRequest extends Envelope {
  readonly kind: 'append-request';
  readonly prevLogIndex: LogIndex;
  readonly prevLogTerm: Term;
  readonly leaderCommit: LogIndex;
  readonly entries: readonly Entry[];
}

export interface AppendResponse extends Envelope {
  readonly kind: 'append-response';
  readonly success: boolean;
  /**
   * After a success, the last index that matches and is durable. After a refusal, the refused
   * prevLogIndex.
   */
  readonly index: LogIndex;
  /** After a refusal, index and term from which the leader may continue its search for a match. */
  readonly hintIndex: LogIndex;
  readonly hintTerm: Term;
}

/** Keeps leadership and confirms ReadIndex rounds. It never waits for a disk. */
export interface HeartbeatRequest extends Envelope {
  readonly kind: 'heartbeat-request';
  /** Commit index for this follower, limited to what its log is known to match. */
  readonly leaderCommit: LogIndex;
  /**
   * Upper bound of what is committed in the cluster, from which a follower knows how far it lags.
   */
  readonly committed: LogIndex;
  /**
   * Number of the newest ReadIndex round, unique in the term (dissertation 6.4). 0 means that the
   * message only reports the commit index and needs no answer.
   */
  readonly round: number;
  /**
   * Newest round that this follower has answered, as known to the leader. It proves that the leader
   * sent this message after the follower's answer, even if the network delivers it much later.
   */
  readonly answered: number;
  /** Newest round that a majority has answered. */
  readonly majorityAnswered: number;
  /** For how long leases that this round confirms may be valid. Absent if there are none. */
  readonly leaseMs?: number;
}

export interface HeartbeatResponse extends Envelope {
  readonly kind: 'heartbeat-response';
  readonly round: number;
}

/** A follower asks the leader for a read index for the reads of its own clients. */
export interface ReadIndexRequest extends Envelope {
  readonly kind: 'read-index-request';
  readonly token: number;
}

export interface ReadIndexResponse extends Envelope {
  readonly kind: 'read-index-response';
  readonly token: number;
  /** -1 means that the leader refused. The follower may retry with a new token. */
  readonly index: LogIndex;
}

/** Asks the leader for a lease. A refusal has no answer. */
export interface LeaseRequest extends Envelope {
  readonly kind: 'lease-request';
  /** Identifies the process that asks. */
  readonly holder: number;
  /** The time of the request by the clock of that process. */
  readonly askedMs: number;
}

export interface LeaseGrant extends Envelope, Pick<LeaseRequest, 'holder' | 'askedMs'> {
  readonly kind: 'lease-grant';
  /** The commit index, and the time of the log, when the request arrived. */
  readonly index: LogIndex;
  readonly logMs: number;
}

/** Says that a process will use no lease any more. */
export interface LeaseReturn extends Envelope {
  readonly kind: 'lease-return';
  readonly holder: number;
}

/** Asks the target of a leadership transfer to start an election (dissertation 3.10). */
export interface TimeoutNow extends Envelope {
  readonly kind: 'timeout-now';
}

export type Message =
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendResponse
  | HeartbeatRequest
  | HeartbeatResponse
  | ReadIndexRequest
  | ReadIndexResponse
  | LeaseRequest
  | LeaseGrant
  | LeaseReturn
  | TimeoutNow;
