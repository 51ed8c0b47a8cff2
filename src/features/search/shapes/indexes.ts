/** The JSON that GET /v1/indexes returns, which the console uses to list the search indexes. */

/** A search index. Its prefixes and field names are percent-encoded. */
export interface IndexRow {
  /** The index's name, percent-encoded. */
  readonly name: string;
  readonly keyType: 'HASH' | 'JSON';
  readonly prefixes: readonly string[];
  readonly fields: readonly { readonly name: string; readonly type: string }[];
  readonly keys: number;
  /** The number of keys that aren't indexed because of an invalid value. */
  readonly failures: number;
  /** The number of changed keys that are waiting to be indexed. */
  readonly pending: number;
  /** The memory that the index uses, in bytes. */
  readonly bytes: number;
  /** How much of the index the node has built, from 0 to 1. */
  readonly progress: number;
}

export interface IndexList {
  readonly indexes: readonly IndexRow[];
}
