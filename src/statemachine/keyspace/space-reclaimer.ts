/**
 * Keeps the keyspace within its limits. It removes expired keys, evicts keys when a write needs
 * space, frees flushed keys and deleted values, and requeues keys after a policy change. Each call
 * does a bounded amount of work, which is the same on every replica, and leaves the rest to later
 * calls.
 */
import { agreedLimits } from '../../agreed-limits.js';
import { Level } from '../../levels.js';
import type { Budget } from '../bytes/budget.js';
import {
  type EvictionPolicy,
  postponementsMax,
  type Shortage,
  shortageOf,
} from './eviction/eviction.js';
import type { ProtectedNames } from './eviction/protected-names.js';
import { countedBytes, countedKeys, Int, Num, WALL_SHIFT_AT } from './memory/header.js';
import type { NamedRecords } from './orders/own-keys.js';
import { byWall, imposed } from './records/deadline.js';
import { ABSENT } from './records/record-table.js';
import { isLimited } from './state/capacity.js';
import type { Entries } from './state/entries.js';
import { CHARGE_OVERHEAD_BYTES, type KeyspaceState } from './state/keyspace-state.js';
import { SET_CODE } from './trees/set-items.js';

/** Before each eviction, move at most this many keys in the wheel to look for an expired one. */
const CASCADE_PER_VICTIM = 64;
/** Maximum number of expired members that are removed instead of a victim. */
const EXPIRED_PER_VICTIM = 16;
/**
 * A write must not evict the keys that it is writing, so eviction *spares* them, and postpones them
 * by moving them back in their queue. One call of makeSpace() may skip this many such keys, or as
 * many as it may evict if that is more.
 */
const POSTPONED_PER_CALL = 1024;

/** The result of one step of eviction. */
const Step = { stuck: 0, removed: 1, postponed: 2 } as const;

export class SpaceReclaimer {
  private readonly nums: Float64Array;
  private readonly ints: Int32Array;
  /** True once the running script or transaction has found nothing but spared keys to evict. */
  private hasOnlySparedKeys = false;

  constructor(
    private readonly state: KeyspaceState,
    private readonly entries: Entries,
    private readonly policy: EvictionPolicy,
    private readonly names: ProtectedNames,
    private readonly budget: Pick<Budget, 'isCommandAlone'>,
  ) {
    this.nums = state.header.nums;
    this.ints = state.header.ints;
  }

  /** Does the background work for a log entry of this size. Call it after setting the time. */
  advance(entryBytes: number): void {
    this.forgetNew();
    if (this.ints[WALL_SHIFT_AT] !== 0) this.shiftDeadlines();
    this.expire();
    this.freeFlushed(agreedLimits.flushedBytesPerEntry);
    if (this.state.level >= Level.pacedReclaiming) this.free(agreedLimits.bytesFreedPerEntry);
    else {
      const more = entryBytes / agreedLimits.entryBytesPerFreedBlock;
      this.state.lazyFree.freeBlocks(agreedLimits.blocksFreedPerEntry + more);
    }
    this.sweep();
    if (this.shortage(0, 0) !== null) this.makeSpace(0, 0, ABSENT);
    if (!this.areEvictionsOwed) this.state.ownKeys.releaseAll();
  }

  /** Spares the starting write's keys from eviction, until the cache is within its limits again. */
  beginWrite(named: NamedRecords): void {
    const { header, level, ownKeys } = this.state;
    this.hasOnlySparedKeys = false;
    if (level < Level.evictionSparesOwnKeys || !isLimited(header)) return;
    if (this.isFallingBehind) ownKeys.releaseAll();
    ownKeys.beginWrite(named, this.areEvictionsOwed);
  }

  /**
   * True if eviction keeps finding only spared keys, while a limit is exceeded by more than a
   * seventh. Proving that there is no other key takes many calls, and meanwhile each write adds
   * memory.
   */
  private get isFallingBehind(): boolean {
    const { header } = this.state;
    if (this.nums[Num.postponedInRow]! < POSTPONED_PER_CALL) return false;
    const part = 7 / 8;
    return shortageOf(header, part * countedBytes(header), part * countedKeys(header)) !== null;
  }

