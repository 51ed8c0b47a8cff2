/** The response of /v1/busiest-keys: the most frequently used keys, across all nodes. */

/** One of the most frequently read or written keys. */
export interface BusyKey {
  /** The key, percent-encoded. */
  readonly key: string;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  /** This key's fraction of all reads and writes in the database, from 0 to 1. */
  readonly share: number;
}

export interface BusiestKeyPage {
  /** The busiest key comes first. */
  readonly keys: readonly BusyKey[];
  /** The read rate for all keys in this database, including keys that aren't listed. */
  readonly readsPerSecond: number;
  /** The write rate for all keys in this database, including keys that aren't listed. */
  readonly writesPerSecond: number;
  /** The number of keys that are left out because the user may not read them. */
  readonly hidden: number;
  /** The nodes that didn't answer. */
  readonly silent: readonly string[];
}
