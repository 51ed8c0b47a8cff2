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

function staysIn(capacity: number, needed: number): boolean {
  const wasteful = capacity > KEPT_BLOCK_BYTES && needed * 4 < capacity * 3;
  return needed <= capacity && !wasteful;
}

export class Entries {
  constructor(
    private readonly state: KeyspaceState,
    private readonly listener: KeyListener | null,
    private readonly shared: SharedPrefixes,
    private readonly slots: ServedSlots,
    private readonly history: RemovalHistory,
  ) {}

  /** Returns true if the key belongs to another shard. */
  isHidden(slot: number): boolean {
    if (!this.slots.mayHide) return false;
    const start = this.keyStart(slot);
    return this.slots.isForeign(this.buffer(slot), start, start + this.records.keyLength(slot));
  }

  /** Returns the listener for changes of this key. Keys of other shards cause no events. */
  listenerOf(slot: number): KeyListener | null {
    return this.listener === null || this.isHidden(slot) ? null : this.listener;
  }

  /** Creates an entry without a due time and outside of all queues. The key must not exist yet. */
  create(key: ByteRange, hash: number, internal: number, valueLength: number): number {
    const { records, blocks, index, header, databases } = this.state;
    const keyLength = key.end - key.start;
    assert(keyLength <= KEY_BYTES_MAX, 'a key is longer than the server lets through');
    if (this.state.level >= Level.creationIsOneUse) this.state.creation.countKey();
    const slot = records.allocate();
    if (this.state.late.active) this.state.late.keyComes(slot);
    const address = blocks.allocate(keyLength + valueLength, false);
    const large = blocks.isLarge(keyLength + valueLength);
    const words = records.forWrite(slot);
    const at = records.at(slot);
    words[at + Field.hash] = hash;
    words[at + Field.address] = address;
    words[at + Field.valueLength] = valueLength;
    words[at + Field.key] = keyWord(keyLength, internal);
    if (large) records.setLarge(slot, true);
    blocks.guard(address, large, 0, keyLength + valueLength);
    const target = blocks.buffer(address, large);
    copyBytes(target, blocks.start(address, large), key.bytes, key.start, key.end);
    header.ints[Int.size] = header.ints[Int.size]! + 1;
    databases.countKey(internal, 1);
    const charge = chargeFor(keyLength, valueLength);
    header.nums[Num.usedBytes] = header.nums[Num.usedBytes]! + charge;
    databases.countBytes(internal, charge);
    index.add(slot);
    this.changed(slot);
    if (this.listener?.event !== undefined) this.reportEvent(slot, 'n', 'new');
    return slot;
  }

  /** Records a modification of the entry, which gives it a new version. */
  changed(slot: number): void {
    const { records, header } = this.state;
    let changes = (header.ints[Int.changes]! + 1) | 0;
    if (changes === 0 && this.state.level >= Level.nonZeroVersions) changes = 1;
    header.ints[Int.changes] = changes;
    records.set(slot, Field.version, changes);
    if (this.listener !== null) this.reportChange(slot, this.listener);
  }

  private reportChange(slot: number, listener: KeyListener): void {
    listener.slotChanged?.(slot);
    if (listener.changed === undefined || this.isHidden(slot)) return;
    const start = this.keyStart(slot);
    listener.changed(this.buffer(slot), start, start + this.records.keyLength(slot));
  }

  /** Writes the whole value. The entry must already have the space for it. */
  writeValue(slot: number, value: Uint8Array, start: number, end: number): void {
    const { records, blocks } = this.state;
    const words = records.page(slot);
    const at = records.at(slot);
    const address = words[at + Field.address]!;
    const large = isLargeIn(words[at + Field.flags]!);
    const keyLength = keyLengthOf(words[at + Field.key]!);
    blocks.guard(address, large, keyLength, keyLength + end - start, true);
    const target = blocks.buffer(address, large);
    copyBytes(target, blocks.start(address, large) + keyLength, value, start, end);
  }

