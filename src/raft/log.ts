/**
 * The newest part of the log, in memory. These relations always hold:
 *
 * - applied <= handedOut <= committed, and beforeIndex <= committed
 * - handedOut <= stable <= lastIndex
 *
 * Entries are evicted oldest first, once they are committed and durable. Entries at or below
 * `committed` are never truncated. Both ends take O(1) amortised time: evicted positions are
 * cleared at once and removed in bulk.
 */
import { invariant } from './invariant.js';
import type { Entry, LogIndex, RestoredLog, SnapshotMeta, Term } from './types.js';

/** Approximate memory of an entry in addition to its data, so that empty entries count too. */
const entryOverheadBytes = 64;
const bytesPerMember = 128;
/** Cleared positions are removed once there are this many, and they make up half the array. */
const cutOffEntries = 512;

export function entryBytes(entry: Entry): number {
  const members = entry.configuration === null ? 0 : entry.configuration.members.length;
  return entryOverheadBytes + entry.data.length + members * bytesPerMember;
}

export class RaftLog {
  /** The entries in memory start at `cached[head]`. Earlier ones have been evicted. */
  private cached: (Entry | undefined)[] = [];
  private head = 0;
  private windowBytes = 0;
  /**
   * The entry just before the oldest one in memory. An append that starts at the oldest entry needs
   * this term for its consistency check.
   */
  beforeIndex: LogIndex;
  beforeTerm: Term;
  snapshotIndex: LogIndex;
  snapshotTerm: Term;
  /** The oldest entry that is still on disk. A follower that needs older ones gets a snapshot. */
  firstOnDisk: LogIndex;
  /**
   * The log is durable on this node up to this index. A leader counts this rather than `lastIndex`
   * toward a commit, or a crash could lose an entry that only a minority had stored.
   */
  stable: LogIndex;
  /** This can exceed `stable`, because the other nodes may form a majority without this disk. */
  committed: LogIndex;
  /**
   * The driver has been given the entries up to this index. It applies them later, so this keeps
   * them from being handed out twice before `applied` catches up.
   */
  handedOut: LogIndex;
  applied: LogIndex;

  constructor(restored: RestoredLog) {
    this.beforeIndex = restored.beforeIndex;
    this.beforeTerm = restored.beforeTerm;
    this.snapshotIndex = restored.snapshot?.lastIncludedIndex ?? 0;
    this.snapshotTerm = restored.snapshot?.lastIncludedTerm ?? 0;
    this.firstOnDisk = restored.firstIndex;
    for (const entry of restored.entries) this.append(entry);
    this.stable = this.lastIndex;
    invariant(this.stable >= this.snapshotIndex, 'the restored log ends below its snapshot');
    this.committed = Math.max(
      this.snapshotIndex,
      Math.min(restored.hardState.commit, this.lastIndex),
    );
    // The terms of all uncommitted entries must be in memory, because a conflict there must be
    // detected.
    invariant(this.beforeIndex <= this.committed, 'the window must hold all uncommitted entries');
    this.applied = this.snapshotIndex;
    this.handedOut = this.snapshotIndex;
  }

  /** Index of the oldest entry in memory, if there is any. */
  get firstIndex(): LogIndex {
    return this.beforeIndex + 1;
  }

  get lastIndex(): LogIndex {
    return this.beforeIndex + this.cached.length - this.head;
  }

  get lastTerm(): Term {
    const last = this.cached.length - 1;
    return last >= this.head ? this.cached[last]!.term : this.beforeTerm;
  }

  get bytes(): number {
    return this.windowBytes;
  }

  termAt(index: LogIndex): Term | null {
    const at = index - this.beforeIndex - 1 + this.head;
    if (at >= this.head && at < this.cached.length) return this.cached[at]!.term;
    if (index === this.beforeIndex) return this.beforeTerm;
    if (index === this.snapshotIndex) return this.snapshotTerm;
    return index === 0 ? 0 : null;
  }

  entryAt(index: LogIndex): Entry | null {
    if (index <= this.beforeIndex || index > this.lastIndex) return null;
    return this.cached[index - this.beforeIndex - 1 + this.head]!;
  }

