/**
 * Makes PUBLISH and SPUBLISH wait while their subscribers can't take more messages: because they
 * read slowly, because this node is still writing earlier messages to them, or because their own
 * node is behind. They also wait for an earlier script's messages (script-order.ts). Publishers
 * continue in the order in which they began to wait.
 */
import type { Destination, MessageBroadcast } from '../../group/cluster-subscribers.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import type { SpecBase } from '../../statemachine/api/specs.js';
import type { Client } from '../clients/client.js';
import { serverLimits } from '../limits.js';
import type { PubSub } from './pubsub.js';
import type { ScriptOrder } from './script-order.js';

export interface HeldPublishersParts {
  readonly clock: Pick<Clock, 'monotonicMs' | 'endOfIteration'>;
  readonly broadcast: Pick<MessageBroadcast, 'isCongested' | 'mustWait'>;
  readonly deliveries: { readonly isBehind: boolean };
  readonly budget: { readonly eviction: { readonly holdsPublishers: boolean } };
  readonly pubsub: Pick<PubSub, 'hasSlowSubscriber' | 'isBackedUp'>;
}

const isPublish = ({ name }: SpecBase): boolean => name === 'publish' || name === 'spublish';

function destinationOf({ name }: SpecBase, args: Args): Destination {
  return { kind: name === 'publish' ? 'channel' : 'shard', channel: args.text(1) };
}

export class HeldPublishers {
  /** Null until the node hosts scripts. */
  scriptOrder: ScriptOrder | null = null;
  /** The monotonic time at which each client began to wait, oldest first. */
  private readonly waiting = new Map<Client, number>();
  private willWake = false;

  constructor(private readonly parts: HeldPublishersParts) {}

  /** Returns whether the command must wait. If so, the client is resumed later. */
  holds(client: Client, spec: SpecBase, args: Args): boolean {
    const isExec = spec.name === 'exec';
    if (!isExec && !isPublish(spec)) return false;
    const { broadcast, deliveries, budget, clock } = this.parts;
    const mayHold = broadcast.isCongested || deliveries.isBehind || budget.eviction.holdsPublishers;
    const isBackedUp = mayHold && !isExec && this.mustWait(client, destinationOf(spec, args));
    if (isBackedUp || this.followsScript(client, spec, args)) {
      if (!this.waiting.has(client)) this.waiting.set(client, clock.monotonicMs());
      return true;
    }
    if (this.waiting.size > 0) this.waiting.delete(client);
    return false;
  }

  /** Returns whether the command would send a message that must wait for a script's. */
  private followsScript(client: Client, spec: SpecBase, args: Args): boolean {
    const { scriptOrder } = this;
    if (scriptOrder === null || !scriptOrder.isInUse) return false;
    const { queued } = client.session;
    if (queued === null) {
      return isPublish(spec) && scriptOrder.mustWait(client, [destinationOf(spec, args)]);
    }
    if (spec.name !== 'exec' || !queued.someSpec(isPublish)) return false;
    const messages: Destination[] = [];
    for (const each of queued) {
      if (isPublish(each.spec)) messages.push(destinationOf(each.spec, each.args));
    }
    return scriptOrder.mustWait(client, messages);
  }

  private mustWait(client: Client, message: Destination): boolean {
    const { broadcast, budget, pubsub, clock } = this.parts;
    if (broadcast.mustWait(message)) return true;
    if (budget.eviction.holdsPublishers && pubsub.hasSlowSubscriber(message)) return true;
    const sinceMs = this.waiting.get(client) ?? Number.POSITIVE_INFINITY;
    const isOverdue = clock.monotonicMs() - sinceMs >= serverLimits.deliveryWaitMsMax;
    return !isOverdue && pubsub.isBackedUp(message);
  }

  /** Call it regularly, and whenever there may be space for more messages. */
  wakeSoon(): void {
    if (this.willWake || this.waiting.size === 0) return;
    this.willWake = true;
    this.parts.clock.endOfIteration(() => {
      for (const client of [...this.waiting.keys()]) {
        // If the client is no longer waiting, its command has ended in the meantime, for example
        // because its user has changed and it was refused.
        if (client.stall === 'wait') client.resume();
        else this.waiting.delete(client);
      }
      this.willWake = false;
    });
  }

  has(client: Client): boolean {
    return this.waiting.has(client);
  }

  forget(client: Client): void {
    this.waiting.delete(client);
  }
}
