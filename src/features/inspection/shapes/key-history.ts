/** The JSON of /v1/key-history: what happened to a key. */

/** The client that sent a command, as it was at that time. */
export interface PastClient {
  readonly node: string;
  /** The id is unique only at its node, until the node restarts. */
  readonly id: number;
  /** Empty if the client has no name. */
  readonly name: string;
  /** HOST:PORT */
  readonly address: string;
  readonly user: string;
}

export interface PastKeyChange {
  /** The log position: the index of the entry, and the number of the change within it. */
  readonly position: string;
  /** Unix time in ms, by the clock of the log. */
  readonly timeMs: number;
  /**
   * After the first three the key exists. `renamed` includes keys that were moved to another
   * database.
   */
  readonly cause:
    | 'created'
    | 'overwritten'
    | 'changed'
    | 'deleted'
    | 'renamed'
    | 'expired'
    | 'evicted'
    | 'flushed'
    | 'swapped';
  /** The event name of the Redis keyspace notification, or flushall, flushdb or swapdb. */
  readonly event: string;
  /**
   * The full name of the command, such as "del". Null if the key or a field expired, or the key was
   * evicted.
   */
  readonly command: string | null;
  /**
   * Null if there was no command, if no node knows the client any more, or if the user
   * may not list clients.
   */
  readonly client: PastClient | null;
}

export interface KeyHistoryPage {
  /** The newest change comes first. */
  readonly changes: readonly PastKeyChange[];
  /**
   * Unix time in ms since which all changes are known: `deleted` of keys that a command removed,
   * `expired` of those that expired or were evicted, `changed` of all others.
   */
  readonly since: {
    readonly deleted: number;
    readonly expired: number;
    readonly changed: number;
  };
  /** Members that did not answer. */
  readonly silent: readonly string[];
}