  /**
   * Call before any change of the value. Provides space for `length` bytes and keeps the first
   * `kept`. Returns true if the entry now has a new buffer of its own, whose other bytes are zero.
   */
  resize(slot: number, length: number, kept: number): boolean {
    const { records, blocks, state } = this;
    const isLent = state.late.active && state.late.valueChanges(slot);
    const words = records.page(slot);
    const at = records.at(slot);
    const keyLength = keyLengthOf(words[at + Field.key]!);
    const before = words[at + Field.valueLength]!;
    const address = words[at + Field.address]!;
    const large = isLargeIn(words[at + Field.flags]!);
    if (length !== before) {
      state.addCharge(slot, chargeFor(keyLength, length) - chargeFor(keyLength, before));
      records.set(slot, Field.valueLength, length);
    }
    const needed = keyLength + length;
    if (staysIn(blocks.capacity(address, large), needed)) {
      if (isLent) blocks.own.replace(address);
      return false;
    }
    this.move(slot, needed, keyLength + kept, kept > 0 && length > before);
    return records.isLarge(slot);
  }

  /** Returns how much new memory the entry needs for a value of `length` bytes. */
  freshBytes(slot: number, length: number): number {
    const { records, blocks, state } = this;
    const address = records.get(slot, Field.address);
    const capacity = blocks.capacity(address, records.isLarge(slot));
    const needed = records.keyLength(slot) + length;
    if (!staysIn(capacity, needed)) return blocks.longest(needed);
    // Replies and snapshots that still read the value keep its memory, unless it's in a pool.
    const isRead = state.views.active || state.late.holds(slot);
    return isRead && records.isLarge(slot) && blocks.own.mayLend(address) ? capacity : 0;
  }

  private move(slot: number, length: number, kept: number, growing: boolean): void {
    const { records, blocks } = this;
    const from = records.get(slot, Field.address);
    const fromLarge = records.isLarge(slot);
    const to = blocks.allocate(length, growing);
    const toLarge = blocks.isLarge(length);
    const source = blocks.buffer(from, fromLarge);
    const start = blocks.start(from, fromLarge);
    blocks.guard(to, toLarge, 0, kept);
    copyBytes(blocks.buffer(to, toLarge), blocks.start(to, toLarge), source, start, start + kept);
    blocks.free(from, fromLarge);
    records.set(slot, Field.address, to);
    records.setLarge(slot, toLarge);
  }

  /** Fills part of the value with zeros. */
  clearValue(slot: number, from: number, to: number): void {
    const start = this.keyStart(slot) + this.records.keyLength(slot);
    this.buffer(slot).fill(0, start + from, start + to);
  }

  /** Call before the bytes of the value between `from` and `to` change in place. */
  guardValue(slot: number, from: number, to: number): void {
    const { records, blocks } = this;
    const value = records.keyLength(slot);
    const address = records.get(slot, Field.address);
    blocks.guard(address, records.isLarge(slot), value + from, value + to);
  }

  /**
   * Sets a deadline (deadline.ts); 0 removes it. Deadlines before 1970 or too far in the future
   * become the nearest one that can be stored.
   */
  setDue(slot: number, deadline: number): void {
    const { records, wheel, header, databases } = this.state;
    if (deadline === 0 && !records.hasDue(slot)) return;
    const byWall = isByWall(deadline);
    const dueMs = Math.ceil(deadline) + (byWall ? this.state.owedShiftMs(slot) : 0);
    const due = deadline === 0 ? 0 : Math.min(Math.max(1, dueMs), DUE_MAX_MS);
    const before = records.dueMs(slot);
    const isFar = dueMs > DUE_MAX_MS && this.state.level >= Level.farDeadlines;
    const wasFar = records.isDueFar(slot);
    const imposed = isImposed(deadline);
    const isSameKind =
      byWall === records.isDueByWall(slot) && imposed === records.isDueImposed(slot);
    const isSame = due === before && (due === 0 || isSameKind);
    if (isSame && !isFar && !wasFar) return;
    if (before !== 0 && !wasFar) wheel.remove(slot);
    if (isFar) records.setFarDue(slot, Math.min(dueMs, FAR_DUE_MAX_MS));
    else records.setDue(slot, due, byWall, imposed);
    if (due !== 0 && !isFar) wheel.add(slot);
    const difference = (due === 0 ? 0 : 1) - (before === 0 ? 0 : 1);
    header.ints[Int.keysWithTtl] = header.ints[Int.keysWithTtl]! + difference;
    databases.countTtl(records.database(slot), difference);
  }

