/**
 * The `tlru-due` policy evicts the key that expires first, and breaks ties by least recent use.
 * Keys without a due time come last, in LRU order. It has no probation, and uses that queue to park
 * postponed keys, which a write isn't allowed to evict yet (rule 7 in README.md).
 */

import { agreedLimits } from '../../../agreed-limits.js';
import { Level } from '../../../levels.js';
import { Int } from '../memory/header.js';
import { ABSENT, Queue } from '../records/record-table.js';
import type { KeyspaceState } from '../state/keyspace-state.js';
import type { EvictionPolicy, Previewed } from './eviction.js';

export class DuePolicy implements EvictionPolicy {
  readonly misses = null;

  constructor(protected readonly state: KeyspaceState) {}

  inserted(slot: number): void {
    const { state } = this;
    if (state.records.hasDue(slot)) state.heap.add(slot);
    else state.main.pushHead(slot);
  }

  touched(slot: number): void {
    const { state } = this;
    const queue = state.records.queue(slot);
    if (queue === Queue.heap) state.heap.touch(slot);
    else if (queue === Queue.main) state.main.moveToHead(slot);
    else if (queue === Queue.probation && this.hasPostponed) this.requeue(slot);
  }

  dueChanged(slot: number, _had: boolean): void {
    this.requeue(slot);
  }

  private requeue(slot: number): void {
    this.state.detach(slot);
    this.inserted(slot);
  }

  leaving(_slot: number): void {}

  adopt(slot: number): void {
    const { state } = this;
    const queue = state.records.queue(slot);
    const wanted = state.records.hasDue(slot) ? Queue.heap : Queue.main;
    if (queue === wanted) return;
    state.detach(slot);
    if (wanted === Queue.heap) state.heap.add(slot);
    else state.main.pushTail(slot);
  }

  victim(protectedSlot: number): number {
    const { state } = this;
    if (this.hasPostponed) this.requeuePostponed();
    const first = state.heap.first(protectedSlot);
    if (first !== ABSENT) return first;
    const oldest = state.main.oldest(protectedSlot);
    return oldest !== ABSENT ? oldest : state.probation.oldest(protectedSlot);
  }

  postpone(slot: number): void {
    this.state.detach(slot);
    this.state.pushProbation(slot, true);
  }

  /** During a sweep, the keys on probation may be those of another policy. */
  private get hasPostponed(): boolean {
    const { probation, header, level } = this.state;
    return (
      probation.count > 0 && header.ints[Int.sweepAt]! < 0 && level >= Level.evictionSparesOwnKeys
    );
  }

  /** Requeues the postponed keys that may be evicted again, in the order they were postponed. */
  private requeuePostponed(): void {
    const { probation, ownKeys } = this.state;
    for (let step = 0; step < agreedLimits.evictionStepsMax; step++) {
      const slot = probation.oldest(ABSENT);
      if (slot === ABSENT || ownKeys.has(slot)) return;
      this.requeue(slot);
    }
  }

  *preview(): Generator<Previewed> {
    const { heap, main, probation, records } = this.state;
    const evicted = { uses: null, usesForSize: 0, leaves: true } as const;
    const others = probation.oldestFirst();
    let other = others.next().value;
    // Postponed keys with a due time were the first ones of the heap.
    while (this.hasPostponed && other !== undefined && records.hasDue(other)) {
      yield { slot: other, ...evicted, why: 'ends-first' };
      other = others.next().value;
    }
    for (const slot of heap.inOrder()) yield { slot, ...evicted, why: 'ends-first' };
    for (const slot of main.oldestFirst()) yield { slot, ...evicted, why: 'idle-longest' };
    for (; other !== undefined; other = others.next().value) {
      yield { slot: other, ...evicted, why: 'idle-longest' };
    }
  }

  evicting(_slot: number): void {}

  canEvict(): boolean {
    return this.state.header.ints[Int.size]! > 0;
  }

  /** For a key with a due time, a use only breaks ties, which isn't worth logging. */
  wantsTouch(slot: number): boolean {
    return !this.state.records.hasDue(slot);
  }
}
