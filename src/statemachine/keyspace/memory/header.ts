/**
 * The keyspace's header: all its counters, list heads and small fixed-size tables, in two typed
 * arrays. All other state is in regions (paged-region.ts), so a snapshot can copy both without a
 * list of fields. Numbers that may exceed 32 bits are in `nums`, and the others are in `ints`.
 * `Num` and `Int` give their positions, which are part of the snapshot format.
 *
 * Many fields store a number plus 1, so that 0 can mean "none".
 */

export const Num = {
  nowMs: 0,
  maxmemory: 1,
  maxkeys: 2,
  usedBytes: 3,
  probationBytes: 4,
  expired: 5,
  evicted: 6,
  /**
   * How far the wall clock is ahead of the log's time, in ms. This and wallShift may be negative.
   */
  wallAhead: 7,
  /** How much the last correction of the wall clock added to wallAhead, in ms. */
  wallShift: 8,
  /** The address of the newest entry in trees/lazy-free-list.ts + 1, or 0 if there is none. */
  lazyFreeHead: 9,
  /** Number of expired fields of hashes that were removed. */
  expiredMembers: 10,
  /** The total charge of the trees in the lazy-free list, in KiB. */
  unfreedKiB: 11,
  /** The number of protected keys (eviction/protecting-policy.ts), and their total charge. */
  protectedKeys: 12,
  protectedBytes: 13,
  /** Reported as `KeyspaceStats.evictedWithoutTtl`, which explains what it counts. */
  evictedWithoutTtl: 14,
  /**
   * The number of evicted keys that no link copies. This and `evictedWithoutTtl` are only counted
   * from level 6 on.
   */
  evictedUnlinked: 15,
  /** Number of slab pages that have memory. */
  openPages: 16,
  /** The size of the blocks in use, and of all blocks in open pages that have ever been used. */
  liveBytes: 17,
  reachedBytes: 18,
  /** Number of free records that take no memory, because their pages are packed. */
  omittedRecords: 19,
  /** Compaction's balance of steps (compaction/). It is negative after an entry overspends. */
  compactionSteps: 20,
  /** Where compaction resumes moving blocks: the record + 1 (or 0), and the item in its tree. */
  movingRecord: 21,
  movingItem: 22,
  /** Where compaction resumes releasing evacuated pages: the page + 1, or 0 in other phases. */
  closingPage: 23,
  /**
   * Compaction picks sparse pages, and moves their blocks out in a pass. This is the number of
   * those pages that became empty in this pass, minus those that didn't.
   */
  passScore: 24,
  /** Number of passes in a row that emptied at most half of their pages. */
  futilePasses: 25,
  /**
   * The size of the holes that compaction last left in place, and usedBytes at that time. Only
   * growth beyond this size starts another pass.
   */
  settledHoleBytes: 26,
  settledUsedBytes: 27,
  /** The next record page that compaction inspects + 1, or 0 if no pass is running. */
  packingPage: 28,
  /**
   * The number of records without a key that remained after the last pass over the record pages, or
   * that the running pass has left so far. Only growth beyond this starts another pass.
   */
  settledRecords: 29,
  /** Keys with a later version are spared, so a write can't evict them (orders/own-keys.ts). */
  ownAfter: 30,
  /** The newest version before the last write. */
  lastWriteAfter: 31,
  /**
   * If only spared keys are left, `ownAfter` advances by this many versions, so that the oldest of
   * them can be evicted. It is 0 if no key is being spared.
   */
  ownReleaseStep: 32,
  /** How many spared keys eviction has skipped in a row. */
  postponedInRow: 33,
  /** The number and total charge of the unprotected keys that the current policy skips. */
  persistentKeys: 34,
  persistentBytes: 35,
  /** By how many millionths of the capacity probation has grown (orders/probation-share.ts). */
  probationGrowth: 36,
  /**
   * Probation's share is adjusted at the end of each period. These count the new keys in the
   * current period, and the evicted keys that were stored again.
   */
  periodInserts: 37,
  periodReturns: 38,
  /**
   * The evicted keys that clients tried to read in that period, and the evicted keys that were
   * stored again after such a miss.
   */
  periodMisses: 39,
  periodLateReturns: 40,
  /** How much of eviction's reserve of steps is used up (eviction/tlru-rules.ts). */
  spentEvictionSteps: 41,
  /**
   * The newest version when the current creation period (orders/creation-period.ts) began, and when
   * the previous one did.
   */
  creationAfter: 42,
  lastCreationAfter: 43,
  /** When this period began, and how many keys were created in it. */
  creationBeganMs: 44,
  creationKeys: 45,
  /** The next record to search for flushed keys (state/flushed-keys.ts). */
  flushedAt: 46,
  /** What the flushed keys still add to the other totals, in Measure's order (databases.ts). */
  flushedKeys: 47,
  flushedKeysWithTtl: 48,
  flushedTimedValues: 49,
  flushedBytes: 50,
  flushedProtectedKeys: 51,
  flushedProtectedBytes: 52,
  /** The start of a table with the same six numbers for each of the 16 databases. */
  flushedByDatabase: 53,
  /** The starts of four tables with one number per database (records/databases.ts). */
  databaseBytes: 149,
  databaseProtectedKeys: 165,
  databaseProtectedBytes: 181,
  /** A database's generation changes with FLUSHDB ASYNC, and determines its keys' hash seed. */
  databaseGenerations: 197,
  /** How much of their allowance scripts and moves have used (eviction/overshoot.ts). */
  overshootBytes: 213,
  /** How far the data exceeded its limits after the last of them. */
  lastExcessBytes: 214,
  /** Total size of the separate buffers that are in use. */
  longBytes: 215,
  /** The memory for data on the smallest voter (0 if unknown), and that node's spare memory. */
  memoryCapacity: 216,
  memoryHeadroom: 217,
  /** The number of blessed keys, including flushed ones that haven't been freed yet. */
  blessedKeys: 218,
} as const;

