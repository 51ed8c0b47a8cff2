/**
 * The limits of the state machine in which nodes may differ: they decide where memory lies and when
 * work is done, never what an entry does. Those that do are in src/agreed-limits.ts.
 */
import { assert } from '../errors.js';
import { KiB, limits, MiB } from '../limits.js';

export const machineLimits = {
  /**
   * The size of pieces of values that are sent as they are. One long write takes less time than
   * several short ones.
   */
  streamedValuePieceBytes: 512 * KiB,
  /**
   * Maximum number of nodes and long members whose changes one streamed reply follows, or it fails.
   * A Map holds twice as many, but counts deleted ones too.
   */
  unreadBlocksMax: 2 ** 23,
  /**
   * Maximum number of concurrent walks over all keys for streamed replies. Further ones run in one
   * step.
   */
  keyWalksMax: 64,
  /**
   * Approximate memory of all compiled scripts and functions. A script of ten lines takes about 15
   * KiB. Above the limit, a tenth of them is released, beginning with those that were compiled
   * first. They are compiled again when they are needed.
   */
  compiledBytesMax: 192 * MiB,
  /** A library that takes more memory after it was loaded is loaded again for each call. */
  loadedLibraryBytesMax: 16 * MiB,
  /** To copy this much data for a snapshot counts as the work of one command. */
  applyCopiedPieceBytes: 1 * KiB,
  /** An entry that frees flushed keys takes about as long as this many commands. */
  applyCommandsPerFreeingEntry: 2048,
  /**
   * From `preparedBytesMin`, which is more than a batch of short commands, the memory for an entry
   * is prefaulted before the entry is applied, one piece at a time, which takes some ms. A
   * prefaulted buffer may be `readySlackBytes` longer than what is needed.
   */
  preparedBytesMin: 2 * MiB,
  readyPieceBytes: 1 * MiB,
  readySlackBytes: 1 * MiB + 64,
  /**
   * Maximum size of prefaulted memory: a string of the maximum length and more. Memory above it is
   * faulted in when it is used.
   */
  readyBytesMax: 640 * MiB,
  /**
   * Limits of the eviction preview: keys that are checked for it, and the sample that shows how
   * other keys are used. The first exceeds the steps of one eviction, so that its key is found.
   */
  previewStepsMax: 20_000,
  previewSampleKeys: 2048,
  /**
   * Number of the first pages of the slab, and of another region, that have a buffer of their own.
   * The allocator seldom returns such buffers to the system, so they are kept for the next pages.
   */
  slabPagesAloneMax: 8,
  tablePagesAloneMax: 2,
  /**
   * Total size of the long values that have a buffer of their own. Further ones are in arenas,
   * unless they are so long that a copy would hold up the node.
   */
  longValuesAloneBytes: 16 * MiB,
  pooledValueBytesMax: 8 * MiB,
  /**
   * Unused memory of arenas is surplus if a region has more than this, and more than a 64th of what
   * it uses.
   */
  sparePagesBytes: 2 * MiB,
  /**
   * Further pages are allocated together in areas of this size, for which glibc uses separate
   * mappings.
   */
  pageArenaBytes: 32 * MiB,
  /**
   * Size of the first area for data that changes while views are open. Each next area is twice as
   * large.
   */
  snapshotCopiesBytesMin: 128 * KiB,
  /** Such an area grows in steps of this size. */
  snapshotCopiesStepBytes: 1 * MiB,
  /** Maximum number of open copy-on-write views, which serve snapshots, transfers and digests. */
  snapshotViewsMax: 4,
  /**
   * Maximum numbers of changed leaves, and of long items, that are remembered while trees are
   * copied to another shard. Beyond these, unchanged items are sent again.
   */
  changedLeavesMax: 4096,
  changedLongItemsMax: 250_000,
} as const;

assert(
  machineLimits.preparedBytesMin > limits.batchBytesMax,
  'a batch of short commands is applied without preparation',
);
