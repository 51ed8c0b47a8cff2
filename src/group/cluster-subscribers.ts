/**
 * Counts the subscribers of channels at the other nodes, as those nodes report them
 * (node/members/subscriber-exchange.ts). So PUBLISH and PUBSUB return counts for the whole cluster
 * without asking other nodes. A node that cannot be reached counts as having no subscribers,
 * because it receives no messages either.
 */

import { groupLimits } from './limits.js';
import { PatternIndex } from './pattern-index.js';

declare module './peer-rpc.js' {
  interface RpcMethods {
    /**
     * Returns the size of the messages from the given node that have arrived and still wait to be
     * delivered, as counted by messageCost().
     */
    'undelivered-messages': { params: string; result: number };
  }
}

/** `shards` stands for shard channels, which clients subscribe to with SSUBSCRIBE. */
export const subscriptionKinds = ['channels', 'patterns', 'shards'] as const;
export type SubscriptionKind = (typeof subscriptionKinds)[number];

export interface LocalSubscribers {
  names(kind: SubscriptionKind): Iterable<string>;
  /** Returns the number of this node's clients that subscribe to the channel or pattern. */
  listeners(kind: SubscriptionKind, name: string): number;
}

/** Each table maps a channel or pattern to its number of subscribers. */
const newTables = () => ({
  channels: new Map<string, number>(),
  patterns: new PatternIndex<number>(),
  shards: new Map<string, number>(),
});
type Tables = Readonly<ReturnType<typeof newTables>>;

export class ClusterSubscribers {
  /** The subscribers of this node; null if it does not serve clients. */
  own: LocalSubscribers | null = null;
  private readonly nodes = new Map<string, Tables>();

  /** `changed` is called when a client of this node has subscribed or unsubscribed. */
  constructor(readonly changed: (kind: SubscriptionKind, name: string) => void) {}

  /** Returns whether that node has begun to report its subscribers. */
  knows(node: string): boolean {
    return this.nodes.has(node);
  }

  /** Called when the node starts to report all of its subscribers. */
  begin(node: string): void {
    this.nodes.set(node, newTables());
  }

  /** Records the number of subscribers that a node has reported for a channel or pattern. */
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

  /** Returns the channels or patterns that have subscribers anywhere in the cluster. */
  names(kind: SubscriptionKind): ReadonlySet<string> {
    const names = new Set(this.own?.names(kind));
    for (const tables of this.nodes.values()) {
      for (const name of tables[kind].keys()) names.add(name);
    }
    return names;
  }

  /** Returns the number of clients of other nodes that receive the message. */
  reached(message: Destination): number {
    let count = 0;
    for (const node of this.nodes.keys()) count += this.reachedAt(node, message);
    return count;
  }

  /** Returns the other nodes that have clients which receive the message. */
  nodesReached(message: Destination): string[] {
    return [...this.nodes.keys()].filter((node) => this.reachedAt(node, message) > 0);
  }

  /** Returns the number of one node's clients that receive it, directly or through patterns. */
  reachedAt(node: string, { kind, channel }: Destination): number {
    const tables = this.nodes.get(node);
    if (tables === undefined) return 0;
    if (kind === 'shard') return tables.shards.get(channel) ?? 0;
    let count = tables.channels.get(channel) ?? 0;
    for (const { value } of tables.patterns.matching(channel)) count += value;
    return count;
  }
}

/** Channels and payloads are bytes. Where they are used as keys, they are stored as latin1 text. */
export interface PublishedMessage {
  readonly kind: 'channel' | 'shard';
  readonly channel: string;
  readonly payload: Uint8Array;
}

export type Destination = Pick<PublishedMessage, 'kind' | 'channel'>;

/** Approximate memory of a waiting message in addition to its bytes. */
const messageOverheadBytes = 200;

/** Returns the size that a message counts as while it is on its way to another node's clients. */
export function messageCost({ channel, payload }: PublishedMessage): number {
  return channel.length + payload.length + messageOverheadBytes;
}

/** Sends published messages to the other nodes. */
export interface MessageBroadcast {
  /** Returns the number of their clients that the message is on its way to. */
  publish(message: PublishedMessage): number;
  /** Whether mustWait() may return true. Unlike that method, it costs next to nothing. */
  readonly isCongested: boolean;
  /**
   * Returns true if the publisher must wait, because a node with matching subscribers has too many
   * undelivered messages. A node that is unresponsive or keeps being paused isn't waited for.
   */
  mustWait(message: Destination): boolean;
  /** Calls `run` whenever publishers that had to wait may be able to continue. */
  onRelief(run: () => void): void;
  /**
   * The number of messages that may not have reached a node with subscribers. A message that two
   * nodes may have missed counts twice.
   */
  readonly dropped: number;
}
