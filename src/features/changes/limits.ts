/** The limits of the stream of changes. */
import { assert } from '../../errors.js';
import { KiB, MiB } from '../../limits.js';

export const changeLimits = {
  /**
   * Limits for each client that reads a feed of changes: prefixes that are remembered, and length
   * of a text that it reports.
   */
  nearPrefixesMax: 10,
  nearTextBytesMax: 1 * KiB,
  /**
   * The size of the ring, and of the pieces in which it discards its oldest changes. The ring is
   * kept while any node has a reader, and for `changesHeldMs` afterwards. A node with readers asks
   * the others to keep recording every `changesAskedAgainMs`.
   */
  changesBytesMax: 32 * MiB,
  changesPieceBytes: 1 * MiB,
  /**
   * The size of the ring while it stores values, and the largest value that it stores. Larger
   * values are read from the keyspace.
   */
  changesWithValuesBytesMax: 64 * MiB,
  changeValueBytesMax: 64 * KiB,
  changesHeldMs: 300_000,
  changesAskedAgainMs: 10_000,
  /** Maximum number of readers per node. */
  changeReadersMax: 10_000,
  /** Maximum number of prefixes for which XREAD remembers the newest change. */
  feedPrefixesMax: 20_000,
  /**
   * The readers' work budget per event loop iteration. After a run, they pause for
   * `changesRestShare` times as long as it took, up to `changesRestMsMax`. So a few changes arrive
   * immediately, and a flood arrives in batches.
   */
  changesWorkPerIterationMax: 10_000,
  changesRestShare: 10,
  changesRestMsMax: 50,
  /** Minimum interval between the extra replication rounds that serve readers on followers. */
  changesHurryMs: 2,
  /**
   * Limits of one reply to XREAD on a feed of changes: entries, bytes, and the approximate number
   * of keys and changes that are checked for it.
   */
  feedEntriesMax: 10_000,
  feedBytesMax: 1 * MiB,
  feedChecksMax: 100_000,
  /** Maximum size of the delayed changes of all waiting reads. Each read has an equal share. */
  delayedBytesMax: 4 * MiB,
} as const;

assert(
  changeLimits.changesBytesMax >= 2 * changeLimits.changesPieceBytes,
  'one piece is always written',
);
assert(
  changeLimits.changesHeldMs > changeLimits.changesAskedAgainMs,
  'other nodes are asked again while they hold the changes',
);