  /**
   * Returns true if the key's protection exempts it from `default-ttl` and `max-ttl`. A key that is
   * copied from another cluster is never exempt, because it must expire when the original does.
   */
  isExempt(slot: number): boolean {
    const kept = this.records.protection(slot);
    if (kept === Protection.none || kept === Protection.untilDue) return false;
    const start = this.keyStart(slot);
    return !this.shared.isCopy(this.buffer(slot), start, start + this.records.keyLength(slot));
  }

  /** Call when a key may have become protected. Removes its imposed deadline, unless it passed. */
  exempt(slot: number): void {
    const { records, header } = this.state;
    if (!records.isDueImposed(slot) || !this.isExempt(slot)) return;
    if (records.dueMs(slot) <= header.nums[Num.nowMs]!) return;
    this.setDue(slot, 0);
    this.changed(slot);
    this.reportEvent(slot, 'g', 'persist');
  }

  /** Returns true if the key is under a prefix that this cluster shares with another one. */
  isShared(slot: number): boolean {
    const start = this.keyStart(slot);
    return this.shared.isShared(this.buffer(slot), start, start + this.records.keyLength(slot));
  }

  /** Stores the changes of an open tree. Returns true if its charge has grown. */
  saveTree(slot: number, collection: Collection): boolean {
    const { records, blocks } = this.state;
    if (collection.changedDeadlines) this.setMemberDue(slot, collection.nextDueMs);
    const words = records.page(slot);
    const at = records.at(slot);
    const address = words[at + Field.address]!;
    const large = isLargeIn(words[at + Field.flags]!);
    const keyLength = keyLengthOf(words[at + Field.key]!);
    blocks.guard(address, large, keyLength, keyLength + HANDLE_BYTES);
    const bytes = blocks.buffer(address, large);
    const start = blocks.start(address, large) + keyLength;
    const more = collection.tree.charge - chargeIn(bytes, start);
    collection.save(bytes, start);
    if (more !== 0) this.state.addCharge(slot, more);
    this.changed(slot);
    return more > 0;
  }

  /** Sets when the first member of the key's tree expires, or 0 if no member has a deadline. */
  setMemberDue(slot: number, dueMs: number): void {
    const { timers } = this.state;
    const timer = timers.of(slot);
    if (timer === ABSENT && dueMs === 0) return;
    if (timer !== ABSENT && dueMs !== 0) return timers.move(timer, dueMs);
    if (timer !== ABSENT) timers.remove(timer);
    this.resize(slot, dueMs === 0 ? HANDLE_BYTES : TIMED_HANDLE_BYTES, HANDLE_BYTES);
    this.state.addCharge(slot, dueMs === 0 ? -TIMER_CHARGE : TIMER_CHARGE);
    if (dueMs === 0) return;
    this.guardValue(slot, HANDLE_BYTES, TIMED_HANDLE_BYTES);
    timers.add(slot, dueMs);
  }

  drop(slot: number, why: Removal): void {
    if (this.listener !== null) this.reportRemoval(slot, why);
    if (!this.isHidden(slot)) this.history.removed(this.records.get(slot, Field.hash));
    this.free(slot, this.state.chargeOf(slot));
  }

  /** Frees a flushed key and returns its charge. The flush has already reported the removal. */
  dropFlushed(slot: number): number {
    const charge = this.state.chargeOf(slot);
    this.state.flushed.remove(slot, charge);
    this.free(slot, charge);
    return charge;
  }

