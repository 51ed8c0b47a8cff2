/**
 * The response of /v1/cluster/nodes: what each node reports about itself, and what the leader knows
 * about it.
 */
import type {
  Finding,
  Follower,
  NodeFacts,
  NoticeReport,
  ReplacedMember,
} from '../../../group/node-reports.js';

export type {
  Candidacy,
  DiskSpace,
  Finding,
  Follower,
  MemberStatus,
  NodeFacts,
  ReplacedMember,
} from '../../../group/node-reports.js';

export interface NodeRow {
  readonly id: string;
  readonly role: 'leader' | 'follower' | 'learner';
  /**
   * True if the node is a permanent learner. Other learners become voters as soon as they have
   * caught up.
   */
  readonly staysLearner: boolean;
  /** True if the node is a spare, which stands by to replace a lost member. */
  readonly isSpare: boolean;
  /** The address on which the node talks to other nodes, as HOST:PORT. */
  readonly peerAddress: string;
  readonly clientAddress: string | null;
  readonly httpAddress: string | null;
  readonly zone: string | null;
  /**
   * When a node that isn't responding was last heard from, as a Unix time in milliseconds. It is 0
   * if the node has never connected, and 1 if the time isn't known, for example after the other
   * nodes have restarted. Null if the node is responding.
   */
  readonly silentSince: number | null;
  /**
   * What the node reports about itself. Null if it doesn't respond, or runs a version that doesn't
   * support the request.
   */
  readonly says: NodeFacts | null;
  /**
   * The node's replication progress, as the leader sees it. Null if there is no leader, or if this
   * node is the leader.
   */
  readonly follows: Follower | null;
  /**
   * The progress of a snapshot transfer to this node, from 0 to 1. Null if there is no transfer.
   */
  readonly snapshot: number | null;
}

export interface ClusterNodes {
  /** The node that answered this request. */
  readonly node: string;
  readonly leader: string | null;
  readonly term: number;
  /** The members that have a vote. */
  readonly voters: readonly string[];
  readonly nodes: readonly NodeRow[];
  /** The members that a spare has replaced and that haven't returned, oldest first. */
  readonly replaced: readonly ReplacedMember[];
  /** The time of the newest backup, as a Unix time in milliseconds. Null if there is no backup. */
  readonly backupAt: number | null;
  /** The current problems, most urgent first. */
  readonly findings: readonly Finding[];
  /** Settings that need attention. */
  readonly notices: readonly NoticeReport[];
}
