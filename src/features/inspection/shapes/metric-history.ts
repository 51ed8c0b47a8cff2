/** The JSON of /v1/figures: columns of equal length, with one row for every five seconds. */
export type FigureName =
  /** Commands per second. */
  | 'reads'
  | 'writes'
  /** Reads per second that found their key, and that did not. */
  | 'hits'
  | 'misses'
  /** Keys per second that expired, and that were evicted. */
  | 'expired'
  | 'evicted'
  /** Committed entries per second. */
  | 'entries'
  /** The median and the 99th percentile of the response time of Redis clients. */
  | 'answerHalfMs'
  | 'answerMostMs'
  /** Time until a write to the log was synced to disk. */
  | 'fsyncMs'
  /** The maximum delay of the event loop. */
  | 'loopLateMs'
  /** The memory that counts towards maxmemory, and that the leader holds for it, used or not. */
  | 'memoryBytes'
  | 'memoryAllocatedBytes'
  /** 0 means no limit. */
  | 'memoryMaxBytes'
  | 'clients'
  | 'keys';

/**
 * Null if nothing is known: no node was running, or nothing happened that could be measured. A sum
 * over all nodes is also null for the time before one of them was started.
 */
export type FigureColumn = readonly (number | null)[];

export interface MetricHistoryResponse {
  /** Unix time in ms at the end of each row. The newest row is the last one. */
  readonly times: readonly number[];
  readonly columns: Readonly<Record<FigureName, FigureColumn>>;
  /** The nodes whose metrics are included. */
  readonly nodes: readonly string[];
  /** Members that did not answer. Their metrics are missing in all rows. */
  readonly silent: readonly string[];
}
