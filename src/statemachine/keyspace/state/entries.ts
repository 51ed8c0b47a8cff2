/**
 * Creates, changes and removes entries, which here means keys with their values. It updates the
 * record, the block, the index, the timing wheel and the charge together, so that they always
 * agree. It knows nothing about limits or eviction order, except that it takes a removed key out of
 * its queue.
 */

import { FAR_DUE_MAX_MS } from '../../../agreed-limits.js';
import { assert } from '../../../errors.js';
import { Level } from '../../../levels.js';
import { type ByteRange, copyBytes } from '../../bytes/byte-ranges.js';
import { Int, Num } from '../memory/header.js';
import { isByWall, isImposed } from '../records/deadline.js';
import type { EventClass, KeyListener, Removal } from '../records/key-listener.js';
import {
  ABSENT,
  DUE_MAX_MS,
  Field,
  isLargeIn,
  KEY_BYTES_MAX,
  keyLengthOf,
  keyWord,
  Protection,
} from '../records/record-table.js';
import { type Collection, chargeIn, HANDLE_BYTES } from '../trees/collection.js';
import { chargeFor, type KeyspaceState } from './keyspace-state.js';
import { TIMED_HANDLE_BYTES, TIMER_CHARGE } from './member-timers.js';
import type { RemovalHistory } from './removal-history.js';
import type { ServedSlots } from './served-slots.js';
import type { SharedPrefixes } from './shared-prefixes.js';

/** Blocks up to this size are kept even if the entry becomes much shorter. */
const KEPT_BLOCK_BYTES = 64;

/** Returns true if a block of this capacity is large enough, and not too wasteful to keep. */
function staysIn(capacity: number, needed: number): boolean {
  const wasteful = capacity > KEPT_BLOCK_BYTES && needed * 4 < capacity * 3;
  return needed <= capacity && !wasteful;
}

export class Entries {
  constructor(
    private readonly state: KeyspaceState,
    readonly listener: KeyListener | null,
    private readonly shared: SharedPrefixes,
    private readonly slots: ServedSlots,
    private readonly history: RemovalHistory,
  ) {}

  /** Returns true if the key belongs to another shard. */
  isHidden(record: number): boolean {
    if (!this.slots.mayHide) return false;
    const start = this.keyStart(record);
    return this.slots.isForeign(this.buffer(record), start, start + this.records.keyLength(record));
  }

  /** Returns the listener for changes of this key. Keys of other shards cause no events. */
  listenerOf(record: number): KeyListener | null {
    return this.listener === null || this.isHidden(record) ? null : this.listener;
  }

  /** Creates an entry without a due time and outside of all queues. The key must not exist yet. */
  create(key: ByteRange, hash: number, internal: number, valueLength: number): number {
    const { records, blocks, index, header, databases } = this.state;
    const keyLength = key.end - key.start;
    assert(keyLength <= KEY_BYTES_MAX, 'a key is longer than the server lets through');
    if (this.state.level >= Level.creationIsOneUse) this.state.creation.countKey();
    const record = records.allocate();
    if (this.state.streamedReads.active) this.state.streamedReads.keyAdded(record);
    const address = blocks.allocate(keyLength + valueLength);
    const large = blocks.isLarge(keyLength + valueLength);
    const words = records.forWrite(record);
    const at = records.at(record);
    words[at + Field.hash] = hash;
    words[at + Field.address] = address;
    words[at + Field.valueLength] = valueLength;
    words[at + Field.key] = keyWord(keyLength, internal);
    if (large) records.setLarge(record, true);
    blocks.guard(address, large, 0, keyLength + valueLength);
    const target = blocks.buffer(address, large);
    copyBytes(target, blocks.start(address, large), key.bytes, key.start, key.end);
    header.ints[Int.size] = header.ints[Int.size]! + 1;
    databases.countKey(internal, 1);
    const charge = chargeFor(keyLength, valueLength);
    header.nums[Num.usedBytes] = header.nums[Num.usedBytes]! + charge;
    databases.countBytes(internal, charge);
    index.add(record);
    this.changed(record);
    if (this.listener?.event !== undefined) this.reportEvent(record, 'n', 'new');
    return record;
  }

  /** Records a modification of the entry, which gives it a new version. */
  changed(record: number): void {
    const { records, header } = this.state;
    let changes = (header.ints[Int.changes]! + 1) | 0;
    if (changes === 0 && this.state.level >= Level.nonZeroVersions) changes = 1;
    header.ints[Int.changes] = changes;
    records.set(record, Field.version, changes);
    if (this.listener !== null) this.reportChange(record, this.listener);
  }