  private free(slot: number, charge: number): void {
    const { state, records, blocks } = this;
    if (state.late.active) {
      state.late.valueChanges(slot);
      state.late.keyGoes(slot);
    }
    const { nums, ints } = state.header;
    state.detach(slot);
    this.setDue(slot, 0);
    state.index.remove(slot);
    const internal = records.database(slot);
    state.databases.countKey(internal, -1);
    state.databases.countBytes(internal, -charge);
    state.dropTreeOf(slot);
    blocks.free(records.get(slot, Field.address), records.isLarge(slot));
    records.release(slot);
    nums[Num.usedBytes] = nums[Num.usedBytes]! - charge;
    ints[Int.size] = ints[Int.size]! - 1;
  }

  /** Removes an entry without members, and reports that as Redis does. */
  dropEmpty(slot: number): void {
    const { databases } = this.state;
    const start = this.keyStart(slot);
    const key = this.buffer(slot).slice(start, start + this.records.keyLength(slot));
    const database = databases.external(this.records.database(slot));
    const listener = this.listenerOf(slot);
    this.drop(slot, 'deleted');
    listener?.event?.('g', 'del', key, 0, key.length, database);
  }

  /** Moves an entry to another database, which must not hold the key. Only its version changes. */
  rehome(slot: number, hash: number, internal: number): void {
    const { records, state } = this;
    const { databases, index, late, timers } = state;
    if (late.active) late.keyGoes(slot);
    this.history.removed(records.get(slot, Field.hash));
    const before = records.database(slot);
    const ttl = records.hasDue(slot) ? 1 : 0;
    const timed = timers.has(slot) ? 1 : 0;
    timers.count(slot, -timed);
    state.countInDatabase(slot, -1);
    index.remove(slot);
    records.set(slot, Field.hash, hash);
    records.set(slot, Field.key, keyWord(records.keyLength(slot), internal));
    index.add(slot);
    databases.countKey(before, -1);
    databases.countTtl(before, -ttl);
    databases.countKey(internal, 1);
    databases.countTtl(internal, ttl);
    timers.count(slot, timed);
    state.countInDatabase(slot, 1);
    this.changed(slot);
  }

  private reportRemoval(slot: number, why: Removal): void {
    this.listener?.slotChanged?.(slot);
    if (this.listener?.removed !== undefined && !this.isHidden(slot)) {
      const start = this.keyStart(slot);
      const end = start + this.records.keyLength(slot);
      const valueBytes = this.state.treeCharge(slot) || this.records.get(slot, Field.valueLength);
      this.listener.removed(this.buffer(slot), start, end, why, valueBytes);
    }
    if (why !== 'deleted') this.reportEvent(slot, why === 'expired' ? 'x' : 'e', why);
  }

  reportEvent(slot: number, kind: EventClass, name: string): void {
    const { databases, records } = this.state;
    const start = this.keyStart(slot);
    const end = start + records.keyLength(slot);
    const database = databases.external(records.database(slot));
    this.listenerOf(slot)?.event?.(kind, name, this.buffer(slot), start, end, database);
  }

  get reportsFields(): boolean {
    return this.listener?.fieldEvent !== undefined;
  }

  reportFields(slot: number, name: string, fields: readonly Uint8Array[]): void {
    const { databases, records } = this.state;
    const start = this.keyStart(slot);
    const key = this.buffer(slot).subarray(start, start + records.keyLength(slot));
    this.listenerOf(slot)?.fieldEvent?.(
      name,
      key,
      databases.external(records.database(slot)),
      fields,
    );
  }

  /** The buffer that contains the key, followed by the value. */
  private buffer(slot: number): Uint8Array {
    const { records, blocks } = this;
    return blocks.buffer(records.get(slot, Field.address), records.isLarge(slot));
  }

  private keyStart(slot: number): number {
    const { records, blocks } = this;
    return blocks.start(records.get(slot, Field.address), records.isLarge(slot));
  }

  private get records(): KeyspaceState['records'] {
    return this.state.records;
  }

  private get blocks(): KeyspaceState['blocks'] {
    return this.state.blocks;
  }
}
