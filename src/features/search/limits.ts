/** Resource limits for search. Limits that affect an index's contents are next to their code. */
import { MiB } from '../../limits.js';

export const searchLimits = {
  /** How long search may run per event loop iteration. */
  searchTurnMs: 2,
  /** Replaces `searchTurnMs` while changed keys are waiting to be indexed. */
  searchHurriedTurnMs: 8,
  /**
   * A time slice also ends after this many steps for each millisecond of its length, even if the
   * clock hasn't advanced. A step is the work up to a generator's next `yield`.
   */
  searchStepsPerMs: 4096,
  /** The timeout for a search that doesn't specify TIMEOUT. */
  searchTimeoutMs: 5000,
  /**
   * The maximum total size of a node's queued searches, counting each as its command plus 8 KiB.
   */
  searchWaitingBytesMax: 32 * MiB,
  /**
   * Keeps one slow index from locking out the others. An index whose queue is smaller than
   * `searchWaitingBytesMax` divided by this number may still add searches, until the node's total
   * reaches twice that limit.
   */
  searchWaitingShares: 256,
  /** Maximum number of matches that one search orders or aggregates. */
  searchHitsMax: 100_000,
  /**
   * A search keeps this many matches beyond those that it will return. They fill in if a write
   * removes or demotes one of its results while it runs.
   */
  searchSpareHits: 8,
  /** Maximum size of the values that one search copies from keys. */
  searchReplyBytesMax: 64 * MiB,
  /** Limits the copies of all running searches and cursors together. Cursors may use half. */
  searchCopiedBytesMax: 96 * MiB,
  /** Maximum size of a command, and the number of its arguments. */
  searchCommandBytesMax: MiB,
  searchArgumentsMax: 4096,
  /** Maximum length of a query or a filter, with the texts of its parameters. */
  searchQueryBytesMax: 64 * 1024,
  /** Maximum number of words, tags and ranges in a query. A word counts once for each field. */
  searchQueryTermsMax: 4096,
  /** Maximum number of parentheses, negations and field names around a part of a query. */
  searchQueryDepthMax: 64,
  /** The least amount by which an index build may exceed maxmemory (index/reserved-memory.ts). */
  searchExcessBytesMin: 16 * MiB,
  /** Maximum number of VECTOR_RANGE in a query. */
  searchVectorRangesMax: 8,
  /** Searches run in arrival order until one has waited this long. Then cheap ones go first. */
  searchInOrderMs: 10,
  /**
   * How long a client that has half-closed its connection may hold up other searches. It may still
   * be reading, as with `printf ... | nc`, so its search is only dropped if others are waiting.
   */
  searchAbandonedMs: 100,
  /** An idle cursor is deleted after this long. */
  searchCursorIdleMsMax: 300_000,
  /** The number of indexes is limited because building each one scans the names of all keys. */
  searchIndexesMax: 4096,
} as const;
