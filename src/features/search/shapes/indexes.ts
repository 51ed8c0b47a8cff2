/** The JSON that GET /v1/indexes returns, which the console uses to list the search indexes. */

export interface IndexRow {
  /** Percent-encoded like a key, as are the prefixes and the names of the fields. */
  readonly name: string;
  readonly keyType: 'HASH' | 'JSON';
  readonly prefixes: readonly string[];
  readonly fields: readonly { readonly name: string; readonly type: string }[];
  readonly keys: number;
  /** The number of keys that aren't indexed because of an invalid value. */
  readonly failures: number;
  /** The number of changed keys that are waiting to be indexed. */
  readonly pending: number;
  readonly bytes: number;
  /** From 0 to 1, while the node builds the index. */
  readonly progress: number;
}

export interface IndexList {
  readonly indexes: readonly IndexRow[];
}
