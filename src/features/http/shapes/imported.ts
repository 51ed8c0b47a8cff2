/** The response to an import of keys. */

/** A key that couldn't be imported. */
export interface Refusal {
  /** The line number in the file, or the key's number in an RDB file. */
  readonly line: number;
  readonly why: string;
}

/** The keys in the file, counted by what happened to them. */
export interface Imported {
  /** The number of keys that were imported. */
  readonly set: number;
  /** The number of keys that were left unchanged because they already existed. */
  readonly kept: number;
  /** The number of keys in an RDB file that had already expired. */
  readonly expired: number;
  /** The number of keys that couldn't be imported. */
  readonly refused: number;
  /** The number of keys that may or may not have been set, because the leader was lost. */
  readonly notKnown: number;
  /** Why the first refused line failed, or null if none was refused. */
  readonly why: string | null;
  /** The first 1000 refused lines. */
  readonly refusals: readonly Refusal[];
}
