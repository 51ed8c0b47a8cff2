/**
 * Sends published messages and subscriptions to all nodes, outside the log. It tells publishers
 * when to wait for a node that is behind, and reports the messages that it couldn't send.
 */
import { decodePublished, encodePublished } from '../../codec/application.js';
import type { ByteReader } from '../../codec/byte-cursor.js';
import {
  type Destination,
  type MessageBroadcast,
  messageCost,
  type PublishedMessage,
} from '../../group/cluster-subscribers.js';
import type { PeerRpc } from '../../group/peer-rpc.js';
import type { Logger } from '../../log.js';
import type { Clock, PeerHello } from '../../ports.js';
import type { NodeId } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';
import { MessageBacklog } from './message-backlog.js';
import { SubscriberExchange, type SubscriberExchangeOptions } from './subscriber-exchange.js';

export interface BroadcastOptions extends SubscriberExchangeOptions {
  readonly self: NodeId;
  readonly clock: SubscriberExchangeOptions['clock'] & Pick<Clock, 'after'>;
  readonly logger: Pick<Logger, 'warn'>;
  readonly peerRpc: Pick<PeerRpc, 'call'>;
  readonly peers: () => readonly NodeId[];
  /** Returns whether the peer has reported that its process keeps being paused. */
  readonly isPausing: (peer: NodeId) => boolean;
}

/** How often peers are asked to confirm the messages that they have received. */
const confirmEveryMs = 100;
/** Minimum time between two rounds of warnings about dropped messages. */
const warnEveryMs = 10_000;

export class Broadcast implements MessageBroadcast {
  readonly exchange: SubscriberExchange;
  isCongested = false;
  dropped = 0;
  /** Each connected peer's backlog. */
  private readonly backlogs = new Map<NodeId, MessageBacklog>();
  /** The number of dropped messages that haven't been logged yet, by peer. */
  private readonly unlogged = new Map<NodeId, number>();
  private warnedMs = Number.NEGATIVE_INFINITY;
  private confirmedMs = 0;
  /** The callback that was passed to onRelief(). */
  private relieve = () => {};
  /** The peer list, cached for this event loop iteration, or null until it is needed. */
  private peers: readonly NodeId[] | null = null;

  constructor(private readonly options: BroadcastOptions) {
    this.exchange = new SubscriberExchange(options);
  }

  peerUp({ nodeId }: Pick<PeerHello, 'nodeId'>): void {
    this.exchange.peerUp(nodeId);
    if (this.backlogs.has(nodeId)) return;
    const { self, clock, peerRpc } = this.options;
    const ask = () =>
      peerRpc.call(nodeId, 'undelivered-messages', self, nodeLimits.backlogReportMsMax);
    this.backlogs.set(nodeId, new MessageBacklog({ clock, ask, onChange: () => this.review() }));
  }

  peerDown(peer: NodeId): void {
    this.exchange.peerDown(peer);
    const backlog = this.backlogs.get(peer);
    if (backlog === undefined) return;
    backlog.close();
    this.backlogs.delete(peer);
    if (backlog.unconfirmedMessages > 0) this.drop(peer, backlog.unconfirmedMessages);
    this.review();
  }

  /** Polls the peers' backlogs and logs dropped messages. Call it regularly. */
  tick(): void {
    this.exchange.tick();
    const nowMs = this.options.clock.monotonicMs();
    if (nowMs - this.confirmedMs < confirmEveryMs) return;
    this.confirmedMs = nowMs;
    for (const backlog of this.backlogs.values()) backlog.tick();
    if (this.unlogged.size > 0 && nowMs - this.warnedMs >= warnEveryMs) this.warn(nowMs);
  }

  publish(message: PublishedMessage): number {
    const peers = this.peers ?? this.findPeers();
    if (peers.length === 0) return 0;
    const { kind, channel, payload } = message;
    const bytes = encodePublished({ isShard: kind === 'shard', channel, payload });
    let reached = 0;
    for (const peer of peers) {
      const subscribers = this.exchange.listeners.reachedAt(peer, message);
      const backlog = this.backlogs.get(peer);
      if (subscribers === 0 && this.maySkip(peer, backlog, channel)) continue;
      if (this.options.send(peer, bytes)) {
        backlog?.sent(messageCost(message), subscribers > 0);
        reached += subscribers;
      } else if (subscribers > 0) this.drop(peer, 1);
    }
    return reached;
  }

  /** Caches the peer list, because building it takes longer than sending a short message. */
  private findPeers(): readonly NodeId[] {
    this.peers = this.options.peers();
    this.options.clock.endOfIteration(() => {
      this.peers = null;
    });
    return this.peers;
  }

  /**
   * Returns whether a message can be skipped for a peer with no known subscribers to it. A peer
   * normally gets every message, because notice of a new subscription may be on its way. But
   * publishers never wait for messages without subscribers, so under a backlog those messages must
   * not crowd out the others. Skipping only applies once the peer has reported its subscribers, and
   * not to channels whose names are too long to be reported.
   */
  private maySkip(peer: NodeId, backlog: MessageBacklog | undefined, channel: string): boolean {
    return (
      backlog !== undefined &&
      backlog.bytes >= nodeLimits.unwantedMessageBytesMax &&
      channel.length <= nodeLimits.subscribedChannelBytesMax &&
      this.exchange.listeners.knows(peer)
    );
  }

  mustWait(message: Destination): boolean {
    for (const [peer, backlog] of this.backlogs) {
      if (!this.isWorthWaitingFor(peer, backlog)) continue;
      if (this.exchange.listeners.reachedAt(peer, message) > 0) return true;
    }
    return false;
  }

  onRelief(run: () => void): void {
    this.relieve = run;
  }

  private isWorthWaitingFor(peer: NodeId, { isFull, isResponsive }: MessageBacklog): boolean {
    return isFull && isResponsive && !this.options.isPausing(peer);
  }

  /** Recomputes `isCongested`, and wakes the publishers if any may have been waiting. */
  private review(): void {
    const wasCongested = this.isCongested;
    this.isCongested = false;
    for (const [peer, backlog] of this.backlogs) {
      this.isCongested ||= this.isWorthWaitingFor(peer, backlog);
    }
    if (wasCongested) this.relieve();
  }

  private drop(peer: NodeId, messages: number): void {
    this.dropped += messages;
    this.unlogged.set(peer, (this.unlogged.get(peer) ?? 0) + messages);
  }

  private warn(nowMs: number): void {
    this.warnedMs = nowMs;
    for (const [peer, messages] of this.unlogged) {
      this.options.logger.warn(
        { peer, messages },
        'published messages may have been lost, because a peer was too slow or disconnected',
      );
    }
    this.unlogged.clear();
  }

  /**
   * Decodes a message that a peer sent with publish(). @throws TgError PROTOCOL if it is damaged.
   */
  decode(reader: ByteReader): PublishedMessage {
    const { isShard, channel, payload } = decodePublished(reader);
    return { kind: isShard ? 'shard' : 'channel', channel, payload };
  }
}
