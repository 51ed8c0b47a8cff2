/** The data in the events that /v1/changes sends. */

/** The changes in one event. */
export interface ChangesPart {
  /** The changes, in log order. */
  readonly changes: readonly ShownChange[];
  /** The number of earlier changes that were skipped because only the newest were requested. */
  readonly skipped: number;
}

/** One change to a key or to whole databases. */
export interface ShownChange {
  /** The log position: the entry's index, and the number of the change within that entry. */
  readonly position: string;
  /** When the change happened by the log's clock, as a Unix time in milliseconds. */
  readonly timeMs: number;
  /** The event name of the Redis keyspace notification, or flushall, flushdb or swapdb. */
  readonly event: string;
  /** The key, percent-encoded. Null if the change affects whole databases. */
  readonly key: string | null;
  readonly db: number;
  /** For `swapdb`, the other database. */
  readonly otherDb?: number;
  /** The type of the current value, or null if the key was deleted. */
  readonly type: string | null;
  /** The size of the current or deleted value, in bytes. Null if it isn't known. */
  readonly bytes: number | null;
  /** The key's TTL in milliseconds, or null if it has none. */
  readonly ttlMs: number | null;
}
