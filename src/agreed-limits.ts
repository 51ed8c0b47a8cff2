/**
 * The limits on which all nodes of a cluster must agree. They decide what a log entry does to the
 * state, or what its commands reply. Replies matter even for reads, because scripts act on them and
 * sessions store them.
 *
 * Never change one of these values. Nodes of two releases would diverge, and so would a node that
 * applies its old log again. Add a limit that applies from a new level on (levels.ts), and keep the
 * old one for lower levels. agreed-limits.test.ts pins each value by its level.
 *
 * GLOSSARY.md defines the terms. An "entry" here is a log entry: background work, such as expiry or
 * freeing deleted values, is spread over many entries.
 */
import { assert } from './errors.js';
import { KiB, MiB } from './limits.js';

export const agreedLimits = {
  /**
   * The length of a read lease, during which a node answers reads without asking the others. The
   * leader and the lease's holder must count the same time.
   */
  leaseMs: 400,
  /**
   * The size of a snapshot's chunks. The code that loads a snapshot expects this size, and the hash
   * by which nodes compare their states depends on it.
   */
  snapshotChunkBytes: 1 * MiB,
  /**
   * A large reply is streamed in pieces of this size, and visits at most this many keys at a time.
   * A session doesn't store a reply that exceeds either limit.
   */
  streamedPieceBytes: 256 * KiB,
  streamedPieceKeys: 2048,
  /**
   * Minimum size of a value that is streamed: it is copied when its client can receive it, and not
   * when its command runs.
   */
  streamedValueBytesMin: 16 * KiB,
  /**
   * A large reply may exceed `command-memory-limit` (the setting that limits one command's memory)
   * by borrowing memory that the data isn't using. That limit and the borrowed memory together may
   * not exceed this size.
   */
  borrowingBytesMax: 1024 * MiB,
  /**
   * The total size of the scripts that are stored for EVALSHA. The next three limit one run of a
   * script: its steps, the total length of the strings that it creates, and the data that is kept
   * to undo its changes.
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
   * A reply that may be the only copy of a queue's element, such as LPOP's, is held until its
   * client confirms receiving it. These limit the approximate total size of those replies, the
   * length of one reply to a non-blocking command, and how long a reply is held if others need the
   * space.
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
   * Limits on one reply to a blocked client, such as BLMPOP's. The command stops popping elements
   * once it reaches the first size. The second is a hard limit, the longest string that all
   * versions of Node.js support.
   */
  handedAnswerBytes: 16 * MiB,
  handedAnswerBytesMax: 512 * MiB - 1 * KiB,
  /**
   * Keys that clients have blocked on, as with BLPOP, are probably job queues, so they are never
   * evicted. These limit how many of their names are remembered, and the length of each. When there
   * are too many, the least recently used name is forgotten, but an existing key with that name
   * stays protected until it is removed.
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
  /** Bounds on the prefixes that relays give a deadline, and on the causes that they report. */
  relayedPrefixesMax: 100,
  relayedPrefixBytesMax: 256,
  relayCauseBytesMax: 500,
  /** A relay counts as running for this long after its last report. */
  relayRunningMs: 3000,
  /** Bounds on the addresses of a paired database, and on each text that describes it. */
  relayAddressesMax: 16,
  relayIdentityBytesMax: 300,
  /** A tentative pairing lapses this long after a relay last found nothing to lose. */
  relayLapseMs: 60_000,
  /** Another database can contest an automatic pairing for this long after its first proof. */
  relayContestMs: 600_000,
  /** Maximum number of prefixes in the setting `keep-prefixes`, whose keys are never evicted. */
  keepPrefixesMax: 100,
  /** Maximum number of members that HRANDFIELD returns if it may return one several times. */
  randomRepeatsMax: 100_000,
  /**
   * Maximum total length of the compressed strings in one payload of RESTORE, after they are
   * unpacked. That can be 88 times their length in the payload.
   */
  unpackedBytesMax: 1024 * MiB,
  /**
   * To detect retries of XADD with IDMP, a stream remembers each producer's recent messages. A
   * payload lists a producer's name once, but RESTORE stores a copy of the name with each message,
   * so a small payload could take a lot of memory. RESTORE fails if the copies total more than this
   * many times the payload's size.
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
   * Limits how many Bloom filter bits one command checks: a base allowance, an extra allowance per
   * item in its arguments, and an overall maximum. An item usually takes 10 to 30, but thousands in
   * a filter with an extreme error rate.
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
   * Limits on a JSON document: its stored size, and its nesting depth. The depth is low enough that
   * Redis can load the document too.
   */
  jsonBytesMax: 64 * MiB,
  jsonDepthMax: 127,
  /**
   * Limits on a JSONPath: its length, the nesting depth of its filters, the number of parts in a
   * regular expression, and the steps of one command (commands/json/work.ts). A read must finish
   * well within an election timeout. A write may take longer, because the other nodes apply it too
   * and allow for the delay.
   */
  jsonPathBytesMax: 256 * KiB,
  jsonFilterDepthMax: 32,
  jsonRegexSizeMax: 10_000,
  jsonReadStepsMax: 6_000_000,
  jsonWriteStepsMax: 24_000_000,
  /** The most that a JSON write can allocate in blocks within `jsonWriteStepsMax` steps. */
  jsonWriteBytesMax: 1024 * MiB,
  /**
   * The maximum total size of the members that one command collects for its result, which is about
   * the longest possible byte array, and the maximum number of locations that one geo search finds.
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
   * The number of pages, out of `slabPagesMax`, that clients' commands can't use. They are reserved
   * for compaction, for the list of deleted values, and for putting back elements that were popped
   * for a client that has disappeared.
   */
  reservedPages: 512,
  /**
   * Removing a member can itself need a new page. This many pages, in addition to `reservedPages`,
   * are only available to commands that remove members.
   */
  removalPages: 512,
  /**
   * Maximum total size of all blocks in use. Above it, keys are evicted or writes are refused. It
   * is 24 of the 32 GiB that the pages can hold, because many pages are only partly used.
   */
  blockBytesMax: 24 * 1024 * MiB,
  /**
   * The most that a write to a few members of a value can allocate in blocks, in addition to its
   * arguments. If this much is free, such a write certainly fits.
   */
  quickWriteBytesMax: 512 * MiB,
  /**
   * The maximum number of keys. Above it, keys are evicted or writes are refused. Each key may need
   * two of the 2^30 records: one for itself, and one as a timer if its hash fields expire.
   */
  keysMax: 500_000_000,
  /** How far `keysMax` may be exceeded by writes already accepted, and by running scripts. */
  reservedKeys: 30_000_000,
  /**
   * The maximum sum of all charges, which must stay exact as a double. It can exceed the real
   * memory, because COPY shares a value's memory but each copy is charged in full.
   */
  chargedBytesMax: 2 ** 52,
  /**
   * A value with this many items or bytes accepts no more. A tree counts its items in 31 bits, and
   * the list of deleted values counts KiB in 31 bits.
   */
  treeItemsMax: 1_000_000_000,
  treeBytesMax: 2 ** 40,
  /** A stream numbers its consumer groups, and each group its consumers, up to this limit. */
  streamNumberMax: 2 ** 32 - 2,
  /**
   * Removing expired hash fields can need a new page. If none is free, it is retried this much
   * later.
   */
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
   * `pacedBytesMin` frees more, so that freeing keeps up with allocation.
   */
  bytesFreedPerEntry: 256 * KiB,
  pacedBytesMin: 64 * KiB,
  /**
   * Below level 5, an entry frees this many blocks instead, plus one for every
   * `entryBytesPerFreedBlock` bytes of its own size.
   */
  blocksFreedPerEntry: 100,
  entryBytesPerFreedBlock: 256,
  /**
   * Keys with a TTL are in a timing wheel, and move to finer buckets as their expiry approaches.
   * One entry moves at most this many.
   */
  cascadePerEntryMax: 2000,
  /**
   * Maximum number of keys evicted for one write or at the start of one entry. Later entries
   * continue.
   */
  evictPerWriteMax: 1024,
  /**
   * Eviction skips keys that have been used, at one step each. After this many steps, it takes a
   * key even if it has been used.
   */
  evictionStepsMax: 256,
  /**
   * An eviction that needs fewer than `evictionStepsMax` steps saves the rest, so that a later one
   * can get past a long run of used keys. At most this many steps are saved.
   */
  savedEvictionStepsMax: 16_384,
  /**
   * Eviction takes its keys from two queues: probation, and a main queue for keys that have been
   * used. If it runs out of steps in one queue, it still tries this many keys from the other.
   */
  otherQueueSteps: 16,
  /**
   * An entry's budget for compaction, in steps of about 15 ns (compaction/steps.ts). It is a base
   * amount, plus more per ms since the previous entry and per KiB of its size, up to a maximum.
   */
  compactionStepsPerEntry: 256,
  compactionStepsPerMs: 10_000,
  compactionStepsPerKiB: 512,
  compactionStepsMax: 128 * 1024,
  /** Compaction only starts once freed blocks, or unused records, add up to at least this size. */
  compactionBytesMin: 4 * MiB,
  /** The number of buckets in a new hash table of keys. */
  firstBuckets: 1024,
  /**
   * The hash table of keys and the table of ghosts shrink once they exceed twice the size that the
   * keys need by this many elements.
   */
  spareTableEntriesMax: 64 * 1024,
  /** Maximum number of blocks in a page. Real pages never reach it, but tests lower it. */
  pageBlocksMax: 128 * 1024,
  /** After the eviction policy changes, one entry moves at most this many keys to its queues. */
  sweepPerEntryMax: 4096,
  /**
   * When the wall clock is corrected, expiry times that were given as dates (EXPIREAT) have to
   * move. These limit how many records one entry checks, and how many expiry times it moves.
   */
  deadlinesSeenPerEntryMax: 32_768,
  deadlinesMovedPerEntryMax: 2000,
  /**
   * A node collects touches for a short time, and then logs them as a batch. This limits the
   * records in a batch, and further touches are dropped.
   */
  touchRecordsMax: 32_768,
  /** A batch of touches also reports up to this many evicted keys that reads have missed. */
  touchMissesMax: 8192,
  /**
   * Probation gets an adaptive share of the cache. In a cache of N keys, the share is adjusted
   * `probationPeriods` times for every N new keys. Over those N keys, it shrinks by
   * `probationShrinking` millionths of the cache (one percentage point), and grows according to
   * `probationKeysPerLoss`.
   */
  probationPeriods: 16,
  probationShrinking: 10_000,
  /**
   * Probation grows by this many keys for each lost key, which is an evicted key that a read missed
   * and that no client stored again.
   */
  probationKeysPerLoss: 16,
  /**
   * Some keys only look lost because the client failed to fetch their values after the miss, for
   * example from its database. To allow for that, one lost key is ignored for every this many
   * evicted keys that clients do store again.
   */
  probationLoadsPerFailure: 32,
  /**
   * Writes that build up a new key, such as EXPIRE after LPUSH, shouldn't make it look popular. So
   * time is divided into periods of at most this length, and such writes don't count as uses for
   * eviction during the period in which the key was created.
   */
  creationPeriodMs: 1000,
  /**
   * FLUSHDB ASYNC leaves its keys to be freed gradually. Each entry has a budget of
   * `flushedBytesPerEntry` for that. Visiting a record costs `flushedBytesPerRecord`, and freeing a
   * key costs its charge, up to `flushedBytesPerKeyMax`.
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
   * A hash slot's epoch increases whenever the slot moves to another shard. It is part of a lock's
   * fencing token, a number that must grow each time the lock is granted. If both shards of a
   * migration have lost their logs, nobody may remember the slot's latest epoch, and reusing it
   * would repeat tokens. When that is possible, `shard repair` skips this many epochs. A 64-bit
   * token has space for 32,768 epochs.
   */
  shardEpochsSkipped: 256,
  /**
   * After a slot migration, a shard deletes the keys that it no longer owns in several commands.
   * These limit how many records one command checks, and how many keys it deletes.
   */
  shardSweepRecordsMax: 16_384,
  shardSweepKeysMax: 2048,
  /**
   * Scripts and moves may together exceed a full cache's limit by this share of it, or by this many
   * bytes if that is more. For `maxkeys`, a key counts as `overshootBytesPerKey`.
   */
  overshootShare: 1 / 4,
  overshootBytesMin: 4 * MiB,
  overshootBytesPerKey: 1 * KiB,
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

/** The latest expiry time, which is the largest double below 2^63. Redis accepts no later ones. */
export const FAR_DUE_MAX_MS = 2 ** 63 - 1024;
