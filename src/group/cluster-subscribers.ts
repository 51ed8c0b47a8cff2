/**
 * Counts the subscribers of channels at the other nodes, as those nodes report them
 * (node/members/subscriber-exchange.ts). So PUBLISH and PUBSUB return counts for the whole cluster
 * without asking other nodes. A node that cannot be reached counts as having no subscribers,
 * because it receives no messages either.
 */

import { matchesGlob } from './glob-names.js';
import { groupLimits } from './limits.js';

export const subscriptionKinds = ['channels', 'patterns', 'shards'] as const;
export type SubscriptionKind = (typeof subscriptionKinds)[number];

export interface LocalSubscribers {
  names(kind: SubscriptionKind): Iterable<string>;
  listeners(kind: SubscriptionKind, name: string): number;
}

/** Number of clients for each name. */
type Counts = Map<string, number>;
type Tables = Readonly<Record<SubscriptionKind, Counts>>;

const newTables = (): Tables => ({ channels: new Map(), patterns: new Map(), shards: new Map() });

export class ClusterSubscribers {
  /** The subscribers of this node; null if it does not serve clients. */
  own: LocalSubscribers | null = null;
  private readonly nodes = new Map<string, Tables>();

  /** `changed` is called when a client of this node has subscribed or unsubscribed. */
  constructor(readonly changed: (kind: SubscriptionKind, name: string) => void) {}

  knows(node: string): boolean {
    return this.nodes.has(node);
  }

  /** Called when the node starts to report all of its subscribers. */
  begin(node: string): void {
    this.nodes.set(node, newTables());
  }

  heard(node: string, kind: SubscriptionKind, name: string, count: number): void {
    const counts = this.nodes.get(node)?.[kind];
    if (counts === undefined) return;
    if (count === 0) counts.delete(name);
    else if (counts.size < groupLimits.subscribedChannelsMax || counts.has(name))
      counts.set(name, count);
  }

  forget(node: string): void {
    this.nodes.delete(node);
  }

  /** Returns the number of clients of other nodes. */
  count(kind: SubscriptionKind, name: string): number {
    let count = 0;
    for (const tables of this.nodes.values()) count += tables[kind].get(name) ?? 0;
    return count;
  }

  /** The names of the whole cluster, without duplicates. */
  names(kind: SubscriptionKind): ReadonlySet<string> {
    const names = new Set(this.own?.names(kind));
    for (const tables of this.nodes.values()) {
      for (const name of tables[kind].keys()) names.add(name);
    }
    return names;
  }

  /**
   * Returns the number of clients of other nodes that receive messages of this channel, directly or
   * through patterns.
   */
  reached(channel: string): number {
    let count = this.count('channels', channel);
    for (const { patterns } of this.nodes.values()) {
      for (const [pattern, clients] of patterns) {
        if (matchesGlob(pattern, channel)) count += clients;
      }
    }
    return count;
  }
}

/** Channels and payloads are bytes. Where they are used as keys, they are stored as latin1 text. */
export interface PublishedMessage {
  readonly kind: 'channel' | 'shard';
  readonly channel: string;
  readonly payload: Uint8Array;
}
