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
   * Size of the newest changes to keys that are kept in memory, and of the pieces in which the
   * oldest are deleted. They are kept while any node has a reader and for `changesHeldMs` after it.
   * Other nodes are asked for the changes again every `changesAskedAgainMs`.
   */
  changesBytesMax: 32 * MiB,
  changesPieceBytes: 1 * MiB,
  /** The same for changes with values. Longer values are not kept but read from their keys. */
  changesWithValuesBytesMax: 64 * MiB,
  changeValueBytesMax: 64 * KiB,
  changesHeldMs: 300_000,
  changesAskedAgainMs: 10_000,
  /**
   * Maximum number of readers of changes at one node, and of the work that one iteration does for
   * them. Afterwards they pause for `changesRestShare` times the duration of that work, at most for
   * `changesRestMsMax`. So a few changes arrive at once, and many arrive together.
   */
  changeReadersMax: 10_000,
  /** Maximum number of prefixes for which XREAD remembers the newest change. */
  feedPrefixesMax: 20_000,
  changesWorkPerIterationMax: 10_000,
  changesRestShare: 10,
  changesRestMsMax: 50,
  /**
   * Minimum interval at which the leader replicates at once because other nodes have readers of
   * changes.
   */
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
