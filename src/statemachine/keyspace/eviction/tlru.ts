/**
 * TLRU, which is rules 2 to 6 of README.md. New keys begin in a queue on probation, and
 * those that prove useful move to the main queue. Ghosts remember removed keys, and a duel detects
 * loops. Under `allkeys-tlru` all keys are in the queues, under `volatile-tlru` only those with a
 * due time. It uses integers only.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { Int, Num } from '../memory/header.js';
import { Ghost } from '../orders/ghosts.js';
import { ABSENT, Field, Queue } from '../records/record-table.js';
import { isLimited } from '../state/capacity.js';
import type { KeyspaceState } from '../state/keyspace-state.js';
import {
  type EvictionPolicy,
  POSTPONED_IN_PLACE,
  type Previewed,
  type Shortage,
} from './eviction.js';
import { TlruPreview } from './tlru-preview.js';
import { firstUses, isOverShare, isProven, roundCost } from './tlru-rules.js';

const USE_MAX = 3;

export class TlruPolicy implements EvictionPolicy {
  constructor(
    private readonly state: KeyspaceState,
    private readonly volatileOnly: boolean,
  ) {}

  inserted(slot: number): void {
    const { state } = this;
    if (this.volatileOnly && !state.records.hasDue(slot)) return;
    const hash = state.records.get(slot, Field.hash);
    const thrash = state.duel.countInsert(hash);
    const ghost = state.ghosts.take(hash);
    const use = this.initialUse(slot);
    state.records.setUse(slot, ghost === Ghost.hot ? Math.max(1, use) : use);
    if (ghost !== Ghost.none) state.main.pushHead(slot);
    else if (!thrash) state.pushProbation(slot, true);
    else if (state.duel.isLucky()) state.main.pushHead(slot);
    else state.pushProbation(slot, false);
  }

  touched(slot: number): void {
    const { records } = this.state;
    const use = records.use(slot);
    if (use < USE_MAX) records.setUse(slot, use + 1);
  }

  dueChanged(slot: number, _had: boolean): void {
    if (!this.volatileOnly) return;
    const { state } = this;
    const has = state.records.hasDue(slot);
    const queue = state.records.queue(slot);
    if (!has) state.detach(slot);
    else if (queue === Queue.none) state.pushProbation(slot, true);
  }

  leaving(slot: number): void {
    const { records, ghosts, header } = this.state;
    // Without a limit nothing is evicted, so ghosts would be a waste of memory.
    if (!isLimited(header)) return;
    if (records.queue(slot) !== Queue.main && records.use(slot) === 0) return;
    ghosts.add(records.get(slot, Field.hash), true);
  }

  adopt(slot: number): void {
    const { state } = this;
    const queue = state.records.queue(slot);
    if (this.volatileOnly && !state.records.hasDue(slot)) {
      state.detach(slot);
    } else if (queue === Queue.none || queue === Queue.heap) {
      state.detach(slot);
      state.main.pushTail(slot);
    }
  }

  victim(protectedSlot: number, shortage: Shortage): number {
    const { state } = this;
    // The limit prevents one write from going through a whole queue of hot keys.
    for (let step = 0; ; step++) {
      const probation = state.probation.oldest(protectedSlot);
      const main = state.main.oldest(protectedSlot);
      const fromProbation =
        probation !== ABSENT && (main === ABSENT || this.probationIsFull(shortage));
      const slot = fromProbation ? probation : main;
      if (slot === ABSENT) return slot;
      if (this.volatileOnly && !state.records.hasDue(slot)) {
        // A policy for all keys queued this one, and the sweep has not reached it yet.
        if (step >= agreedLimits.evictionStepsMax) return ABSENT;
        state.detach(slot);
        continue;
      }
      if (step >= agreedLimits.evictionStepsMax) return slot;
      if (!(fromProbation ? this.promote(slot) : this.spare(slot))) return slot;
    }
  }

  postpone(slot: number, inRow: number): void {
    const { state } = this;
    const queue = state.records.queue(slot) === Queue.main ? state.main : state.probation;
    if (inRow <= POSTPONED_IN_PLACE) return queue.moveToHead(slot);
    // This queue may have no other keys, so those of the other queue must be considered too.
    state.detach(slot);
    state.main.pushHead(slot);
    const other = queue === state.main ? state.probation.oldest(ABSENT) : ABSENT;
    if (other === ABSENT) return;
    state.detach(other);
    state.main.pushTail(other);
  }

  preview(): Iterable<Previewed> {
    return new TlruPreview(this.state, this.volatileOnly).keys();
  }

  evicting(slot: number): void {
    const { records, ghosts } = this.state;
    ghosts.countEviction();
    if (records.queue(slot) === Queue.probation) ghosts.add(records.get(slot, Field.hash), false);
  }

  canEvict(): boolean {
    const { ints } = this.state.header;
    return ints[this.volatileOnly ? Int.keysWithTtl : Int.size]! > 0;
  }

  wantsTouch(slot: number): boolean {
    const { records } = this.state;
    if (records.use(slot) >= USE_MAX) return false;
    return !this.volatileOnly || records.hasDue(slot);
  }

  private initialUse(slot: number): number {
    return firstUses(this.state.chargeOf(slot), this.state.meanCharge());
  }

  private probationIsFull(shortage: Shortage): boolean {
    const { header } = this.state;
    const { nums, ints } = header;
    return isOverShare(header, shortage, nums[Num.probationBytes]!, ints[Int.probationCount]!);
  }

  /** Moves the key to the main queue and returns true, or returns false if it must be evicted. */
  private promote(slot: number): boolean {
    const { state } = this;
    if (!isProven(state.records.use(slot))) return false;
    state.detach(slot);
    state.records.setUse(slot, this.initialUse(slot));
    state.main.pushHead(slot);
    return true;
  }

  /**
   * Gives the key another round for some of its uses and returns true, or returns false if it must
   * be evicted.
   */
  private spare(slot: number): boolean {
    const { state } = this;
    const use = state.records.use(slot);
    const cost = roundCost(state.chargeOf(slot), state.meanCharge());
    if (use < cost) return false;
    state.records.setUse(slot, use - cost);
    state.main.moveToHead(slot);
    return true;
  }
}
