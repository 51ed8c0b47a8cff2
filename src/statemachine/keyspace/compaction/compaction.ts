/**
 * Shrinks the keyspace's memory after its contents have shrunk (README.md). Each entry does a
 * bounded part of the work. That part only depends on the state and the entry, so all replicas do
 * the same.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { Level } from '../../../levels.js';
import { Num } from '../memory/header.js';
import type { KeyspaceState } from '../state/keyspace-state.js';
import { BlockCompaction } from './block-compaction.js';
import { RecordCompaction } from './record-compaction.js';
import { type Budget, Steps } from './steps.js';

export class Compaction {
  private readonly blocks: BlockCompaction;
  private readonly records: RecordCompaction;
  private readonly budget: Budget = { left: 0 };

  constructor(private readonly state: KeyspaceState) {
    this.blocks = new BlockCompaction(state, this.budget);
    this.records = new RecordCompaction(state, this.budget);
  }

  /** True if further entries, even empty ones, would have work to do. */
  get isOwed(): boolean {
    const { level, index, ghosts } = this.state;
    if (level < Level.compaction) return false;
    return this.blocks.isOwed || this.records.isOwed || index.isOversized || ghosts.isOversized;
  }

  /**
   * Does one entry's share of the work, and returns the number of steps taken. The share grows with
   * the time since the previous entry, so that compaction gets a fixed fraction of the time, and
   * with the entry's size, so that it keeps up with writes.
   */
  advance(passedMs: number, entryBytes: number): number {
    if (this.state.level < Level.compaction) return 0;
    this.blocks.followShrinking();
    this.records.followShrinking();
    if (!this.isOwed) return 0;
    const { nums } = this.state.header;
    // Freeing flushed keys gets that time instead, since moving them would be wasted work.
    const ownMs = this.state.flushed.isEmpty ? passedMs : 0;
    const earned =
      agreedLimits.compactionStepsPerEntry +
      ownMs * agreedLimits.compactionStepsPerMs +
      (entryBytes / 1024) * agreedLimits.compactionStepsPerKiB;
    const steps = Math.min(nums[Num.compactionSteps]! + earned, agreedLimits.compactionStepsMax);
    this.budget.left = steps;
    this.work();
    // Overspent steps carry over, but unused ones don't, as they would slow down the next entry.
    nums[Num.compactionSteps] = Math.min(0, this.budget.left);
    return steps - this.budget.left;
  }

  private work(): void {
    const { budget, blocks, records } = this;
    const { index, ghosts } = this.state;
    while (budget.left > 0 && blocks.isOwed) blocks.step();
    while (budget.left > 0 && records.isOwed) records.step();
    for (; budget.left > 0 && index.isOversized; budget.left -= Steps.move) index.merge();
    for (; budget.left > 0 && ghosts.isOversized; budget.left -= Steps.inspect) ghosts.removeSet();
  }
}
