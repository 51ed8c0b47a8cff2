/** The limits of the memory of clients, in bytes. The README of this folder explains them. */
import { assert } from '../../../errors.js';
import { KiB } from '../../../limits.js';

export const budgetLimits = {
  /** What each client may hold of each pool, even if the pool is used up. */
  allowanceBytes: 64 * KiB,
  /** Unread output up to this size never makes a client wait. */
  unreadBytesMin: 64 * KiB,
  /** Unread output up to which a client gets its own copy of a message. */
  copiedPushBytesMax: 16 * KiB,
  /** The assumed length of a reply if the client has never had as many commands pending. */
  unknownReplyBytes: 64 * KiB,
  /** The longest reply that is assumed. Longer ones are streamed. */
  expectedReplyBytesMax: 256 * KiB,
  /**
   * The length of a turn in periodic checks: one second for a command, and less for commands that
   * wait behind unread replies.
   */
  commandTurnChecksMax: 10,
  backlogTurnChecksMax: 3,
  /** A client has stalled if it sends less than this size within this number of checks. */
  progressBytesMin: 64 * KiB,
  stalledSenderChecksMax: 20,
  /**
   * If messages exceed the budget, clients that have read nothing for the first number of checks
   * are closed. Others get the second number to catch up, while publishers wait.
   */
  stalledChecksMin: 5,
  catchUpChecksMax: 10,
  /** Replaces `stalledChecksMin` above twice the budget. */
  urgentChecksMin: 2,
  /** A check does not count if the messages have shrunk by this share of the budget. */
  catchUpShareMin: 0.01,
  /** Time without reading, and without writing, after which streamed replies can close a client. */
  silentChecksMin: 50,
  silentMsMin: 5000,
} as const;

assert(
  budgetLimits.unreadBytesMin >= 64 * KiB,
  'a socket reports that it has drained only if it was above its high-water mark',
);
