/**
 * Applies the `--match` and `--db` options, which select the keys to import and their databases.
 */
import { globMatches } from '../../statemachine/api/bytes.js';

/** Maps a database in the source to a database in the cluster. */
export type DatabaseMove = readonly [from: number, to: number];

export interface ChoiceOptions {
  /** A pattern as in KEYS. */
  readonly match?: string;
  /** If empty, all databases are imported. */
  readonly db: readonly DatabaseMove[];
}

export class Choice {
  private readonly pattern: Buffer | null;
  private readonly moves: ReadonlyMap<number, number>;

  constructor({ match, db }: ChoiceOptions) {
    this.pattern = match === undefined ? null : Buffer.from(match);
    this.moves = new Map(db);
  }

  /**
   * True if nothing is filtered or remapped. Functions are only imported in that case, because they
   * belong to no key or database.
   */
  get isAll(): boolean {
    return this.pattern === null && this.moves.size === 0;
  }

  /** Returns the cluster's database for a source database, or null if it isn't imported. */
  readonly databaseOf = (from: number): number | null =>
    this.moves.size === 0 ? from : (this.moves.get(from) ?? null);

  readonly isWanted = (key: Uint8Array): boolean =>
    this.pattern === null || globMatches(this.pattern, key);
}
