/**
 * The state machine's limits that may differ between nodes. They affect where memory is allocated
 * and when work is done, but never what an entry does. Limits that affect results are in
 * src/agreed-limits.ts.
 */
import { assert } from '../errors.js';
import { KiB, limits, MiB } from '../limits.js';

export const machineLimits = {
  /**
   * The size of the pieces in which a large value's bytes are sent to a client, if they need no
   * conversion. One large socket write is faster than several small ones.
   */
  streamedValuePieceBytes: 512 * KiB,
  /**
   * While a hash or another collection is streamed to a client, a Map tracks the blocks that the
   * reply hasn't read yet. The reply fails if there are more than this. It is half of a Map's
   * maximum size, because deleted entries also count toward that maximum.
   */
  unreadBlocksMax: 2 ** 23,
  /**
   * Maximum number of commands, such as KEYS, that may be scanning the whole keyspace in steps.
   * Each one slows down writes, so any further ones scan all keys in one go.
   */
  keyWalksMax: 64,
  /**
   * Approximate memory of all compiled scripts and functions. A script of ten lines takes about 15
   * KiB. Above the limit, a tenth of them is released, beginning with those that were compiled
   * first. They are compiled again when they are needed.
   */
  compiledBytesMax: 192 * MiB,
  /**
   * A Lua function library (FUNCTION LOAD) that takes more memory than this once loaded is reloaded
   * for each call.
   */
  loadedLibraryBytesMax: 16 * MiB,
  /**
   * A node limits how many commands it applies per event loop iteration. Copying this much data for
   * a snapshot counts as one command toward that limit.
   */
  applyCopiedPieceBytes: 1 * KiB,
  /**
   * After FLUSHDB ASYNC, later entries free the keys. Each such entry counts as this many commands
   * toward the limit per iteration.
   */
  applyCommandsPerFreeingEntry: 2048,
  /**
   * Entries of at least `preparedBytesMin`, which is more than a batch of short commands, have
   * their memory prefaulted before they are applied. That happens `readyPieceBytes` at a time,
   * which takes a few ms. A prefaulted buffer may be `readySlackBytes` larger than needed.
   */
  preparedBytesMin: 2 * MiB,
  readyPieceBytes: 4 * MiB,
  readySlackBytes: 1 * MiB + 64,
  /**
   * The most memory to prefault, which covers a string of the maximum length. Anything beyond it is
   * faulted in when it is used.
   */
  readyBytesMax: 640 * MiB,
  /**
   * The eviction preview shows operators which keys would be evicted next. It checks at most
   * `previewStepsMax` keys, and samples `previewSampleKeys` for its statistics. A real eviction
   * checks fewer keys before it picks one, so the preview always gets far enough to find that key.
   */
  previewStepsMax: 20_000,
  previewSampleKeys: 2048,
  /**
   * The keyspace keeps its data in pages of memory: keys and values in the slab, and the rest in
   * tables. This many of the slab's first pages, and of each table's, get their own buffers, so
   * that a small keyspace stays small. Later pages share large buffers. Freeing a single page's
   * buffer would rarely return its memory to the system, so such buffers are kept for reuse
   * instead.
   */
  slabPagesAloneMax: 8,
  tablePagesAloneMax: 2,
  /**
   * Large values get their own buffers until their total size reaches `longValuesAloneBytes`.
   * Further ones are pooled in arenas, which are large shared buffers. Values above
   * `pooledValueBytesMax` are never pooled, because emptying an arena means copying its values
   * elsewhere, and copying one of that size would stall the node.
   */
  longValuesAloneBytes: 16 * MiB,
  pooledValueBytesMax: 8 * MiB,
  /**
   * From this size on, a pooled value has an arena to itself. In a full cache with values of mixed
   * sizes, almost every write evicts a value of some other size. To release that value's memory
   * from a shared arena, we would have to move all the other values out of it.
   */
  unsharedPageBytesMin: 1 * MiB,
  /**
   * The slab or a table returns unused arena memory to the system once it exceeds both this and
   * 1/64 of the memory in use.
   */
  sparePagesBytes: 2 * MiB,
  /**
   * Pages without their own buffers share arenas of this size, which is large enough for glibc to
   * map each separately.
   */
  pageArenaBytes: 32 * MiB,
  /**
   * The size of the first buffer for copies of data that changes while views are open. Each further
   * buffer is twice as large.
   */
  snapshotCopiesBytesMin: 128 * KiB,
  /** Such a buffer grows in steps of this size. */
  snapshotCopiesStepBytes: 1 * MiB,
  /** Maximum number of open copy-on-write views, which serve snapshots, transfers and digests. */
  snapshotViewsMax: 4,
  /**
   * While a large hash or another collection migrates to another shard, we track which of its B+
   * tree leaves and large members change, so that only those are sent again. Beyond these numbers,
   * unchanged members are sent again too.
   */
  changedLeavesMax: 4096,
  changedLongItemsMax: 250_000,
} as const;

assert(
  machineLimits.preparedBytesMin > limits.batchBytesMax,
  'a batch of short commands is applied without preparation',
);
