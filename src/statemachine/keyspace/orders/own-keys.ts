/**
 * Keeps a write from evicting the very keys that it needs space for (rule 7 in
 * ../eviction/README.md). Every change gives its key the next version number. So a single version
 * in the header identifies all keys written since the cache was last within `maxmemory` and
 * `maxkeys`, however many there are.
 */
import { type Header, Int, Num } from '../memory/header.js';
import { Field, type RecordTable } from '../records/record-table.js';

/** The keys in the running write's arguments, including those that it hasn't changed yet. */
export interface NamedRecords {
  has(record: number): boolean;
}

export class OwnKeys {
  /** Null between writes, so it is not part of the state. */
  named: NamedRecords | null = null;
  private readonly nums: Float64Array;
  private readonly ints: Int32Array;

  constructor(
    private readonly records: RecordTable,
    header: Header,
  ) {
    this.nums = header.nums;
    this.ints = header.ints;
  }

  /** Protects a write's keys. If evictions are still pending, earlier writes stay protected too. */
  beginWrite(named: NamedRecords, areEvictionsOwed: boolean): void {
    const { nums } = this;
    const changes = this.ints[Int.changes]! >>> 0;
    this.named = named;
    nums[Num.lastWriteAfter] = changes;
    if (areEvictionsOwed && nums[Num.ownReleaseStep] !== 0) return;
    nums[Num.ownAfter] = changes;
    nums[Num.ownReleaseStep] = 1;
    nums[Num.postponedInRow] = 0;
  }

  /**
   * Returns true if the key must not be evicted yet, because a recent write changed or named it.
   */
  has(record: number): boolean {
    const { nums } = this;
    if (nums[Num.ownReleaseStep] === 0) return false;
    const changes = this.ints[Int.changes]!;
    const age = (changes - this.records.get(record, Field.version)) >>> 0;
    return age < (changes - nums[Num.ownAfter]!) >>> 0 || this.named?.has(record) === true;
  }

  /**
   * Call when no other key can be evicted. It ends the protection of the oldest changes, twice as
   * many on each call. The latest write's changes are only released when no others are left.
   */
  releaseOldest(): void {
    const { nums } = this;
    const earlier = (nums[Num.lastWriteAfter]! - nums[Num.ownAfter]!) >>> 0;
    if (earlier === 0) return this.releaseAll();
    const step = Math.min(earlier, nums[Num.ownReleaseStep]!);
    nums[Num.ownAfter] = (nums[Num.ownAfter]! + step) >>> 0;
    nums[Num.ownReleaseStep] = 2 * step;
  }

  releaseAll(): void {
    this.nums[Num.ownReleaseStep] = 0;
  }
}
