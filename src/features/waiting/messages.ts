/** What a node sends to the leader about its clients that wait for elements. */

export interface BegunWait {
  /** The number of the wait in the process of its node. */
  readonly wait: number;
  readonly database: number;
  /** The command with its arguments, one char per byte. */
  readonly words: readonly string[];
  /** Session and number of TGCACHE ONCE, or `noAttempt`. */
  readonly attempt: readonly [string, string];
  /** The time that the client has waited until now. */
  readonly waitedMs: number;
  /** Identifies the users with which the rights of the client were checked (Group.usersMark). */
  readonly usersMark: number;
  /**
   * False if an earlier leader knew the wait. The client then gets no error for values of other
   * types.
   */
  readonly isNew: boolean;
}

export interface WaitChanges {
  readonly owner: string;
  readonly begun: readonly BegunWait[];
  /** Waits whose time is over, or that are withdrawn. */
  readonly ended: readonly number[];
  /**
   * The ended waits that must take nothing, even if there are elements, as their clients have left.
   * Nodes of 0.4.0 do not send this field.
   */
  readonly withdrawn?: readonly number[];
  /** The index that the node had applied. Nodes of 0.4.0 do not send this field. */
  readonly appliedIndex?: number;
}

export interface WaitAnswer {
  /** The waits that have ended without an element. The log decides about the others. */
  readonly ended: readonly number[];
  /** The waits for which there is no space. */
  readonly refused: readonly number[];
}
