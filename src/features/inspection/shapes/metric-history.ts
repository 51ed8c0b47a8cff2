/** The response of /v1/figures: the recent history of the cluster's metrics. */

/** The name of a metric. The `columns` field of the response explains each one. */
export type FigureName =
  | 'reads'
  | 'writes'
  | 'hits'
  | 'misses'
  | 'expired'
  | 'evicted'
  | 'entries'
  | 'answerHalfMs'
  | 'answerMostMs'
  | 'fsyncMs'
  | 'loopLateMs'
  | 'memoryBytes'
  | 'memoryAllocatedBytes'
  | 'memoryMaxBytes'
  | 'clients'
  | 'keys';

/**
 * One metric's values, oldest first. A value is null if no node was running, or nothing happened
 * that could be measured. A sum over all nodes is also null for the time before one of them
 * started.
 */
export type FigureColumn = readonly (number | null)[];

/** A table with one row per five seconds, given as columns of equal length. */
export interface MetricHistoryResponse {
  /** When each row's interval ended, as a Unix time in milliseconds, oldest first. */
  readonly times: readonly number[];
  /**
   * The values of each metric. With several nodes, client activity is summed, latencies are the
   * worst node's, and the rest comes from the leader.
   * - `reads`, `writes`: commands per second.
   * - `hits`, `misses`: reads per second that found their key, and that didn't.
   * - `expired`, `evicted`: keys per second that expired, and that were evicted.
   * - `entries`: committed log entries per second.
   * - `answerHalfMs`, `answerMostMs`: the median and the 99th percentile of Redis clients' latency,
   *   in milliseconds.
   * - `fsyncMs`: the mean time to sync a log write to disk, in milliseconds.
   * - `loopLateMs`: the longest event loop delay, in milliseconds.
   * - `memoryBytes`: the memory that counts towards `maxmemory`.
   * - `memoryAllocatedBytes`: the memory that is allocated for data, whether it is in use or not.
   * - `memoryMaxBytes`: `maxmemory`, where 0 means no limit.
   * - `clients`, `keys`: the number of clients and of keys.
   */
  readonly columns: Readonly<Record<FigureName, FigureColumn>>;
  /** The nodes whose metrics are included. */
  readonly nodes: readonly string[];
  /** The nodes that didn't answer. Their metrics are missing from every row. */
  readonly silent: readonly string[];
}
