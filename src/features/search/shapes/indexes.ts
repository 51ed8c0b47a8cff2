/** The search indexes, as the console shows them. */

export interface IndexRow {
  /** Percent-encoded like a key, as are the prefixes and the names of the fields. */
  readonly name: string;
  readonly keyType: 'HASH' | 'JSON';
  readonly prefixes: readonly string[];
  readonly fields: readonly { readonly name: string; readonly type: string }[];
  readonly keys: number;
  /** Number of keys that are left out because of a wrong value. */
  readonly failures: number;
  /** Number of changed keys that wait to be indexed. */
  readonly pending: number;
  readonly bytes: number;
  /** From 0 to 1, while the node builds the index. */
  readonly progress: number;
}

export interface IndexList {
  readonly indexes: readonly IndexRow[];
}
