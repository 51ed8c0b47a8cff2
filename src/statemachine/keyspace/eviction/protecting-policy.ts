/**
 * Wraps an eviction policy to keep protected keys out of its queues: job queues, keys written with
 * SET ... NOEVICT, blessed keys, and keys under `keep-prefixes`. Each key's record says why it is
 * protected (`Protection`).
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { Int, Num } from '../memory/header.js';
import { hashOfName } from '../records/key-hash.js';
import { ABSENT, Field, Protection } from '../records/record-table.js';
import type { KeyspaceState } from '../state/keyspace-state.js';
import { isProtectedIn, isTree } from '../trees/collection.js';
import type {
  EvictionPolicy,
  EvictionScope,
  MissObserver,
  Previewed,
  Shortage,
} from './eviction.js';
import type { ProtectedNames } from './protected-names.js';

export class ProtectingPolicy implements EvictionPolicy {
  readonly scope: EvictionScope;
  readonly countsUses: boolean;
  readonly ranksByUses: boolean;

  constructor(
    private readonly policy: EvictionPolicy,
    private readonly state: KeyspaceState,
    private readonly names: ProtectedNames,
  ) {
    this.scope = policy.scope;
    this.countsUses = policy.countsUses;
    this.ranksByUses = policy.ranksByUses;
  }

  get misses(): MissObserver | null {
    return this.policy.misses;
  }

  inserted(record: number): void {
    const reason = this.reasonFor(record);
    if (reason === Protection.none) this.policy.inserted(record);
    else this.state.protect(record, reason);
  }

  touched(record: number): void {
    this.policy.touched(record);
  }

  dueChanged(record: number): void {
    const protection = this.state.records.protection(record);
    if (protection === Protection.none) this.policy.dueChanged(record);
    else if (protection === Protection.untilDue) this.adopt(record);
  }

  markChanged(record: number): void {
    if (!this.isProtected(record)) this.policy.markChanged(record);
  }

  leaving(record: number): void {
    if (!this.isProtected(record)) this.policy.leaving(record);
  }

  /** Also called when the key's reason for protection may have changed. */
  adopt(record: number): void {
    const { state } = this;
    let before = state.records.protection(record);
    if (before === Protection.waitedFor) {
      // A key that clients have blocked on stays protected, unless `evictable-queues` releases it.
      if (!this.isEvictableQueue(record)) return;
      // The record only holds one reason, so `waitedFor` may have hidden that a string was written
      // with NOEVICT. Assume that it was. The code below removes that protection again unless the
      // key has a TTL from a client.
      if (!isTree(state.records.typeOf(record))) {
        before = Protection.untilDue;
        state.protect(record, before);
      }
    }
    const reason = this.reasonFor(record);
    if (reason === Protection.none) {
      const { records } = state;
      if (before === Protection.untilDue && records.hasDue(record) && !records.isDueImposed(record))
        return;
      if (records.isBlessed(record)) return state.protect(record, Protection.blessed);
      if (before !== Protection.none) state.detach(record);
      this.policy.adopt(record);
    } else if (reason !== before) state.protect(record, reason);
  }

  victim(protectedRecord: number, shortage: Shortage): number {
    for (let step = 0; step < agreedLimits.evictionStepsMax; step++) {
      const record = this.policy.victim(protectedRecord, shortage);
      if (record === ABSENT || !this.isSweeping || this.state.flushed.has(record)) return record;
      const reason = this.reasonFor(record);
      if (reason === Protection.none) return record;
      this.state.protect(record, reason);
    }
    return ABSENT;
  }

  postpone(record: number, inRow: number): void {
    this.policy.postpone(record, inRow);
  }

  *preview(): Generator<Previewed> {
    for (const key of this.policy.preview()) {
      if (!this.isSweeping || this.reasonFor(key.record) === Protection.none) yield key;
    }
  }

  evicting(record: number): void {
    this.policy.evicting(record);
  }

  canEvict(): boolean {
    const { header, probation, main, heap } = this.state;
    if (!this.policy.canEvict()) return false;
    if (header.nums[Num.protectedKeys] === 0 || this.isSweeping) return true;
    return probation.count + main.count + heap.count > 0;
  }

  mayEvict(record: number): boolean {
    return !this.isProtected(record) && this.policy.mayEvict(record);
  }

  admitsWrites(): boolean {
    return this.policy.admitsWrites();
  }

  wantsTouch(record: number): boolean {
    return !this.isProtected(record) && this.policy.wantsTouch(record);
  }

  /** True during the sweep after a setting has changed, when keys may be in the wrong queue. */
  private get isSweeping(): boolean {
    return this.state.header.ints[Int.sweepAt]! >= 0;
  }

  private isProtected(record: number): boolean {
    return this.state.records.protection(record) !== Protection.none;
  }

  /** A key's name is stored just before its value. */
  private isEvictableQueue(record: number): boolean {
    if (!this.names.hasPatterns) return false;
    const { bytes, start } = this.state.valueAt(record);
    return this.names.isEvictableQueue(bytes, start - this.state.records.keyLength(record), start);
  }

  private reasonFor(record: number): number {
    const { names, state } = this;
    const { records } = state;
    if (names.size > 0) {
      const { bytes, start } = state.valueAt(record);
      const from = start - records.keyLength(record);
      const seed = state.databases.seed(records.database(record));
      const hash = hashOfName(records.get(record, Field.hash), seed);
      if (names.isWaitedFor(bytes, from, start, hash)) return Protection.waitedFor;
      if (names.hasPrefix(bytes, from, start)) return Protection.byPrefix;
    }
    if (!isTree(records.typeOf(record))) return Protection.none;
    const { bytes, start } = state.valueAt(record);
    return isProtectedIn(bytes, start) ? Protection.byValue : Protection.none;
  }
}