  /**
   * Call after each write. A client can replace large values faster than advance() frees them. So a
   * write that allocated a lot also expires and evicts keys in proportion, and frees twice as many
   * bytes of deleted values as it allocated. That way, memory doesn't grow while anything is
   * waiting to be freed, and no live key is evicted instead.
   */
  reclaimAfterWrite(): void {
    const { blocks, level } = this.state;
    const allocated = blocks.newBytes + blocks.newLongBytes;
    if (allocated < agreedLimits.pacedBytesMin || level < Level.pacedReclaiming) return;
    this.expire(Math.ceil(blocks.newBytes / CHARGE_OVERHEAD_BYTES));
    // A small block also needs a record, which may be several times as large.
    this.freeFlushed(4 * blocks.newBytes + 2 * blocks.newLongBytes);
    // Every key is charged at least the overhead, so this many evictions cover the allocation.
    if (this.shortage(0, 0) !== null) {
      this.makeSpace(0, 0, ABSENT, Math.ceil(allocated / CHARGE_OVERHEAD_BYTES));
    }
    this.free(0);
  }

  /** Frees `least` bytes of deleted values, plus twice as many as were recently allocated. */
  private free(least: number): void {
    const { blocks, lazyFree } = this.state;
    lazyFree.freeBytes(least + 2 * (blocks.newBytes + blocks.newLongBytes));
    this.forgetNew();
  }

  /** Finds and frees flushed keys, within a budget that measures the work in bytes. */
  private freeFlushed(bytes: number): void {
    const { flushed, records } = this.state;
    if (flushed.isEmpty) return;
    const { flushedBytesPerRecord, flushedBytesPerKeyMax } = agreedLimits;
    let record = this.nums[Num.flushedAt]!;
    for (let left = bytes; left > 0 && !flushed.isEmpty; record++) {
      if (record >= this.ints[Int.recordLimit]!) record = 0;
      left -= flushedBytesPerRecord;
      if (!flushed.hasAnyIn(records.database(record))) continue;
      // Telling whether a key is flushed takes a pass over its name.
      const hashed = records.keyLength(record);
      const freed = flushed.has(record) ? this.entries.dropFlushed(record) : 0;
      left -= Math.max(hashed, Math.min(freed, flushedBytesPerKeyMax));
    }
    this.nums[Num.flushedAt] = record;
  }

  /** Frees the key of this record or timer if it is flushed, and returns whether it was. */
  private freeIfFlushed(record: number): boolean {
    const { flushed, records, timers } = this.state;
    if (flushed.isEmpty) return false;
    const key = records.isTimer(record) ? timers.ownerOf(record) : record;
    if (!flushed.has(key)) return false;
    this.entries.dropFlushed(key);
    return true;
  }

  /** Resets the counters of recently allocated bytes. */
  private forgetNew(): void {
    this.state.blocks.newBytes = 0;
    this.state.blocks.newLongBytes = 0;
  }

  get workOwed(): boolean {
    if (this.state.wheel.owed(this.nums[Num.nowMs]!) || this.ints[Int.sweepAt]! >= 0) return true;
    if (this.ints[WALL_SHIFT_AT] !== 0 || !this.state.lazyFree.isEmpty) return true;
    return !this.state.flushed.isEmpty || this.areEvictionsOwed;
  }

  private get areEvictionsOwed(): boolean {
    return this.shortage(0, 0) !== null && this.policy.canEvict();
  }

  /**
   * Makes space for `bytes` more bytes and `keys` more keys, by removing at most `removalsMax`
   * keys. It never evicts `protectedRecord`, the key that needs the space, and stops early if
   * nothing else may be evicted.
   */
  makeSpace(
    bytes: number,
    keys: number,
    protectedRecord: number,
    removalsMax: number = agreedLimits.evictPerWriteMax,
  ): void {
    for (let evicted = 0, postponed = 0; evicted < removalsMax; ) {
      const shortage = this.shortage(bytes, keys);
      if (shortage === null) return;
      const step = this.evictOne(protectedRecord, shortage);
      if (step === Step.removed) evicted++;
      else if (step === Step.stuck || ++postponed >= Math.max(removalsMax, POSTPONED_PER_CALL))
        return;
    }
  }

