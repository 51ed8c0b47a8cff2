/** The JSON of /v1/queues. */

/**
 * `stuck`: there are jobs, and no worker has taken or asked for one for `queue-stuck-ms`. `grows`:
 * there are more jobs than at any time of the history until a minute ago.
 */
export type QueueState = 'stuck' | 'grows' | 'ok';

/** What queues and consumer groups have in common. */
export interface QueueTrend {
  readonly state: QueueState;
  /** The number of jobs in the last minutes, the oldest first. The last one is the present one. */
  readonly history: readonly number[];
  /** The change of that number in about the last minute. */
  readonly change: number;
  /** If it is stuck, the time for which that is known. Otherwise null. */
  readonly stuckMs: number | null;
  /** The number of clients that wait for its jobs, at all nodes. */
  readonly waiting: number;
}

/** A consumer group. Its jobs are `lag` and `pending` together. */
export interface GroupRow extends QueueTrend {
  /** Percent-encoded. */
  readonly name: string;
  /** The number of entries that are not delivered yet. Null if it is unknown, as in XINFO. */
  readonly lag: number | null;
  /** The number of entries that are delivered and not acknowledged. */
  readonly pending: number;
  readonly consumers: number;
  /** Time since the last command of any consumer. Null without consumers, or with very many. */
  readonly seenMs: number | null;
}

/** The state of a stream is always `ok`, because its entries stay: see its groups. */
export interface QueueRow extends QueueTrend {
  /** Percent-encoded. */
  readonly key: string;
  readonly db: number;
  /** `list`, `zset` or `stream`. Null if the node has not seen the key yet. */
  readonly type: string | null;
  readonly length: number;
  /** Age of the oldest entry of a stream. Null if there is none, or its ID is no time. */
  readonly oldestMs: number | null;
  /** The number of jobs that came back because their workers did not get them. */
  readonly returned: number;
  /** Those in the worst state come first. */
  readonly groups: readonly GroupRow[];
  /** The number of groups that are left out. */
  readonly moreGroups: number;
}

export interface QueuePage {
  /** Those in the worst state come first, then the longest. */
  readonly queues: readonly QueueRow[];
  /** The number of all queues that the user may read. */
  readonly total: number;
  /** The number of queues that are left out because the user may not read them. */
  readonly hidden: number;
  /** The numbers of all queues and groups in these states, also of those that are left out. */
  readonly stuck: number;
  readonly growing: number;
  /** The time between two numbers of a history. */
  readonly historyStepMs: number;
  /** True if there may be more queues or groups than a node measures. */
  readonly isPartial: boolean;
  /** Members that did not answer. Their clients are not counted. */
  readonly silent: readonly string[];
}
