/**
 * The hash table that finds a key's record. It uses linear hashing: whenever there are more keys
 * than buckets, a single bucket is split, so there is never a long rehash. Compaction merges
 * buckets in the same way. Each bucket is a linked list through the records, and stores its first
 * record's number + 1.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { equalBytes } from '../../bytes/byte-ranges.js';
import { type Header, Int } from '../memory/header.js';
import type { PagedInts } from '../memory/paged-region.js';
import type { BlockStore } from '../memory/slab.js';
import { linearBucket, linearParent } from './key-hash.js';
import { ABSENT, Field, isLargeIn, keyWord, type RecordTable } from './record-table.js';

/** A link of 0 ends a bucket's list. Subtracting 1 turns it into ABSENT, which is -1. */
export class HashIndex {
  private readonly ints: Int32Array;

  constructor(
    readonly buckets: PagedInts,
    private readonly records: RecordTable,
    private readonly blocks: BlockStore,
    header: Header,
  ) {
    this.ints = header.ints;
  }

  /** Call once for a keyspace without keys. */
  initialize(): void {
    this.ints[Int.bucketCount] = agreedLimits.firstBuckets;
    this.buckets.reserve(agreedLimits.firstBuckets);
  }

  /**
   * Returns a key's record, even if the key has expired, or ABSENT. `internal` is the database's
   * internal number.
   */
  find(hash: number, bytes: Uint8Array, start: number, end: number, internal: number): number {
    const { records } = this;
    const key = keyWord(end - start, internal);
    let record = this.buckets.get(linearBucket(hash, this.ints[Int.bucketCount]!)) - 1;
    while (record !== ABSENT) {
      const words = records.page(record);
      const at = records.at(record);
      if (words[at + Field.hash] === hash && words[at + Field.key] === key) {
        if (this.holds(words, at, bytes, start, end)) return record;
      }
      record = words[at + Field.next]! - 1;
    }
    return ABSENT;
  }

  /** Returns true if the key of the record at `at` begins with these bytes. */
  private holds(words: Int32Array, at: number, bytes: Uint8Array, start: number, end: number) {
    const address = words[at + Field.address]!;
    const large = isLargeIn(words[at + Field.flags]!);
    const key = this.blocks.buffer(address, large);
    return equalBytes(key, this.blocks.start(address, large), bytes, start, end - start);
  }

  /** Adds a key that is not in the index. Its hash must already be in the record. */
  add(record: number): void {
    const hash = this.records.get(record, Field.hash);
    const bucket = linearBucket(hash, this.ints[Int.bucketCount]!);
    this.records.set(record, Field.next, this.buckets.get(bucket));
    this.buckets.set(bucket, record + 1);
    if (this.ints[Int.size]! > this.ints[Int.bucketCount]!) this.split();
  }

  remove(record: number): void {
    const { records } = this;
    const bucket = linearBucket(records.get(record, Field.hash), this.ints[Int.bucketCount]!);
    const next = records.get(record, Field.next);
    let at = this.buckets.get(bucket) - 1;
    if (at === record) {
      this.buckets.set(bucket, next);
      return;
    }
    while (records.get(at, Field.next) - 1 !== record) at = records.get(at, Field.next) - 1;
    records.set(at, Field.next, next);
  }

  /** True if there are far more buckets than keys. */
  get isOversized(): boolean {
    return (
      this.ints[Int.bucketCount]! > 2 * this.ints[Int.size]! + agreedLimits.spareTableEntriesMax
    );
  }

  /** Removes the last bucket. Its keys return to the bucket from which it was split. */
  merge(): void {
    const { buckets, records } = this;
    const last = this.ints[Int.bucketCount]! - 1;
    const parent = linearParent(last);
    for (let record = buckets.get(last) - 1; record !== ABSENT; ) {
      const next = records.get(record, Field.next) - 1;
      records.set(record, Field.next, buckets.get(parent));
      buckets.set(parent, record + 1);
      record = next;
    }
    this.ints[Int.bucketCount] = last;
    buckets.trim(last);
  }

  private split(): void {
    const added = this.ints[Int.bucketCount]!;
    const parent = linearParent(added);
    let record = this.buckets.get(parent) - 1;
    let stays = 0;
    let moves = 0;
    this.buckets.reserve(added + 1);
    this.ints[Int.bucketCount] = added + 1;
    while (record !== ABSENT) {
      const next = this.records.get(record, Field.next) - 1;
      const hash = this.records.get(record, Field.hash);
      if (linearBucket(hash, added + 1) === added) {
        this.records.set(record, Field.next, moves);
        moves = record + 1;
      } else {
        this.records.set(record, Field.next, stays);
        stays = record + 1;
      }
      record = next;
    }
    this.buckets.set(parent, stays);
    this.buckets.set(added, moves);
  }
}
