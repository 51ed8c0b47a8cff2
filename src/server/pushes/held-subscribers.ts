/**
 * Lets a client that unsubscribes get the messages that this node has already received. A message's
 * subscribers are looked up when it leaves the queue (peer-messages.ts), so the command waits until
 * then. Only its own client waits, and not for later messages.
 *
 * A new subscription doesn't wait, although it may then get earlier messages. Many clients don't
 * wait for its confirmation, and would miss whatever was published in the meantime.
 */
import { type SubscriptionKind, subscriptionKinds } from '../../group/cluster-subscribers.js';
import type { Args } from '../../resp/args.js';
import type { SpecBase } from '../../statemachine/api/specs.js';
import type { Client } from '../clients/client.js';
import type { PeerMessages } from './peer-messages.js';

type Kinds = readonly SubscriptionKind[];

/** The kinds of subscriptions that each command ends. */
const endedKinds: ReadonlyMap<string, Kinds> = new Map<string, Kinds>([
  ['unsubscribe', ['channels']],
  ['punsubscribe', ['patterns']],
  ['sunsubscribe', ['shards']],
  ['reset', subscriptionKinds],
  ['quit', subscriptionKinds],
]);

interface Wait {
  /** The value of `client.commands`, which identifies the command that waits. */
  readonly command: number;
  /** The number of the last message that must be delivered first. */
  readonly lastMessage: number;
}

export class HeldSubscribers {
  private readonly waiting = new Map<Client, Wait>();

  constructor(private readonly messages: Pick<PeerMessages, 'bytes' | 'newest' | 'oldest'>) {}

  /** Returns whether the command must wait, and for what. The client is resumed later. */
  holds(client: Client, spec: SpecBase, args: Args): 'drain' | 'wait' | null {
    if (this.messages.bytes === 0) return null;
    const wait = this.waiting.get(client);
    const command = client.commands;
    const lastMessage =
      wait?.command === command ? wait.lastMessage : this.lastAffected(client, spec, args);
    if (lastMessage === 0 || lastMessage < this.messages.oldest()) return null;
    // Messages that arrive before the earlier commands have been answered count too.
    if (client.pending > 0) return 'drain';
    this.waiting.set(client, { command, lastMessage });
    return 'wait';
  }

  /** Returns the number of the newest queued message that the command may affect, or 0. */
  private lastAffected(client: Client, spec: SpecBase, args: Args): number {
    if (spec.name === 'exec') return this.lastAffectedByTransaction(client);
    const kinds = endedKinds.get(spec.name);
    if (kinds === undefined || spec.container !== undefined) return 0;
    const hasNames = spec.name.endsWith('subscribe') && args.count > 1;
    let last = 0;
    for (const kind of kinds) {
      for (const name of hasNames ? args.texts(1) : client.subscriptions[kind].keys()) {
        // Matching a pattern against the whole queue would take too long.
        last = Math.max(last, this.messages.newest(kind === 'patterns' ? null : name));
      }
    }
    return last;
  }

  private lastAffectedByTransaction(client: Client): number {
    const { queued, execution } = client.session;
    // A prepared transaction has already changed its subscriptions.
    if (execution !== null || !queued?.someSpec(({ name }) => endedKinds.has(name))) return 0;
    let last = 0;
    for (const { spec, args } of queued) {
      last = Math.max(last, this.lastAffected(client, spec, args));
    }
    return last;
  }

  /** Resumes the clients whose messages have been delivered. */
  wake(): void {
    if (this.waiting.size === 0) return;
    const oldest = this.messages.oldest();
    for (const [client, wait] of [...this.waiting]) {
      if (wait.lastMessage >= oldest) continue;
      if (client.stall === 'wait') client.resume();
      // The client's next command may have begun a new wait.
      if (this.waiting.get(client) === wait) this.waiting.delete(client);
    }
  }

  has(client: Client): boolean {
    return this.waiting.has(client);
  }

  forget(client: Client): void {
    this.waiting.delete(client);
  }
}
