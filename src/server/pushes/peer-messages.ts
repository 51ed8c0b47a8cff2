/**
 * Delivers the messages that were published on other nodes. They arrive on the same connections as
 * heartbeats, so those that don't fit into a short turn wait in a queue. Each sending node has its
 * own queue here. It asks for that queue's size, and makes its publishers wait while it is large
 * (node/members/message-backlog.ts).
 */
import { messageCost, type PublishedMessage } from '../../group/cluster-subscribers.js';
import type { Clock } from '../../ports.js';
import { serverLimits } from '../limits.js';
import type { PubSub } from './pubsub.js';

export interface PeerMessagesParts {
  readonly clock: Pick<Clock, 'monotonicMs' | 'nextIteration'>;
  readonly pubsub: Pick<
    PubSub,
    'deliver' | 'deliverInTurn' | 'isBackedUp' | 'countHere' | 'hasListeners'
  >;
}

interface Queued {
  readonly message: PublishedMessage;
  /** Messages are numbered from 1 in the order of their arrival, across all senders. */
  readonly number: number;
  next: Queued | null;
}

/** The waiting messages of one sender. It is never empty. */
interface Queue {
  first: Queued;
  last: Queued;
  bytes: number;
  /** The number of each channel's newest message. */
  readonly newest: Map<string, number>;
  /** The monotonic time at which the queue was created, or its last message was delivered. */
  movedMs: number;
}

export class PeerMessages {
  /** The size of all queues. */
  bytes = 0;
  /** Called after each turn. */
  onProgress: () => void = () => {};
  private lastNumber = 0;
  /** By sender, in the order in which they are served. */
  private readonly queues = new Map<string, Queue>();
  private spentMs = 0;
  private spentBytes = 0;
  private isScheduled = false;

  constructor(private readonly parts: PeerMessagesParts) {}

  /** Returns the size of one sender's queue. */
  bytesFrom(sender: string): number {
    return this.queues.get(sender)?.bytes ?? 0;
  }

  /** Returns the number of the newest queued message, or 0. A null channel stands for all. */
  newest(channel: string | null): number {
    let found = 0;
    for (const { last, newest } of this.queues.values()) {
      found = Math.max(found, channel === null ? last.number : (newest.get(channel) ?? 0));
    }
    return found;
  }

  /** Returns the number of the oldest queued message, or infinity. */
  oldest(): number {
    let found = Number.POSITIVE_INFINITY;
    for (const { first } of this.queues.values()) found = Math.min(found, first.number);
    return found;
  }

  /** The payload only needs to stay valid during the call. */
  receive(sender: string, message: PublishedMessage): void {
    const { pubsub } = this.parts;
    if (message.kind === 'channel' && !pubsub.hasListeners) return;
    if (this.hasBudget && !this.queues.has(sender) && !pubsub.isBackedUp(message)) {
      this.deliver(message);
    } else if (!this.hasBudget || this.hasSubscribers(message)) {
      this.enqueue(sender, { ...message, payload: new Uint8Array(message.payload) });
    }
    if (!this.hasBudget || this.queues.size > 0) this.schedule();
  }

  /**
   * Delivers a message that comes from the log, such as a script's. It must not overtake those that
   * the same client published earlier on another node.
   */
  deliverAfterQueued(message: PublishedMessage): void {
    const { pubsub } = this.parts;
    if (this.queues.size > 0 && pubsub.countHere(message) > 0) this.drain();
    pubsub.deliver(message);
  }

  /** Passes all queued messages to their subscribers, regardless of the time budget. */
  drain(): void {
    for (const [sender, queue] of this.queues) this.parts.pubsub.deliver(this.shift(sender, queue));
  }

  private get hasBudget(): boolean {
    const { turnMsMax, peerMessageBytesPerTurnMax } = serverLimits;
    return this.spentMs < turnMsMax && this.spentBytes < peerMessageBytesPerTurnMax;
  }

  /** Matching many patterns takes time too, so it counts toward the turn. */
  private hasSubscribers(message: PublishedMessage): boolean {
    const { clock, pubsub } = this.parts;
    const begunMs = clock.monotonicMs();
    const count = pubsub.countHere(message);
    this.spentMs += clock.monotonicMs() - begunMs;
    return count > 0;
  }

  /** Delivers a message, and charges it to this turn. */
  private deliver(message: PublishedMessage): void {
    const { clock, pubsub } = this.parts;
    const begunMs = clock.monotonicMs();
    if (pubsub.deliverInTurn(message) > 0) this.spentBytes += message.payload.length;
    this.spentMs += clock.monotonicMs() - begunMs;
  }

  private enqueue(sender: string, message: PublishedMessage): void {
    const queued: Queued = { message, number: ++this.lastNumber, next: null };
    const movedMs = this.parts.clock.monotonicMs();
    const queue = this.queues.get(sender) ?? {
      first: queued,
      last: queued,
      bytes: 0,
      newest: new Map(),
      movedMs,
    };
    if (queue.last !== queued) queue.last.next = queued;
    queue.last = queued;
    queue.newest.set(message.channel, queued.number);
    queue.bytes += messageCost(message);
    this.bytes += messageCost(message);
    this.queues.set(sender, queue);
    // Some senders don't wait. A stall is better than losing messages.
    while (this.bytes > serverLimits.queuedMessageBytesMax && this.queues.has(sender)) {
      this.parts.pubsub.deliver(this.shift(sender, queue));
    }
  }

  /** Takes a sender's oldest message, and moves the sender behind the others. */
  private shift(sender: string, queue: Queue): PublishedMessage {
    const { message, number, next } = queue.first;
    if (queue.newest.get(message.channel) === number) queue.newest.delete(message.channel);
    queue.bytes -= messageCost(message);
    this.bytes -= messageCost(message);
    this.queues.delete(sender);
    if (next === null) return message;
    queue.first = next;
    queue.movedMs = this.parts.clock.monotonicMs();
    this.queues.set(sender, queue);
    return message;
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.parts.clock.nextIteration(() => this.takeTurn());
  }

  private takeTurn(): void {
    const { clock, pubsub } = this.parts;
    this.isScheduled = false;
    this.spentMs = this.spentBytes = 0;
    const overdueMs = clock.monotonicMs() - serverLimits.deliveryWaitMsMax;
    for (const [sender, queue] of this.queues) {
      if (!this.hasBudget) break;
      if (queue.movedMs > overdueMs && pubsub.isBackedUp(queue.first.message)) continue;
      this.deliver(this.shift(sender, queue));
    }
    if (!this.hasBudget || this.queues.size > 0) this.schedule();
    this.onProgress();
  }
}
