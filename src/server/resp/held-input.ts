/**
 * Queues client input that has been read but can't be parsed yet. Small reads are joined into
 * larger buffers, so that the queue takes little more memory than its contents.
 */
import { limits } from '../../limits.js';

export class HeldInput {
  byteLength = 0;
  private readonly full: Buffer[] = [];
  private last: Buffer | null = null;
  private lastUsed = 0;

  /** Adds a copy of the bytes. */
  push(bytes: Buffer): void {
    this.byteLength += bytes.length;
    let taken = 0;
    if (this.last !== null) {
      taken = bytes.copy(this.last, this.lastUsed);
      this.lastUsed += taken;
      if (taken === bytes.length) return;
      this.full.push(this.last);
    }
    const rest = bytes.length - taken;
    // Most clients hold little input for a short time, so the first buffer is no larger than
    // necessary.
    const room = this.last === null ? rest : Math.max(rest, limits.clientReadBytes);
    this.last = Buffer.allocUnsafe(room);
    this.lastUsed = bytes.copy(this.last, 0, taken);
  }

  /** Removes and returns the oldest bytes; null if there are none. */
  shift(): Buffer | null {
    let oldest = this.full.shift() ?? null;
    if (oldest === null && this.last !== null) {
      oldest = this.last.subarray(0, this.lastUsed);
      this.last = null;
    }
    if (oldest !== null) this.byteLength -= oldest.length;
    return oldest;
  }

  clear(): void {
    this.full.length = 0;
    this.last = null;
    this.byteLength = 0;
  }
}
