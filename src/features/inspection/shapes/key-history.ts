/** The response of /v1/key-history: what recently happened to a key. */

/** The client that sent a command, as it was at that time. */
export interface PastClient {
  readonly node: string;
  /** The client's ID, which is only unique within its node, and only until the node restarts. */
  readonly id: number;
  /** Empty if the client has no name. */
  readonly name: string;
  /** The client's address, as HOST:PORT. */
  readonly address: string;
  readonly user: string;
}

export interface PastKeyChange {
  /** The log position: the entry's index, and the number of the change within that entry. */
  readonly position: string;
  /** When the change happened by the log's clock, as a Unix time in milliseconds. */
  readonly timeMs: number;
  /**
   * What happened to the key. It still exists after `created`, `overwritten` (the whole value was
   * replaced) and `changed`. `renamed` includes a move to another database. `flushed` and `swapped`
   * mean that its database was flushed or swapped.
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
   * The command's full name, such as `del`. Null if the key or a field expired, or the key was
   * evicted.
   */
  readonly command: string | null;
  /**
   * The client that made the change. Null if there was no command, if no node remembers the client,
   * or if the user isn't allowed to list clients.
   */
  readonly client: PastClient | null;
}

export interface KeyHistoryPage {
  /** The newest change comes first. */
  readonly changes: readonly PastKeyChange[];
  /**
   * How far back the history is complete for each kind of change, as Unix times in milliseconds.
   */
  readonly since: {
    /** For keys that a command removed. */
    readonly deleted: number;
    /** For keys that expired or were evicted. */
    readonly expired: number;
    /** For all other changes. */
    readonly changed: number;
  };
  /** The nodes that didn't answer. */
  readonly silent: readonly string[];
}
