/** The JSON of /v1/waited-keys: the keys for which clients wait, as with BLPOP or XREAD. */
export interface WaitedKeyRow {
  /** Percent-encoded. */
  readonly key: string;
  readonly db: number;
  /** The number of clients that wait for the key, at all nodes. */
  readonly clients: number;
}

export interface WaitedKeyPage {
  /** The key for which most clients wait comes first. */
  readonly keys: readonly WaitedKeyRow[];
  /** The number of keys that are left out because the user may not read them. */
  readonly hidden: number;
  /** Members that did not answer. */
  readonly silent: readonly string[];
}
