/**
 * A pool of buffers for large replies, shared by all of a node's clients. Writing to freshly
 * allocated memory is many times slower than writing to memory that has been used before, so a
 * buffer is reused once its bytes have been sent. The most recently released buffer is reused
 * first, because it is probably still in the CPU's cache.
 */
import { KiB, limits } from '../limits.js';
import { respLimits } from './limits.js';

/** Buffer sizes are powers of two, starting at 2 to this power. */
const smallestBits = 15;
/** Extra space, so that a value whose length is a power of two fits with its RESP framing. */
const extraBytes = 64;
/** Smaller buffers aren't worth the time that it takes to free them explicitly. */
const discardedBytesMin = 256 * KiB;

export class ReplyMemory {
  /** Free buffers by size. */
  private readonly free: Buffer[][] = [];
  /** Total size of the free buffers. */
  freeBytes = 0;
  /** When check() first ran after the most recent take(), or null if it hasn't yet. */
  private unusedSinceMs: number | null = null;

  /**
   * `discard` frees a large buffer that doesn't fit into the pool. Many clients can release theirs
   * in one event loop iteration, before any timer gets a chance to collect the garbage.
   */
  constructor(private readonly discard: (buffer: Buffer) => void = () => {}) {}

  /** Call this periodically. It drops the free buffers if none has been taken for a few seconds. */
  check(nowMs: number): void {
    this.unusedSinceMs ??= nowMs;
    if (this.freeBytes === 0 || nowMs - this.unusedSinceMs < limits.idleBuffersMs) return;
    this.free.length = 0;
    this.freeBytes = 0;
  }

  /** Returns a buffer of at least this size. Its content is arbitrary. */
  take(bytes: number): Buffer {
    const bits = Math.max(smallestBits, 32 - Math.clz32(Math.max(0, bytes - extraBytes - 1)));
    const size = 2 ** bits + extraBytes;
    this.unusedSinceMs = null;
    const buffer = this.free[bits - smallestBits]?.pop();
    if (buffer === undefined) return Buffer.allocUnsafeSlow(size);
    this.freeBytes -= size;
    return buffer;
  }

  /** Returns a buffer from take() to the pool. Its views may be emptied immediately. */
  give(buffer: Buffer): void {
    if (this.freeBytes + buffer.length > respLimits.replyMemoryBytesMax) {
      if (buffer.length >= discardedBytesMin) this.discard(buffer);
      return;
    }
    const bits = 31 - Math.clz32(buffer.length);
    this.free[bits - smallestBits] ??= [];
    this.free[bits - smallestBits]!.push(buffer);
    this.freeBytes += buffer.length;
  }
}
