/**
 * The scalars and the small tables of fixed size of the keyspace, in two arrays. All state is
 * either here or in a region, so a snapshot needs no list of fields. Numbers that may exceed 32
 * bits are in `nums`, the others in `ints`. The positions are part of the snapshot format.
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
  /** By how much the last correction increased wallAhead, in ms. */
  wallShift: 8,
  /** The address of the newest entry in trees/lazy-free-list.ts + 1, or 0 if there is none. */
  lazyFreeHead: 9,
  /** Number of expired fields of hashes that were removed. */
  expiredMembers: 10,
  /** What the trees in that list count, in KiB. */
  unfreedKiB: 11,
  /**
   * Keys that are never evicted (keyspace/eviction/protecting-policy.ts): number, and sum of their
   * charges.
   */
  protectedKeys: 12,
  protectedBytes: 13,
  /** Evicted keys that had no TTL of their own, after clients had waited for a queue. */
  evictedWithoutTtl: 14,
  /** Evicted keys that were under no linked prefix. Like the one before, it counts from level 6. */
  evictedUnlinked: 15,
  /** Number of slab pages that have memory. */
  openPages: 16,
  /** Total size of the blocks that are in use, and of those in open pages that ever were. */
  liveBytes: 17,
  reachedBytes: 18,
  /** Number of free slots that have no record, because their pages are packed. */
  omittedRecords: 19,
  /** Work that compaction may still do (compaction/). It is negative after a large piece. */
  compactionSteps: 20,
  /** Next slot whose blocks are moved + 1, or 0 if none is; and the next item of its tree. */
  movingSlot: 21,
  movingItem: 22,
  /** Next page whose evacuation ends + 1, or 0 if none does. */
  closingPage: 23,
  /** Number of evacuated pages that became empty in this pass, minus those that did not. */
  passScore: 24,
  /** Number of passes in a row that emptied at most half of their pages. */
  futilePasses: 25,
  /** Size of the holes that are not worth a pass, and usedBytes when that was found. */
  settledHoleBytes: 26,
  settledUsedBytes: 27,
  /** Next page of records to inspect + 1, or 0 if none is. */
  packingPage: 28,
  /** Number of records without a key that the last pass left, or the present one has so far. */
  settledRecords: 29,
  /** Keys with a later version than this are not evicted (keyspace/orders/own-keys.ts). */
  ownAfter: 30,
  /** The newest version before the last write. */
  lastWriteAfter: 31,
  /** Number of versions that lose this protection next, or 0 if no key has it. */
  ownReleaseStep: 32,
  /** Number of such keys that eviction has passed over since it last found another one. */
  postponedInRow: 33,
  /** Keys that a volatile policy cannot evict, as they have no TTL: number, and sum of charges. */
  persistentKeys: 34,
  persistentBytes: 35,
  /** By how many millionths of the capacity probation has grown (orders/probation-share.ts). */
  probationGrowth: 36,
  /** New keys in the present period of that share, and those of them that had been evicted. */
  periodInserts: 37,
  periodReturns: 38,
  /** Evicted keys that reads have missed, and such keys that were stored again after all. */
  periodMisses: 39,
  periodLateReturns: 40,
  /** How many of the saved steps of eviction are used up. */
  spentEvictionSteps: 41,
  /** The newest version before this creation period and the last (orders/creation-period.ts). */
  creationAfter: 42,
  lastCreationAfter: 43,
  /** When this period began, and how many keys were created in it. */
  creationBeganMs: 44,
  creationKeys: 45,
  /** The next slot to search for flushed keys (state/flushed-keys.ts). */
  flushedAt: 46,
  /** What those keys still add to the other totals, in the order of Measure (databases.ts). */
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
  databaseGenerations: 197,
  /** Total size of the separate buffers that are in use. */
  longBytes: 213,
  /** What the data may take at the smallest voter, or 0; and what that node has beyond it. */
  memoryCapacity: 214,
  memoryHeadroom: 215,
} as const;

/** A snapshot has only these first numbers. The others are counted, or come from the settings. */
export const NUM_COUNT = 213;
/** At level 11 a snapshot has only these first numbers. */
export const SHARE_NUM_COUNT = 42;
/** At levels 7 to 10 a snapshot has only these first numbers. The others are zero. */
export const OWN_KEYS_NUM_COUNT = 34;
/** At level 6 a snapshot has only these first numbers. The others are zero. */
export const COMPACTED_NUM_COUNT = 30;
/** Below level 6 a snapshot has only these first numbers. The others are zero or are counted. */
export const EARLY_NUM_COUNT = 16;

export const Int = {
  policy: 0,
  size: 1,
  keysWithTtl: 2,
  /** Number of modifications, modulo 2^32. */
  changes: 3,
  slotLimit: 4,
  /** First slot in the list of free slots (last in, first out) + 1, or 0 if there is none. */
  freeSlot: 5,
  bucketCount: 6,
  /** Head and tail of the queues are slots, or -1 if the queue is empty. */
  probationHead: 7,
  probationTail: 8,
  probationCount: 9,
  mainHead: 10,
  mainTail: 11,
  mainCount: 12,
  heapSize: 13,
  useCount: 14,
  ghostSets: 15,
  ghostTick: 16,
  ghostTickLeft: 17,
  ghostScrub: 18,
  duelA: 19,
  duelB: 20,
  duelInserts: 21,
  thrashInserts: 22,
  /** Next slot to adopt after a change of policy, or -1 if none is left. */
  sweepAt: 23,
  wheelLow: 24,
  wheelHigh: 25,
  /** Bucket whose keys are being moved to lower levels, or -1 if there is none. */
  cascading: 26,
  slabPages: 27,
  /** Page number + 1, or 0 if there is none. */
  freeSlabPage: 28,
  largeLimit: 29,
  /** Number of the large buffer + 1, or 0 if there is none. */
  freeLarge: 30,
} as const;

/** Next slot whose deadline a correction of the wall clock moves, + 1; 0 if none is left. */
export const WALL_SHIFT_AT = 63;
export const WHEEL_LEVELS = 9;
export const WHEEL_SLOTS = 64;
export const SIZE_CLASSES = 104;

/** Number of keys in the databases with internal numbers 1 to 15, and of their keys with a TTL. */
export const DATABASE_SIZES = 31;
export const DATABASE_TTLS = 46;
/** Two words with eight entries of four bits each: internal number xor database. */
export const DATABASE_MAP = 61;
/** First key of each bucket of the wheel, as slot + 1. */
export const WHEEL_HEADS = 64;
/** Two words per level, with a bit for each bucket that has keys. */
export const WHEEL_MASKS = WHEEL_HEADS + WHEEL_LEVELS * WHEEL_SLOTS;
/** First page with free blocks for each size class, as page number + 1. */
export const CLASS_PAGES = WHEEL_MASKS + 2 * WHEEL_LEVELS;
export const INT_COUNT = CLASS_PAGES + SIZE_CLASSES;

export interface Header {
  readonly nums: Float64Array;
  readonly ints: Int32Array;
  /**
   * Number of values with a timer (member-timers.ts) by internal number of the database. Snapshots
   * do not contain it, so it is counted while they are loaded.
   */
  readonly timed: Int32Array;
  /** The memory of all three arrays, so that a savepoint needs only one copy. */
  readonly bytes: Uint8Array;
}

export function newHeader(): Header {
  const numCount = Math.max(...Object.values(Num)) + 1;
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
