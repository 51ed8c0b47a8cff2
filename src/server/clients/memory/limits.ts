/** Limits for client memory, which the README explains. */
import { assert } from '../../../errors.js';
import { KiB } from '../../../limits.js';

export const budgetLimits = {
  /** How much each client may hold in each pool, even if the pool is exhausted. */
  allowanceBytes: 64 * KiB,
  /**
   * Unread output up to this size never makes a client wait. It must be at least a socket's
   * high-water mark, or the `drain` event that ends the wait might never fire.
   */
  unreadBytesMin: 64 * KiB,
  /**
   * A client with at most this much unread output gets a copy of a push message, not a reference.
   */
  copiedPushBytesMax: 16 * KiB,
  /**
   * A reply's size is predicted from the client's recent replies. But if its pipeline is far longer
   * than its earlier ones, each extra command whose reply could be large counts as at least this.
   */
  unknownReplyBytes: 64 * KiB,
  /** The cap on the predicted reply size. Larger replies are streamed. */
  expectedReplyBytesMax: 256 * KiB,
  /** How long one client may overdraw a pool for a large command while others wait. */
  commandTurnChecksMax: 10,
  /** The same limit for commands that are queued behind unread replies. */
  backlogTurnChecksMax: 3,
  /** How long a follower's large commands wait for the leader to apply an earlier one. */
  leaderWaitMsMax: 30_000,
  /** An upload has stalled if it sends less than this in `stalledSenderChecksMax` checks. */
  progressBytesMin: 64 * KiB,
  stalledSenderChecksMax: 20,
  /**
   * When queued push messages exceed the budget, clients that haven't read anything for this many
   * checks are evicted. The others get `catchUpChecksMax` checks to catch up, while publishers
   * wait.
   */
  stalledChecksMin: 5,
  catchUpChecksMax: 10,
  /** Replaces `stalledChecksMin` when the messages take more than twice the budget. */
  urgentChecksMin: 2,
  /** A check doesn't use up catch-up time if the backlog has shrunk by this share of the budget. */
  catchUpShareMin: 0.01,
  /**
   * A client is only evicted for its streamed replies after it hasn't read for this many checks,
   * and has been inactive for `silentMsMin`.
   */
  silentChecksMin: 50,
  silentMsMin: 5000,
} as const;

assert(
  budgetLimits.unreadBytesMin >= 64 * KiB,
  'a socket reports that it has drained only if it was above its high-water mark',
);
