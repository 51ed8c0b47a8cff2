/**
 * Keeps an outline of the log, the index at which each term begins, in a small file outside
 * LevelDB. LevelDB silently skips damaged records in its own log, which brings back any entries
 * that such a record had replaced or removed. An index and a term identify an entry across the
 * whole cluster, so if every term begins where the outline says, the node has read the right log.
 *
 * The outline is made durable before the entries that it describes, so it may list terms beyond the
 * end of the log. A write that invalidates entries also stores a new journal salt in LevelDB.
 * During that write, the file holds both the old and the new outline, each with its salt, and after
 * a crash the salt in LevelDB selects the right one. Releases that predate this file store salts
 * without a marker (see `StoredSalt`), and the outline is then rebuilt from the log.
 */
import { TgError } from '../errors.js';
import type { Entry, LogIndex, Term } from '../raft/types.js';
import { readSealedFile, writeSealedFile } from './sealed-file.js';

/** Entries have this term from this index on, up to the index of the next TermStart. */
export interface TermStart {
  readonly index: LogIndex;
  readonly term: Term;
}

/**
 * The newest salt in LevelDB. `marked` is true if the release that wrote it maintains an outline.
 */
export interface StoredSalt {
  readonly salt: Uint8Array;
  readonly marked: boolean;
}

interface Outline {
  readonly salt: Uint8Array;
  /** Never empty. The first element describes the entry before the log. */
  readonly terms: readonly TermStart[];
}

/** Used if LevelDB contains no salt yet. */
export const noSalt: StoredSalt = { salt: new Uint8Array(0), marked: false };

export class LogOutline {
  private constructor(
    private readonly file: string,
    /**
     * The salt that LevelDB had when this file was created. If that salt reappears after it has
     * been replaced, LevelDB has lost writes.
     */
    private readonly before: Uint8Array,
    private current: Outline,
    /** False if no stored outline matched, until check() has rebuilt it from the log. */
    private known: boolean,
  ) {}

  /**
   * Opens the outline that belongs to `named`, the salt that LevelDB has.
   *
   * @throws TgError CORRUPT if LevelDB has lost its newest salt, or if this file was lost.
   */
  static async open(file: string, named: StoredSalt): Promise<LogOutline> {
    const fields = await readSealedFile(file);
    const [before, ...outlines] = (fields ?? [named.salt]) as [Uint8Array, ...Outline[]];
    const current = outlines.find(({ salt }) => isSame(salt, named.salt));
    if (current !== undefined) return new LogOutline(file, before, current, true);
    const isBack = isSame(before, named.salt) || isSame(noSalt.salt, named.salt);
    if (named.marked || (fields !== null && isBack)) {
      const lost = fields === null ? 'is missing' : 'describes a newer log than the one in LevelDB';
      throw new TgError('CORRUPT', `${file} ${lost}`);
    }
    const { salt } = named;
    return new LogOutline(file, salt, { salt, terms: [{ index: 0, term: 0 }] }, false);
  }

  /**
   * Compares the outline with the log that was read from disk. `found` lists where that log's terms
   * begin, starting with the entry before the log, and `last` is its last index.
   *
   * @throws TgError CORRUPT if they differ.
   */
  check(found: readonly TermStart[], last: LogIndex): void {
    if (!this.known) this.current = { ...this.current, terms: found };
    this.known = true;
    const expected = between(this.current.terms, found[0]!.index, last);
    for (let at = 0; at < Math.max(found.length, expected.length); at++) {
      const one = found[at];
      const other = expected[at];
      if (one?.index === other?.index && one?.term === other?.term) continue;
      const index = Math.min(one?.index ?? last, other?.index ?? last);
      throw new TgError('CORRUPT', `log entry ${index} does not match ${this.file}`);
    }
  }

  /** Returns whether these entries can be appended without adding a term to the outline. */
  covers(entries: readonly Entry[]): boolean {
    const { terms } = this.current;
    return entries[entries.length - 1]!.term === terms[terms.length - 1]!.term;
  }

  /** Adds the terms of the next entries. Resolves when the entries can be written. */
  async extend(entries: readonly Entry[]): Promise<void> {
    const next = { ...this.current, terms: this.termsWith(Number.MAX_SAFE_INTEGER, entries) };
    await this.save([next]);
    this.current = next;
  }

  /** Returns the terms of a log that ends at `through` and continues with these entries. */
  termsWith(through: LogIndex, entries: readonly Entry[]): TermStart[] {
    const terms = this.current.terms.filter(({ index }) => index <= through);
    for (const { index, term } of entries) {
      if (term !== terms[terms.length - 1]!.term) terms.push({ index, term });
    }
    return terms;
  }

  /**
   * Replaces the outline. `write` stores the salt of the next outline in LevelDB with a sync, and
   * changes the log accordingly.
   */
  async change(next: Outline, write: () => Promise<void>): Promise<void> {
    await this.save([this.current, next]);
    await write();
    await this.save([next]);
    this.current = next;
  }

  /**
   * Drops the terms that compaction has removed. `before` is the index just before the log's new
   * first entry. The file only shrinks the next time that it is saved.
   */
  forget(before: LogIndex): void {
    const { salt, terms } = this.current;
    this.current = { salt, terms: between(terms, before, Number.MAX_SAFE_INTEGER) };
  }

  /**
   * Always syncs, regardless of the `durability` setting, because LevelDB must not be newer than
   * this file after a power failure.
   */
  private save(outlines: readonly Outline[]): Promise<void> {
    return writeSealedFile(this.file, [this.before, ...outlines], { sync: true });
  }
}

/**
 * Clips the terms to the indexes from `from` to `through`. Returns an empty list if the term at
 * `from` is unknown.
 */
function between(terms: readonly TermStart[], from: LogIndex, through: LogIndex): TermStart[] {
  const first = terms.filter(({ index }) => index <= from).pop();
  if (first === undefined) return [];
  const later = terms.filter(({ index }) => index > from && index <= through);
  return [{ index: from, term: first.term }, ...later];
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0;
}
