/**
 * The `allkeys-lru` and `volatile-lru` policies, built on TLRU's queues. The main queue is ordered
 * by last use. Probation only holds the newest 1% of the capacity, so that uses of other keys can't
 * push a new key to the tail.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { Int, Num } from '../memory/header.js';
import { ABSENT, Field, Queue } from '../records/record-table.js';
import { nearerLimit, type Previewed } from './eviction.js';
import { TlruPolicy } from './tlru.js';
import { evictableCapacity, isNew } from './tlru-rules.js';

export class LruPolicy extends TlruPolicy {
  override readonly ranksByUses = false;

  override get misses(): null {
    return null;
  }

  protected override admit(record: number): void {
    const { state } = this;
    // Here ghosts only tell operators how many evicted keys are set again.
    state.ghosts.take(state.records.get(record, Field.hash));
    state.pushProbation(record, true);
    this.endProbation();
  }

  /** Moves the keys that are no longer new to the main queue. */
  private endProbation(): void {
    const { state } = this;
    for (let step = 0; step < agreedLimits.evictionStepsMax && this.hasOldOnProbation; step++) {
      const record = state.probation.oldest(ABSENT);
      state.detach(record);
      state.main.pushHead(record);
    }
  }

  private get hasOldOnProbation(): boolean {
    const { state } = this;
    const { header, probation } = state;
    if (probation.count === 0) return false;
    const limit = nearerLimit(header, header.nums[Num.usedBytes]!, header.ints[Int.size]!);
    const writtenAfter =
      limit === 'bytes'
        ? header.nums[Num.probationBytes]! - state.chargeOf(probation.oldest(ABSENT))
        : probation.count - 1;
    return !isNew(writtenAfter, evictableCapacity(state, limit));
  }

  override touched(record: number): void {
    // LRU ignores use counts, but OBJECT FREQ shows them, and a later policy may need them.
    super.touched(record);
    const { records, main, probation } = this.state;
    const queue = records.queue(record);
    if (queue === Queue.main) main.moveToHead(record);
    // New keys stay in the order of their creation. But after a switch from TLRU, probation may
    // still hold old keys, and until those have left it, a use moves a key to its head too.
    else if (queue === Queue.probation && this.hasOldOnProbation) probation.moveToHead(record);
  }

  /** Does nothing, because unlike TLRU, LRU doesn't remember keys that expire or are deleted. */
  override leaving(): void {}

  override victim(protectedRecord: number): number {
    const { state } = this;
    for (let step = 0; step < agreedLimits.evictionStepsMax; step++) {
      const oldest = state.main.oldest(protectedRecord);
      const record = oldest === ABSENT ? state.probation.oldest(protectedRecord) : oldest;
      if (record === ABSENT || !this.isPersistent(record)) return record;
      // An earlier allkeys policy queued this key, and the sweep hasn't reached it yet.
      state.setAside(record);
    }
    return ABSENT;
  }

  override *preview(): Generator<Previewed> {
    const { main, probation, records, header } = this.state;
    let skipped = 0;
    for (const queue of [main, probation]) {
      for (const record of queue.oldestFirst()) {
        const hasExpired =
          records.hasDue(record) && records.dueMs(record) <= header.nums[Num.nowMs]!;
        if (!hasExpired && !this.isPersistent(record)) {
          yield { record, uses: null, usesForSize: 0, leaves: true, why: 'least-recent' };
        } else if (++skipped > agreedLimits.evictionStepsMax) return;
      }
    }
  }

  override evicting(record: number): void {
    const { records, ghosts } = this.state;
    ghosts.countEviction();
    ghosts.add(records.get(record, Field.hash), false);
  }

  override wantsTouch(record: number): boolean {
    return !this.isPersistent(record);
  }
}
