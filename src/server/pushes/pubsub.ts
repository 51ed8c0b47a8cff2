/**
 * The subscriptions of this node's clients. A message enters the output of this node's subscribers
 * immediately, and reaches those of other nodes through the broadcast: at most once, and in the
 * order in which a node sent it.
 */

import {
  type ClusterSubscribers,
  type Destination,
  type MessageBroadcast,
  type PublishedMessage,
  type SubscriptionKind,
  subscriptionKinds,
} from '../../group/cluster-subscribers.js';
import { PatternIndex } from '../../group/pattern-index.js';
import { encodeLastElement, encodePush, longPushBytesMin, type Push } from '../../resp/push.js';
import type { Subscriber } from '../clients/subscriptions.js';
import { serverLimits } from '../limits.js';

export class PubSub {
  /** Null outside of withholding(). */
  private withheld: PublishedMessage[] | null = null;
  private readonly tables = {
    channels: new Map<string, Set<Subscriber>>(),
    patterns: new PatternIndex<Set<Subscriber>>(),
    shards: new Map<string, Set<Subscriber>>(),
  } as const;
  /**
   * Passes ordinary channels' messages to the other shards, which are Raft clusters that serve
   * other hash slots. Null unless this cluster is a shard.
   */
  toOtherShards: ((message: PublishedMessage) => void) | null = null;

  constructor(
    private readonly broadcast: Pick<MessageBroadcast, 'publish'>,
    private readonly cluster: ClusterSubscribers,
    private readonly deliveries: { readonly isBehind: boolean },
  ) {
    cluster.own = this;
  }

  subscribe(
    subscriber: Subscriber,
    kind: SubscriptionKind,
    name: string,
    user = subscriber.user,
  ): void {
    subscriber.subscriptions.add(kind, name, user);
    const listeners = this.tables[kind].get(name);
    if (listeners === undefined) this.tables[kind].set(name, new Set([subscriber]));
    else listeners.add(subscriber);
    this.cluster.changed(kind, name);
  }

  unsubscribe(subscriber: Subscriber, kind: SubscriptionKind, name: string): void {
    subscriber.subscriptions.remove(kind, name);
    const listeners = this.tables[kind].get(name);
    listeners?.delete(subscriber);
    if (listeners?.size === 0) this.tables[kind].delete(name);
    this.cluster.changed(kind, name);
  }

  /** Returns a function that restores the current subscriptions, if they are still permitted. */
  saveSubscriptions(subscriber: Subscriber): () => void {
    const saved = subscriptionKinds.flatMap((kind) =>
      [...subscriber.subscriptions[kind]].map(([name, user]) => ({ kind, name, user })),
    );
    return () => {
      this.forget(subscriber);
      for (const { kind, name, user } of saved) {
        if (user.maySubscribe(name, kind === 'patterns'))
          this.subscribe(subscriber, kind, name, user);
      }
    };
  }

  /** Ends the subscriptions of a shard channel, so that its clients look for the new owner. */
  closeShardChannel(name: string): void {
    for (const subscriber of [...(this.tables.shards.get(name) ?? [])]) {
      this.unsubscribe(subscriber, 'shards', name);
      const message = encodePush(subscriber.protocol, 3, (push) => {
        push.text('sunsubscribe');
        push.text(name);
        push.integer(subscriber.subscriptions.shards.size);
      });
      subscriber.push(message);
    }
  }

  /** Called when the client is closed or has sent RESET. */
  forget(subscriber: Subscriber): void {
    for (const kind of subscriptionKinds) {
      for (const name of subscriber.subscriptions[kind].keys()) {
        this.unsubscribe(subscriber, kind, name);
      }
    }
  }

  /**
   * Sends a message to all nodes. Returns the number of clients that receive it, as far as this
   * node knows those of others.
   */
  publish(message: PublishedMessage): number {
    if (this.withheld !== null) {
      this.withheld.push(message);
      return this.countHere(message) + this.cluster.reached(message);
    }
    if (message.kind !== 'shard') this.toOtherShards?.(message);
    return this.broadcast.publish(message) + this.deliverInTurn(message);
  }

  /** Runs `work`, and collects what it publishes in `messages` instead of sending it. */
  withholding<Result>(messages: PublishedMessage[], work: () => Result): Result {
    this.withheld = messages;
    try {
      return work();
    } finally {
      this.withheld = null;
    }
  }

  /** Passes a message from another shard to the subscribers of this one. */
  publishInShard(message: PublishedMessage): void {
    this.broadcast.publish(message);
    this.deliver(message);
  }

  /** Returns the number of this node's subscriptions that match. */
  countHere(message: Destination): number {
    return this.subscribersOf(message).reduce((count, those) => count + those.size, 0);
  }

