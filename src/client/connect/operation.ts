/** A command or transaction that is sent over as many connections as necessary. */

import { monotonicMs } from '../clock.js';
import type { BlockTime } from './block-time.js';
import type { CommandArguments, Connection } from './connection.js';

/**
 * What can be done when the answer is lost:
 * - `again`: the command is sent again, as reads can be;
 * - `once`: it is sent again with the same number, so that it is not executed twice;
 * - `never`: it is not sent again, because it belongs to its connection or cannot be numbered.
 */
export type Repeat = 'again' | 'once' | 'never';

export interface Kind {
  /** The lower-case name, such as `get` or `config|set`. */
  readonly name: string;
  readonly repeat: Repeat;
  /** True if the command may block in the node. */
  readonly mayBlock: boolean;
  /** True if it can't run on a new connection, where only an earlier reply can be fetched. */
  readonly needsConnection?: boolean;
}

/** The session and number under which the nodes keep the answer to a write. */
export interface Attempt {
  readonly session: string;
  readonly number: number;
}

/**
 * Sends the operation and returns its answer. `attempt` has the arguments that precede a numbered
 * write.
 */
export type Send = (connection: Connection, attempt: readonly string[]) => Promise<unknown>;

/** Queues a recovery step in place of the operation that was abandoned. */
export type SubmitStep = (step: Operation) => void;

/** The rank of the operations that all others may depend on. */
export const firstRank = Number.MIN_SAFE_INTEGER;

export class Operation {
  readonly createdAtMs = monotonicMs();
  /** Its position in the order of all operations, of all shards. */
  sequence = 0;
  /** What keeps it in order with the others of its hash slot. Null without shards. */
  lane: { readonly slot: number; settled(): void } | null = null;
  /** How often shards have answered MOVED. */
  redirects = 0;
  /** Its position in the order of its pipeline. */
  at = 0;
  /** Its index in InFlight's array, or null if it isn't in flight. */
  slot: number | null = null;
  /** The number of a write. Null if it has none yet. */
  attempt: Attempt | null = null;
  /** True if the result of an earlier attempt is unknown. */
  isOpen = false;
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
  /** Operations with a lower rank are sent first. Within a rank, `at` decides. */
  rank = 0;
  /** Returns true if `send` will ask a question first, which later operations must not overtake. */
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

  /** The approximate size of its arguments. */
  get bytes(): number {
    return this.commands.flat().reduce((sum, arg) => sum + arg.length, 0);
  }

  answer(answer: unknown): void {
    this.settle();
    this.resolve(answer);
  }

  fail(error: unknown): void {
    this.settle();
    this.reject(error);
  }

  private settle(): void {
    this.isSettled = true;
    this.lane?.settled();
    this.lane = null;
    this.onSettled();
  }
}
