/**
 * Tracks the keys that FLUSHDB ASYNC has removed, until the space reclaimer frees them.
 *
 * The flush doesn't visit any key. It gives the database a new hash seed, so lookups no longer
 * match the old records. A record is therefore flushed if and only if its hash doesn't match the
 * current seed. Flushed keys stay in all structures and totals. This class counts their share,
 * which limits and replies subtract, so nothing may change such a key's charge, TTL or protection.
 */
import { type Header, Num } from '../memory/header.js';
import type { BlockStore } from '../memory/slab.js';
import { type Databases, Measure } from '../records/databases.js';
import { hashKey } from '../records/key-hash.js';
import { Field, Protection, type RecordTable } from '../records/record-table.js';
import type { MemberTimers } from './member-timers.js';

interface FlushedState {
  readonly header: Header;
  readonly records: RecordTable;
  readonly blocks: BlockStore;
  readonly databases: Databases;
  readonly timers: MemberTimers;
}

const measures = Object.values(Measure);

function positionOf(measure: Measure, internal: number): number {
  return Num.flushedByDatabase + internal * measures.length + measure;
}

export class FlushedKeys {
  private readonly nums: Float64Array;

  constructor(private readonly state: FlushedState) {
    this.nums = state.header.nums;
  }

  get isEmpty(): boolean {
    return this.nums[Num.flushedKeys] === 0;
  }

  hasAnyIn(internal: number): boolean {
    return this.nums[positionOf(Measure.keys, internal)] !== 0;
  }

  /** Returns true if the record holds a flushed key. */
  has(record: number): boolean {
    if (this.isEmpty) return false;
    const { records, databases } = this.state;
    const internal = records.database(record);
    if (!this.hasAnyIn(internal) || !records.isHeld(record)) return false;
    return !this.hasSeed(record, databases.seed(internal));
  }

  /** Returns true if the record's key was stored while its database had this seed. */
  hasSeed(record: number, seed: number): boolean {
    const { records, blocks } = this.state;
    const address = records.get(record, Field.address);
    const isLarge = records.isLarge(record);
    const start = blocks.start(address, isLarge);
    const end = start + records.keyLength(record);
    return (
      hashKey(blocks.buffer(address, isLarge), start, end, seed) === records.get(record, Field.hash)
    );
  }

  /** Returns a database's count without its flushed keys. */
  remaining(measure: Measure, internal: number): number {
    return (
      this.state.databases.stored(measure, internal) - this.nums[positionOf(measure, internal)]!
    );
  }

  /** Flushes all keys of a database. */
  addAll(internal: number): void {
    // If the reclaimer is already scanning for flushed keys, let it continue and wrap around.
    // Otherwise, repeated flushes could keep it from ever reaching the last records.
    if (this.isEmpty) this.nums[Num.flushedAt] = 0;
    for (const measure of measures)
      this.count(measure, internal, this.remaining(measure, internal));
    this.state.databases.beginGeneration(internal);
  }

  /** Call just before a flushed key is freed. */
  remove(record: number, charge: number): void {
    const { records, timers } = this.state;
    const internal = records.database(record);
    this.count(Measure.keys, internal, -1);
    this.count(Measure.bytes, internal, -charge);
    if (records.hasDue(record)) this.count(Measure.keysWithTtl, internal, -1);
    if (timers.has(record)) this.count(Measure.timedValues, internal, -1);
    if (records.protection(record) === Protection.none) return;
    this.count(Measure.protectedKeys, internal, -1);
    this.count(Measure.protectedBytes, internal, -charge);
  }

  private count(measure: Measure, internal: number, difference: number): void {
    this.nums[Num.flushedKeys + measure]! += difference;
    this.nums[positionOf(measure, internal)]! += difference;
  }
}