  /** Returns the subscribers of the channel, and those of each matching pattern. */
  private subscribersOf({ kind, channel }: Destination): ReadonlySet<Subscriber>[] {
    const { shards, channels, patterns } = this.tables;
    const direct = (kind === 'shard' ? shards : channels).get(channel);
    const found = kind === 'shard' ? [] : patterns.matching(channel).map(({ value }) => value);
    return direct === undefined ? found : [direct, ...found];
  }

  /**
   * Sends a message whose source can't be made to wait, such as a keyspace notification, to this
   * node's clients. Sentinel's `+switch-master` only goes to the clients with or without TLS,
   * because it contains the leader's port.
   */
  deliver(message: PublishedMessage, encrypted: boolean | null = null): number {
    const { isBehind } = this.deliveries;
    const bytesMax = isBehind ? serverLimits.undeliveredBytesHardMax : Number.POSITIVE_INFINITY;
    return this.send(message, encrypted, bytesMax);
  }

  /** Sends a message whose source waits while isBackedUp() says so. */
  deliverInTurn(message: PublishedMessage): number {
    return this.send(message, null, Number.POSITIVE_INFINITY);
  }

  private send(
    { kind, channel, payload }: PublishedMessage,
    encrypted: boolean | null,
    undeliveredBytesMax: number,
  ): number {
    const delivery: Delivery = { payload, encoded: null, encrypted, undeliveredBytesMax };
    const { shards, channels, patterns } = this.tables;
    if (kind === 'shard') return give(shards.get(channel), ['smessage', channel], delivery);
    let reached = give(channels.get(channel), ['message', channel], delivery);
    for (const { pattern, value } of patterns.matching(channel)) {
      reached += give(value, ['pmessage', pattern, channel], delivery);
    }
    return reached;
  }

  /** Whether this node has subscribers. Callers use it to avoid creating messages. */
  get hasListeners(): boolean {
    return this.tables.channels.size > 0 || this.tables.patterns.size > 0;
  }

  /** Returns whether the message would go to a client of this node that reads too slowly. */
  hasSlowSubscriber(message: Destination): boolean {
    return this.hasSubscriber(message, ({ hasBacklog }) => hasBacklog);
  }

  /** Returns whether a subscriber's backlog should be written before it is given this message. */
  isBackedUp(message: Destination): boolean {
    const hasEnough = ({ undeliveredBytes }: Subscriber) =>
      undeliveredBytes > serverLimits.undeliveredBytesSoftMax;
    return this.deliveries.isBehind && this.hasSubscriber(message, hasEnough);
  }

  private hasSubscriber(message: Destination, test: (subscriber: Subscriber) => boolean): boolean {
    for (const those of this.subscribersOf(message)) {
      for (const subscriber of those) if (test(subscriber)) return true;
    }
    return false;
  }

  /** The names with subscribers at this node. */
  names(kind: SubscriptionKind): IterableIterator<string> {
    return this.tables[kind].keys();
  }

  nameCount(kind: SubscriptionKind): number {
    return this.tables[kind].size;
  }

  listeners(kind: SubscriptionKind, name: string): number {
    return this.tables[kind].get(name)?.size ?? 0;
  }

  /** The names with subscribers at any reachable node, without duplicates. */
  clusterNames(kind: SubscriptionKind): ReadonlySet<string> {
    return this.cluster.names(kind);
  }

  /** Returns the number of subscribers on all reachable nodes, including this one. */
  clusterCount(kind: SubscriptionKind, name: string): number {
    return this.listeners(kind, name) + this.cluster.count(kind, name);
  }
}

interface Delivery {
  readonly payload: Uint8Array;
  /** A long payload is encoded once for all protocols and patterns. */
  encoded: Push | null;
  /** True sends the message only to TLS clients, false only to the others, and null to all. */
  readonly encrypted: boolean | null;
  /** A subscriber that has more waiting than this is written to out of turn. */
  readonly undeliveredBytesMax: number;
}

/** Sends the message to all subscribers. It is encoded only once for each protocol. */
function give(
  listeners: ReadonlySet<Subscriber> | undefined,
  words: readonly string[],
  delivery: Delivery,
): number {
  if (listeners === undefined) return 0;
  const { payload, encrypted, undeliveredBytesMax } = delivery;
  if (payload.length >= longPushBytesMin) delivery.encoded ??= encodeLastElement(payload);
  const encoded: (Push | undefined)[] = [];
  let reached = 0;
  for (const subscriber of listeners) {
    const { protocol, isEncrypted } = subscriber;
    if (encrypted !== null && encrypted !== isEncrypted) continue;
    reached++;
    encoded[protocol] ??= encodePush(protocol, words.length + 1, (message) => {
      for (const word of words) message.text(word);
      if (delivery.encoded === null) message.bulk(payload, 0, payload.length);
    });
    if (subscriber.undeliveredBytes > undeliveredBytesMax) subscriber.push(encoded[protocol]);
    else subscriber.pushInTurn(encoded[protocol]);
    if (delivery.encoded !== null) subscriber.pushInTurn(delivery.encoded);
  }
  return reached;
}
