/** Checks the entries that are read from disk, and keeps the newest ones that fit into memory. */
import { TgError } from '../errors.js';
import type { Entry, HardState, LogIndex, RestoredLog, SnapshotMeta, Term } from '../raft/types.js';
import type { TermStart } from './log-outline.js';

/**
 * Summarizes consecutive entries of one term, without their data. That is all that a starting node
 * needs to know about entries that it doesn't keep in memory.
 */
export interface EntrySpan {
  readonly first: LogIndex;
  readonly last: LogIndex;
  readonly term: Term;
  /** A lower bound on the total size of their data. */
  readonly bytes: number;
  /** A configuration change gets a span to itself, and this is its entry. Otherwise null. */
  readonly configuration: Entry | null;
}

export class LogScan {
  private entries: Entry[] = [];
  /** The position in `entries` of the oldest entry that is still kept. */
  private head = 0;
  private bytes = 0;
  private readonly configurations: Entry[] = [];
  /** The data of the entries up to this one is not kept. */
  beforeIndex: LogIndex;
  private beforeTerm: Term;
  private lastTerm: Term;
  lastIndex: LogIndex;
  /** The start of each term. The first element describes the entry before the log. */
  readonly terms: TermStart[];

  constructor(
    private readonly snapshot: SnapshotMeta | null,
    private readonly firstIndex: LogIndex,
    beforeTerm: Term,
    private readonly windowBytesMax: number,
    /** Entries after this index may still be replaced, so the Raft core needs all of them. */
    private readonly commit: LogIndex,
  ) {
    const base = snapshot?.lastIncludedIndex ?? 0;
    if (firstIndex > base + 1) {
      throw new TgError('CORRUPT', `the log begins at ${firstIndex}, its snapshot ends at ${base}`);
    }
    this.beforeIndex = firstIndex - 1;
    this.beforeTerm = beforeTerm;
    this.lastTerm = beforeTerm;
    this.lastIndex = this.beforeIndex;
    this.terms = [{ index: this.beforeIndex, term: beforeTerm }];
  }

  /** Adds the next entry. `keyIndex` is the index under which it was stored, and must match. */
  take(keyIndex: LogIndex, entry: Entry): void {
    this.follow(keyIndex, entry);
    if (entry.configuration !== null) this.configurations.push(entry);
    this.entries.push(entry);
    this.bytes += entry.data.length;
    while (this.bytes > this.windowBytesMax && this.mayDrop) this.drop();
  }

  /**
   * Given the spans of the rest of the log, checks and skips those that are too old to be kept in
   * memory, so that their data needn't be read. Then call take() for each entry after `lastIndex`.
   */
  skipOld(spans: readonly EntrySpan[]): void {
    const { windowBytesMax, keepAfter } = this;
    let old = spans.length;
    for (let bytesAfter = 0; old > 0; old--) {
      const { last, bytes } = spans[old - 1]!;
      if (last <= keepAfter && bytesAfter > windowBytesMax) break;
      bytesAfter += bytes;
    }
    for (let at = 0; at < old; at++) this.pass(spans[at]!);
  }

  /** Checks a span and moves past it, without keeping its entries. */
  private pass({ first, last, term, configuration }: EntrySpan): void {
    this.follow(first, { index: first, term });
    if (configuration !== null) this.configurations.push(configuration);
    this.entries = [];
    this.head = 0;
    this.bytes = 0;
    this.lastIndex = last;
    this.beforeIndex = last;
    this.beforeTerm = term;
  }

  /** Checks that this entry can follow the previous one. */
  private follow(keyIndex: LogIndex, { index, term }: Pick<Entry, 'index' | 'term'>): void {
    const expected = this.lastIndex + 1;
    if (keyIndex !== expected || index !== expected) {
      throw new TgError('CORRUPT', `the log jumps from entry ${expected - 1} to ${index}`);
    }
    if (term < this.lastTerm) throw new TgError('CORRUPT', `the term goes back at entry ${index}`);
    if (term > this.lastTerm) this.terms.push({ index, term });
    this.lastIndex = index;
    this.lastTerm = term;
  }

  private get mayDrop(): boolean {
    return this.entries.length - this.head > 1 && this.entries[this.head]!.index <= this.keepAfter;
  }

  /** All entries after this one must be in memory. */
  private get keepAfter(): LogIndex {
    return Math.max(this.commit, this.snapshot?.lastIncludedIndex ?? 0);
  }

  result(hardState: HardState): RestoredLog {
    const { snapshot } = this;
    const base = snapshot?.lastIncludedIndex ?? 0;
    if (this.lastIndex < base) this.startAtSnapshot(base);
    return {
      hardState,
      snapshot,
      entries: this.entries.slice(this.head),
      beforeIndex: this.beforeIndex,
      beforeTerm: this.beforeTerm,
      firstIndex: this.firstIndex,
      configurations: this.configurations.filter((entry) => entry.index > base),
    };
  }

  /** Starts the log directly after the snapshot, because it contains no later entries. */
  private startAtSnapshot(base: LogIndex): void {
    if (this.lastIndex !== this.firstIndex - 1) {
      throw new TgError('CORRUPT', `the log ends at ${this.lastIndex}, its snapshot at ${base}`);
    }
    this.entries = [];
    this.head = 0;
    this.beforeIndex = base;
    this.beforeTerm = this.snapshot!.lastIncludedTerm;
    this.lastIndex = base;
  }

  private drop(): void {
    const entry = this.entries[this.head]!;
    this.entries[this.head] = null as unknown as Entry;
    this.head++;
    this.bytes -= entry.data.length;
    this.beforeIndex = entry.index;
    this.beforeTerm = entry.term;
    if (this.head > 4096) {
      this.entries = this.entries.slice(this.head);
      this.head = 0;
    }
  }
}
