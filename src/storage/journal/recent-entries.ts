/**
 * The newest durable entries that are not in LevelDB yet, so that they need not be read back from
 * the journal. The Raft core holds the same entries, so they take no additional memory.
 */

import { assertFollows } from '../../errors.js';
import type { Entry, LogIndex } from '../../raft/types.js';
import { storageLimits } from '../limits.js';

export class RecentEntries {
  private entries: Entry[] = [];
  private bytes = 0;

  /** The index of the oldest entry, or infinity if there is none. */
  get first(): LogIndex {
    return this.entries[0]?.index ?? Number.POSITIVE_INFINITY;
  }

  /** The entries must follow those that were added before. */
  add(entries: readonly Entry[]): void {
    for (const entry of entries) {
      assertFollows(entry.index, this.entries.at(-1)?.index ?? entry.index - 1);
      this.entries.push(entry);
      this.bytes += entry.data.length;
    }
    if (this.bytes > storageLimits.journalBytes) this.clear();
  }

  /**
   * Removes and returns the entries from `from` on, at least one and about `maxBytes`. Returns null
   * if that entry is not here.
   */
  take(from: LogIndex, maxBytes: number): Entry[] | null {
    const { entries } = this;
    const first = from - this.first;
    if (first < 0) return null;
    let end = first;
    for (let bytes = 0; end < entries.length; end++) {
      bytes += entries[end]!.data.length;
      if (bytes > maxBytes && end > first) break;
    }
    const removed = entries.splice(0, end);
    for (const { data } of removed) this.bytes -= data.length;
    return end > first ? removed.slice(first) : null;
  }

  clear(): void {
    this.entries = [];
    this.bytes = 0;
  }
}
