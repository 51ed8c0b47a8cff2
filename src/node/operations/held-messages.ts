/**
 * Messages with commands of other nodes. While leadership is being transferred or is new here they
 * wait, as the commands of this node's clients do. They are executed in the order of their arrival.
 */
import { ByteReader } from '../../codec/byte-cursor.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { NodeId } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';

export interface HeldMessagesOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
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
    // Earlier commands come first, even if they are refused.
    this.executeHeld();
    execute(from, reader);
  }

  /**
   * Executes messages that no longer have to wait, or have waited for the maximum time. The
   * commands of the latter are refused, because their client may have sent them again elsewhere.
   * Call it regularly.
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
