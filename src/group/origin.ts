/** What the group needs to know about the client that submits an operation. */

import type { Args } from '../resp/args.js';
import type { ReplySink } from '../resp/reply-sink.js';
import type { SpecBase } from '../statemachine/api/specs.js';

/** Registers the keys that a client reads while it uses CLIENT TRACKING. */
export interface ReadTracker {
  /** Called when the read was executed at this node. */
  read(spec: SpecBase, args: Args): void;
  /** Called before the transaction with these arguments is applied at this node. */
  beforeTransaction(args: Args): void;
}

/** The sender of operations, usually a client. */
export interface Origin {
  /** Replies are written here in the order in which the operations were submitted. */
  readonly reply: ReplySink;
  /** Number of operations that were submitted and not answered yet. The group maintains it. */
  pending: number;
  /**
   * The number of the batch that holds this origin's newest write. The group maintains it, and
   * makes the origin's later reads wait for that batch.
   */
  lastWrite: number;
  /** The newest log index whose effects the client has seen at another node, or 0. */
  seenIndex: number;
  /** The RESP version in which other nodes must encode their replies. */
  readonly protocol: 2 | 3;
  /** Null if the reads of this origin are not tracked. */
  readonly tracker: ReadTracker | null;
  /** True after READONLY: with `replica-reads local`, reads may be local and stale. */
  readonly stale: boolean;
  /** The database chosen with SELECT. It changes only while no operation is pending. */
  readonly database: number;
  /**
   * The number by which the console shows that this client changed a key
   * (server/clients/senders.ts). Absent if the node hasn't assigned one.
   */
  readonly sender?: number | undefined;
  /**
   * The origin's time budget. An origin that has used it up on slow commands must rest for a while.
   * Other origins' operations pass its waiting reads in the meantime.
   */
  readonly time?: {
    readonly isResting: boolean;
    /** Calls `run` when the current rest ends. It replaces an earlier callback. */
    whenRested(run: () => void): void;
  };
  /** True if no further command is pipelined behind the current one. */
  readonly isLastInPipeline?: boolean;
  /** True after CLIENT NO-TOUCH: reads do not count as a use of their keys. */
  readonly noTouch?: boolean;
  /** True for the web console, whose reads must not change the metrics. It also has `noTouch`. */
  readonly isOfConsole?: boolean;
  /**
   * Called when an operation needs the leader, and this node isn't the leader. Returns true if the
   * operation should be forwarded regardless of `follower-writes`.
   */
  forwardsToLeader?(): boolean;
  /**
   * Called before a read that had to wait is executed, because permissions may have changed.
   * Returns an error text, or null if the read is allowed.
   */
  denied?(spec: SpecBase, args: Args): string | null;
  /**
   * Checks a write's permissions again, because the users have changed since it was authorized at
   * log index `index`. Returns an error text, or null if the write is still allowed.
   */
  deniedSince?(index: number, spec: SpecBase, args: Args): string | null;
  /**
   * True if the client has closed its connection. It may have sent its commands again elsewhere, so
   * those that had to wait must not run.
   */
  readonly isGone?: boolean;
  /** The fields that identify the client and its user in the node's log messages. */
  readonly logFields?: object;
  /**
   * Called when pending operations fail because the leader was lost. Later operations may still
   * succeed.
   */
  leaderLost?(): void;
  /** Closes only this origin after a read has thrown. If it is absent, the error is rethrown. */
  fail?(what: string, error: unknown): void;
  /**
   * Called when the reply to the oldest pending operation has been written to `reply`, and
   * `pending` has been decremented.
   */
  answered(): void;
}