  private reportChange(record: number, listener: KeyListener): void {
    listener.recordChanged?.(record);
    if (listener.changed === undefined || this.isHidden(record)) return;
    const start = this.keyStart(record);
    listener.changed(this.buffer(record), start, start + this.records.keyLength(record));
  }

  /** Writes the whole value. The entry must already have the space for it. */
  writeValue(record: number, value: Uint8Array, start: number, end: number): void {
    const { records, blocks } = this.state;
    const words = records.page(record);
    const at = records.at(record);
    const address = words[at + Field.address]!;
    const large = isLargeIn(words[at + Field.flags]!);
    const keyLength = keyLengthOf(words[at + Field.key]!);
    const writesAll = true;
    blocks.guard(address, large, keyLength, keyLength + end - start, writesAll);
    const target = blocks.buffer(address, large);
    copyBytes(target, blocks.start(address, large) + keyLength, value, start, end);
  }

  /**
   * Call before any change of the value. Provides space for `length` bytes and keeps the first
   * `kept`. Returns true if the entry now has a new buffer of its own, whose other bytes are zero.
   */
  resize(record: number, length: number, kept: number): boolean {
    const { records, blocks, state } = this;
    const isLent = state.streamedReads.active && state.streamedReads.valueChanges(record);
    const words = records.page(record);
    const at = records.at(record);
    const keyLength = keyLengthOf(words[at + Field.key]!);
    const before = words[at + Field.valueLength]!;
    const address = words[at + Field.address]!;
    const large = isLargeIn(words[at + Field.flags]!);
    if (length !== before) {
      state.addCharge(record, chargeFor(keyLength, length) - chargeFor(keyLength, before));
      records.set(record, Field.valueLength, length);
    }
    const needed = keyLength + length;
    if (staysIn(blocks.capacity(address, large), needed)) {
      if (isLent) blocks.own.replace(address);
      return false;
    }
    this.move(record, needed, keyLength + kept, kept > 0 && length > before);
    return records.isLarge(record);
  }

  /** Returns how much new memory the entry needs for a value of `length` bytes. */
  freshBytes(record: number, length: number): number {
    const { records, blocks, state } = this;
    const address = records.get(record, Field.address);
    const capacity = blocks.capacity(address, records.isLarge(record));
    const needed = records.keyLength(record) + length;
    if (!staysIn(capacity, needed)) return blocks.withSpareCapacity(needed);
    // Replies and snapshots that still read the value keep its memory, unless it's in a pool.
    const isRead = state.views.active || state.streamedReads.holds(record);
    return isRead && records.isLarge(record) && blocks.own.mayLend(address) ? capacity : 0;
  }

  private move(record: number, length: number, kept: number, growing: boolean): void {
    const { records, blocks } = this;
    const from = records.get(record, Field.address);
    const fromLarge = records.isLarge(record);
    const to = blocks.allocate(length, growing);
    const toLarge = blocks.isLarge(length);
    const source = blocks.buffer(from, fromLarge);
    const start = blocks.start(from, fromLarge);
    blocks.guard(to, toLarge, 0, kept);
    copyBytes(blocks.buffer(to, toLarge), blocks.start(to, toLarge), source, start, start + kept);
    blocks.free(from, fromLarge);
    records.set(record, Field.address, to);
    records.setLarge(record, toLarge);
  }

  /** Fills part of the value with zeros. */
  clearValue(record: number, from: number, to: number): void {
    const start = this.keyStart(record) + this.records.keyLength(record);
    this.buffer(record).fill(0, start + from, start + to);
  }

  /** Call before the bytes of the value between `from` and `to` change in place. */
  guardValue(record: number, from: number, to: number): void {
    const { records, blocks } = this;
    const value = records.keyLength(record);
    const address = records.get(record, Field.address);
    blocks.guard(address, records.isLarge(record), value + from, value + to);
  }

