/** The JSON of /v1/busiest-keys: which keys are read and written most, at all nodes. */
export interface BusyKey {
  /** Percent-encoded. */
  readonly key: string;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  /** The share of all uses of keys in this database, from 0 to 1. */
  readonly share: number;
}

export interface BusiestKeyPage {
  /** The busiest key comes first. */
  readonly keys: readonly BusyKey[];
  /** Reads and writes of all keys in this database, also of those that are not listed. */
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  /** The number of keys that are left out because the user may not read them. */
  readonly hidden: number;
  /** Members that did not answer. */
  readonly silent: readonly string[];
}
