/** The limits of links between clusters. */
import { KiB, MiB } from '../../limits.js';

export const linkLimits = {
  /**
   * The key log's segment size, the number of segments kept in memory, and its total size on disk.
   * A link that falls further behind than that copies all keys again.
   */
  linkSegmentBytes: 1 * MiB,
  linkSegmentsInMemory: 16,
  linkLogBytesMax: 1024 * MiB,
  /** Maximum number of prefixes per link, and of clusters that copy keys from this one. */
  linkPrefixesMax: 1000,
  linkReadersMax: 100,
  /**
   * Maximum number of keys in a batch, and of the time spent collecting them. For a value above
   * `linkSmallValueBytes`, only the changed members are sent if possible.
   */
  linkBatchKeysMax: 2000,
  linkBatchMsMax: 5,
  linkSmallValueBytes: 4 * KiB,
  /**
   * The minimum time between batches, which lets changes accumulate, and the maximum time, after
   * which an empty batch is sent as a heartbeat.
   */
  linkPauseMs: 10,
  linkSilenceMs: 1000,
  /** The number of batches that a link requests ahead of those that it has applied. */
  linkBatchesInFlight: 32,
  /**
   * The rate limit for each large value that changes often and must be resent whole, and the
   * maximum number of such values that are tracked.
   */
  linkWholeBytesPerMs: 1 * KiB,
  linkWholeValuesMax: 1000,
} as const;
