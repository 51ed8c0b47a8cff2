/**
 * The JSON of /v1/cluster/nodes: the state that each node reports, and what the leader knows about
 * it.
 */
import type {
  Finding,
  Follower,
  NodeFacts,
  Notice,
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
  /** Whether the node stays a learner. Otherwise it gets a vote as soon as it has caught up. */
  readonly staysLearner: boolean;
  /** Whether the node replaces a member that is lost. */
  readonly isSpare: boolean;
  /** HOST:PORT of the peer port. */
  readonly peerAddress: string;
  readonly clientAddress: string | null;
  readonly httpAddress: string | null;
  readonly zone: string | null;
  /**
   * Unix time in ms of the last contact. Null if the node answers, 0 if it never connected, and 1
   * if the time is not known, as after a restart of the other nodes.
   */
  readonly silentSince: number | null;
  /** Null if the node does not respond or runs a version that does not support the request. */
  readonly says: NodeFacts | null;
  /**
   * What the leader knows about this node. Null if there is no leader, or if this node is the
   * leader.
   */
  readonly follows: Follower | null;
  /** Progress of a snapshot transfer to this node, from 0 to 1. Null if there is none. */
  readonly snapshot: number | null;
}

export interface ClusterNodes {
  /** The node that answers. */
  readonly node: string;
  readonly leader: string | null;
  readonly term: number;
  /** The members that have a vote. */
  readonly voters: readonly string[];
  readonly nodes: readonly NodeRow[];
  /** Members that a spare has replaced and that have not returned, the newest one last. */
  readonly replaced: readonly ReplacedMember[];
  /** Unix time in ms of the newest backup. Null if there is none. */
  readonly backupAt: number | null;
  /** What is wrong now, the most urgent first. Nodes up to 0.7 do not report this field. */
  readonly findings?: readonly Finding[];
  /** Settings that need attention. Nodes up to 0.8 do not report this field. */
  readonly notices?: readonly Notice[];
}
