/**
 * A bounded pool of free buffers of mixed sizes. Callers round new buffers up to standard sizes,
 * such as 64, 80, 96, 112 and 128 KiB, and a request accepts a somewhat larger buffer. So values of
 * varying sizes can share a few buffers.
 */
import { codecLimits } from './limits.js';

/** A buffer is reused for requests down to this share of its length. */
const usedShareMin = 2 / 3;

export class SpareBuffers {
  /** The free buffers, in the order in which they were returned. */
  private readonly buffers: Buffer[] = [];
  private bytes = 0;
  /** The buffers before this position haven't been needed since the last trim(). */
  private unneeded = 0;
  /** The memory plan's limit for the free buffers. */
  plannedBytes = 0;
  /**
   * Frees a buffer that leaves the pool unused, rather than leaving it to the garbage collector.
   * That empties all of its views, so it is only called once the running code has returned. Whoever
   * has just given a buffer back may therefore still use the lengths of its views.
   */
  free: ((buffer: ArrayBuffer) => void) | undefined;

  get bytesMax(): number {
    const { spareEntryPagesMin, entryPageBytes } = codecLimits;
    return Math.max(this.plannedBytes, spareEntryPagesMin * entryPageBytes);
  }

  /** Returns a free buffer of at least this length, or null. Its contents are arbitrary. */
  take(bytes: number): Buffer | null {
    for (let at = this.buffers.length - 1; at >= 0; at--) {
      const { length } = this.buffers[at]!;
      if (length >= bytes && length * usedShareMin <= bytes) return this.remove(at);
    }
    return null;
  }

  /** Adds a buffer that is no longer in use. If the pool overflows, the oldest ones are dropped. */
  give(buffer: Buffer): void {
    this.buffers.push(buffer);
    this.bytes += buffer.length;
    while (this.bytes > this.bytesMax) this.dropOldest();
  }

  /** Releases the buffers that have been free since the last call. */
  trim(): void {
    while (this.unneeded > 0) this.dropOldest();
    this.unneeded = this.buffers.length;
  }

  clear(): void {
    while (this.buffers.length > 0) this.dropOldest();
  }

  private dropOldest(): void {
    const { buffer } = this.remove(0);
    const { free } = this;
    if (free !== undefined) queueMicrotask(() => free(buffer as ArrayBuffer));
  }

  private remove(at: number): Buffer {
    const [buffer] = this.buffers.splice(at, 1) as [Buffer];
    this.bytes -= buffer.length;
    if (at < this.unneeded) this.unneeded--;
    return buffer;
  }
}