  /**
   * Sets a deadline (deadline.ts); 0 removes it. Deadlines before 1970 or too far in the future
   * become the nearest one that can be stored.
   */
  setDue(record: number, deadline: number): void {
    const { records, wheel, header, databases } = this.state;
    if (deadline === 0 && !records.hasDue(record)) return;
    const byWall = isByWall(deadline);
    // This deadline is already correct, so cancel any shift that a wall clock correction still owes
    // its record.
    const dueMs = Math.ceil(deadline) + (byWall ? this.state.owedShiftMs(record) : 0);
    const due = deadline === 0 ? 0 : Math.min(Math.max(1, dueMs), DUE_MAX_MS);
    const before = records.dueMs(record);
    const isFar = dueMs > DUE_MAX_MS && this.state.level >= Level.farDeadlines;
    const wasFar = records.isDueFar(record);
    const imposed = isImposed(deadline);
    const isSameKind =
      byWall === records.isDueByWall(record) && imposed === records.isDueImposed(record);
    const isSame = due === before && (due === 0 || isSameKind);
    if (isSame && !isFar && !wasFar) return;
    if (before !== 0 && !wasFar) wheel.remove(record);
    if (isFar) records.setFarDue(record, Math.min(dueMs, FAR_DUE_MAX_MS));
    else records.setDue(record, due, byWall, imposed);
    if (due !== 0 && !isFar) wheel.add(record);
    const difference = (due === 0 ? 0 : 1) - (before === 0 ? 0 : 1);
    header.ints[Int.keysWithTtl] = header.ints[Int.keysWithTtl]! + difference;
    databases.countTtl(records.database(record), difference);
  }

  /**
   * Returns true if the key's protection exempts it from `default-ttl` and `max-ttl`. A key that is
   * copied from another cluster is never exempt, because it must expire when the original does.
   */
  isExempt(record: number): boolean {
    const kept = this.records.protection(record);
    if (kept === Protection.none || kept === Protection.untilDue || kept === Protection.blessed)
      return false;
    const start = this.keyStart(record);
    return !this.shared.isCopy(this.buffer(record), start, start + this.records.keyLength(record));
  }

  /** Call when a key may have become protected. Removes its imposed deadline, unless it passed. */
  exempt(record: number): void {
    const { records, header } = this.state;
    if (!records.isDueImposed(record) || !this.isExempt(record)) return;
    if (records.dueMs(record) <= header.nums[Num.nowMs]!) return;
    this.setDue(record, 0);
    this.changed(record);
    this.reportEvent(record, 'g', 'persist');
  }

  /** Returns true if the key is under a prefix that this cluster shares with another one. */
  isShared(record: number): boolean {
    const start = this.keyStart(record);
    return this.shared.isShared(this.buffer(record), start, start + this.records.keyLength(record));
  }

  /** Stores the changes of an open tree. Returns true if its charge has grown. */
  saveTree(record: number, collection: Collection): boolean {
    const { records, blocks } = this.state;
    if (collection.changedDeadlines) this.setMemberDue(record, collection.nextDueMs);
    const words = records.page(record);
    const at = records.at(record);
    const address = words[at + Field.address]!;
    const large = isLargeIn(words[at + Field.flags]!);
    const keyLength = keyLengthOf(words[at + Field.key]!);
    blocks.guard(address, large, keyLength, keyLength + HANDLE_BYTES);
    const bytes = blocks.buffer(address, large);
    const start = blocks.start(address, large) + keyLength;
    const more = collection.tree.charge - chargeIn(bytes, start);
    collection.save(bytes, start);
    if (more !== 0) this.state.addCharge(record, more);
    this.changed(record);
    return more > 0;
  }

  /** Sets when the first member of the key's tree expires, or 0 if no member has a deadline. */
  setMemberDue(record: number, dueMs: number): void {
    const { timers } = this.state;
    const timer = timers.of(record);
    if (timer === ABSENT && dueMs === 0) return;
    if (timer !== ABSENT && dueMs !== 0) return timers.move(timer, dueMs);
    if (timer !== ABSENT) timers.remove(timer);
    this.resize(record, dueMs === 0 ? HANDLE_BYTES : TIMED_HANDLE_BYTES, HANDLE_BYTES);
    this.state.addCharge(record, dueMs === 0 ? -TIMER_CHARGE : TIMER_CHARGE);
    if (dueMs === 0) return;
    this.guardValue(record, HANDLE_BYTES, TIMED_HANDLE_BYTES);
    timers.add(record, dueMs);
  }

  drop(record: number, why: Removal): void {
    if (this.listener !== null) this.reportRemoval(record, why);
    if (!this.isHidden(record)) this.recordRemoval(record);
    this.free(record, this.state.chargeOf(record));
  }

  /**
   * A key that is still alive must have appeared after any WATCH that found it missing, so it is
   * recorded with the next version. An expired one only has if it was written after that WATCH.
   */
  private recordRemoval(record: number): void {
    const { records, state } = this;
    const { ints, nums } = state.header;
    const hasExpired = records.hasDue(record) && records.dueMs(record) <= nums[Num.nowMs]!;
    const version = hasExpired
      ? records.get(record, Field.version)
      : (ints[Int.changes]! + 1) | 0 || 1;
    this.history.removed(records.get(record, Field.hash), version);
  }

