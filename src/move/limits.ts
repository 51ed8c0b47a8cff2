/** The limits of imports, exports and comparisons. */
import { KiB, MiB } from '../limits.js';

export const moveLimits = {
  /** Maximum number of refused lines that the answer to an import explains. */
  importRefusalsMax: 1000,
  /**
   * Maximum number of lost keys that the verdict of a move remembers by name, the length of the
   * name and line it keeps, and how many lines of each kind it repeats in a report.
   */
  verdictNamesMax: 10_000,
  verdictLineLengthMax: 1000,
  verdictShownMax: 20,
  /** Maximum number of failed copies of all keys in a row. Each one makes the source fork. */
  importFullCopiesMax: 5,
  /**
   * The large values whose changes an import repeats instead of copying them, and the size of the
   * changes that wait for that.
   */
  importLargeValuesMax: 200_000,
  importStepBytesMax: 256 * MiB,
  /** Above this number of keys that differ, the remaining ones are not compared. */
  compareDifferencesMax: 100_000,
  /** Maximum number and length of the rows in which an import looks for the names of columns. */
  importHeaderRowsMax: 20,
  importHeaderBytesMax: 64 * KiB,
  /**
   * Limits of the port for followers that speak PSYNC: connections, the size of one command, the
   * bytes that are written to one of them at a time, and the pause after a failed copy of all keys.
   */
  followersMax: 100,
  followerQueryBytesMax: 64 * KiB,
  followerWriteBytes: 256 * KiB,
  followerRetryMs: 5000,
  /** By default, this many bytes of the newest changes are kept for those followers. */
  followerBacklogBytes: 256_000_000,
} as const;
