/** The limits of search. Those that decide what an index contains stand beside their code. */
import { MiB } from '../../limits.js';

export const searchLimits = {
  /** Time for which search works in one iteration of the event loop. */
  searchTurnMs: 2,
  /** The same while it must keep pace with writes. */
  searchHurriedTurnMs: 8,
  /** Maximum number of steps for each of these milliseconds, whatever the clock says. */
  searchStepsPerMs: 4096,
  /** Time after which a search without TIMEOUT ends with an error. */
  searchTimeoutMs: 5000,
  /**
   * Maximum size of the searches that wait at a node. Each counts 8 KiB more than its command.
   * As much again is divided into shares, of which each index may use one.
   */
  searchWaitingBytesMax: 32 * MiB,
  searchWaitingShares: 256,
  /** Maximum number of matches that one search orders or aggregates. */
  searchHitsMax: 100_000,
  /** Number of further matches that a search keeps, to replace those that change meanwhile. */
  searchSpareHits: 8,
  /** Maximum size of the values that one search copies from keys. */
  searchReplyBytesMax: 64 * MiB,
  /** The same for all running searches and cursors together. Cursors may take half of it. */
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
  /** Building an index may exceed even a small maxmemory by this size. */
  searchExcessBytesMin: 16 * MiB,
  /** Maximum number of VECTOR_RANGE in a query. */
  searchVectorRangesMax: 8,
  /** Searches run in their order, until one has waited for this long. Then cheap ones go first. */
  searchInOrderMs: 10,
  /** Time for which a client that has closed its side of the connection may hold up others. */
  searchAbandonedMs: 100,
  /** Time after which a cursor that nobody reads is deleted. */
  searchCursorIdleMsMax: 300_000,
  /** To be built, each index reads the names of all keys. */
  searchIndexesMax: 4096,
} as const;
