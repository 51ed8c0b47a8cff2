/** What a node reports over HTTP while `listen-when-ready` keeps its client port closed. */

/** The response header of `/readyz` that holds a StartingNode as JSON. */
export const startingHeader = 'tgcache-starting';

export interface StartingNode {
  readonly node: string;
  /** Progress in percent while the node loads its data, otherwise null. */
  readonly loading: number | null;
  /** Bytes read from that data, or from the leader's snapshot. Null if neither is being read. */
  readonly read: number | null;
  /** The index of the last log entry that the node has applied. */
  readonly applied: number;
}
