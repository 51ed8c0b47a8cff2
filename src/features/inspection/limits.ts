/** The limits of the reports and the jobs of the console. */
import { KiB, MiB } from '../../limits.js';

export const inspectionLimits = {
  /**
   * Limits for the report on the keys that applications cache in their own memory (near caches):
   * keys to sample from those that CLIENT TRACKING follows, keys to iterate over per event loop
   * iteration, applications per node, and folders per application.
   */
  nearKeysMax: 50_000,
  nearKeysPassedMax: 20_000,
  nearCachesMax: 500,
  nearFoldersMax: 200,
  /** Total length of the names on one page of keys. The last name may exceed it. */
  httpPageNameBytesMax: 1 * MiB,
  /**
   * The length of the metric history: 720 rows for an hour, plus one because nodes start their rows
   * at different times.
   */
  metricRowsMax: 721,
  /** The key history keeps this many changes of each of its three kinds, at up to 40 bytes each. */
  keyHistoryChangesMax: 2 ** 18,
  /** A full history skips new changes rather than overwrite any that are younger than this. */
  keyHistorySpanMs: 10_000,
  /** How many changes to whole databases, such as FLUSHDB, the history keeps. */
  keyHistoryFlushesMax: 100,
  /**
   * Nodes tell each other which client made a change. One reply covers this many changes of each
   * kind.
   */
  keyHistorySendersMax: 1000,
  /**
   * Limits for the busiest keys: commands that a node samples per second, keys counted per command,
   * keys remembered, the length of their names, and keys that a node reports.
   */
  keyUsesSampledPerSecond: 500,
  keyUsesPerCommandMax: 64,
  keyUsesKeysMax: 1000,
  keyUsesNameBytesMax: 1 * KiB,
  keyUsesReportedMax: 500,
  /** Limits of a command in the log view: its arguments, and the length of its key. */
  logArgumentsMax: 1000,
  logKeyBytesMax: 256,
  /** Maximum length of the pattern of a search in the log. */
  logPatternBytesMax: 1 * KiB,
  /** Maximum number of clients that are shown. */
  clientsShownMax: 500,
  /** Maximum number of concurrent key scans. */
  keyScansMax: 32,
  /** Maximum number of folders that are counted separately, and that are shown. */
  foldersCountedMax: 32_768,
  foldersShownMax: 200,
  /** How many prefixes of keys that can't be evicted are listed. */
  unevictablePrefixesMax: 10,
  /** Those prefixes are found in a sample of this many names, which are cut to this length. */
  sampledNamesMax: 2048,
  sampledNameBytesMax: 1 * KiB,
  /** Maximum number of jobs on many keys at one node, and of ended jobs that are still shown. */
  jobsMax: 4,
  jobsEndedMax: 20,
  /**
   * A bulk job may not learn whether it changed a key, for example if the leader fails. With more
   * than this many such keys, it retries them before it continues.
   */
  jobKeysOpenMax: 10_000,
  /** Maximum numbers of queues and of consumer groups that a node measures. */
  watchedQueuesMax: 10_000,
  watchedGroupsMax: 10_000,
  /**
   * The work budget of one periodic check: records to search for new queues, and queues, groups and
   * consumers to measure.
   */
  queueSearchRecords: 16_384,
  queueMeasureItems: 500,
  /** Maximum numbers of queues, and of their groups, in an answer of /v1/queues. */
  queuesShownMax: 500,
  /** Maximum numbers of queues, and of their groups, that have series of their own in /metrics. */
  queueSeriesMax: 50,
  /** Maximum number of notes that change-times.ts keeps. */
  changeNotesMax: 2048,
  /** Maximum number of keys that the eviction preview shows. */
  previewKeysMax: 100,
} as const;
