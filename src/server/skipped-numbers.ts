/**
 * Keeps a command that never reaches the log from blocking its ordered session. A node answers some
 * numbered commands itself, such as reads and those that it rejects for good. The client has often
 * sent its next write by then, which names that number as the previous one. The node logs that
 * write with the previous number of the skipped command instead.
 *
 * This only saves a retry. Whatever a write names, the state machine keeps the session in order.
 */
import { fullDiskOnceError } from '../client/refusal-texts.js';
import { Args } from '../resp/args.js';
import {
  namesOrderedSession,
  numberOf,
  oldestOf,
  previousOf,
} from '../statemachine/api/sessions.js';
import type { Client } from './clients/client.js';
import { attemptFault } from './once.js';

/** Returns true if a client doesn't retry its command after this error. */
export function isFinal(error: string): boolean {
  return /^(ERR|NOPERM|OOM|CROSSSLOT) /.test(error) || error === fullDiskOnceError;
}

export class SkippedNumbers {
  /** The attempt of each client's last numbered command, if that was skipped. */
  private readonly skipped = new WeakMap<Client, Args>();

  add(client: Client, attempt: Args): void {
    if (!namesOrderedSession(attempt) || attemptFault(client.user, attempt) !== null) return;
    this.skipped.set(client, attempt.clone());
  }

  /** Returns the attempt to log in place of this one. */
  bridge(client: Client, attempt: Args): Args {
    const skipped = this.skipped.get(client);
    if (skipped === undefined) return attempt;
    const follows =
      attempt.text(0) === skipped.text(0) &&
      attemptFault(client.user, attempt) === null &&
      previousOf(attempt) === numberOf(skipped);
    if (!follows) {
      this.skipped.delete(client);
      return attempt;
    }
    const session = new Args();
    session.pointAt(attempt, 0, 1);
    return session.with(`${numberOf(attempt)}:${oldestOf(attempt)}:${previousOf(skipped)}`);
  }
}
