/**
 * Sends payloads that are too large for one frame, without blocking the connection. Each frame is
 * only written once the previous one has been sent, so small frames can slip in between, and
 * heartbeats don't wait for a 512 MB value. Payloads are sent in order. The queue has no limit of
 * its own, so the caller must keep `bytes` bounded.
 */
import { lendBytes } from '../codec/entry-memory.js';
import type { FrameSocket } from './frame-socket.js';

interface Payload {
  readonly type: number;
  readonly parts: readonly Uint8Array[];
  readonly bytes: number;
  /** For each part, the function that allows its memory to be reused once it has been sent. */
  readonly loans: readonly ReturnType<typeof lendBytes>[];
}

export class BulkLane {
  readonly #frames: FrameSocket;
  #queue: Payload[] = [];
  #bytes = 0;

  constructor(frames: FrameSocket) {
    this.#frames = frames;
  }

  get busy(): boolean {
    return this.#queue.length > 0;
  }

  /** Bytes of the payloads of this type that are not completely sent. */
  bytesOf(type: number): number {
    return this.#queue.reduce((sum, next) => (next.type === type ? sum + next.bytes : sum), 0);
  }

  /** Bytes of all payloads that are not completely sent. */
  get bytes(): number {
    return this.#bytes;
  }

  push(type: number, parts: readonly Uint8Array[], bytes: number): void {
    this.#queue.push({ type, parts, bytes, loans: parts.map(lendBytes) });
    this.#bytes += bytes;
    if (this.#queue.length === 1) void this.#run();
  }

  /**
   * A payload stays in the queue until it has been sent. Once the connection is closed, the
   * remaining payloads are discarded.
   */
  async #run(): Promise<void> {
    for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
      await this.#frames.writeSlowly(next.type, next.parts);
      for (const endLoan of next.loans) endLoan?.();
      this.#queue.shift();
      this.#bytes -= next.bytes;
    }
  }
}
