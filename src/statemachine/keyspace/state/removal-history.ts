/**
 * Tells whether a key has been written or invalidated since a recent log entry, so that a guarded
 * fill with a stale value can be refused. A write leaves a new version in the key's record, so it
 * needs nothing here. A removal leaves the key's hash, and a fence, which invalidates all keys
 * under a prefix, leaves that prefix. The history is bounded, and anything forgotten or ambiguous
 * counts as a change.
 *
 * It also tells EXEC whether a key that was missing at WATCH has existed in the meantime. Unlike a
 * fill, a watch ignores fences and the invalidation of missing keys.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { Level } from '../../../levels.js';
import type { Budget } from '../../bytes/budget.js';
import type { ByteRange } from '../../bytes/byte-ranges.js';
import { startsWith } from '../../bytes/prefixes.js';
import { IntRing } from '../memory/int-ring.js';
import { anyHash, type HistoryMark, noVersion, Removals } from './removals.js';

/** The entry `index` has invalidated all keys with this prefix, in all databases. */
export interface Fence {
  readonly index: number;
  readonly prefix: Uint8Array;
}

/** A key that was missing when a client watched it. */
export interface WatchedHash {
  readonly hash: number;
  readonly database: number;
  readonly mark: HistoryMark;
}

/** How many recent log entries, removed keys and fences the history remembers. */
type HistoryLimits = Readonly<
  Record<'historyEntriesMax' | 'historyRemovalsMax' | 'historyFencesMax', number>
>;

const allKeys = new Uint8Array(0);
/** Stands for all keys of a database. A key that happens to have this hash only causes aborts. */
const hashOfDatabase = (database: number) => anyHash + 1 + database;
/** Where `real` starts counting, relative to `all`, so that it rejects marks taken from `all`. */
const realCountOffset = 2 ** 31;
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
  /** All removals, including those of keys that didn't exist. */
  readonly all: Removals;
  /** Only the removals that matter to watches, so that the others can't push them out. */
  readonly real: Removals;
  /** True from `Level.exactMissingWatches` on. Below it, `real` is empty, and watches use `all`. */
  hasRealRemovals = false;
  readonly fences: Fence[] = [];
  private readonly savepoints: (readonly [all: number, real: number, fences: number])[] = [];

  constructor(private readonly limits: HistoryLimits = agreedLimits) {
    this.versions = new IntRing(limits.historyEntriesMax);
    this.removalCounts = new IntRing(limits.historyEntriesMax);
    this.all = new Removals(limits.historyRemovalsMax);
    this.real = new Removals(limits.historyRemovalsMax);
  }

  /** False until an entry has been applied at a cluster level that supports guarded fills. */
  get hasBegun(): boolean {
    return this.versions.length > 0;
  }

  private get watched(): Removals {
    return this.hasRealRemovals ? this.real : this.all;
  }

  /** Records a removal. It only breaks the watches whose mark is older than `version`. */
  removed(hash: number, version = noVersion): void {
    if (!this.hasBegun) return;
    this.all.add(hash, version);
    if (this.hasRealRemovals && version !== noVersion) this.real.add(hash, version);
  }

  /**
   * Records that any key up to this version may have disappeared from these databases, or from all
   * of them if that is null, without a removal of its own.
   */
  removedAny(version: number, databases: readonly number[] | null): void {
    if (databases === null || !this.hasRealRemovals) return this.removed(anyHash, version);
    for (const database of databases) this.removed(hashOfDatabase(database), version);
  }

  /** Returns the current point. `version` is the newest version that any key has received. */
  mark(version: number): HistoryMark {
    return this.watched.mark(version);
  }

  /** Returns true if any of these keys may have existed and been removed since its mark. */
  mayHaveRemoved(keys: readonly WatchedHash[], newestVersion: number): boolean {
    const marks = new Map<number, HistoryMark>();
    // Keys are in the order in which they were watched, so this keeps a shared hash's older mark.
    const add = (hash: number, mark: HistoryMark) => marks.set(hash, marks.get(hash) ?? mark);
    for (const { hash, database, mark } of keys) {
      add(hash, mark);
      if (this.hasRealRemovals) add(hashOfDatabase(database), mark);
    }
    return this.watched.mayInclude(marks, newestVersion);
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
  endEntry(index: number, version: number, level: number): void {
    const { all, real, fences, versions, removalCounts } = this;
    const before = all.count;
    all.endEntry(level >= Level.missingKeyWatches && !this.hasRealRemovals);
    real.endEntry(true);
    if (level >= Level.exactMissingWatches && !this.hasRealRemovals) {
      this.hasRealRemovals = true;
      real.count = (all.count + realCountOffset) | 0;
      all.versions.clear();
    }
    const { count } = all;
    // Versions and removal counts wrap at 32 bits, so values that are very far apart can't be
    // compared. To rule that out, invalidate all keys whenever either passes a multiple of 2^30.
    if (this.hasBegun && ((version ^ versions.at(0)) | (count ^ before)) >>> 30 !== 0) this.fence();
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
    for (const each of [this.versions, this.removalCounts, this.all, this.real]) each.clear();
    this.hasRealRemovals = false;
    this.fences.length = 0;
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
    const { fences, removalCounts } = this;
    const { pending, hashes, hasOverflowed } = this.all;
    const age = this.index - index;
    if (age < 0 || age >= this.versions.length) return null;
    const count = (removalCounts.at(0) - removalCounts.at(age)) >>> 0;
    if (count > hashes.length || hasOverflowed) return null;
    budget.visited((count + pending.length) / hashesPerStep);
    if (pending.includes(hash) || hashes.includes(hash, count)) return null;
    for (let at = fences.length - 1; at >= 0 && fences[at]!.index > index; at--) {
      budget.visited(1);
      if (startsWith(key.bytes, key.start, key.end, fences[at]!.prefix)) return null;
    }
    return this.versions.at(age);
  }

  beginUndoable(): void {
    this.savepoints.push([this.all.pending.length, this.real.pending.length, this.fences.length]);
  }

  keepChanges(): void {
    this.savepoints.pop();
  }

  undoChanges(): void {
    const [all, real, fences] = this.savepoints.pop()!;
    this.all.truncate(all);
    this.real.truncate(real);
    this.fences.length = fences;
  }
}
