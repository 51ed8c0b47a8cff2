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
import type { EvictionPolicy, EvictionScope, Previewed } from './eviction.js';

export class DuePolicy implements EvictionPolicy {
  readonly scope: EvictionScope = 'all';
  readonly misses = null;
  readonly countsUses = false;
  readonly ranksByUses = false;

  constructor(protected readonly state: KeyspaceState) {}

  inserted(record: number): void {
    const { state } = this;
    if (state.records.hasDue(record)) state.heap.add(record);
    else state.main.pushHead(record);
  }

  touched(record: number): void {
    const { state } = this;
    const queue = state.records.queue(record);
    if (queue === Queue.heap) state.heap.touch(record);
    else if (queue === Queue.main) state.main.moveToHead(record);
    else if (queue === Queue.probation && this.hasPostponed) this.requeue(record);
  }

  dueChanged(record: number): void {
    this.requeue(record);
  }

  markChanged(_record: number): void {}

  private requeue(record: number): void {
    this.state.detach(record);
    this.inserted(record);
  }

  leaving(_record: number): void {}

  adopt(record: number): void {
    const { state } = this;
    const queue = state.records.queue(record);
    const wanted = state.records.hasDue(record) ? Queue.heap : Queue.main;
    if (queue === wanted) return;
    state.detach(record);
    if (wanted === Queue.heap) state.heap.add(record);
    else state.main.pushTail(record);
  }

  victim(protectedRecord: number): number {
    const { state } = this;
    if (this.hasPostponed) this.requeuePostponed();
    const first = state.heap.first(protectedRecord);
    if (first !== ABSENT) return first;
    const oldest = state.main.oldest(protectedRecord);
    return oldest !== ABSENT ? oldest : state.probation.oldest(protectedRecord);
  }

  postpone(record: number): void {
    this.state.detach(record);
    this.state.pushProbation(record, true);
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
      const record = probation.oldest(ABSENT);
      if (record === ABSENT || ownKeys.has(record)) return;
      this.requeue(record);
    }
  }

  *preview(): Generator<Previewed> {
    const { heap, main, probation, records } = this.state;
    const evicted = { uses: null, usesForSize: 0, leaves: true } as const;
    const others = probation.oldestFirst();
    let other = others.next().value;
    // Postponed keys that have a due time came from the top of the heap, so they are evicted first.
    while (this.hasPostponed && other !== undefined && records.hasDue(other)) {
      yield { record: other, ...evicted, why: 'ends-first' };
      other = others.next().value;
    }
    for (const record of heap.inOrder()) yield { record, ...evicted, why: 'ends-first' };
    for (const record of main.oldestFirst()) yield { record, ...evicted, why: 'idle-longest' };
    for (; other !== undefined; other = others.next().value) {
      yield { record: other, ...evicted, why: 'idle-longest' };
    }
  }

  evicting(_record: number): void {}

  canEvict(): boolean {
    return this.state.header.ints[Int.size]! > 0;
  }

  mayEvict(_record: number): boolean {
    return true;
  }

  admitsWrites(): boolean {
    return true;
  }

  /** For a key with a due time, a use only breaks ties, which isn't worth logging. */
  wantsTouch(record: number): boolean {
    return !this.state.records.hasDue(record);
  }
}