  /** Frees a flushed key and returns its charge. The flush has already reported the removal. */
  dropFlushed(record: number): number {
    const charge = this.state.chargeOf(record);
    this.state.flushed.remove(record, charge);
    this.free(record, charge);
    return charge;
  }

  private free(record: number, charge: number): void {
    const { state, records, blocks } = this;
    if (state.streamedReads.active) {
      state.streamedReads.valueChanges(record);
      state.streamedReads.beforeKeyLeaves(record);
    }
    const { nums, ints } = state.header;
    state.detach(record);
    this.setDue(record, 0);
    state.index.remove(record);
    const internal = records.database(record);
    state.databases.countKey(internal, -1);
    state.databases.countBytes(internal, -charge);
    state.dropTreeOf(record);
    blocks.free(records.get(record, Field.address), records.isLarge(record));
    records.release(record);
    nums[Num.usedBytes] = nums[Num.usedBytes]! - charge;
    ints[Int.size] = ints[Int.size]! - 1;
  }

  /** Removes an entry without members, and reports that as Redis does. */
  dropEmpty(record: number): void {
    const { databases } = this.state;
    const start = this.keyStart(record);
    const key = this.buffer(record).slice(start, start + this.records.keyLength(record));
    const database = databases.external(this.records.database(record));
    const listener = this.listenerOf(record);
    this.drop(record, 'deleted');
    listener?.event?.('g', 'del', key, 0, key.length, database);
  }

  /** Moves an entry to another database, which must not hold the key. Only its version changes. */
  rehome(record: number, hash: number, internal: number): void {
    const { records, state } = this;
    const { databases, index, streamedReads, timers } = state;
    if (streamedReads.active) streamedReads.beforeKeyLeaves(record);
    this.recordRemoval(record);
    const before = records.database(record);
    const ttl = records.hasDue(record) ? 1 : 0;
    const timed = timers.has(record) ? 1 : 0;
    timers.count(record, -timed);
    state.countInDatabase(record, -1);
    index.remove(record);
    records.set(record, Field.hash, hash);
    records.set(record, Field.key, keyWord(records.keyLength(record), internal));
    index.add(record);
    databases.countKey(before, -1);
    databases.countTtl(before, -ttl);
    databases.countKey(internal, 1);
    databases.countTtl(internal, ttl);
    timers.count(record, timed);
    state.countInDatabase(record, 1);
    this.changed(record);
  }

  private reportRemoval(record: number, why: Removal): void {
    this.listener?.recordChanged?.(record);
    if (this.listener?.removed !== undefined && !this.isHidden(record)) {
      const start = this.keyStart(record);
      const end = start + this.records.keyLength(record);
      const valueBytes =
        this.state.treeCharge(record) || this.records.get(record, Field.valueLength);
      this.listener.removed(this.buffer(record), start, end, why, valueBytes);
    }
    if (why !== 'deleted') this.reportEvent(record, why === 'expired' ? 'x' : 'e', why);
  }

  reportEvent(record: number, kind: EventClass, name: string): void {
    const { databases, records } = this.state;
    const start = this.keyStart(record);
    const end = start + records.keyLength(record);
    const database = databases.external(records.database(record));
    this.listenerOf(record)?.event?.(kind, name, this.buffer(record), start, end, database);
  }

  get reportsFields(): boolean {
    return this.listener?.fieldEvent !== undefined;
  }

  reportFields(
    record: number,
    kind: EventClass,
    name: string,
    fields: readonly Uint8Array[],
  ): void {
    const { databases, records } = this.state;
    const start = this.keyStart(record);
    const key = this.buffer(record).subarray(start, start + records.keyLength(record));
    this.listenerOf(record)?.fieldEvent?.(
      kind,
      name,
      key,
      databases.external(records.database(record)),
      fields,
    );
  }

  /** The buffer that contains the key, followed by the value. */
  private buffer(record: number): Uint8Array {
    const { records, blocks } = this;
    return blocks.buffer(records.get(record, Field.address), records.isLarge(record));
  }

  private keyStart(record: number): number {
    const { records, blocks } = this;
    return blocks.start(records.get(record, Field.address), records.isLarge(record));
  }

  private get records(): KeyspaceState['records'] {
    return this.state.records;
  }

  private get blocks(): KeyspaceState['blocks'] {
    return this.state.blocks;
  }
}
