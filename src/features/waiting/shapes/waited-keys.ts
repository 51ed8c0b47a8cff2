/** The response of /v1/waited-keys: the keys that clients are blocked on. */

/** A key that clients are blocked on, for example with BLPOP or XREAD. */
export interface WaitedKeyRow {
  /** The key, percent-encoded. */
  readonly key: string;
  readonly db: number;
  /** The number of clients that are blocked on the key, on all nodes. */
  readonly clients: number;
}

export interface WaitedKeyPage {
  /** The keys, starting with the one that has the most blocked clients. */
  readonly keys: readonly WaitedKeyRow[];
  /** The number of keys that are left out because the user may not read them. */
  readonly hidden: number;
  /** The nodes that didn't answer. */
  readonly silent: readonly string[];
}
