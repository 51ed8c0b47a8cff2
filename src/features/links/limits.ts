/** The limits of links between clusters. */
import { KiB, MiB } from '../../limits.js';

export const linkLimits = {
  /**
   * The log of changed keys for links to other clusters: size of a segment, number of segments in
   * memory, and total size on the disk. Links that are further behind copy all keys again.
   */
  linkSegmentBytes: 1 * MiB,
  linkSegmentsInMemory: 16,
  linkLogBytesMax: 1024 * MiB,
  /** Number of prefixes of a link, and of clusters that copy keys from this one. */
  linkPrefixesMax: 1000,
  linkReadersMax: 100,
  /**
   * Limits of what a link sends at once: keys, and time to collect them. Values above
   * `linkSmallValueBytes` are sent by their changed members where that is possible.
   */
  linkBatchKeysMax: 2000,
  linkBatchMsMax: 5,
  linkSmallValueBytes: 4 * KiB,
  /**
   * Minimum time between two batches, so that many changes travel together, and maximum time
   * without one, which shows that the link works.
   */
  linkPauseMs: 10,
  linkSilenceMs: 1000,
  /** Number of batches that the other cluster may send before it knows that they were applied. */
  linkBatchesInFlight: 32,
  /**
   * A value that changes often and has to be sent as a whole is sent at most at this speed, in
   * bytes per ms, and at most this number of such values is remembered.
   */
  linkWholeBytesPerMs: 1 * KiB,
  linkWholeValuesMax: 1000,
} as const;
