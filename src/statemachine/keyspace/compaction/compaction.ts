/**
 * Lets the memory of the keyspace follow its contents (README.md). Each entry does a bounded part
 * of the work, which depends only on the state and the entry, so all replicas do the same.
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
   * Does the work of one entry, and returns its steps. The work follows the time since the entry
   * before, so that it takes a fixed share of it, and the length of the entry, so that it keeps up
   * with writes.
   */
  advance(passedMs: number, entryBytes: number): number {
    if (this.state.level < Level.compaction) return 0;
    this.blocks.followShrinking();
    this.records.followShrinking();
    if (!this.isOwed) return 0;
    const { nums } = this.state.header;
    // Freeing flushed keys takes that share for now, and moving them would be wasted work.
    const ownMs = this.state.flushed.isEmpty ? passedMs : 0;
    const earned =
      agreedLimits.compactionStepsPerEntry +
      ownMs * agreedLimits.compactionStepsPerMs +
      (entryBytes / 1024) * agreedLimits.compactionStepsPerKiB;
    const steps = Math.min(nums[Num.compactionSteps]! + earned, agreedLimits.compactionStepsMax);
    this.budget.left = steps;
    this.work();
    // Debts are kept, but no savings: the next entry is not to take longer for them.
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
