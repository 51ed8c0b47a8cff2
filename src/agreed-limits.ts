/**
 * The limits on which all nodes of a cluster must agree. They decide what an entry does to the
 * state, or what it replies: scripts and sessions turn replies into state, also those of reads.
 *
 * Never change one of these values. Nodes of two releases would diverge, and so would a node that
 * applies its old log again. Add a limit that applies from a new level on (levels.ts), and keep the
 * old one for lower levels. agreed-limits.test.ts pins each value by its level.
 */
import { assert } from './errors.js';
import { KiB, MiB } from './limits.js';

export const agreedLimits = {
  /** The length of a read lease, for which the leader and the holder must count the same time. */
  leaseMs: 400,
  /** Size of the chunks of a snapshot. Its reader expects them, and the digest depends on them. */
  snapshotChunkBytes: 1 * MiB,
  /**
   * A streamed reply is made in pieces of this size. Each step visits at most this number of keys.
   * A session does not record an answer that takes several pieces or steps.
   */
  streamedPieceBytes: 256 * KiB,
  streamedPieceKeys: 2048,
  /**
   * Minimum size of a value that is streamed: it is copied when its client can receive it, and not
   * when its command runs.
   */
  streamedValueBytesMin: 16 * KiB,
  /** Maximum size of a reply that borrows unused memory of the data (reply-limit.ts). */
  borrowingBytesMax: 1024 * MiB,
  /**
   * Total size of the scripts that EVALSHA finds. Limits of one script: steps, total size of the
   * strings that it creates, and of the data that must be kept to undo its changes.
   */
  scriptBytesMax: 16 * MiB,
  scriptStepsMax: 5_000_000,
  scriptMadeBytesMax: 1024 * MiB,
  scriptUndoBytesMax: 2048 * MiB,
  /** Maximum number of steps for the commands that one script sends (call-costs.ts). */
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
   * Elements that were removed for waiting clients, until their nodes report that the clients have
   * got them: number, and approximate size. Above it, clients keep waiting.
   */
  handedOutMax: 10_000,
  handedOutBytesMax: 64 * MiB,
  /**
   * Size of what one waiting client gets at once: no more elements are added above the first limit,
   * and the second one is the longest text that all versions of Node.js support.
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
   * Guarded fills know this number of the newest entries, removals of keys, and fences. An older
   * position is refused. The prefix of a fence is cut to the last limit.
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
   * How many times as long as a payload of RESTORE the names of its producers may be, counted once
   * for each message. That is enough for names of 3 KB.
   */
  producerRepeatsMax: 100,
  /** Maximum number of vertices of a polygon in GEOSEARCH. Each member is compared with all. */
  polygonVerticesMax: 10_000,
  /** Maximum size of the bits of a Bloom filter. So RESTORE accepts its payload. */
  bloomBytesMax: 400 * MiB,
  /**
   * Maximum number of layers of a Bloom filter, and of bits that an item sets in one. Redis ends
   * before that, at the smallest error rate that a double can hold.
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
  /** Limits of a JSON document: its size as it is stored, and its levels, which Redis loads too. */
  jsonBytesMax: 64 * MiB,
  jsonDepthMax: 127,
  /**
   * Limits of a path in a document: its length, the levels of its filters, the parts of a regular
   * expression, and the steps of one command (commands/json/work.ts). A read must end well within
   * an election timeout, while the other nodes know about a long write.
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
   * Maximum number of pending entries of a group in a payload, which is what a Map holds. A valid
   * payload of 512 MiB has fewer.
   */
  restoredPendingMax: 2 ** 24,
  /** Number of pages of 1 MiB that the addresses of blocks can name. */
  slabPagesMax: 2 ** 15,
  /**
   * Number of these pages that no command gets. They are for compaction, for the list of deleted
   * values, and for elements that return to their queues.
   */
  reservedPages: 512,
  /** Number of further pages that only commands get which are allowed while the memory is full. */
  removalPages: 512,
  /**
   * Maximum total size of the blocks in these pages. Above it keys are evicted, or writes refused.
   * The other quarter is for pages that are partly used.
   */
  blockBytesMax: 24 * 1024 * MiB,
  /** Maximum size of the blocks that a quick command allocates in addition to its arguments. */
  quickWriteBytesMax: 512 * MiB,
  /** Maximum number of keys, with the same effect. Each may need two of the 2^30 records. */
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
  /** Maximum number of such steps that evictions save up, for a long row of keys in use. */
  savedEvictionStepsMax: 16_384,
  /** Number of keys of the other queue that an eviction tries when it has no steps left. */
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
  /** Number of buckets of a new index. */
  firstBuckets: 1024,
  /** Maximum number of buckets, or of ghosts, beyond twice as many as the keys need. */
  spareTableEntriesMax: 64 * 1024,
  /** Maximum number of blocks in a page. All that fit are fewer; tests make pages tiny with it. */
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
   * While the keys are replaced once, the share of probation is adjusted this often, and loses this
   * many millionths.
   */
  probationPeriods: 16,
  probationShrinking: 10_000,
  /** Number of keys by which probation grows for each key that was lost. */
  probationKeysPerLoss: 16,
  /** One load in this many may fail without counting as a loss. */
  probationLoadsPerFailure: 32,
  /** The longest period in which writes to a new key count as part of its creation. */
  creationPeriodMs: 1000,
  /**
   * The work that each entry spends on flushed keys, in bytes. Passing a record costs the second
   * number, and freeing a key costs its charge, up to the third.
   */
  flushedBytesPerEntry: 256 * KiB,
  flushedBytesPerRecord: 8,
  flushedBytesPerKeyMax: 1 * KiB,
  /** SCAN may pass this many records that are empty or in other databases, whatever its COUNT. */
  scanSkippedRecords: 8192,
  /** Maximum number of moves of slots that a shard remembers. The oldest ended ones go first. */
  shardMovesMax: 64,
  /** Epochs that a repair skips for steps that no log remembers. 64-bit tokens hold 32,768. */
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