/** How many of `nums` a snapshot stores. The rest are recomputed, or come from the settings. */
export const NUM_COUNT = 215;
/** How many of `nums` a snapshot stores at levels 12 to 15. */
export const FLUSHES_NUM_COUNT = 213;
/** How many of `nums` a snapshot stores at level 11. */
export const SHARE_NUM_COUNT = 42;
/** How many of `nums` a snapshot stores at levels 7 to 10. The rest are zero. */
export const OWN_KEYS_NUM_COUNT = 34;
/** How many of `nums` a snapshot stores at level 6. The rest are zero. */
export const COMPACTED_NUM_COUNT = 30;
/** How many of `nums` a snapshot stores below level 6. The rest are zero or recomputed. */
export const EARLY_NUM_COUNT = 16;

export const Int = {
  /** The eviction policy's number (state/policy-numbers.ts). */
  policy: 0,
  /** The number of keys, including flushed ones that haven't been freed yet. */
  size: 1,
  keysWithTtl: 2,
  /**
   * Number of modifications, modulo 2^32. Compare versions by counting back from this value, which
   * still works after it has wrapped.
   */
  changes: 3,
  recordLimit: 4,
  /** The top of the stack of free records + 1, or 0 if it is empty. */
  freeRecord: 5,
  bucketCount: 6,
  /** The heads and tails of the eviction queues are record numbers, or -1 for an empty queue. */
  probationHead: 7,
  probationTail: 8,
  probationCount: 9,
  mainHead: 10,
  mainTail: 11,
  mainCount: 12,
  heapSize: 13,
  /** The sequence number of the latest use of a key in the due heap (orders/due-heap.ts). */
  useCount: 14,
  /**
   * The ghost table's size, its clock, the evictions until that clock's next tick, and the next set
   * to clear of outdated ghosts (orders/ghosts.ts).
   */
  ghostSets: 15,
  ghostTick: 16,
  ghostTickLeft: 17,
  ghostScrub: 18,
  /**
   * The counters of orders/thrash-duel.ts. `duelA` and `duelB` grow with the inserts in its two
   * samples. `duelInserts` counts the inserts since both were last halved, and `thrashInserts`
   * picks the new keys that thrash mode favors.
   */
  duelA: 19,
  duelB: 20,
  duelInserts: 21,
  thrashInserts: 22,
  /** The next record to requeue after a policy change (the "sweep"), or -1 if none is left. */
  sweepAt: 23,
  /** The timing wheel's position in ms, as its low 30 bits and the rest. */
  wheelLow: 24,
  wheelHigh: 25,
  /** The timing wheel bucket whose keys are being moved to lower levels, or -1. */
  cascading: 26,
  slabPages: 27,
  /** The first free slab page + 1, or 0 if there is none. */
  freeSlabPage: 28,
  /** All numbers of separate buffers are below this. */
  largeLimit: 29,
  /** The first unused number for a separate buffer + 1, or 0 if there is none. */
  freeLarge: 30,
} as const;

