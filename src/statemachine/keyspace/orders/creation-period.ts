/**
 * Applications often build a key with several commands, such as LPUSH, LTRIM and EXPIRE. Those must
 * not look like repeated use (rule 2 of ../eviction/README.md).
 *
 * A record has no space for its creation time, so the log is divided into short periods, and a
 * key's version shows in which period it last changed. A key that is written continually still
 * gains a use in every period.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { type Header, Int, Num } from '../memory/header.js';
import { ABSENT, Field, Queue, type RecordTable } from '../records/record-table.js';

/**
 * A period ends early once the keys created in it amount to 1/100 of all keys, or to 1/10 of the
 * keys on probation.
 */
const PERIODS_PER_TURNOVER_MIN = 100;
const PERIODS_PER_PROBATION_MIN = 10;

export class CreationPeriod {
  private readonly nums: Float64Array;
  private readonly ints: Int32Array;

  constructor(
    private readonly records: RecordTable,
    header: Header,
  ) {
    this.nums = header.nums;
    this.ints = header.ints;
  }

  /** Call when the log's time has advanced. */
  advance(): void {
    const passedMs = this.nums[Num.nowMs]! - this.nums[Num.creationBeganMs]!;
    if (passedMs >= agreedLimits.creationPeriodMs) this.begin();
    // After two periods, begin another one, so that old keys drop out of the previous period too.
    if (passedMs >= 2 * agreedLimits.creationPeriodMs) this.begin();
  }

  /** Call before a key is created. */
  countKey(): void {
    const { nums, ints } = this;
    const keys = nums[Num.creationKeys]!;
    const isFull =
      keys * PERIODS_PER_TURNOVER_MIN >= ints[Int.size]! ||
      keys * PERIODS_PER_PROBATION_MIN >= ints[Int.probationCount]!;
    if (isFull) this.begin();
    nums[Num.creationKeys]! += 1;
  }

  /**
   * Returns true if a write to this key is part of its creation. Normally, the key must have last
   * changed in the current period. If the write changes nothing (`isChange` is false), the previous
   * period counts too: such a write leaves the key's version alone, so repeating it can't keep the
   * key looking new.
   */
  includes(record: number, isChange: boolean): boolean {
    const { records } = this;
    const mark = isChange ? Num.creationAfter : Num.lastCreationAfter;
    if (!this.hasChangedSince(record, mark)) return false;
    // Outside probation, only a persistent key counts as new, because it is in no queue even when
    // it has just been created.
    if (records.queue(record) !== Queue.probation) return records.isPersistent(record);
    // Probation is ordered by creation, so this key is old if the next newer one is.
    const newer = records.get(record, Field.queuePrevious);
    return newer === ABSENT || this.hasChangedSince(newer, Num.lastCreationAfter);
  }

  private hasChangedSince(record: number, mark: number): boolean {
    const changes = this.ints[Int.changes]!;
    const age = (changes - this.records.get(record, Field.version)) >>> 0;
    return age < (changes - this.nums[mark]!) >>> 0;
  }

  private begin(): void {
    const { nums } = this;
    nums[Num.lastCreationAfter] = nums[Num.creationAfter]!;
    nums[Num.creationAfter] = this.ints[Int.changes]! >>> 0;
    nums[Num.creationBeganMs] = nums[Num.nowMs]!;
    nums[Num.creationKeys] = 0;
  }
}
