/** The response of /v1/queues: the job queues, and whether their workers are keeping up. */

/**
 * `stuck` means that there are jobs, but no worker has taken or asked for one for `queue-stuck-ms`.
 * `grows` means that there are at least 10 jobs, and more than at any point in `history` that is at
 * least a minute old.
 */
export type QueueState = 'stuck' | 'grows' | 'ok';

/** What queues and consumer groups have in common. */
export interface QueueTrend {
  readonly state: QueueState;
  /**
   * The number of jobs over the last few minutes, oldest first. The last value is the current one.
   */
  readonly history: readonly number[];
  /** How much the number of jobs has changed in about the last minute. */
  readonly change: number;
  /** How long the queue is known to have been stuck, in milliseconds. Null if it isn't stuck. */
  readonly stuckMs: number | null;
  /** The number of clients that are blocked waiting for its jobs, on all nodes. */
  readonly waiting: number;
}

/** A stream's consumer group. Its number of jobs is `lag` plus `pending`. */
export interface GroupRow extends QueueTrend {
  /** The group's name, percent-encoded. */
  readonly name: string;
  /** The number of entries that haven't been delivered yet. Null if it is unknown, as in XINFO. */
  readonly lag: number | null;
  /** The number of entries that have been delivered but not acknowledged. */
  readonly pending: number;
  readonly consumers: number;
  /**
   * The time since any consumer's last command, in milliseconds. Null if the group has no
   * consumers, or too many to check.
   */
  readonly seenMs: number | null;
}

/**
 * A key that is used as a queue. A stream's own `state` is always `ok`, because reading doesn't
 * remove its entries, so look at its `groups` instead.
 */
export interface QueueRow extends QueueTrend {
  /** The key, percent-encoded. */
  readonly key: string;
  readonly db: number;
  /** `list`, `zset` or `stream`. Null if the node has not seen the key yet. */
  readonly type: string | null;
  readonly length: number;
  /**
   * The age of a stream's oldest entry, in milliseconds. Null if there is no such entry, or its ID
   * isn't a timestamp.
   */
  readonly oldestMs: number | null;
  /** The number of jobs that were put back because their workers never received them. */
  readonly returned: number;
  /** A stream's consumer groups, worst state first. */
  readonly groups: readonly GroupRow[];
  /** The number of groups that are left out. */
  readonly moreGroups: number;
}

export interface QueuePage {
  /** The queues, sorted by worst state and then by greatest length. */
  readonly queues: readonly QueueRow[];
  /** The total number of queues that the user may read. */
  readonly total: number;
  /** The number of queues that are left out because the user may not read them. */
  readonly hidden: number;
  /** The number of stuck queues and groups, including any that aren't listed. */
  readonly stuck: number;
  /** The number of growing queues and groups, including any that aren't listed. */
  readonly growing: number;
  /** The interval between the values in a `history`, in milliseconds. */
  readonly historyStepMs: number;
  /** True if there may be more queues or groups than a node can monitor. */
  readonly isPartial: boolean;
  /** The nodes that didn't answer. Their clients aren't counted. */
  readonly silent: readonly string[];
}
