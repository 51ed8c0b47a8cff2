/** Settings of one core. Times are in ticks, whose length the driver decides. */
import type { GroupId, NodeId } from './types.js';

export interface RaftConfig {
  readonly id: NodeId;
  readonly group: GroupId;
  /**
   * The random ID of this node's data directory. If the configuration lists this node with a
   * different one, the node has lost its data, and neither votes nor becomes a candidate
   * (requirement 8). Undefined disables this check.
   */
  readonly incarnation?: string;
  /** The length of a lease in ms. All nodes must agree on it. */
  readonly leaseMs: number;
  /** Returns the time in ms by a clock that never goes back. Only leases depend on it. */
  readonly nowMs: () => number;
  /** Returns the time of the log on a leader, which it sends with each lease. */
  readonly logMs: () => number;
  /** Asked when a pre-vote is won. If it returns false, no election follows in this attempt. */
  readonly mayLead: () => boolean;
  /** Minimum election timeout (see election-timer.ts). */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** Returns an integer in [0, bound). This is the only source of randomness. */
  readonly random: (bound: number) => number;
  /**
   * Maximum size of the entries in one AppendEntries message. A single larger entry is sent alone.
   */
  readonly appendBytesMax: number;
  /** Maximum size and number of unacknowledged messages to one follower. */
  readonly inflightBytesMax: number;
  readonly inflightAppendsMax: number;
  /** Maximum size of uncommitted entries. From it on, proposals are refused with `overloaded`. */
  readonly uncommittedBytesMax: number;
  /** Maximum size of the committed entries that one takeEffects() returns. */
  readonly committedBytesMax: number;
  /**
   * Size of the newest entries that stay in memory. Older ones are evicted once applied and
   * durable.
   */
  readonly logWindowBytesMax: number;
  /** Maximum number of concurrent log writes, if all of them only append. */
  readonly logWritesMax: number;
  /** Maximum number of read tokens that wait in one core. */
  readonly readTokensMax: number;
}
