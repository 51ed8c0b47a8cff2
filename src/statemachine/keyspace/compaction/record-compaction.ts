/**
 * Shrinks the record table. A pass clears the free list, and then visits each page. It packs the
 * sparse pages, and adds the other pages' free records back to the list.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { Int, Num } from '../memory/header.js';
import { RECORD_BYTES } from '../records/record-pages.js';
import type { KeyspaceState } from '../state/keyspace-state.js';
import { type Budget, Steps } from './steps.js';

/** A pass begins when records without a key have grown by this share of the keys. */
const freeShare = 1 / 3;
/** A page is packed if at most this share of its records is used. */
const usedShareMax = 3 / 4;

export class RecordCompaction {
  private readonly nums: Float64Array;
  private readonly ints: Int32Array;

  constructor(
    private readonly state: KeyspaceState,
    private readonly budget: Budget,
  ) {
    this.nums = state.header.nums;
    this.ints = state.header.ints;
  }

  /**
   * The number of records that take memory but have no key. Besides free records, that includes
   * timers, which are the records that schedule the expiry of hash fields.
   */
  private get keyless(): number {
    return this.ints[Int.recordLimit]! - this.nums[Num.omittedRecords]! - this.ints[Int.size]!;
  }

  /** True if a pass is running or should begin. */
  get isOwed(): boolean {
    const { nums } = this;
    if (nums[Num.packingPage] !== 0) return true;
    const least = Math.max(
      agreedLimits.compactionBytesMin / RECORD_BYTES,
      this.ints[Int.size]! * freeShare,
    );
    return this.keyless - nums[Num.settledRecords]! > least;
  }

  /**
   * Call for each log entry. When new keys reuse free records, this lowers the settled count to
   * match. If those keys are deleted later, their records then count toward starting another pass.
   */
  followShrinking(): void {
    const { nums } = this;
    if (nums[Num.packingPage] !== 0) return;
    nums[Num.settledRecords] = Math.min(nums[Num.settledRecords]!, this.keyless);
  }

  step(): void {
    const { nums } = this;
    if (nums[Num.packingPage] === 0) {
      this.ints[Int.freeRecord] = 0;
      nums[Num.settledRecords] = 0;
      nums[Num.packingPage] = 1;
    }
    const page = (nums[Num.packingPage]! - 1) | 0;
    this.visit(page);
    this.state.records.passPage(page);
  }

  private visit(page: number): void {
    const { records } = this.state;
    const used = records.usedRecords(page);
    const count = records.recordCount(page);
    this.budget.left -= Steps.page + count * Steps.record;
    if (used.length < count && used.length <= count * usedShareMax) records.pack(page, used);
    else if (!records.isPacked(page)) records.listFreeRecords(page);
    const keys = used.reduce((sum, record) => (records.isHeld(record) ? sum + 1 : sum), 0);
    this.nums[Num.settledRecords]! += records.recordCount(page) - keys;
  }
}