/**
 * The position in `ints` of the next record + 1 whose deadline must be shifted after a correction
 * of the wall clock. The value is 0 once all are done. The following constants that name a table
 * are positions in `ints` too.
 */
export const WALL_SHIFT_AT = 63;
export const WHEEL_LEVELS = 9;
export const BUCKETS_PER_LEVEL = 64;
export const SIZE_CLASSES = 104;

/** The key counts of the databases with internal numbers 1 to 15, and their counts of TTLs. */
export const DATABASE_SIZES = 31;
export const DATABASE_TTLS = 46;
/** Two words that map the 16 databases, with 4 bits each: internal number XOR database number. */
export const DATABASE_MAP = 61;
/** The first record + 1 in each bucket of the timing wheel. */
export const WHEEL_HEADS = 64;
/** Two words per level, with a bit for each bucket that has keys. */
export const WHEEL_MASKS = WHEEL_HEADS + WHEEL_LEVELS * BUCKETS_PER_LEVEL;
/** First page with free blocks for each size class, as page number + 1. */
export const CLASS_PAGES = WHEEL_MASKS + 2 * WHEEL_LEVELS;
export const INT_COUNT = CLASS_PAGES + SIZE_CLASSES;

export interface Header {
  readonly nums: Float64Array;
  readonly ints: Int32Array;
  /**
   * The number of values with a timer (member-timers.ts), by internal database number. Snapshots
   * don't store it, so it is recounted during a restore.
   */
  readonly timed: Int32Array;
  /** The memory of all three arrays, so that a savepoint needs only one copy. */
  readonly bytes: Uint8Array;
}

export function newHeader(): Header {
  const numCount = Math.max(...Object.values(Num)) + 1;
  // This is the number of databases, since the table at DATABASE_SIZES omits database 0.
  const timedCount = DATABASE_TTLS - DATABASE_SIZES + 1;
  const buffer = new ArrayBuffer(8 * numCount + 4 * (INT_COUNT + timedCount));
  const nums = new Float64Array(buffer, 0, numCount);
  const ints = new Int32Array(buffer, nums.byteLength, INT_COUNT);
  const timed = new Int32Array(buffer, nums.byteLength + ints.byteLength, timedCount);
  for (const at of [Int.probationHead, Int.probationTail, Int.mainHead, Int.mainTail]) {
    ints[at] = -1;
  }
  ints[Int.sweepAt] = -1;
  ints[Int.cascading] = -1;
  return { nums, ints, timed, bytes: new Uint8Array(buffer) };
}

/** Returns the number of keys that count towards the limits, which flushed keys don't. */
export function countedKeys({ nums, ints }: Header): number {
  return ints[Int.size]! - (nums[Num.flushedKeys]! | 0);
}

/** Returns the sum of those keys' charges. */
export function countedBytes({ nums }: Header): number {
  return nums[Num.usedBytes]! - nums[Num.flushedBytes]!;
}
