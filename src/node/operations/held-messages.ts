/**
 * Holds the batches that followers forward while this leader can't log them yet, for example
 * because it is new or is transferring leadership, just as its own clients' commands wait. Each
 * follower's messages are then executed in order of arrival.
 */
import { ByteReader } from '../../codec/byte-cursor.js';
import { keepBytes } from '../../codec/entry-memory.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { NodeId } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';

export interface HeldMessagesOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Returns true while this follower's batches must wait. */
  readonly isHeld: (from: NodeId) => boolean;
  readonly execute: (from: NodeId, reader: ByteReader) => void;
}

interface Queue {
  readonly messages: Uint8Array[];
  readonly sinceMs: number;
  /** The size of the messages, except for a large one. */
  bytes: number;
  hasLarge: boolean;
}

export class HeldMessages {
  private readonly queues = new Map<NodeId, Queue>();

  constructor(private readonly options: HeldMessagesOptions) {}

  get isEmpty(): boolean {
    return this.queues.size === 0;
  }

  /** Executes a message now or later. */
  received(from: NodeId, reader: ByteReader): void {
    if (this.options.isHeld(from) && this.hold(from, reader)) return;
    // Execute the held messages first, to keep the order. If we only got here because the queue is
    // full, the leader can't accept writes yet, so their commands are refused.
    this.executeHeld(from);
    this.options.execute(from, reader);
  }

  /** Returns false if the message doesn't fit. Each follower may have one of any size. */
  private hold(from: NodeId, reader: ByteReader): boolean {
    const sinceMs = this.options.clock.monotonicMs();
    const queue = this.queues.get(from) ?? { messages: [], sinceMs, bytes: 0, hasLarge: false };
    const isLarge = reader.remaining >= limits.wholeRoomFromBytes && !queue.hasLarge;
    let totalBytes = reader.remaining;
    for (const { bytes } of this.queues.values()) totalBytes += bytes;
    if (!isLarge && totalBytes > nodeLimits.heldForwardBytesMax) return false;
    const bytes = reader.view(reader.remaining);
    // A large message has its own buffer, so it needs no copy.
    if (isLarge) keepBytes(bytes);
    else queue.bytes += bytes.length;
    queue.hasLarge ||= isLarge;
    queue.messages.push(isLarge ? bytes : new Uint8Array(bytes));
    this.queues.set(from, queue);
    return true;
  }

  /**
   * Executes a follower's held messages once the hold is over or the oldest has timed out. In the
   * second case their commands are refused, because the clients may have resent them elsewhere.
   * Call it regularly.
   */
  resume(): void {
    if (this.isEmpty) return;
    const { clock, isHeld } = this.options;
    for (const [from, { sinceMs }] of this.queues) {
      if (!isHeld(from) || clock.monotonicMs() - sinceMs >= limits.waitMsMax)
        this.executeHeld(from);
    }
  }

  peerDown(peer: NodeId): void {
    this.queues.delete(peer);
  }

  private executeHeld(from: NodeId): void {
    const queue = this.queues.get(from);
    if (queue === undefined) return;
    this.queues.delete(from);
    for (const bytes of queue.messages) this.options.execute(from, new ByteReader(bytes));
  }
}
