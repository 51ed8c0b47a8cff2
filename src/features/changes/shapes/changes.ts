/** The data of the events of /v1/changes. */

export interface ChangesPart {
  /** In log order. */
  readonly changes: readonly ShownChange[];
  /**
   * The number of changes before these that were skipped, because only the newest were requested.
   */
  readonly skipped: number;
}

/** One change to a key or to whole databases. */
export interface ShownChange {
  /** The log position: the index of the entry, and the number of the change within it. */
  readonly position: string;
  /** Unix time in ms, by the clock of the log. */
  readonly timeMs: number;
  /** The event name of the Redis keyspace notification, or flushall, flushdb or swapdb. */
  readonly event: string;
  /** Percent-encoded. Null if the change affects whole databases. */
  readonly key: string | null;
  readonly db: number;
  /** The second database of swapdb. */
  readonly otherDb?: number;
  /** The type of the current value, or null if the key was deleted. */
  readonly type: string | null;
  /** Size of the current value, or of the deleted one. Null if it is not known. */
  readonly bytes: number | null;
  /** Null if the key has no TTL. */
  readonly ttlMs: number | null;
}
