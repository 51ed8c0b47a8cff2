/**
 * Timers for values whose members expire before their key, such as fields of hashes
 * (trees/hash-items.ts). A value has one for the member that expires first. It is a record
 * without a key, which is in the timing wheel among those of keys. So the due time of a key has
 * nothing to do with those of its members. The number of the timer follows the handle of the tree.
 */

import type { Header } from '../memory/header.js';
import { RECORD_BYTES } from '../records/record-pages.js';
import { ABSENT, Field, type RecordTable } from '../records/record-table.js';
import type { TimingWheel } from '../records/timing-wheel.js';
import { HANDLE_BYTES, isTree } from '../trees/collection.js';
import { setWordAt, wordAt } from '../trees/nodes.js';

/** Length of a handle with the number of a timer. */
export const TIMED_HANDLE_BYTES = HANDLE_BYTES + 4;
/** What a timer counts towards maxmemory. */
export const TIMER_CHARGE = RECORD_BYTES;

/** The parts of a keyspace that timers use. */
interface TimedState {
  readonly header: Header;
  readonly records: RecordTable;
  readonly wheel: TimingWheel;
  /** Returns where the value of the slot begins. */
  valueAt(slot: number): { readonly bytes: Uint8Array; readonly start: number };
}

export class MemberTimers {
  constructor(private readonly state: TimedState) {}

  /** Returns the timer of a key whose value is a tree, or ABSENT. */
  of(slot: number): number {
    if (this.state.records.get(slot, Field.valueLength) === HANDLE_BYTES) return ABSENT;
    const { bytes, start } = this.state.valueAt(slot);
    return wordAt(bytes, start + HANDLE_BYTES);
  }

  /** Returns true if the slot has a key with a timer. It reads only the record of that key. */
  has(slot: number): boolean {
    const { records } = this.state;
    if (!records.isHeld(slot) || !isTree(records.typeOf(slot))) return false;
    return records.get(slot, Field.valueLength) === TIMED_HANDLE_BYTES;
  }

  /** Adjusts the number of timers in the database of this key. */
  count(owner: number, difference: number): void {
    const { header, records } = this.state;
    header.timed[records.database(owner)]! += difference;
  }

  /** Returns the key to which a timer belongs. */
  ownerOf(timer: number): number {
    return this.state.records.get(timer, Field.address);
  }

  /** Creates a timer. The handle of the owner must already have the space for its number. */
  add(owner: number, dueMs: number): void {
    const { records, wheel } = this.state;
    const timer = records.allocateTimer(owner);
    this.count(owner, 1);
    records.setDue(timer, dueMs, false);
    wheel.add(timer);
    const { bytes, start } = this.state.valueAt(owner);
    setWordAt(bytes, start + HANDLE_BYTES, timer);
  }

  move(timer: number, dueMs: number): void {
    const { records, wheel } = this.state;
    if (records.dueMs(timer) === dueMs) return;
    wheel.remove(timer);
    records.setDue(timer, dueMs, false);
    wheel.add(timer);
  }

  remove(timer: number): void {
    this.count(this.ownerOf(timer), -1);
    this.state.wheel.remove(timer);
    this.state.records.release(timer);
  }
}
