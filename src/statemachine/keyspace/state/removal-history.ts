/**
 * Tells whether a key has been written or invalidated since a recent log entry, so that a guarded
 * fill with a stale value can be refused. A write leaves a new version in the key's record, so it
 * needs nothing here. A removal leaves the key's hash, and a fence, which invalidates all keys
 * under a prefix, leaves that prefix. The history is bounded, and anything forgotten or ambiguous
 * counts as a change.
 *
 * It also tells EXEC whether a key that was missing at WATCH has existed in the meantime. Unlike a
 * fill, a watch ignores fences and the invalidation of missing keys.
 *
 * Applying an entry only appends to the history, so undoing a script just truncates it.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import type { Budget } from '../../bytes/budget.js';
import type { ByteRange } from '../../bytes/byte-ranges.js';
import { startsWith } from '../../bytes/prefixes.js';
import { IntRing } from '../memory/int-ring.js';

/** The entry `index` has invalidated all keys with this prefix, in all databases. */
export interface Fence {
  readonly index: number;
  readonly prefix: Uint8Array;
}

/** A point in the history, which can lie inside an entry. Both numbers wrap at 32 bits. */
export interface HistoryMark {
  /** The number of removals so far. */
  readonly removals: number;
  /** The newest version that any key had received. */
  readonly version: number;
}

/** How many recent log entries, removed keys and fences the history remembers. */
type HistoryLimits = Readonly<
  Record<'historyEntriesMax' | 'historyRemovalsMax' | 'historyFencesMax', number>
>;

const allKeys = new Uint8Array(0);
/** The hash of a removal that may have taken any key, such as a flush. */
const anyHash = 0;
/** The version of a removal that found no key. */
const noVersion = 0;
/** The number of hashes that are compared in one step of a budget. */
const hashesPerStep = 64;

export class RemovalHistory {
  /** The index of the newest log entry that has been applied completely. */
  index = 0;
  /**
   * For each entry, these hold the newest key version at its end, and the number of removals so
   * far. A ring is indexed by age, so `at(0)` belongs to the newest entry.
   */
  readonly versions: IntRing;
  readonly removalCounts: IntRing;
  /** The hashes of the keys that these entries have removed. */
  readonly removals: IntRing;
  /** The version that removed() was given for each. It may cover only the newest of them. */
  readonly removedVersions: IntRing;
  readonly fences: Fence[] = [];
  /**
   * The hashes of the keys that the current entry has removed. The list stops growing at one more
   * than `removals` can hold, which marks an overflow.
   */
  private readonly pending: number[] = [];
  private readonly pendingVersions: number[] = [];
  private readonly savepoints: (readonly [pending: number, fences: number])[] = [];

  constructor(private readonly limits: HistoryLimits = agreedLimits) {
    this.versions = new IntRing(limits.historyEntriesMax);
    this.removalCounts = new IntRing(limits.historyEntriesMax);
    this.removals = new IntRing(limits.historyRemovalsMax);
    this.removedVersions = new IntRing(limits.historyRemovalsMax);
  }

  /** False until an entry has been applied at a cluster level that supports guarded fills. */
  get hasBegun(): boolean {
    return this.versions.length > 0;
  }

  /** Records a removal. It only breaks the watches whose mark is older than `version`. */
  removed(hash: number, version = noVersion): void {
    const { pending } = this;
    if (!this.hasBegun || pending.length > this.limits.historyRemovalsMax) return;
    pending.push(hash);
    this.pendingVersions.push(version);
  }

  /** Records that any key up to this version may have disappeared without a removal of its own. */
  removedAny(version: number): void {
    this.removed(anyHash, version);
  }

  /** Returns the current point. `version` is the newest version that any key has received. */
  mark(version: number): HistoryMark {
    const { length } = this.pending;
    // After an overflow, the entry's further removals aren't counted, so mark its beginning.
    const counted = length > this.limits.historyRemovalsMax ? 0 : length;
    return { removals: (this.removalCounts.at(0) + counted) >>> 0, version };
  }

