/**
 * Holds the batches that followers forward while this leader is new or is transferring leadership,
 * just as its own clients' commands wait. The messages are then executed in order of arrival.
 */
import { ByteReader } from '../../codec/byte-cursor.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { NodeId } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';

export interface HeldMessagesOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Returns true while forwarded batches must wait. */
  readonly isHeld: () => boolean;
  readonly execute: (from: NodeId, reader: ByteReader) => void;
}

interface HeldMessage {
  readonly from: NodeId;
  readonly bytes: Uint8Array;
  readonly sinceMs: number;
}

export class HeldMessages {
  private held: HeldMessage[] = [];

  constructor(private readonly options: HeldMessagesOptions) {}

  get isEmpty(): boolean {
    return this.held.length === 0;
  }

  /** Executes a message now or later. */
  received(from: NodeId, reader: ByteReader): void {
    const { isHeld, clock, execute } = this.options;
    const heldBytes = this.held.reduce((sum, { bytes }) => sum + bytes.length, 0);
    const fits = heldBytes + reader.remaining <= nodeLimits.heldForwardBytesMax;
    if (isHeld() && fits) {
      const bytes = new Uint8Array(reader.view(reader.remaining));
      this.held.push({ from, bytes, sinceMs: clock.monotonicMs() });
      return;
    }
    // Execute the held messages first, to keep the order. If we only got here because the queue is
    // full, the leader can't accept writes yet, so their commands are refused.
    this.executeHeld();
    execute(from, reader);
  }

  /**
   * Executes the held messages once the hold is over or the oldest has timed out. In the second
   * case their commands are refused, because the clients may have resent them elsewhere. Call it
   * regularly.
   */
  resume(): void {
    const [oldest] = this.held;
    if (oldest === undefined) return;
    const waitedMs = this.options.clock.monotonicMs() - oldest.sinceMs;
    if (!this.options.isHeld() || waitedMs >= limits.waitMsMax) this.executeHeld();
  }

  peerDown(peer: NodeId): void {
    this.held = this.held.filter(({ from }) => from !== peer);
  }

  private executeHeld(): void {
    const { held } = this;
    this.held = [];
    for (const { from, bytes } of held) this.options.execute(from, new ByteReader(bytes));
  }
}
