/** Which keys an import takes, and the databases that they go to. */
import { globMatches } from '../../statemachine/api/bytes.js';

/** Keys of one database of the file, and the one that they go to. */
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

  /** Functions belong to no database and have no keys. */
  get isAll(): boolean {
    return this.pattern === null && this.moves.size === 0;
  }

  readonly databaseOf = (from: number): number | null =>
    this.moves.size === 0 ? from : (this.moves.get(from) ?? null);

  readonly isWanted = (key: Uint8Array): boolean =>
    this.pattern === null || globMatches(this.pattern, key);
}
