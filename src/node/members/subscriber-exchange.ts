/**
 * Lets every node know which channels have subscribers on the other nodes. A node sends all its
 * subscriptions when a peer connects. After that, it sends the changes once per event loop
 * iteration, before it confirms a subscription to the client.
 *
 * Messages contain absolute subscriber counts, so duplicates are harmless. If a message is lost,
 * either the sender notices and sends everything again, or the receiver asks it to.
 */

import { decodeSubscribers, type SendToPeer, SubscribersWriter } from '../../codec/application.js';
import { type ByteReader, damaged } from '../../codec/byte-cursor.js';
import {
  ClusterSubscribers,
  type SubscriptionKind,
  subscriptionKinds,
} from '../../group/cluster-subscribers.js';
import type { Clock } from '../../ports.js';
import type { NodeId } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';

export interface SubscriberExchangeOptions {
  readonly clock: Pick<Clock, 'endOfIteration' | 'nextIteration' | 'monotonicMs'>;
  readonly send: SendToPeer;
}

type Subscription = readonly [SubscriptionKind, string];

/** The message types: a request for the full list, the start of that list, and updates to it. */
const what = { ask: 0, all: 1, more: 2 } as const;
const checkEveryMs = 500;

export class SubscriberExchange {
  /** This node's subscriptions, and those that the peers have reported. */
  readonly listeners = new ClusterSubscribers((kind, name) => this.changed(kind, name));
  /** The connected peers. */
  private readonly peers = new Set<NodeId>();
  /** The peers that have the full list or are receiving it, each with the part still to be sent. */
  private readonly sent = new Map<NodeId, Iterator<Subscription>>();
  private readonly changes: Readonly<Record<SubscriptionKind, Set<string>>> = {
    channels: new Set(),
    patterns: new Set(),
    shards: new Set(),
  };
  private willSend = false;
  private checkedAtMs = 0;

  constructor(private readonly options: SubscriberExchangeOptions) {}

  /** Called when a peer connects, and again whenever it sends a new hello. */
  peerUp(nodeId: NodeId): void {
    if (this.listeners.own === null) return;
    this.peers.add(nodeId);
    if (!this.sent.has(nodeId)) this.sendAll(nodeId);
  }

  peerDown(id: NodeId): void {
    this.peers.delete(id);
    this.sent.delete(id);
    this.listeners.forget(id);
  }

  /** Resends or requests the full list where a message was lost. Call it regularly. */
  tick(): void {
    const nowMs = this.options.clock.monotonicMs();
    if (nowMs - this.checkedAtMs < checkEveryMs) return;
    this.checkedAtMs = nowMs;
    for (const id of this.peers) {
      if (!this.sent.has(id)) this.sendAll(id);
      if (!this.listeners.knows(id)) this.options.send(id, new SubscribersWriter(what.ask).take());
    }
  }

  /** Handles a peer's message. @throws TgError PROTOCOL if it is damaged. */
  received(from: NodeId, reader: ByteReader): void {
    const { listeners } = this;
    const { messageType: says, all } = decodeSubscribers(reader);
    if (says === what.ask) return this.sendAll(from);
    if (says === what.all) listeners.begin(from);
    for (const { table, count, name } of all) {
      const kind = subscriptionKinds[table] ?? damaged('subscribers of an unknown kind');
      listeners.heard(from, kind, name, count);
    }
  }

  private changed(kind: SubscriptionKind, name: string): void {
    if (this.sent.size === 0) return;
    this.changes[kind].add(name);
    if (this.willSend) return;
    this.willSend = true;
    this.options.clock.endOfIteration(() => this.sendChanges());
  }

  private sendChanges(): void {
    this.willSend = false;
    const message = new SubscribersWriter(what.more);
    for (const kind of subscriptionKinds) {
      for (const name of this.changes[kind]) this.put(message, kind, name);
      this.changes[kind].clear();
    }
    const bytes = message.take();
    for (const id of this.sent.keys()) this.send(id, bytes);
  }

  /**
   * Sends all subscriptions in pieces, because there may be very many. Changes in the meantime are
   * sent separately.
   */
  private sendAll(to: NodeId): void {
    const rest = this.all();
    this.sent.set(to, rest);
    const sendNext = (kind: number) => {
      // The peer has disconnected, or everything is being sent again.
      if (this.sent.get(to) !== rest) return;
      const message = new SubscribersWriter(kind);
      let next = rest.next();
      for (; next.done !== true; next = rest.next()) {
        this.put(message, ...next.value);
        if (message.length >= nodeLimits.subscribersPieceBytes) break;
      }
      this.send(to, message.take());
      if (next.done !== true) this.options.clock.nextIteration(() => sendNext(what.more));
    };
    sendNext(what.all);
  }

  private *all(): Generator<Subscription> {
    for (const kind of subscriptionKinds) {
      for (const name of this.listeners.own!.names(kind)) yield [kind, name];
    }
  }

  private put(message: SubscribersWriter, kind: SubscriptionKind, name: string): void {
    if (name.length > nodeLimits.subscribedChannelBytesMax) return;
    message.add(subscriptionKinds.indexOf(kind), this.listeners.own!.listeners(kind, name), name);
  }

  /** Sends a message. After a failure, tick() sends everything to that peer again. */
  private send(to: NodeId, message: Uint8Array): void {
    if (!this.options.send(to, message)) this.sent.delete(to);
  }
}
