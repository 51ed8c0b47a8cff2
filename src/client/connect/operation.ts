/**
 * A command or transaction together with its retry state. It lives until it is answered or fails,
 * and may be sent over several connections in that time.
 */

import { monotonicMs } from '../clock.js';
import type { BlockTime } from './block-time.js';
import type { CommandArguments, Connection } from './connection.js';
import { UncertainError } from './outcome.js';
import type { Attempt } from './write-session.js';

/**
 * What to do when a command's reply is lost:
 * - `as-is`: resend it without a number, which is safe for reads.
 * - `numbered`: resend it with the same number, so that it isn't executed twice.
 * - `never`: don't resend it, because it depends on its connection or can't be numbered.
 */
export type Resend = 'as-is' | 'numbered' | 'never';

export interface Kind {
  /** The lower-case name, such as `get` or `config|set`. */
  readonly name: string;
  readonly resend: Resend;
  /** True if the command may block in the node. */
  readonly mayBlock: boolean;
  /**
   * True if it can't be executed on a new connection, as with a transaction after WATCH. A new
   * connection can only fetch the reply to an earlier attempt.
   */
  readonly needsConnection?: boolean;
}

/**
 * Sends the operation and returns its reply. For a numbered write, `attempt` is the prefix `TGCACHE
 * ONCE session number`. Otherwise it is empty.
 */
export type Send = (connection: Connection, attempt: readonly string[]) => Promise<unknown>;

/** Queues a recovery step in place of the operation that was abandoned. */
export type SubmitStep = (step: Operation) => void;

export class Operation {
  readonly createdAtMs = monotonicMs();
  /** Its position in the order of submission, across all shards. */
  sequence = 0;
  /**
   * The lane that keeps it in order with other operations on its hash slot (see
   * ../shards/slot-lanes.ts). Null without shards.
   */
  lane: {
    readonly slot: number;
    settled(operation: Operation, mayHaveEffect: boolean): void;
  } | null = null;
  /** How often shards have answered MOVED. */
  redirects = 0;
  /** Its position in its pipeline's order of submission. It is 0 for the library's own commands. */
  at = 0;
  /** Its index in InFlight's array, or null if it isn't in flight. */
  inFlightIndex: number | null = null;
  /** The number of a write. Null if it has none yet. */
  attempt: Attempt | null = null;
  /** True if the result of an earlier attempt is unknown. */
  mayHaveExecuted = false;
  isSettled = false;
  /** The number of connections that the node or the network has ended while it was in flight. */
  losses = 0;
  /** The number of silent connections that were replaced while it was in flight. */
  silences = 0;
  /** A blocking command's timeout, or null if it has none. */
  blockTime: BlockTime | null = null;
  /** Called if it times out after it may have been executed under this number. */
  onAbandoned: ((attempt: Attempt, submit: SubmitStep) => void) | null = null;
  /** True if it cleans up after an abandoned operation. Later operations wait for it. */
  isRecovery = false;
  /**
   * Returns true if `send` will wait for the reply to a preliminary command, during which later
   * operations must not overtake this one.
   */
  asksFirst: (() => boolean) | null = null;
  onSettled: () => void = () => {};
  /** The reason for the last failed attempt. */
  reason: unknown = null;

  constructor(
    public kind: Kind,
    /** The database, or null if it does not matter. */
    readonly database: number | null,
    /** The monotonic time in ms at which the operation fails. */
    public deadlineMs: number,
    readonly send: Send,
    private readonly resolve: (answer: unknown) => void,
    private readonly reject: (error: unknown) => void,
    /** The first key of these commands chooses the shard. */
    readonly commands: readonly CommandArguments[] = [],
  ) {}

  /** True if it is one of the application's writes, which have to stay in order. */
  get isWrite(): boolean {
    return this.kind.resend === 'numbered' && !this.isRecovery;
  }

  /** The approximate size of its arguments. */
  get bytes(): number {
    return this.commands.flat().reduce((sum, arg) => sum + arg.length, 0);
  }

  answer(answer: unknown): void {
    this.settle(true);
    this.resolve(answer);
  }

  fail(error: unknown): void {
    this.settle(error instanceof UncertainError);
    this.reject(error);
  }

  private settle(mayHaveEffect: boolean): void {
    this.isSettled = true;
    this.lane?.settled(this, mayHaveEffect);
    this.lane = null;
    this.onSettled();
  }
}
