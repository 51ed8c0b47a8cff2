/**
 * Keeps a command from waiting if its client sent it before hearing that an earlier numbered write
 * was refused. It would get a new deadline, and the client can't resend anything until it has all
 * the replies. In an unordered session, it might also overtake the refused write.
 */
import { limits } from '../limits.js';
import type { Clock } from '../ports.js';
import type { Args } from '../resp/args.js';
import { numberOf, oldestOf } from '../statemachine/api/sessions.js';
import type { Client } from './clients/client.js';

export class RefusedPipelines {
  /** The first refused write of each client, and how long later commands may be on their way. */
  private readonly refused = new WeakMap<Client, { number: number; untilMs: number }>();

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {}

  /** Records that a command has waited in vain. */
  add(client: Client, { attempt }: Args): void {
    if (attempt === null) return;
    const untilMs = this.clock.monotonicMs() + limits.waitMsMax;
    this.refused.set(client, { number: numberOf(attempt), untilMs });
  }

  /** Returns true if the command may have been sent before the refusal reached its client. */
  includes(client: Client, { attempt }: Args): boolean {
    const refused = this.refused.get(client);
    if (refused === undefined) return false;
    // A client that has heard of it either resends that number, or no longer awaits its reply.
    const hasHeard =
      attempt !== null &&
      (numberOf(attempt) <= refused.number || oldestOf(attempt) > refused.number);
    if (!hasHeard && this.clock.monotonicMs() < refused.untilMs) return true;
    this.refused.delete(client);
    return false;
  }
}
