/**
 * Receives the reply of an EXEC whose local commands depend on its outcome: messages are published,
 * and SELECT, HELLO and subscriptions remain, only if the transaction may have taken effect.
 */
import { HeldReply } from '../../statemachine/api/values.js';

/**
 * The errors after which a write may have taken effect. The last three come from TGCACHE ONCE: DONE
 * means that the write ran but its reply was too long to store, and the other two mean that the
 * outcome of earlier tries is no longer known.
 */
const mayHaveRun = /^(UNCERTAIN|DONE|FORGOTTEN|NOSESSION) /;
const codeBytesMax = 16;

export class AwaitedExec extends HeldReply {
  /** True if the transaction certainly had no effect. */
  isDiscarded = false;

  /** The base class holds the reply, so that `onOutcome` can run before the client receives it. */
  constructor(readonly onOutcome: (isDiscarded: boolean) => void) {
    // The reply may refer to values in the keyspace, like a read's. That suits a transaction's
    // writes too, because nothing in the log depends on this reply.
    super({ of: 'read' });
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
