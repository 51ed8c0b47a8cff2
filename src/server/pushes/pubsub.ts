/**
 * The subscriptions of clients at this node. Messages reach the subscribers of this node at once,
 * and those of other nodes through the broadcast: at most once, and in the order in which a node
 * sent them. A node that cannot be reached misses them, as on the cluster bus of Redis.
 */

import type { PublishedMessage } from '../../group/cluster-subscribers.js';
import {
  type ClusterSubscribers,
  type SubscriptionKind,
  subscriptionKinds,
} from '../../group/cluster-subscribers.js';
import { matchesGlob } from '../../group/glob-names.js';
import { encodeLastElement, encodePush, longPushBytesMin, type Push } from '../../resp/push.js';
import type { Subscriber } from '../clients/subscriptions.js';

export class PubSub {
  private withheld: PublishedMessage[] | null = null;
  private readonly tables: Readonly<Record<SubscriptionKind, Map<string, Set<Subscriber>>>> = {
    channels: new Map(),
    patterns: new Map(),
    shards: new Map(),
  };
  /** Passes messages of channels to the other shards. Null unless the cluster is a shard. */
  toOtherShards: ((message: PublishedMessage) => void) | null = null;

  constructor(
    private readonly broadcast: (message: PublishedMessage) => void,
    private readonly cluster: ClusterSubscribers,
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
        if (user.mayHear(name, kind === 'patterns')) this.subscribe(subscriber, kind, name, user);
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
      return this.countHere(message) + this.countElsewhere(message);
    }
    if (message.kind !== 'shard') this.toOtherShards?.(message);
    return this.publishInShard(message);
  }

  /** Runs `work`, and adds to `messages` what it publishes instead of sending that. */
  withholding<Result>(messages: PublishedMessage[], work: () => Result): Result {
    this.withheld = messages;
    try {
      return work();
    } finally {
      this.withheld = null;
    }
  }

  publishInShard(message: PublishedMessage): number {
    this.broadcast(message);
    const elsewhere = this.countElsewhere(message);
    return this.deliver(message) + elsewhere;
  }

  private countElsewhere({ kind, channel }: PublishedMessage): number {
    return kind === 'shard' ? this.cluster.count('shards', channel) : this.cluster.reached(channel);
  }

  private countHere({ kind, channel }: PublishedMessage): number {
    const { shards, channels, patterns } = this.tables;
    if (kind === 'shard') return shards.get(channel)?.size ?? 0;
    let count = channels.get(channel)?.size ?? 0;
    for (const [pattern, those] of patterns) if (matchesGlob(pattern, channel)) count += those.size;
    return count;
  }

  /**
   * Sends a message to the clients of this node: to all of them, or only to those with or without
   * TLS.
   */
  deliver(message: PublishedMessage, encrypted: boolean | null = null): number {
    const { kind, channel } = message;
    const payload: Payload = { bytes: message.payload, encoded: null };
    if (kind === 'shard') {
      const listeners = this.tables.shards.get(channel);
      return give(listeners, ['smessage', channel], payload, encrypted);
    }
    const listeners = this.tables.channels.get(channel);
    let reached = give(listeners, ['message', channel], payload, encrypted);
    for (const [pattern, those] of this.tables.patterns) {
      if (!matchesGlob(pattern, channel)) continue;
      reached += give(those, ['pmessage', pattern, channel], payload, encrypted);
    }
    return reached;
  }

  /** Whether this node has subscribers. Callers use it to avoid creating messages. */
  get hasListeners(): boolean {
    return this.tables.channels.size > 0 || this.tables.patterns.size > 0;
  }

  /** Returns whether a client of this node that is behind gets the messages of the channel. */
  hasSlowSubscriber(kind: 'channels' | 'shards', channel: string): boolean {
    const hasSlow = (those: Iterable<Subscriber> = []) => [...those].some((one) => one.hasBacklog);
    if (hasSlow(this.tables[kind].get(channel))) return true;
    const patterns = kind === 'channels' ? [...this.tables.patterns] : [];
    return patterns.some(([pattern, those]) => matchesGlob(pattern, channel) && hasSlow(those));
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

  clusterCount(kind: SubscriptionKind, name: string): number {
    return this.listeners(kind, name) + this.cluster.count(kind, name);
  }
}

interface Payload {
  readonly bytes: Uint8Array;
  /** A long payload is encoded once for all protocols and patterns. */
  encoded: Push | null;
}

/** Sends the message to all subscribers. It is encoded only once for each protocol. */
function give(
  listeners: ReadonlySet<Subscriber> | undefined,
  words: readonly string[],
  payload: Payload,
  encrypted: boolean | null,
): number {
  if (listeners === undefined) return 0;
  const { bytes } = payload;
  if (bytes.length >= longPushBytesMin) payload.encoded ??= encodeLastElement(bytes);
  const encoded: (Push | undefined)[] = [];
  let reached = 0;
  for (const subscriber of listeners) {
    const { protocol, isEncrypted } = subscriber;
    if (encrypted !== null && encrypted !== isEncrypted) continue;
    reached++;
    encoded[protocol] ??= encodePush(protocol, words.length + 1, (message) => {
      for (const word of words) message.text(word);
      if (payload.encoded === null) message.bulk(bytes, 0, bytes.length);
    });
    subscriber.push(encoded[protocol]);
    if (payload.encoded !== null) subscriber.push(payload.encoded);
  }
  return reached;
}
