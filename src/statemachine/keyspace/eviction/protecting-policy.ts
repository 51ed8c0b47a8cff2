/**
 * Wraps an eviction policy to keep protected keys out of its queues: job queues, keys written with
 * SET ... NOEVICT, and keys under `keep-prefixes`. Eviction never visits them, however many there
 * are. Each key's record says why it is protected (`Protection`).
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { Int, Num } from '../memory/header.js';
import { hashOfName } from '../records/key-hash.js';
import { ABSENT, Field, Protection } from '../records/record-table.js';
import type { KeyspaceState } from '../state/keyspace-state.js';
import { isProtectedIn, isTree } from '../trees/collection.js';
import type { EvictionPolicy, MissObserver, Previewed, Shortage } from './eviction.js';
import type { ProtectedNames } from './protected-names.js';

export class ProtectingPolicy implements EvictionPolicy {
  constructor(
    private readonly policy: EvictionPolicy,
    private readonly state: KeyspaceState,
    private readonly names: ProtectedNames,
  ) {}

  get misses(): MissObserver | null {
    return this.policy.misses;
  }

  inserted(slot: number): void {
    const reason = this.reasonFor(slot);
    if (reason === Protection.none) this.policy.inserted(slot);
    else this.state.protect(slot, reason);
  }

  touched(slot: number): void {
    this.policy.touched(slot);
  }

  dueChanged(slot: number, had: boolean): void {
    const protection = this.state.records.protection(slot);
    if (protection === Protection.none) this.policy.dueChanged(slot, had);
    else if (protection === Protection.untilDue) this.adopt(slot);
  }

  leaving(slot: number): void {
    if (!this.isProtected(slot)) this.policy.leaving(slot);
  }

  /** Also called when the key's reason for protection may have changed. */
  adopt(slot: number): void {
    const { state } = this;
    let before = state.records.protection(slot);
    if (before === Protection.waitedFor) {
      // A key that clients have blocked on stays protected, unless `evictable-queues` releases it.
      if (!this.isEvictableQueue(slot)) return;
      // The record only holds one reason, so a string may also have been written with NOEVICT.
      if (!isTree(state.records.typeOf(slot))) {
        before = Protection.untilDue;
        state.protect(slot, before);
      }
    }
    const reason = this.reasonFor(slot);
    if (reason === Protection.none) {
      const { records } = state;
      if (before === Protection.untilDue && records.hasDue(slot) && !records.isDueImposed(slot))
        return;
      if (before !== Protection.none) state.detach(slot);
      this.policy.adopt(slot);
    } else if (reason !== before) state.protect(slot, reason);
  }

  victim(protectedSlot: number, shortage: Shortage): number {
    for (let step = 0; step < agreedLimits.evictionStepsMax; step++) {
      const slot = this.policy.victim(protectedSlot, shortage);
      if (slot === ABSENT || !this.isSweeping || this.state.flushed.has(slot)) return slot;
      const reason = this.reasonFor(slot);
      if (reason === Protection.none) return slot;
      this.state.protect(slot, reason);
    }
    return ABSENT;
  }

  postpone(slot: number, inRow: number): void {
    this.policy.postpone(slot, inRow);
  }

  *preview(): Generator<Previewed> {
    for (const key of this.policy.preview()) {
      if (!this.isSweeping || this.reasonFor(key.slot) === Protection.none) yield key;
    }
  }

  evicting(slot: number): void {
    this.policy.evicting(slot);
  }

  canEvict(): boolean {
    const { header, probation, main, heap } = this.state;
    if (!this.policy.canEvict()) return false;
    if (header.nums[Num.protectedKeys] === 0 || this.isSweeping) return true;
    return probation.count + main.count + heap.count > 0;
  }

  wantsTouch(slot: number): boolean {
    return !this.isProtected(slot) && this.policy.wantsTouch(slot);
  }

  /** True during the sweep after a setting has changed, when keys may be in the wrong queue. */
  private get isSweeping(): boolean {
    return this.state.header.ints[Int.sweepAt]! >= 0;
  }

  private isProtected(slot: number): boolean {
    return this.state.records.protection(slot) !== Protection.none;
  }

  private isEvictableQueue(slot: number): boolean {
    if (!this.names.hasPatterns) return false;
    const { bytes, start } = this.state.valueAt(slot);
    return this.names.isEvictableQueue(bytes, start - this.state.records.keyLength(slot), start);
  }

  private reasonFor(slot: number): number {
    const { names, state } = this;
    const { records } = state;
    if (names.size > 0) {
      const { bytes, start } = state.valueAt(slot);
      const from = start - records.keyLength(slot);
      const seed = state.databases.seed(records.database(slot));
      const hash = hashOfName(records.get(slot, Field.hash), seed);
      if (names.isWaitedFor(bytes, from, start, hash)) return Protection.waitedFor;
      if (names.hasPrefix(bytes, from, start)) return Protection.byPrefix;
    }
    if (!isTree(records.typeOf(slot))) return Protection.none;
    const { bytes, start } = state.valueAt(slot);
    return isProtectedIn(bytes, start) ? Protection.byValue : Protection.none;
  }
}
