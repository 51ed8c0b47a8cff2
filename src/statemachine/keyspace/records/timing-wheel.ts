/**
 * Finds the keys that are due to expire, with a hierarchical timing wheel. It covers 50-bit times
 * in milliseconds, with nine levels of 64 buckets. A bucket spans 1 ms at the lowest level, 64 ms
 * at the next, and so on. Reading times as base-64 numbers, a key's level is the highest digit in
 * which its due time differs from the wheel's position.
 *
 * When a bucket's time comes, the position moves to the start of the bucket, and its keys move to
 * lower levels one by one (cascading). So each call does bounded work, no matter how many keys are
 * due together.
 *
 * Invariant: position <= now, and every bucket starts at or after the position, except the one that
 * is cascading.
 */
import {
  BUCKETS_PER_LEVEL,
  type Header,
  Int,
  WHEEL_HEADS,
  WHEEL_LEVELS,
  WHEEL_MASKS,
} from '../memory/header.js';
import { ABSENT, Field, type RecordTable } from './record-table.js';

const LOW_BITS = 30;
const LOW_RANGE = 2 ** LOW_BITS;
const LOW_LEVELS = 5;
const NO_BUCKET = -1;

export class TimingWheel {
  private readonly ints: Int32Array;

  constructor(
    private readonly records: RecordTable,
    header: Header,
  ) {
    this.ints = header.ints;
  }

  /** Adds a record that has a due time and is in no bucket. */
  add(record: number): void {
    const bucket = this.bucketFor(this.records.dueHigh(record), this.records.dueLow(record));
    this.link(record, bucket);
  }

  remove(record: number): void {
    const { records, ints } = this;
    const previous = records.get(record, Field.wheelPrevious);
    const next = records.get(record, Field.wheelNext);
    if (next !== ABSENT) records.set(next, Field.wheelPrevious, previous);
    if (previous >= 0) {
      records.set(previous, Field.wheelNext, next);
      return;
    }
    const bucket = -1 - previous;
    ints[WHEEL_HEADS + bucket] = next + 1;
    if (next === ABSENT) this.clearMask(bucket);
  }

  /**
   * Returns a key that is due at or before nowMs, without removing it, or ABSENT. It moves at most
   * `stepsMax` keys to lower levels. Afterward, `stepsTaken` is the number that it moved, and
   * owed() tells whether work is left.
   */
  nextDue(nowMs: number, stepsMax: number): number {
    this.stepsTaken = 0;
    for (;;) {
      const bucket = this.firstBucket();
      if (bucket === NO_BUCKET || this.bucketStart(bucket) > nowMs) return ABSENT;
      const record = this.ints[WHEEL_HEADS + bucket]! - 1;
      if (bucket < BUCKETS_PER_LEVEL) return record;
      // The first key of a bucket may be due already, and then it need not be moved.
      if (this.records.dueMs(record) <= nowMs) return record;
      if (this.stepsTaken >= stepsMax) return ABSENT;
      this.stepsTaken++;
      this.cascade(bucket);
    }
  }

  /**
   * Advances the position, so that keys that are due soon need no moves. Call it only if owed() is
   * false.
   */
  catchUp(nowMs: number): void {
    const high = Math.floor(nowMs / LOW_RANGE);
    this.ints[Int.wheelHigh] = high;
    this.ints[Int.wheelLow] = nowMs - high * LOW_RANGE;
  }

  /** Number of keys that the last call of nextDue() moved. It is not part of the state. */
  stepsTaken = 0;

  /** Returns true if a key may be due at or before nowMs. */
  owed(nowMs: number): boolean {
    const bucket = this.firstBucket();
    return bucket !== NO_BUCKET && this.bucketStart(bucket) <= nowMs;
  }

  /** Returns a log time before which no key is due, or 0 if no key has a due time. */
  lowerBoundMs(): number {
    const bucket = this.firstBucket();
    return bucket === NO_BUCKET ? 0 : Math.max(1, this.bucketStart(bucket));
  }

  private bucketFor(high: number, low: number): number {
    const { ints } = this;
    const atHigh = ints[Int.wheelHigh]!;
    const atLow = ints[Int.wheelLow]!;
    const differsHigh = high ^ atHigh;
    if (high < atHigh || (differsHigh === 0 && low <= atLow)) return atLow & 63;
    if (differsHigh !== 0) {
      const level = ((31 - Math.clz32(differsHigh)) / 6) | 0;
      return (LOW_LEVELS + level) * BUCKETS_PER_LEVEL + ((high >>> (level * 6)) & 63);
    }
    const level = ((31 - Math.clz32(low ^ atLow)) / 6) | 0;
    return level * BUCKETS_PER_LEVEL + ((low >>> (level * 6)) & 63);
  }

  private link(record: number, bucket: number): void {
    const { records, ints } = this;
    const first = ints[WHEEL_HEADS + bucket]! - 1;
    const words = records.forWrite(record);
    const at = records.at(record);
    words[at + Field.wheelPrevious] = -1 - bucket;
    words[at + Field.wheelNext] = first;
    if (first !== ABSENT) records.set(first, Field.wheelPrevious, record);
    ints[WHEEL_HEADS + bucket] = record + 1;
    const mask = WHEEL_MASKS + (bucket >>> 5);
    ints[mask] = ints[mask]! | (1 << (bucket & 31));
  }

  private clearMask(bucket: number): void {
    const mask = WHEEL_MASKS + (bucket >>> 5);
    this.ints[mask] = this.ints[mask]! & ~(1 << (bucket & 31));
    if (this.ints[Int.cascading] === bucket) this.ints[Int.cascading] = NO_BUCKET;
  }

  /** Returns the bucket that must be emptied next, or NO_BUCKET. */
  private firstBucket(): number {
    const { ints } = this;
    if (ints[Int.cascading] !== NO_BUCKET) return ints[Int.cascading]!;
    for (let level = 0; level < WHEEL_LEVELS; level++) {
      const low = ints[WHEEL_MASKS + level * 2]!;
      if (low !== 0) return level * BUCKETS_PER_LEVEL + 31 - Math.clz32(low & -low);
      const high = ints[WHEEL_MASKS + level * 2 + 1]!;
      if (high !== 0) return level * BUCKETS_PER_LEVEL + 63 - Math.clz32(high & -high);
    }
    return NO_BUCKET;
  }

  /** Returns the start of the time that the bucket covers, in ms of log time. */
  private bucketStart(bucket: number): number {
    const level = (bucket / BUCKETS_PER_LEVEL) | 0;
    const digit = bucket & 63;
    const atHigh = this.ints[Int.wheelHigh]!;
    if (level < LOW_LEVELS) {
      const upper = (this.ints[Int.wheelLow]! >>> (level * 6 + 6)) << (level * 6 + 6);
      return atHigh * LOW_RANGE + upper + (digit << (level * 6));
    }
    const shift = (level - LOW_LEVELS) * 6;
    return (((atHigh >>> (shift + 6)) << (shift + 6)) + (digit << shift)) * LOW_RANGE;
  }

  /** Moves the position to the start of the bucket, and one of its keys to a lower level. */
  private cascade(bucket: number): void {
    const { ints } = this;
    if (ints[Int.cascading] !== bucket) {
      const startMs = this.bucketStart(bucket);
      ints[Int.cascading] = bucket;
      ints[Int.wheelHigh] = Math.floor(startMs / LOW_RANGE);
      ints[Int.wheelLow] = startMs % LOW_RANGE;
    }
    const record = ints[WHEEL_HEADS + bucket]! - 1;
    this.remove(record);
    this.add(record);
  }
}
