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
  override get misses(): null {
    return null;
  }

  protected override admit(slot: number): void {
    const { state } = this;
    // Here ghosts only tell operators how many evicted keys are set again.
    state.ghosts.take(state.records.get(slot, Field.hash));
    state.pushProbation(slot, true);
    this.endProbation();
  }

  /** Moves the keys that are no longer new to the main queue. */
  private endProbation(): void {
    const { state } = this;
    for (let step = 0; step < agreedLimits.evictionStepsMax && this.hasOldOnProbation; step++) {
      const slot = state.probation.oldest(ABSENT);
      state.detach(slot);
      state.main.pushHead(slot);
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

  override touched(slot: number): void {
    // LRU ignores use counts, but OBJECT FREQ shows them, and a later policy may need them.
    super.touched(slot);
    const { records, main, probation } = this.state;
    const queue = records.queue(slot);
    if (queue === Queue.main) main.moveToHead(slot);
    // New keys stay in the order of their creation. But TLRU may have left old ones there.
    else if (queue === Queue.probation && this.hasOldOnProbation) probation.moveToHead(slot);
  }

  override leaving(): void {}

  override victim(protectedSlot: number): number {
    const { state } = this;
    for (let step = 0; step < agreedLimits.evictionStepsMax; step++) {
      const oldest = state.main.oldest(protectedSlot);
      const slot = oldest === ABSENT ? state.probation.oldest(protectedSlot) : oldest;
      if (slot === ABSENT || !this.isPersistent(slot)) return slot;
      // An earlier allkeys policy queued this key, and the sweep hasn't reached it yet.
      state.setAside(slot);
    }
    return ABSENT;
  }

  override *preview(): Generator<Previewed> {
    const { main, probation, records, header } = this.state;
    let skipped = 0;
    for (const queue of [main, probation]) {
      for (const slot of queue.oldestFirst()) {
        const hasExpired = records.hasDue(slot) && records.dueMs(slot) <= header.nums[Num.nowMs]!;
        if (!hasExpired && !this.isPersistent(slot)) {
          yield { slot, uses: null, usesForSize: 0, leaves: true, why: 'least-recent' };
        } else if (++skipped > agreedLimits.evictionStepsMax) return;
      }
    }
  }

  override evicting(slot: number): void {
    const { records, ghosts } = this.state;
    ghosts.countEviction();
    ghosts.add(records.get(slot, Field.hash), false);
  }

  override wantsTouch(slot: number): boolean {
    return !this.isPersistent(slot);
  }
}
