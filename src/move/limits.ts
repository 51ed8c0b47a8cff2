/** The limits of imports, exports and comparisons. */
import { KiB, MiB } from '../limits.js';

export const moveLimits = {
  /** Maximum number of refused lines that an import's result lists with their reasons. */
  importRefusalsMax: 1000,
  /** Maximum number of lost keys that a ledger remembers by name. */
  ledgerNamesMax: 10_000,
  /** Maximum length of a key name or message that a ledger stores. */
  ledgerLineLengthMax: 1000,
  /** Maximum number of losses of each kind that a ledger's report lists. */
  ledgerShownMax: 20,
  /** Maximum number of consecutive failed full syncs. Each attempt makes the source fork. */
  importFullCopiesMax: 5,
  /** Maximum number of large values for which a live import replays commands instead of copying. */
  importLargeValuesMax: 200_000,
  /** Maximum total size of the commands that are waiting to be replayed. */
  importStepBytesMax: 256 * MiB,
  /** A comparison stops once more than this many keys differ. */
  compareDifferencesMax: 100_000,
  /** Maximum number and length of the rows that are searched for a CSV header. */
  importHeaderRowsMax: 20,
  importHeaderBytesMax: 64 * KiB,
  /** Maximum number of connections to the port that serves PSYNC followers. */
  followersMax: 100,
  /** Maximum size of a command that is sent to that port. */
  followerQueryBytesMax: 64 * KiB,
  /** Maximum number of bytes in a single write to a follower's socket. */
  followerWriteBytes: 256 * KiB,
  /** How long a follower has to wait after a failed full sync before it can retry. */
  followerRetryMs: 5000,
  /** The default size of the replication backlog, which holds recent changes for followers. */
  followerBacklogBytes: 256_000_000,
} as const;
