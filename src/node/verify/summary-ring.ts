/**
 * Keeps the summaries of the entries that this node applied most recently, so that it can give one
 * number for any range of them. It stores running sums in a ring buffer, and a range's summary is
 * the difference between two of them. Two nodes can therefore compare a range even if they started
 * from different snapshots.
 */
import type { LogIndex } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';

/** The entries that follow the index `after`, up to and including `through`. */
export interface EntryRange {
  readonly after: LogIndex;
  readonly through: LogIndex;
}

export interface RangeSummary extends EntryRange {
  /** Null if the range is empty. */
  readonly sum: number | null;
}

export class SummaryRing {
  /** The sums are modulo 2^32. */
  private readonly sums = new Int32Array(nodeLimits.entrySummariesMax);
  private after: LogIndex = 0;
  through: LogIndex = 0;

  /** Forgets all summaries. The next one belongs to the entry after this index. */
  restart(index: LogIndex): void {
    this.after = index;
    this.through = index;
  }

  /** Adds the summary of the entry that follows `through`. */
  add(summary: number): void {
    const before = this.sumAt(this.through++);
    this.sums[this.through % this.sums.length] = before + summary;
  }

  /** Summarizes as much of the range as this node still has, or has applied so far. */
  summarize(range: EntryRange): RangeSummary {
    const after = Math.max(range.after, this.after, this.through - this.sums.length + 1);
    const through = Math.min(range.through, this.through);
    const sum = after < through ? (this.sumAt(through) - this.sumAt(after)) | 0 : null;
    return { after, through, sum };
  }

  private sumAt(index: LogIndex): number {
    return this.sums[index % this.sums.length]!;
  }
}
