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
   * Above it, an index may still use this size divided by the maximum number of indexes.
   */
  searchWaitingBytesMax: 32 * MiB,
  /** Maximum number of matches that one search orders or aggregates. */
  searchHitsMax: 100_000,
  /** Number of further matches that a search keeps, to replace those that change meanwhile. */
  searchSpareHits: 8,
  /** Maximum size of the values that one search copies from keys. */
  searchReplyBytesMax: 64 * MiB,
  /** The same for the running searches of all indexes together. */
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
  /** Each write of a key is compared with the prefixes of all indexes. */
  searchIndexesMax: 256,
} as const;
