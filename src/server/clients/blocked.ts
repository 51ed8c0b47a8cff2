/**
 * Represents a blocking command's wait. All blocking commands use it, so that they handle timeouts,
 * CLIENT UNBLOCK and closed connections in the same way.
 */
import type { Clock } from '../../ports.js';
import type { ReplySink } from '../../resp/reply-sink.js';

const unblockedText = 'UNBLOCKED client unblocked via CLIENT UNBLOCK';
const stopsText = 'TRYAGAIN this node stops; send the command to another node';
/**
 * The error for a blocking command whose timeout passed while no leader could confirm that there
 * was nothing to return. It took nothing, but replying nil might be wrong.
 */
export const noLeaderInTime = 'TRYAGAIN no leader confirmed in time; the command was not executed';
/** The `ms` of a wait without a time limit. */
export const noTimeout = 0;

/** Node.js timers support at most 24 days. Longer waits are treated as unlimited. */
export const timerMsMax = 2 ** 31 - 1;

export interface WaitOptions {
  readonly clock: Pick<Clock, 'after'>;
  /** Maximum time to wait in milliseconds, or `noTimeout`. */
  readonly ms: number;
  /**
   * True if replying before the timeout would be wrong, as for WAIT, whose client would mistake the
   * number of replicas so far for the final result. The wait then runs its full length, even if the
   * client is leaving or should move to another node.
   */
  readonly isUninterruptible?: boolean;
}

export class Wait {
  /** True when the command must reply with what it has. */
  isOver = false;
  /** True if the wait ended because the client should leave this node. */
  isCutShort = false;
  private readonly onEnds: (() => void)[] = [];
  /** The way in which CLIENT UNBLOCK ended the wait; null if it did not. */
  private unblocked: 'timeout' | 'error' | null = null;

  constructor(
    private readonly isUninterruptible: boolean,
    /** True if the wait ends after some time. */
    readonly isLimited: boolean,
  ) {}

  /**
   * Returns a signal that is aborted when the wait ends. It is created on demand, because a signal
   * costs more than the rest of the wait put together.
   */
  signal(): AbortSignal {
    const controller = new AbortController();
    this.onEnd(() => controller.abort());
    return controller.signal;
  }

  end(): void {
    if (this.isOver) return;
    this.isOver = true;
    for (const run of this.onEnds) run();
  }

  /** Ends the wait early if possible, because the client needs this reply before it can leave. */
  hurry(): void {
    if (this.isUninterruptible || this.isOver) return;
    this.isCutShort = true;
    this.end();
  }

  unblock(by: 'timeout' | 'error'): void {
    this.unblocked = by;
    this.end();
  }

  /** Calls `run` when the wait is over, at once if it already is. */
  onEnd(run: () => void): void {
    if (this.isOver) run();
    else this.onEnds.push(run);
  }

  /**
   * Returns true if CLIENT UNBLOCK has ended the wait with an error, which is then the reply. Call
   * it before the reply is written.
   */
  hasFailed(reply: ReplySink): boolean {
    if (this.unblocked !== 'error') return false;
    reply.error(unblockedText);
    return true;
  }
}

interface WaitingClient {
  readonly session: { blocked: Wait | null };
  readonly isClosingOrClosed: boolean;
  readonly hasEndedInput: boolean;
  readonly reply: ReplySink;
  finish(): void;
  beganWaiting(): void;
}

/**
 * Finishes a wait that found nothing. The reply is nil after a timeout or CLIENT UNBLOCK, and when
 * a wait with a timeout is cut short.
 *
 * A client that has closed its side gets no reply, as in Redis, and its later commands don't run.
 * The same applies when a wait without a timeout is cut short because the connection is closing.
 * ioredis then resends all those commands.
 */
export function replyNothing(client: WaitingClient, wait: Wait): void {
  const mayBeNil = wait.isLimited || !wait.isCutShort;
  if (client.hasEndedInput || (client.isClosingOrClosed && !mayBeNil)) client.finish();
  else if (mayBeNil) client.reply.nilArray();
  else client.reply.error(stopsText);
}

/** Blocks the client during `run`, which replies to its command. */
export async function whileWaiting(
  client: WaitingClient,
  { clock, ms, isUninterruptible = false }: WaitOptions,
  run: (wait: Wait) => Promise<void>,
): Promise<void> {
  const { session } = client;
  const isLimited = ms > 0 && ms <= timerMsMax;
  const wait = new Wait(isUninterruptible, isLimited);
  session.blocked = wait;
  client.beganWaiting();
  const cancel = isLimited ? clock.after(ms, () => wait.end()) : () => {};
  if (client.isClosingOrClosed || client.hasEndedInput) wait.hurry();
  try {
    await run(wait);
  } finally {
    cancel();
    session.blocked = null;
  }
}