  /** Removes an expired key. */
  expireRecord(record: number): void {
    this.policy.leaving(record);
    this.entries.drop(record, 'expired');
    this.nums[Num.expired] = this.nums[Num.expired]! + 1;
  }

  /**
   * Removes the key with this record, or at most `membersMax` expired members if it is a timer.
   * Returns how many were removed, or 1 if the timer was only moved.
   */
  private expireDue(record: number, membersMax: number): number {
    const { records, timers } = this.state;
    if (this.freeIfFlushed(record)) return 1;
    if (records.isTimer(record)) return this.expireMembers(timers.ownerOf(record), membersMax) || 1;
    this.expireRecord(record);
    return 1;
  }

  private isTimerOf(timer: number, owner: number): boolean {
    const { records, timers } = this.state;
    return records.isTimer(timer) && timers.ownerOf(timer) === owner;
  }

  private expireMembers(record: number, membersMax: number): number {
    const { expiring, capacity, level } = this.state;
    const allowed =
      level < Level.nodeCapacities ? membersMax : Math.min(membersMax, capacity.removableMembers);
    if (allowed === 0) {
      // No page is free for copying the nodes that are shared with a COPY, so try again later.
      // Until then, reads hide the expired members.
      this.entries.setMemberDue(record, this.state.postponeTimers());
      return 0;
    }
    this.openMembers(record);
    const fields: Uint8Array[] | null = this.entries.reportsFields ? [] : null;
    const removed = expiring.removeExpired(allowed, fields);
    if (removed === 0) {
      this.entries.setMemberDue(record, expiring.nextDueMs);
      return 0;
    }
    this.nums[Num.expiredMembers] = this.nums[Num.expiredMembers]! + removed;
    // Reads are logged as touches after a delay, and a touch is ignored if its key has changed in
    // the meantime. So count this change as a use, or a popular key could look unused to eviction.
    if (this.state.level >= Level.usesOfAllWrites) this.policy.touched(record);
    this.entries.saveTree(record, expiring);
    const isSet = this.state.records.typeOf(record) === SET_CODE;
    const [kind, event] = isSet ? (['s', 'sexpired'] as const) : (['h', 'hexpired'] as const);
    this.entries.reportEvent(record, kind, event);
    if (fields !== null) this.entries.reportFields(record, kind, event, fields);
    if (expiring.count > 0) return removed;
    this.policy.leaving(record);
    this.entries.dropEmpty(record);
    return removed;
  }

  private openMembers(record: number): void {
    const { bytes, start } = this.state.valueAt(record);
    this.state.expiring.open(bytes, start);
  }

  private shortage(bytes: number, keys: number): Shortage | null {
    const { header, capacity, level } = this.state;
    const set = shortageOf(header, countedBytes(header) + bytes, countedKeys(header) + keys);
    if (set !== null || !isLimited(header) || level < Level.nodeCapacities) return set;
    return capacity.isExceeded(keys) ? 'capacity' : null;
  }

  private evictOne(protectedRecord: number, shortage: Shortage): number {
    if (this.hasOnlySparedKeys && !this.budget.isCommandAlone) return Step.stuck;
    const due = this.state.wheel.nextDue(this.nums[Num.nowMs]!, CASCADE_PER_VICTIM);
    if (due !== ABSENT && !this.isTimerOf(due, protectedRecord)) {
      this.expireDue(due, EXPIRED_PER_VICTIM);
      return Step.removed;
    }
    let record = this.policy.victim(protectedRecord, shortage);
    if (record === ABSENT && this.ints[Int.sweepAt]! >= 0) {
      this.sweep();
      record = this.policy.victim(protectedRecord, shortage);
    }
    if (record === ABSENT) return Step.stuck;
    if (this.freeIfFlushed(record)) return Step.removed;
    if (this.state.ownKeys.has(record)) return this.postpone(record);
    this.nums[Num.postponedInRow] = 0;
    if (this.state.level >= Level.evictionCountsByKind) this.countKindOf(record);
    this.policy.evicting(record);
    this.entries.drop(record, 'evicted');
    this.nums[Num.evicted] = this.nums[Num.evicted]! + 1;
    return Step.removed;
  }

