/**
 * Completes or undoes the local commands of a transaction, which run before its EXEC is submitted.
 * Its messages are published, and its SELECT, HELLO and subscriptions remain, only if it may have
 * taken effect.
 */
import { assert } from '../../errors.js';
import { HeldReply } from '../../statemachine/api/values.js';
import type { ReplyQueue } from './reply-queue.js';
import type { Execution, Session } from './session.js';

interface ExecClient {
  readonly session: Session;
  readonly replies: ReplyQueue;
  readonly pending: number;
  readonly closed: boolean;
}

/** Undoes a transaction's SELECT, HELLO and subscriptions, because EXEC had no effect. */
export function undoExecution(client: ExecClient, execution = client.session.execution): void {
  if (execution === null) return;
  const { session, replies } = client;
  session.database = execution.databaseBefore;
  replies.protocol = execution.protocolBefore;
  if (execution.restoreSubscriptions === null || client.closed) return;
  execution.restoreSubscriptions();
  // A RESP2 client that isn't subscribed would mistake these messages for replies.
  if (replies.protocol === 2) replies.dropHeldPushes();
}

/** Returns the sink for EXEC's reply, or null if there will be nothing to complete or undo. */
export function awaitExec(client: ExecClient, execution: Execution): AwaitedExec | null {
  const { publish, restoreSubscriptions, databaseBefore, protocolBefore } = execution;
  const isUnchanged =
    databaseBefore === client.session.database && protocolBefore === client.replies.protocol;
  if (publish === null && restoreSubscriptions === null && isUnchanged) return null;
  assert(client.pending === 0, 'such a transaction has waited for the pending commands');
  return new AwaitedExec(client, execution);
}

/**
 * The errors after which a write may have taken effect. The last three come from TGCACHE ONCE: DONE
 * means that the write ran but its reply was too long to store, and the other two mean that the
 * outcome of earlier tries is no longer known.
 */
const mayHaveRun = /^(UNCERTAIN|DONE|FORGOTTEN|NOSESSION) /;
const codeBytesMax = 16;

/** Holds EXEC's reply back from the client, and learns the transaction's outcome from it. */
export class AwaitedExec extends HeldReply {
  /** True if the transaction certainly had no effect. */
  private isDiscarded = false;

  constructor(
    private readonly client: ExecClient,
    private readonly execution: Execution,
  ) {
    // The reply may refer to values in the keyspace, like a read's. That suits a transaction's
    // writes too, because nothing in the log depends on this reply.
    super({ of: 'read' });
  }

  /** Acts on the outcome, and then passes the reply on. Call it when the reply is complete. */
  settle(): void {
    const { client, execution } = this;
    if (this.isDiscarded) undoExecution(client, execution);
    else execution.publish?.();
    this.sendTo(client.replies.next);
  }

  /** Only EXEC's own nil counts, and not one inside its array. */
  override nilArray(): void {
    if (this.bytes === 0) this.isDiscarded = true;
    super.nilArray();
  }

  override error(text: string): void {
    if (this.bytes === 0) this.isDiscarded = !mayHaveRun.test(text);
    super.error(text);
  }

  /** The errors that follow the loss of a leader arrive already encoded. */
  override raw(bytes: Uint8Array): void {
    if (this.bytes === 0) {
      const start = String.fromCharCode(...bytes.subarray(0, codeBytesMax));
      this.isDiscarded = start.startsWith('-') && !mayHaveRun.test(start.slice(1));
    }
    super.raw(bytes);
  }
}
