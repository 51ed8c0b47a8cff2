/**
 * A bounded list of recent removals, each with its key's hash and a version. Applying an entry only
 * appends to it, so undoing a script just truncates it.
 */
import { IntRing } from '../memory/int-ring.js';

/** A point in a list of removals, which can lie inside an entry. Both numbers wrap at 32 bits. */
export interface HistoryMark {
  /** The number of removals so far. */
  readonly removals: number;
  /** The newest version that any key had received. */
  readonly version: number;
}

/** The hash of a removal that may have taken any key in any database. */
export const anyHash = 0;
/** The version of a removal that found no key. */
export const noVersion = 0;

export class Removals {
  /** The number of removals in completed entries. It wraps at 32 bits. */
  count = 0;
  /** The hashes of the newest of those removals. */
  readonly hashes: IntRing;
  /** The version that add() was given for each. It may cover only the newest of them. */
  readonly versions: IntRing;
  /** The current entry's removals. They stop at one more than `hashes` holds, as an overflow. */
  readonly pending: number[] = [];
  private readonly pendingVersions: number[] = [];

  constructor(private readonly capacity: number) {
    this.hashes = new IntRing(capacity);
    this.versions = new IntRing(capacity);
  }

  get hasOverflowed(): boolean {
    return this.pending.length > this.capacity;
  }

  /** Records a removal. It only breaks the watches whose mark is older than `version`. */
  add(hash: number, version: number): void {
    if (this.hasOverflowed) return;
    this.pending.push(hash);
    this.pendingVersions.push(version);
  }

  /** Forgets all but the current entry's first `length` removals. */
  truncate(length: number): void {
    this.pending.length = this.pendingVersions.length = length;
  }

  endEntry(keepsVersions: boolean): void {
    if (this.pending.length === 0) return;
    for (const hash of this.pending) this.hashes.push(hash);
    if (keepsVersions) for (const version of this.pendingVersions) this.versions.push(version);
    this.count = (this.count + this.pending.length) | 0;
    this.truncate(0);
  }

  clear(): void {
    this.count = 0;
    this.hashes.clear();
    this.versions.clear();
    this.truncate(0);
  }

  /** Returns the current point. `version` is the newest version that any key has received. */
  mark(version: number): HistoryMark {
    // After an overflow, the entry's further removals aren't counted, so mark its beginning.
    const counted = this.hasOverflowed ? 0 : this.pending.length;
    return { removals: (this.count + counted) >>> 0, version };
  }

  /**
   * Returns true if any of these keys, given by hash, may have existed and been removed since its
   * mark. It takes one pass over the list, however many keys there are.
   */
  mayInclude(marks: ReadonlyMap<number, HistoryMark>, newestVersion: number): boolean {
    if (this.hasOverflowed) return true;
    const { pending, pendingVersions, hashes, versions } = this;
    const total = this.count + pending.length;
    const countSince = (mark: HistoryMark) => (total - mark.removals) >>> 0;
    const ageOf = (version: number) => (newestVersion + 1 - version) >>> 0;
    let oldest: HistoryMark = { removals: total, version: newestVersion };
    for (const mark of marks.values()) {
      oldest = {
        removals: (countSince(mark) > countSince(oldest) ? mark : oldest).removals,
        version: (ageOf(mark.version) > ageOf(oldest.version) ? mark : oldest).version,
      };
    }
    const count = countSince(oldest);
    if (count > pending.length + versions.length) return true;
    for (let age = 0; age < count; age++) {
      const at = pending.length - 1 - age;
      const version = at >= 0 ? pendingVersions[at]! : versions.at(-1 - at);
      if (version === noVersion) continue;
      const hash = at >= 0 ? pending[at]! : hashes.at(-1 - at);
      const mark = hash === anyHash ? oldest : marks.get(hash);
      if (mark === undefined || age >= countSince(mark)) continue;
      if (ageOf(version) < ageOf(mark.version)) return true;
    }
    return false;
  }
}
