/**
 * Keeps some keys out of the queues of any other policy, so that they are never evicted: queues of
 * jobs, keys of SET ... NOEVICT, and what the setting `keep-prefixes` names. Eviction never visits
 * them, however many there are. The record of a key says why it is kept (Kept).
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { Int, Num } from '../memory/header.js';
import { hashOfName } from '../records/key-hash.js';
import { ABSENT, Field, Kept } from '../records/record-table.js';
import type { KeyspaceState } from '../state/keyspace-state.js';
import { isKeptIn, isTree } from '../trees/collection.js';
import type { EvictionPolicy, MissObserver, Previewed, Shortage } from './eviction.js';
import type { KeptNames } from './kept-names.js';

export class KeepingPolicy implements EvictionPolicy {
  constructor(
    private readonly policy: EvictionPolicy,
    private readonly state: KeyspaceState,
    private readonly names: KeptNames,
  ) {}

  get misses(): MissObserver | null {
    return this.policy.misses;
  }

  inserted(slot: number): void {
    const reason = this.reasonFor(slot);
    if (reason === Kept.no) this.policy.inserted(slot);
    else this.state.keep(slot, reason);
  }

  touched(slot: number): void {
    this.policy.touched(slot);
  }

  dueChanged(slot: number, had: boolean): void {
    const kept = this.state.records.kept(slot);
    if (kept === Kept.no) this.policy.dueChanged(slot, had);
    else if (kept === Kept.untilDue) this.adopt(slot);
  }

  leaving(slot: number): void {
    if (!this.isKept(slot)) this.policy.leaving(slot);
  }

  /** Also called when the reason to keep the key may have changed. */
  adopt(slot: number): void {
    const { state } = this;
    const before = state.records.kept(slot);
    // What clients have waited for is kept as long as it exists.
    if (before === Kept.waitedFor) return;
    const reason = this.reasonFor(slot);
    if (reason === Kept.no) {
      const { records } = state;
      if (before === Kept.untilDue && records.hasDue(slot) && !records.isDueImposed(slot)) return;
      if (before !== Kept.no) state.detach(slot);
      this.policy.adopt(slot);
    } else if (reason !== before) state.keep(slot, reason);
  }

  victim(protectedSlot: number, shortage: Shortage): number {
    for (let step = 0; step < agreedLimits.evictionStepsMax; step++) {
      const slot = this.policy.victim(protectedSlot, shortage);
      if (slot === ABSENT || !this.isSweeping || this.state.flushed.has(slot)) return slot;
      const reason = this.reasonFor(slot);
      if (reason === Kept.no) return slot;
      this.state.keep(slot, reason);
    }
    return ABSENT;
  }

  postpone(slot: number, inRow: number): void {
    this.policy.postpone(slot, inRow);
  }

  *preview(): Generator<Previewed> {
    for (const key of this.policy.preview()) {
      if (!this.isSweeping || this.reasonFor(key.slot) === Kept.no) yield key;
    }
  }

  evicting(slot: number): void {
    this.policy.evicting(slot);
  }

  canEvict(): boolean {
    const { header, probation, main, heap } = this.state;
    if (!this.policy.canEvict()) return false;
    if (header.nums[Num.keptKeys] === 0 || this.isSweeping) return true;
    return probation.count + main.count + heap.count > 0;
  }

  wantsTouch(slot: number): boolean {
    return !this.isKept(slot) && this.policy.wantsTouch(slot);
  }

  /** True while keys may be in other queues than they should, after a setting has changed. */
  private get isSweeping(): boolean {
    return this.state.header.ints[Int.sweepAt]! >= 0;
  }

  private isKept(slot: number): boolean {
    return this.state.records.kept(slot) !== Kept.no;
  }

  private reasonFor(slot: number): number {
    const { names, state } = this;
    const { records } = state;
    if (names.size > 0) {
      const { bytes, start } = state.valueAt(slot);
      const from = start - records.keyLength(slot);
      const seed = state.databases.seed(records.database(slot));
      const hash = hashOfName(records.get(slot, Field.hash), seed);
      if (names.isWaitedFor(bytes, from, start, hash)) return Kept.waitedFor;
      if (names.hasPrefix(bytes, from, start)) return Kept.byPrefix;
    }
    if (!isTree(records.typeOf(slot))) return Kept.no;
    const { bytes, start } = state.valueAt(slot);
    return isKeptIn(bytes, start) ? Kept.byValue : Kept.no;
  }
}