  /**
   * Returns true if any of these keys, given by hash, may have existed and been removed since its
   * mark. It takes one pass over the history, however many keys there are.
   */
  mayHaveRemoved(marks: ReadonlyMap<number, HistoryMark>, newestVersion: number): boolean {
    const { pending, pendingVersions, removals, removedVersions } = this;
    if (pending.length > this.limits.historyRemovalsMax) return true;
    const total = this.removalCounts.at(0) + pending.length;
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
    if (count > pending.length + removedVersions.length) return true;
    for (let age = 0; age < count; age++) {
      const at = pending.length - 1 - age;
      const version = at >= 0 ? pendingVersions[at]! : removedVersions.at(-1 - at);
      if (version === noVersion) continue;
      const hash = at >= 0 ? pending[at]! : removals.at(-1 - at);
      const mark = hash === anyHash ? oldest : marks.get(hash);
      if (mark === undefined || age >= countSince(mark)) continue;
      if (ageOf(version) < ageOf(mark.version)) return true;
    }
    return false;
  }

  /** Invalidates all keys with this prefix, by default all. */
  fence(prefix: Uint8Array = allKeys): void {
    if (!this.hasBegun) return;
    // If there are too many fences, add one last fence for all keys, which covers any further ones.
    const isFull = this.fences.length >= 2 * this.limits.historyFencesMax;
    if (isFull && this.fences.at(-1)!.prefix.length === 0) return;
    // A long prefix is truncated, which is safe because it then invalidates more keys.
    const length = isFull ? 0 : Math.min(prefix.length, agreedLimits.fenceBytesMax);
    const kept = length === 0 ? allKeys : new Uint8Array(prefix.subarray(0, length));
    this.fences.push({ index: this.index + 1, prefix: kept });
  }

  /** Call after each entry. `version` is the newest version that any key has received. */
  endEntry(index: number, version: number, keepsRemovedVersions = true): void {
    const { pending, fences, versions, removalCounts } = this;
    const before = this.hasBegun ? removalCounts.at(0) : 0;
    const count = before + pending.length;
    // Versions and removal counts wrap at 32 bits, so values that are very far apart can't be
    // compared. To rule that out, invalidate all keys whenever either passes a multiple of 2^30.
    if (this.hasBegun && ((version ^ versions.at(0)) | (count ^ before)) >>> 30 !== 0) this.fence();
    for (const hash of pending) this.removals.push(hash);
    if (keepsRemovedVersions)
      for (const each of this.pendingVersions) this.removedVersions.push(each);
    pending.length = this.pendingVersions.length = 0;
    versions.push(version);
    removalCounts.push(count);
    this.index = index;
    const surplus = fences.length - this.limits.historyFencesMax;
    // The oldest remaining fence is widened to all keys, to cover the fences that are dropped.
    if (surplus > 0)
      fences.splice(0, surplus + 1, { index: fences[surplus]!.index, prefix: allKeys });
  }

  /**
   * Forgets everything, because restored data is starting a new cluster, whose log positions are
   * unrelated to those recorded here.
   */
  clear(): void {
    const { versions, removalCounts, removals, removedVersions } = this;
    for (const ring of [versions, removalCounts, removals, removedVersions]) ring.clear();
    this.fences.length = 0;
    this.pending.length = this.pendingVersions.length = 0;
  }

  /**
   * Returns the newest key version as of the end of entry `index`, provided that the key has
   * definitely not been removed or fenced since. Otherwise, returns null.
   */
  versionIfValid(
    index: number,
    key: ByteRange,
    hash: number,
    budget: Pick<Budget, 'visited'>,
  ): number | null {
    const { pending, fences, removals, removalCounts } = this;
    const age = this.index - index;
    if (age < 0 || age >= this.versions.length) return null;
    const count = (removalCounts.at(0) - removalCounts.at(age)) >>> 0;
    if (count > removals.length || pending.length > this.limits.historyRemovalsMax) return null;
    budget.visited((count + pending.length) / hashesPerStep);
    if (pending.includes(hash) || removals.includes(hash, count)) return null;
    for (let at = fences.length - 1; at >= 0 && fences[at]!.index > index; at--) {
      budget.visited(1);
      if (startsWith(key.bytes, key.start, key.end, fences[at]!.prefix)) return null;
    }
    return this.versions.at(age);
  }

  beginUndoable(): void {
    this.savepoints.push([this.pending.length, this.fences.length]);
  }

  keepChanges(): void {
    this.savepoints.pop();
  }

  undoChanges(): void {
    [this.pending.length, this.fences.length] = this.savepoints.pop()!;
    this.pendingVersions.length = this.pending.length;
  }
}