  /**
   * Skips a spared key. If only spared keys are left, the oldest ones become evictable again, but
   * not in the middle of a script or transaction, which may still need what it has written.
   */
  private postpone(record: number): number {
    const { probation, main, heap, ownKeys } = this.state;
    const inRow = ++this.nums[Num.postponedInRow]!;
    this.policy.postpone(record, inRow);
    if (inRow <= postponementsMax(probation.count + main.count + heap.count)) return Step.postponed;
    this.nums[Num.postponedInRow] = 0;
    // After a change of policy, other keys may not be in a queue yet.
    if (this.ints[Int.sweepAt]! >= 0) this.sweep();
    else if (this.budget.isCommandAlone || this.state.level < Level.wholeScripts)
      ownKeys.releaseOldest();
    else this.hasOnlySparedKeys = true;
    return Step.postponed;
  }

  /** Updates the statistics for a key that is about to be evicted. */
  private countKindOf(record: number): void {
    const { nums } = this;
    const { records } = this.state;
    const mayBeJob =
      this.names.hasWaitedFor &&
      (!records.hasDue(record) || records.isDueImposed(record)) &&
      this.policy.scope !== 'reloadable';
    if (mayBeJob) nums[Num.evictedWithoutTtl] = nums[Num.evictedWithoutTtl]! + 1;
    if (!this.entries.isShared(record)) nums[Num.evictedUnlinked] = nums[Num.evictedUnlinked]! + 1;
  }

  private expire(removalsMax: number = agreedLimits.expirePerEntryMax): void {
    const { wheel } = this.state;
    const nowMs = this.nums[Num.nowMs]!;
    let moves = Math.max(removalsMax, agreedLimits.cascadePerEntryMax);
    for (let left = removalsMax; left > 0; ) {
      const record = wheel.nextDue(nowMs, moves);
      moves -= wheel.stepsTaken;
      if (record === ABSENT) break;
      left -= this.expireDue(record, left);
    }
    if (!wheel.owed(nowMs)) wheel.catchUp(nowMs);
  }

  /** Shifts the next batch of wall-clock deadlines after a correction of the wall clock. */
  private shiftDeadlines(): void {
    const { ints } = this;
    const { records } = this.state;
    const from = ints[WALL_SHIFT_AT]! - 1;
    const end = Math.min(ints[Int.recordLimit]!, from + agreedLimits.deadlinesSeenPerEntryMax);
    let record = from;
    for (let moves = 0; record < end && moves < agreedLimits.deadlinesMovedPerEntryMax; record++) {
      if (this.freeIfFlushed(record)) moves++;
      else if (records.isTimer(record)) {
        const owner = this.state.timers.ownerOf(record);
        this.openMembers(owner);
        this.entries.setMemberDue(owner, this.state.expiring.nextDueMs);
        moves++;
      }
      if (!records.isDueByWall(record)) continue;
      const due = byWall(records.dueMs(record) - this.nums[Num.wallShift]!);
      // Mark this record as done first, because setDue() would otherwise add the shift back,
      // expecting this loop to subtract it later.
      ints[WALL_SHIFT_AT] = record + 2;
      this.entries.setDue(record, records.isDueImposed(record) ? imposed(due) : due);
      this.policy.dueChanged(record);
      moves++;
    }
    ints[WALL_SHIFT_AT] = record >= ints[Int.recordLimit]! ? 0 : record + 1;
  }

  private sweep(): void {
    const from = this.ints[Int.sweepAt]!;
    if (from < 0) return;
    const end = this.ints[Int.recordLimit]!;
    const to = Math.min(end, from + agreedLimits.sweepPerEntryMax);
    for (let record = from; record < to; record++) {
      if (!this.state.records.isHeld(record) || this.freeIfFlushed(record)) continue;
      this.policy.adopt(record);
      this.entries.exempt(record);
    }
    this.ints[Int.sweepAt] = to === end ? -1 : to;
  }
}
