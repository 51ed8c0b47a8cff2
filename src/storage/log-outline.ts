/**
 * Describes the log in a small file outside LevelDB, to detect lost changes. LevelDB silently skips
 * damaged records of its own log, and entries that such a record had replaced or removed would then
 * come back. In the whole cluster, index and term identify an entry. So if every term begins at the
 * expected index, the start has found the correct log.
 *
 * The outline is durable before the entries that it describes, so it may contain terms after the
 * end of the log. A write that invalidates entries also stores a new salt of the journal in
 * LevelDB. During that write this file contains two outlines, each with its salt, and afterwards
 * only one. Versions that do not know this file store salts without its mark. The outline is then
 * created again.
 */
import { TgError } from '../errors.js';
import type { Entry, LogIndex, Term } from '../raft/types.js';
import { readSealedFile, writeSealedFile } from './sealed-file.js';

/** Entries have this term from this index on, up to the index of the next TermStart. */
export interface TermStart {
  readonly index: LogIndex;
  readonly term: Term;
}

/** The newest salt in LevelDB. `marked` means that the version that wrote it keeps an outline. */
export interface NamedSalt {
  readonly salt: Uint8Array;
  readonly marked: boolean;
}

interface Outline {
  readonly salt: Uint8Array;
  /** Never empty. The first element describes the entry before the log. */
  readonly terms: readonly TermStart[];
}

/** Used if LevelDB contains no salt yet. */
export const noSalt: NamedSalt = { salt: new Uint8Array(0), marked: false };

export class LogOutline {
  private constructor(
    private readonly file: string,
    /**
     * The salt in LevelDB when this file was created. If LevelDB contains it again, later changes
     * were lost.
     */
    private readonly before: Uint8Array,
    private current: Outline,
    /** False until the log that the outline describes was read. */
    private known: boolean,
  ) {}

  /** @throws TgError CORRUPT if LevelDB has lost its newest salt, or if this file was lost. */
  static async open(file: string, named: NamedSalt): Promise<LogOutline> {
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
   * Compares the outline with the log that was read: its terms, including that of the entry before
   * the log, and its last entry.
   *
   * @throws TgError CORRUPT if it is another log.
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

  /** Returns whether these next entries can be written without a change of the outline. */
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
   * Removes the terms before this entry, after which the log now begins. The next change makes the
   * file shorter.
   */
  forget(before: LogIndex): void {
    const { salt, terms } = this.current;
    this.current = { salt, terms: between(terms, before, Number.MAX_SAFE_INTEGER) };
  }

  /**
   * Always synced, whatever the durability, because after a power failure LevelDB must not be newer
   * than this file.
   */
  private save(outlines: readonly Outline[]): Promise<void> {
    return writeSealedFile(this.file, [this.before, ...outlines], true);
  }
}

/**
 * Returns the terms from the one at `from` to the last one that begins at or before `through`.
 * Empty if nothing is known.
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
