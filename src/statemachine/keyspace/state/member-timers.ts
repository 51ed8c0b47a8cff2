/**
 * Timers for values whose members can expire before their key does, such as hash fields
 * (trees/hash-items.ts). Each such value has one timer, for the member that expires first. A timer
 * is a record without a key, which sits in the same timing wheel as the keys, so a key's own due
 * time is independent of its members'. The timer's record number is stored right after the tree's
 * handle.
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
  /** Returns the buffer and offset at which the key's value begins. */
  valueAt(record: number): { readonly bytes: Uint8Array; readonly start: number };
}

export class MemberTimers {
  constructor(private readonly state: TimedState) {}

  /** Returns the timer of a key whose value is a tree, or ABSENT. */
  of(record: number): number {
    if (this.state.records.get(record, Field.valueLength) === HANDLE_BYTES) return ABSENT;
    const { bytes, start } = this.state.valueAt(record);
    return wordAt(bytes, start + HANDLE_BYTES);
  }

  /** Returns true if the record holds a key with a timer, without reading the key's value. */
  has(record: number): boolean {
    const { records } = this.state;
    if (!records.isHeld(record) || !isTree(records.typeOf(record))) return false;
    return records.get(record, Field.valueLength) === TIMED_HANDLE_BYTES;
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
    records.setDue(timer, dueMs);
    wheel.add(timer);
    const { bytes, start } = this.state.valueAt(owner);
    setWordAt(bytes, start + HANDLE_BYTES, timer);
  }

  move(timer: number, dueMs: number): void {
    const { records, wheel } = this.state;
    if (records.dueMs(timer) === dueMs) return;
    wheel.remove(timer);
    records.setDue(timer, dueMs);
    wheel.add(timer);
  }

  remove(timer: number): void {
    this.count(this.ownerOf(timer), -1);
    this.state.wheel.remove(timer);
    this.state.records.release(timer);
  }
}
