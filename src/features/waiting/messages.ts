/** What a node sends to the leader about its clients that wait for elements. */

export interface BegunWait {
  /** Identifies the wait within its node's process. */
  readonly wait: number;
  readonly database: number;
  /** The command with its arguments, one char per byte. */
  readonly words: readonly string[];
  /** Session and number of TGCACHE ONCE, or `['', '0']` if the client doesn't use it. */
  readonly attempt: readonly [string, string];
  /** The time that the client has waited until now. */
  readonly waitedMs: number;
  /** The fingerprint of the ACL users that the client's permissions were checked against. */
  readonly usersMark: number;
  /**
   * False if a leader has already seen this wait. As in Redis, a key of the wrong type only causes
   * an error when a command first blocks, so it must not cause one when the wait is reported again.
   */
  readonly isNew: boolean;
}

export interface WaitChanges {
  /** The name of the node's process that sends this message. */
  readonly owner: string;
  readonly begun: readonly BegunWait[];
  /** Waits whose time is over, or that are withdrawn. */
  readonly ended: readonly number[];
  /**
   * The ended waits that must take nothing, even if there are elements, as their clients have left.
   */
  readonly withdrawn: readonly number[];
  /**
   * The log index that the node had applied. After a node was cut off, the leader only accepts its
   * waits once it has applied the `HAND-OUT`s that it missed, so that no wait is served twice.
   */
  readonly appliedIndex: number;
}

export interface WaitAnswer {
  /**
   * The waits that have ended without an element. For any other wait that the node asked to end,
   * the leader logs a `HAND-OUT`, whose result is the client's reply.
   */
  readonly ended: readonly number[];
  /** The waits that were rejected because the wait queue is full. */
  readonly refused: readonly number[];
}
