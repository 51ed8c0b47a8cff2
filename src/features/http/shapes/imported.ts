/** The answer to an import of keys. */

export interface Refusal {
  /** The line in the file, or the number of the key in an RDB file. */
  readonly line: number;
  readonly why: string;
}

/** The result of an import. */
export interface Imported {
  readonly set: number;
  /** Keys that existed already. */
  readonly kept: number;
  /** Keys of an RDB file that had expired before it was imported. */
  readonly expired: number;
  readonly refused: number;
  /** Keys that may or may not be set, because the leader was lost. */
  readonly notKnown: number;
  /** The reason why the first refused line failed. */
  readonly why: string | null;
  /** The first 1000 refused lines. */
  readonly refusals: readonly Refusal[];
}