  /** Returns entries from `from` through `last`, up to `bytesMax` in total but at least one. */
  slice(from: LogIndex, last: LogIndex, bytesMax: number): Entry[] {
    invariant(from > this.beforeIndex && last <= this.lastIndex, 'slice outside the window');
    const shift = this.head - this.beforeIndex - 1;
    if (from === last) return [this.cached[from + shift]!];
    const entries: Entry[] = [];
    let bytes = 0;
    for (let index = from; index <= last; index++) {
      const entry = this.cached[index + shift]!;
      bytes += entryBytes(entry);
      if (bytes > bytesMax && entries.length > 0) break;
      entries.push(entry);
    }
    return entries;
  }

  append(entry: Entry): void {
    invariant(entry.index === this.lastIndex + 1, 'an appended entry leaves a gap');
    invariant(entry.term >= this.lastTerm, 'terms in the log go back');
    this.cached.push(entry);
    this.windowBytes += entryBytes(entry);
  }

  /** Removes all entries from `index` on. */
  truncateFrom(index: LogIndex): void {
    invariant(index > this.committed, 'truncation at or below the commit index');
    while (this.lastIndex >= index) {
      this.windowBytes -= entryBytes(this.cached.pop()!);
    }
    this.stable = Math.min(this.stable, index - 1);
  }

  commitTo(index: LogIndex): boolean {
    if (index <= this.committed) return false;
    invariant(index <= this.lastIndex, 'commit beyond the end of the log');
    this.committed = index;
    return true;
  }

  /**
   * Records that a write up to this entry is durable. The term matters because a new leader may
   * have replaced the entry while the write was in flight, and the replacement isn't on disk yet.
   */
  stableTo(index: LogIndex, term: Term): void {
    if (index > this.stable && this.termAt(index) === term) this.stable = index;
  }

  appliedTo(index: LogIndex): void {
    invariant(index >= this.applied && index <= this.handedOut, 'applied out of order');
    this.applied = index;
  }

  /** Evicts the oldest applied and durable entries until at most `bytesMax` is in memory. */
  evict(bytesMax: number): void {
    const through = Math.min(this.applied, this.stable);
    while (this.windowBytes > bytesMax && this.beforeIndex < through) this.evictOldest();
  }

  /**
   * Limits the memory of a follower that applies entries more slowly than it receives them. This
   * keeps about the newest `bytesMax`, and evicts older entries once they are committed and
   * durable, even if they aren't applied. They are read back from disk when their turn comes.
   */
  evictBacklog(bytesMax: number): void {
    const through = Math.min(this.committed, this.stable);
    while (this.beforeIndex < through) {
      if (this.windowBytes - entryBytes(this.cached[this.head]!) <= bytesMax) return;
      this.evictOldest();
    }
  }

  private evictOldest(): void {
    const entry = this.cached[this.head]!;
    this.cached[this.head++] = undefined;
    this.windowBytes -= entryBytes(entry);
    this.beforeIndex = entry.index;
    this.beforeTerm = entry.term;
    if (this.head >= cutOffEntries && this.head * 2 >= this.cached.length) {
      this.cached.splice(0, this.head);
      this.head = 0;
    }
  }

  /**
   * Returns the largest index up to `index` whose term is at most `term`, which is the newest
   * position at which two logs may match. Stops at the oldest entry in memory, below which
   * everything is committed.
   */
  lastIndexWithTermAtMost(index: LogIndex, term: Term): LogIndex {
    let at = Math.min(index, this.lastIndex);
    while (at > this.beforeIndex && this.termAt(at)! > term) at--;
    return at;
  }

  snapshotSaved(meta: SnapshotMeta, firstOnDisk: LogIndex): void {
    if (meta.lastIncludedIndex > this.snapshotIndex) {
      this.snapshotIndex = meta.lastIncludedIndex;
      this.snapshotTerm = meta.lastIncludedTerm;
    }
    this.firstOnDisk = Math.max(this.firstOnDisk, firstOnDisk);
  }

  /**
   * Call when a received snapshot is durable. `applied` only advances in restored(), once the
   * snapshot is loaded.
   */
  restore(meta: SnapshotMeta, keepsLog: boolean): void {
    this.snapshotIndex = meta.lastIncludedIndex;
    this.snapshotTerm = meta.lastIncludedTerm;
    this.committed = meta.lastIncludedIndex;
    if (keepsLog) return;
    this.cached = [];
    this.head = 0;
    this.windowBytes = 0;
    this.beforeIndex = meta.lastIncludedIndex;
    this.beforeTerm = meta.lastIncludedTerm;
    this.stable = meta.lastIncludedIndex;
    this.firstOnDisk = meta.lastIncludedIndex + 1;
  }

  restored(index: LogIndex): void {
    this.applied = index;
    this.handedOut = index;
  }
}
