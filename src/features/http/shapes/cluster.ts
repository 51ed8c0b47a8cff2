/** The JSON of /v1/cluster. */
export interface ClusterMember {
  readonly id: string;
  readonly role: 'leader' | 'follower' | 'learner';
  /** Whether the answering node is connected to this member. */
  readonly connected: boolean;
  readonly zone: string | null;
  /** "LAT,LON" */
  readonly location: string | null;
  /** Index of the newest log entry that this member is known to have. */
  readonly offset: number;
  /** HOST:PORT, or null if there is none or it is not known yet. */
  readonly clientAddress: string | null;
  readonly httpAddress: string | null;
}

export interface ClusterShape {
  /** The node that answers, and its version. */
  readonly node: string;
  readonly version: string;
  readonly leader: string | null;
  /**
   * The last leader, if this node no longer receives its heartbeats. Null if it does, or is the
   * leader itself.
   */
  readonly silentLeader: { readonly node: string; readonly ms: number } | null;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly members: readonly ClusterMember[];
}

/** The answer to GET /closest/{lat}/{lon}: members that are connected, the nearest first. */
export type ClosestMembers = readonly ClosestMember[];

export interface ClosestMember
  extends Pick<ClusterMember, 'id' | 'zone' | 'clientAddress' | 'httpAddress'> {
  /** The distance, or null if the location of the member is not known. */
  readonly km: number | null;
}
