/** The responses of /v1/cluster and /closest. */

import type { Readiness } from '../../../group/node-reports.js';

/** One of the cluster's nodes. */
export interface ClusterMember {
  readonly id: string;
  readonly role: 'leader' | 'follower' | 'learner';
  /** Whether the answering node is connected to this member. */
  readonly connected: boolean;
  /** Absent if it isn't known. */
  readonly readiness?: Readiness;
  readonly zone: string | null;
  /** The node's location, as `LAT,LON` in degrees. */
  readonly location: string | null;
  /** The index of the newest log entry that this member is known to have. */
  readonly offset: number;
  /** The HOST:PORT for Redis clients, or null if there is none or it isn't known yet. */
  readonly clientAddress: string | null;
  /** The HOST:PORT for HTTP, or null if there is none or it isn't known yet. */
  readonly httpAddress: string | null;
}

/** The cluster, as the answering node sees it. */
export interface ClusterShape {
  /** The node that answered this request. */
  readonly node: string;
  /** The answering node's version. */
  readonly version: string;
  readonly leader: string | null;
  /**
   * The last leader and how long it has been silent in milliseconds, if this node has stopped
   * receiving its heartbeats. Null if heartbeats are arriving, or this node is the leader.
   */
  readonly silentLeader: { readonly node: string; readonly ms: number } | null;
  readonly term: number;
  /** The index of the newest log entry that this node knows to be committed. */
  readonly commitIndex: number;
  /** The index of the newest log entry that this node has applied to its data. */
  readonly appliedIndex: number;
  readonly members: readonly ClusterMember[];
}

/** The connected members, nearest first. */
export type ClosestMembers = readonly ClosestMember[];

export interface ClosestMember
  extends Pick<ClusterMember, 'id' | 'zone' | 'clientAddress' | 'httpAddress'> {
  /** The distance in kilometers, or null if the member's location isn't known. */
  readonly km: number | null;
}
