/**
 * Messages to all nodes outside of the log: published messages and subscriptions. Messages to a
 * disconnected peer are lost.
 */
import { decodePublished, encodePublished } from '../../codec/application.js';
import type { ByteReader } from '../../codec/byte-cursor.js';
import type { PublishedMessage } from '../../group/cluster-subscribers.js';
import type { NodeId } from '../../raft/types.js';
import { SubscriberExchange, type SubscriberExchangeOptions } from './subscriber-exchange.js';

export interface BroadcastOptions extends SubscriberExchangeOptions {
  readonly peers: () => readonly NodeId[];
}

export class Broadcast {
  readonly exchange: SubscriberExchange;

  constructor(private readonly options: BroadcastOptions) {
    this.exchange = new SubscriberExchange(options);
  }

  readonly publish = ({ kind, channel, payload }: PublishedMessage): void => {
    const peers = this.options.peers();
    if (peers.length === 0) return;
    const bytes = encodePublished({ isShard: kind === 'shard', channel, payload });
    for (const peer of peers) this.options.send(peer, bytes);
  };

  /**
   * Decodes a message that a peer sent with publish(). @throws TgError PROTOCOL if it is damaged.
   */
  decode(reader: ByteReader): PublishedMessage {
    const { isShard, channel, payload } = decodePublished(reader);
    return { kind: isShard ? 'shard' : 'channel', channel, payload };
  }
}
