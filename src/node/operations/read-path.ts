/**
 * Decides whether a read is refused, runs immediately or has to wait. This is a pure function of
 * the facts when the read arrives, and its test lists every case.
 */

import type { Refusal } from '../../group/group.js';
import type { NodeStatus } from '../../group/node-status.js';

/**
 * The setting `read-consistency`. `lease` lets the leader read under a lease, and `lease-all` any
 * node. `local` reads the applied state, which may be stale.
 */
export type ReadConsistency = 'linearizable' | 'lease' | 'lease-all' | 'local';

/** Facts are read one by one and only when needed, because some are expensive. */
export interface ReadFacts {
  /** The node's reasons to refuse confirmed reads and possibly stale ones. Null allows them. */
  readonly status: Pick<NodeStatus, 'reads' | 'localReads'>;
  readonly isLeader: boolean;
  readonly consistency: ReadConsistency;
  /** True if a lease covers this read. Reading this field renews the lease and counts the read. */
  readonly hasLease: boolean;
  /**
   * True if the client accepts stale data from a follower: `replica-reads local` after READONLY.
   */
  readonly acceptsStale: boolean;
  /** True if the applied state is not older than `max-staleness-ms`. */
  readonly isFresh: boolean;
  /** True for WATCH, because a write that depends on it will follow. */
  readonly precedesWrite: boolean;
  /** True if this node forwards the client's writes to the leader. */
  readonly forwards: boolean;
  /** The refusal if some member's release may be too old for the command, and otherwise null. */
  readonly levelRefusal: Refusal | null;
  /** True if other operations of this client wait at this node. */
  readonly isBehindOthers: boolean;
  /** True if everything that this client has seen is applied here. */
  readonly hasWhatClientSaw: boolean;
  /** True if no more reads may wait. */
  readonly isFull: boolean;
}

export type ReadPath =
  | Refusal
  /** The read runs on the applied state in this event loop iteration. */
  | 'now'
  /**
   * The read needs no ReadIndex round, but waits until everything that the client has seen is
   * applied and its earlier operations are answered.
   */
  | 'when-applied'
  /** The read runs after a leader has reported its commit index and that index is applied here. */
  | 'when-confirmed';

export function allowsLease(consistency: ReadConsistency, isLeader: boolean): boolean {
  return consistency === 'lease-all' || (isLeader && consistency === 'lease');
}

export function chooseReadPath(read: ReadFacts): ReadPath {
  const { status, isLeader, consistency } = read;
  const isLocal = consistency === 'local' || (!isLeader && read.acceptsStale);
  const refusal = isLocal ? status.localReads : status.reads;
  if (refusal !== null) return refusal;
  if (!isLeader) {
    if (isLocal && !read.isFresh) return 'catching-up';
    if (read.precedesWrite && status.reads !== null) return status.reads;
    if (read.precedesWrite && !read.forwards) return 'not-leader';
  }
  if (read.levelRefusal !== null) return read.levelRefusal;
  const usesLease = allowsLease(consistency, isLeader);
  const isNext = (isLocal || usesLease) && read.hasWhatClientSaw && !read.isBehindOthers;
  if (isNext && (isLocal || read.hasLease)) return 'now';
  if (read.isFull) return 'overloaded';
  // If the lease allows the read now, running it later is safe too, because the state only gets
  // newer. Giving it a round instead would make the connection's next read queue behind it, and a
  // busy connection would never get back to using the lease.
  const needsNoRound = isLocal || (usesLease && !isNext && read.hasLease);
  return needsNoRound ? 'when-applied' : 'when-confirmed';
}
