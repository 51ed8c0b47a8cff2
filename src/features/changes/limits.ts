/** The limits of the stream of changes. */
import { assert } from '../../errors.js';
import { KiB, MiB } from '../../limits.js';

export const changeLimits = {
  /**
   * For the console, a node remembers which prefixes each client follows, and what the client says
   * about itself with TGCACHE NEAR. These limit the number of prefixes per client, and the length
   * of each prefix or reported string.
   */
  nearPrefixesMax: 10,
  nearTextBytesMax: 1 * KiB,
  /** The size of the ring, and of the pieces in which it discards its oldest changes. */
  changesBytesMax: 32 * MiB,
  changesPieceBytes: 1 * MiB,
  /**
   * The size of the ring while it stores values, and the largest value that it stores. Larger
   * values are read from the keyspace.
   */
  changesWithValuesBytesMax: 64 * MiB,
  changeValueBytesMax: 64 * KiB,
  /**
   * The ring is kept while any node has a reader, and for `changesHeldMs` afterwards. A node with
   * readers asks the others to keep recording every `changesAskedAgainMs`.
   */
  changesHeldMs: 300_000,
  changesAskedAgainMs: 10_000,
  /** Maximum number of readers per node. */
  changeReadersMax: 10_000,
  /** Maximum number of prefixes for which XREAD remembers the newest change. */
  feedPrefixesMax: 20_000,
  /**
   * The approximate number of changes and keys that all readers together may examine per event loop
   * iteration. Afterwards, they pause for `changesRestShare` times as long as that took, up to
   * `changesRestMsMax`. So a few changes arrive immediately, and a flood arrives in batches.
   */
  changesWorkPerIterationMax: 10_000,
  changesRestShare: 10,
  changesRestMsMax: 50,
  /**
   * While a feed is being read on a follower, the leader tells the followers about each commit
   * immediately, instead of at the next tick. This is the minimum interval between those messages.
   */
  changesHurryMs: 2,
  /**
   * Limits of one reply to XREAD on a feed of changes: entries, bytes, and the approximate number
   * of keys and changes that are checked for it.
   */
  feedEntriesMax: 10_000,
  feedBytesMax: 1 * MiB,
  feedChecksMax: 100_000,
  /**
   * A blocked XREAD may ask not to be woken for less urgent changes, such as fills, which then
   * collect in its reply. This limits their total size over all blocked reads. Each read has an
   * equal share, and is answered once it exceeds that.
   */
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
