/**
 * Maps the database numbers that clients pass to SELECT to internal numbers. Records store the
 * internal number, so SWAPDB only has to swap two entries in the map. This class also keeps the
 * counts per database. Internal number 0 has no counters of its own: its counts are the totals
 * minus all other databases.
 */
import {
  DATABASE_MAP,
  DATABASE_SIZES,
  DATABASE_TTLS,
  type Header,
  Int,
  Num,
} from '../memory/header.js';

export const DATABASES_MAX = 16;
/** The size of one database's entry in the map. */
const MAP_ENTRY_BITS = 4;
const MAP_ENTRY_MASK = 15;
const MAP_ENTRIES_PER_WORD = 8;

/** Generations wrap here, so that a seed has 32 bits. */
const GENERATIONS = 2 ** 28;

/** What is counted per database. The numbers are part of the snapshot format. */
export const Measure = {
  keys: 0,
  keysWithTtl: 1,
  /** Values that have members with their own TTLs. */
  timedValues: 2,
  bytes: 3,
  protectedKeys: 4,
  protectedBytes: 5,
} as const;
export type Measure = (typeof Measure)[keyof typeof Measure];

export class Databases {
  private readonly ints: Int32Array;
  private readonly nums: Float64Array;

  constructor(private readonly header: Header) {
    this.nums = header.nums;
    this.ints = header.ints;
  }

  /**
   * Returns the number that records store. Each entry in the map holds that number XORed with the
   * client's number, so a map of all zeros means that nothing has been swapped.
   */
  internal(database: number): number {
    const word = this.ints[DATABASE_MAP + (database >>> 3)]!;
    return (
      ((word >>> ((database & (MAP_ENTRIES_PER_WORD - 1)) * MAP_ENTRY_BITS)) & MAP_ENTRY_MASK) ^
      database
    );
  }

  /** Returns the number by which clients know this database. */
  external(internal: number): number {
    if (this.internal(internal) === internal) return internal;
    for (let database = 0; database < DATABASES_MAX; database++) {
      if (this.internal(database) === internal) return database;
    }
    return internal;
  }

  /** Returns the seed for hashKey(). It differs for each database and each of its generations. */
  seed(internal: number): number {
    return internal | (this.nums[Num.databaseGenerations + internal]! << MAP_ENTRY_BITS);
  }

  /** Changes the seed, so that lookups no longer find the database's present keys. */
  beginGeneration(internal: number): void {
    const at = Num.databaseGenerations + internal;
    this.nums[at] = (this.nums[at]! + 1) % GENERATIONS;
  }

  /** Makes each database hash its keys as it does in `other`. Only use it without any keys. */
  copySeeds(other: Databases): void {
    for (let database = 0; database < DATABASES_MAX; database++) {
      this.setInternal(database, other.internal(database));
      const at = Num.databaseGenerations + database;
      this.nums[at] = other.nums[at]!;
    }
  }

  swap(one: number, other: number): void {
    const oneInternal = this.internal(one);
    this.setInternal(one, this.internal(other));
    this.setInternal(other, oneInternal);
  }

  private setInternal(database: number, internal: number): void {
    const at = DATABASE_MAP + (database >>> 3);
    const shift = (database & (MAP_ENTRIES_PER_WORD - 1)) * MAP_ENTRY_BITS;
    const others = this.ints[at]! & ~(MAP_ENTRY_MASK << shift);
    this.ints[at] = others | ((internal ^ database) << shift);
  }

  /** Adjusts the number of keys by 1 for a new key or by -1 for a removed one. */
  countKey(internal: number, difference: number): void {
    if (internal !== 0) this.ints[DATABASE_SIZES + internal - 1]! += difference;
  }

  countTtl(internal: number, difference: number): void {
    if (internal !== 0) this.ints[DATABASE_TTLS + internal - 1]! += difference;
  }

  countBytes(internal: number, bytes: number): void {
    if (internal !== 0) this.nums[Num.databaseBytes + internal]! += bytes;
  }

  countProtected(internal: number, keys: number, bytes: number): void {
    if (internal === 0) return;
    this.nums[Num.databaseProtectedKeys + internal]! += keys;
    this.nums[Num.databaseProtectedBytes + internal]! += bytes;
  }

  /** Returns a database's count, including flushed keys that haven't been freed yet. */
  stored(measure: Measure, internal: number): number {
    const { ints, nums } = this;
    switch (measure) {
      case Measure.keys:
        return countIn(ints, DATABASE_SIZES - 1, Int.size, internal);
      case Measure.keysWithTtl:
        return countIn(ints, DATABASE_TTLS - 1, Int.keysWithTtl, internal);
      case Measure.timedValues:
        return this.header.timed[internal]!;
      case Measure.bytes:
        return countIn(nums, Num.databaseBytes, Num.usedBytes, internal);
      case Measure.protectedKeys:
        return countIn(nums, Num.databaseProtectedKeys, Num.protectedKeys, internal);
      case Measure.protectedBytes:
        return countIn(nums, Num.databaseProtectedBytes, Num.protectedBytes, internal);
    }
  }
}

function countIn(
  numbers: ArrayLike<number>,
  table: number,
  total: number,
  internal: number,
): number {
  if (internal !== 0) return numbers[table + internal]!;
  let rest = numbers[total]!;
  for (let other = 1; other < DATABASES_MAX; other++) rest -= numbers[table + other]!;
  return rest;
}
