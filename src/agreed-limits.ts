/**
 * The limits on which all nodes of a cluster must agree. They decide what a log entry does to the
 * state, or what its commands reply. Replies matter even for reads, because scripts act on them and
 * sessions store them.
 *
 * Never change one of these values. Nodes of two releases would diverge, and so would a node that
 * applies its old log again. Add a limit that applies from a new level on (levels.ts), and keep the
 * old one for lower levels. agreed-limits.test.ts pins each value by its level.
 *
 * The comments below use these terms:
 * - A session belongs to a client of TGCACHE ONCE. It stores replies ("answers"), so that a retried
 *   write only takes effect once.
 * - A step is a unit of counted work, which unlike time is the same on every node.
 * - A record is a key's fixed-size place in the keyspace's tables. Its data is in blocks, which are
 *   allocated from pages of 1 MiB.
 * - A key's charge is the size that it counts against `maxmemory`.
 * - Probation is the eviction queue in which new keys start. A ghost is the fingerprint of a key
 *   that was evicted from it.
 * - A touch records in the log that a key was read, for the eviction policy.
 * - A payload is a serialized value, as DUMP returns and RESTORE accepts.
 */
import { assert } from './errors.js';
import { KiB, MiB } from './limits.js';

export const agreedLimits = {
  /** The length of a read lease, for which the leader and the holder must count the same time. */
  leaseMs: 400,
  /** Size of the chunks of a snapshot. Its reader expects them, and the digest depends on them. */
  snapshotChunkBytes: 1 * MiB,
  /**
   * A large reply is streamed in pieces of this size, and each step visits at most this many keys.
   * A session doesn't store a reply that takes several pieces or steps.
   */
  streamedPieceBytes: 256 * KiB,
  streamedPieceKeys: 2048,
  /**
   * Minimum size of a value that is streamed: it is copied when its client can receive it, and not
   * when its command runs.
   */
  streamedValueBytesMin: 16 * KiB,
  /**
   * A large reply may exceed a command's memory limit by borrowing memory that the data isn't
   * using, but only up to this total size.
   */
  borrowingBytesMax: 1024 * MiB,
  /**
   * The total size of the scripts that are stored for EVALSHA, followed by the limits on one run:
   * its steps, the strings that it creates, and the data that is kept to undo its changes.
   */
  scriptBytesMax: 16 * MiB,
  scriptStepsMax: 5_000_000,
  scriptMadeBytesMax: 1024 * MiB,
  scriptUndoBytesMax: 2048 * MiB,
  /** Maximum number of steps for the commands that one script calls. */
  scriptCallStepsMax: 40_000_000,
  /**
   * Limits of TGCACHE ONCE: sessions, newest answers of each session, length of one answer, and
   * approximate total size.
   */
  onceSessionsMax: 10_000,
  onceAnswersMax: 4096,
  onceAnswerBytesMax: 64 * KiB,
  onceBytesMax: 64 * MiB,
  /**
   * Limits of the answers that sessions hold until their clients confirm them: approximate total
   * size, length of one answer to a command that does not wait, and the time after which they are
   * released if others need the space.
   */
  onceHeldBytesMax: 256 * MiB,
  onceHeldAnswerBytesMax: 16 * MiB,
  onceHeldMs: 60_000,
  /**
   * Elements that were popped for blocked clients are kept until their nodes confirm the delivery.
   * These limit their number and approximate size. Above them, clients keep waiting.
   */
  handedOutMax: 10_000,
  handedOutBytesMax: 64 * MiB,
  /**
   * Limits on one reply to a blocked client. No more elements are added above the first, and the
   * second is the longest string that all versions of Node.js support.
   */
  handedAnswerBytes: 16 * MiB,
  handedAnswerBytesMax: 512 * MiB - 1 * KiB,
  /**
   * Names of keys that clients have waited for, and that are therefore never evicted: maximum
   * number, and maximum length. When there are too many, the name for which no client has waited
   * for the longest time is forgotten. A key of this name stays as it is until it is removed.
   */
  waitedNamesMax: 10_000,
  waitedNameBytesMax: 1 * KiB,
  /**
   * A guarded fill is a write that is refused if its key has changed since a given log position. To
   * check that, nodes remember this many recent entries, key removals and fences, and refuse older
   * positions. A fence invalidates all keys with a prefix, which is truncated to `fenceBytesMax`.
   */
  historyEntriesMax: 65_536,
  historyRemovalsMax: 65_536,
  historyFencesMax: 1024,
  fenceBytesMax: 256,
  /** Maximum number of prefixes in the setting `keep-prefixes`. */
  keepPrefixesMax: 100,
  /** Maximum number of members that HRANDFIELD returns if it may return one several times. */
  randomRepeatsMax: 100_000,
  /**
   * Maximum total length of the compressed strings in one payload of RESTORE, after they are
   * unpacked. That can be 88 times their length in the payload.
   */
  unpackedBytesMax: 1024 * MiB,
  /**
   * A stream's payload lists each producer's name once, but restoring repeats it for each message.
   * The repeated names may total this multiple of the payload's size, enough for names of 3 KB.
   */
  producerRepeatsMax: 100,
  /** Maximum number of vertices of a polygon in GEOSEARCH. Each member is compared with all. */
  polygonVerticesMax: 10_000,
  /** Maximum size of a Bloom filter's bits, chosen so that RESTORE accepts its payload. */
  bloomBytesMax: 400 * MiB,
  /**
   * Maximum number of layers of a Bloom filter, and of bits that an item sets in one. Redis stays
   * below both, even at the smallest error rate that a double can hold.
   */
  bloomLayersMax: 1100,
  bloomHashesMax: 1100,
  /**
   * Maximum number of bits at which one command looks: a base, more for each of its items, and a
   * total. An item usually takes 10 to 30, but thousands in a filter with an extreme error rate.
   */
  bloomProbesBase: 2_000_000,
  bloomProbesPerItem: 64,
  bloomProbesMax: 50_000_000,
  /**
   * Maximum total size of the elements that one SORT copies to sort them, and of the values that
   * its GET returns.
   */
  sortedBytesMax: 1024 * MiB,
  /**
   * Limits on a JSON document: its stored size, and its nesting depth, which Redis can load too.
   */
  jsonBytesMax: 64 * MiB,
  jsonDepthMax: 127,
  /**
   * Limits of a path in a document: its length, the levels of its filters, the parts of a regular
   * expression, and the steps of one command (commands/json/work.ts). A read must finish well
   * within an election timeout. A write may take longer, because the other nodes apply it too and
   * allow for the delay.
   */
  jsonPathBytesMax: 256 * KiB,
  jsonFilterDepthMax: 32,
  jsonRegexSizeMax: 10_000,
  jsonReadStepsMax: 6_000_000,
  jsonWriteStepsMax: 24_000_000,
  /** Maximum size of the blocks that a command allocates with that many steps. */
  jsonWriteBytesMax: 1024 * MiB,
  /**
   * Maximum total size of the members that one command collects for its result, which is about the
   * longest array of bytes, and maximum number of positions that one search finds.
   */
  collectedBytesMax: 4095 * MiB,
  foundPositionsMax: 100_000_000,
  /**
   * Maximum number of a consumer group's pending entries in a payload, which is the most that a
   * JavaScript Map can hold. A valid payload of 512 MiB has fewer.
   */
  restoredPendingMax: 2 ** 24,
  /** The number of 1 MiB pages that a block's address can refer to. */
  slabPagesMax: 2 ** 15,
  /**
   * Number of these pages that no command gets. They are for compaction, for the list of deleted
   * values, and for elements that return to their queues.
   */
  reservedPages: 512,
  /** The number of further pages reserved for commands that are allowed while memory is full. */
  removalPages: 512,
  /**
   * Maximum total size of the blocks in these pages. Above it keys are evicted, or writes refused.
   * The other quarter is for pages that are partly used.
   */
  blockBytesMax: 24 * 1024 * MiB,
  /** Maximum size of the blocks that a quick command allocates in addition to its arguments. */
  quickWriteBytesMax: 512 * MiB,
  /**
   * Maximum number of keys. Above it, keys are evicted or writes are refused. Each key may need two
   * of the 2^30 records, one for itself and one for a timer.
   */
  keysMax: 500_000_000,
  /** Number of further keys for writes that were accepted already, and for running scripts. */
  reservedKeys: 30_000_000,
  /** Maximum sum of all charges, in which shared values count many times. It must stay exact. */
  chargedBytesMax: 2 ** 52,
  /**
   * A value with this many items or bytes accepts no further ones. Nodes count items in 31 bits,
   * and the list of deleted values counts KiB in 31 bits.
   */
  treeItemsMax: 1_000_000_000,
  treeBytesMax: 2 ** 40,
  /** The highest number of a group in a stream, and of a consumer in a group. */
  streamNumberMax: 2 ** 32 - 2,
  /** Time after which expired members are tried again if no page was free for their removal. */
  expiryRetryMs: 1000,
  /** Maximum number of records that one SCAN visits, whatever COUNT says. */
  scanRecordsMax: 10_000,
  /**
   * Total length of the names that one SCAN visits, or of the members and values for HSCAN and
   * similar commands. The last one may exceed it.
   */
  scanBytesMax: 1 * MiB,
  /**
   * Maximum number of expired keys, and of expired fields of hashes, that one entry removes. The
   * others are hidden and removed later.
   */
  expirePerEntryMax: 1000,
  /**
   * Each entry frees this much memory of deleted large values. A write that allocates at least
   * `pacedBytesMin` frees more.
   */
  bytesFreedPerEntry: 256 * KiB,
  pacedBytesMin: 64 * KiB,
  /**
   * Below level 5, an entry frees this number of blocks instead, and one more for each of these
   * bytes of the entry.
   */
  blocksFreedPerEntry: 100,
  entryBytesPerFreedBlock: 256,
  /** Maximum number of keys that one entry moves between the levels of the timing wheel. */
  cascadePerEntryMax: 2000,
  /**
   * Maximum number of keys evicted for one write or at the start of one entry. Later entries
   * continue.
   */
  evictPerWriteMax: 1024,
  /**
   * Maximum number of keys that eviction spares for another round before it evicts one in any case.
   */
  evictionStepsMax: 256,
  /** Maximum number of unused steps that evictions save up, to get past a long run of used keys. */
  savedEvictionStepsMax: 16_384,
  /**
   * Eviction chooses between probation and a main queue. Once it has no steps left, it still tries
   * this many keys from the other of the two.
   */
  otherQueueSteps: 16,
  /**
   * Work of compaction, in steps of about 15 ns (compaction/steps.ts): for each entry, for each ms
   * of the log's time, for each KiB of an entry, and at most in one entry.
   */
  compactionStepsPerEntry: 256,
  compactionStepsPerMs: 10_000,
  compactionStepsPerKiB: 512,
  compactionStepsMax: 128 * 1024,
  /** Compaction begins only for at least this size of holes in pages, or of free records. */
  compactionBytesMin: 4 * MiB,
  /** The number of buckets in a new hash table of keys. */
  firstBuckets: 1024,
  /** Maximum number of buckets, or of ghosts, beyond twice as many as the keys need. */
  spareTableEntriesMax: 64 * 1024,
  /** Maximum number of blocks in a page. Real pages never reach it, but tests lower it. */
  pageBlocksMax: 128 * 1024,
  /** Maximum number of keys that one entry moves into the order of a new eviction policy. */
  sweepPerEntryMax: 4096,
  /**
   * After a correction of the wall clock: records that one entry searches for deadlines that follow
   * the wall clock, and deadlines that it moves.
   */
  deadlinesSeenPerEntryMax: 32_768,
  deadlinesMovedPerEntryMax: 2000,
  /**
   * Maximum number of records in one batch of touches. Further touches in the same window are
   * dropped.
   */
  touchRecordsMax: 32_768,
  /** Maximum number of missed keys in one batch of touches. */
  touchMissesMax: 8192,
  /**
   * In the time that it takes to replace all keys once, probation's share of the capacity is
   * adjusted this many times, and shrinks by this many millionths.
   */
  probationPeriods: 16,
  probationShrinking: 10_000,
  /**
   * Probation grows by this many keys for each lost key, which is an evicted key that a read missed
   * and that no client stored again.
   */
  probationKeysPerLoss: 16,
  /** For this many missed keys that clients do store again, one that they don't is tolerated. */
  probationLoadsPerFailure: 32,
  /** The longest period in which writes to a new key count as part of its creation. */
  creationPeriodMs: 1000,
  /**
   * Flushed keys are freed gradually. Each entry has a budget of `flushedBytesPerEntry` for that.
   * Visiting a record costs `flushedBytesPerRecord`, and freeing a key costs its charge, up to
   * `flushedBytesPerKeyMax`.
   */
  flushedBytesPerEntry: 256 * KiB,
  flushedBytesPerRecord: 8,
  flushedBytesPerKeyMax: 1 * KiB,
  /** SCAN may pass this many records that are empty or in other databases, whatever its COUNT. */
  scanSkippedRecords: 8192,
  /**
   * Maximum number of slot migrations that a shard remembers. The oldest finished ones go first.
   */
  shardMovesMax: 64,
  /**
   * An epoch numbers the changes of a slot's owner. A repair skips this many, in case some were
   * used but lost from every log. 64-bit tokens have space for 32,768 epochs.
   */
  shardEpochsSkipped: 256,
  /** Records that one command checks for keys of other shards, and keys that it deletes. */
  shardSweepRecordsMax: 16_384,
  shardSweepKeysMax: 2048,
} as const;

assert(
  2 * (agreedLimits.keysMax + agreedLimits.reservedKeys) < 2 ** 30,
  'each key may have a timer',
);
assert(
  agreedLimits.blockBytesMax <
    (agreedLimits.slabPagesMax - agreedLimits.reservedPages - agreedLimits.removalPages) * MiB,
  'eviction must begin before the pages are used up',
);
assert(
  agreedLimits.onceHeldAnswerBytesMax >= agreedLimits.onceAnswerBytesMax,
  'an answer that is recorded can be held',
);

/** The largest double below 2^63. Redis accepts no later times. */
export const FAR_DUE_MAX_MS = 2 ** 63 - 1024;
