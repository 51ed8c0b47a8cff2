/**
 * Buffers for long replies, shared by all clients of a node. Memory that is new to the process
 * takes many times longer to write than memory that was used before, so a buffer is used again once
 * its bytes were sent. The buffer that was released last comes first, because it is probably still
 * in the caches of the processor.
 */
import { limits } from '../limits.js';
import { respLimits } from './limits.js';

/** Sizes are powers of two from this one on. */
const smallestBits = 15;
/** Space for the header and the line end of a value whose length is a power of two. */
const extraBytes = 64;

export class ReplyMemory {
  /** Free buffers by size. */
  private readonly free: Buffer[][] = [];
  /** Total size of the free buffers. */
  freeBytes = 0;
  /** Time of the first check since a buffer was taken, or null if there was none yet. */
  private unusedSinceMs: number | null = null;

  /** Call regularly. Releases the free buffers if none was taken for some seconds. */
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

  /** Releases a buffer that take() returned. Nothing may use it any more. */
  give(buffer: Buffer): void {
    if (this.freeBytes + buffer.length > respLimits.replyMemoryBytesMax) return;
    const bits = 31 - Math.clz32(buffer.length);
    this.free[bits - smallestBits] ??= [];
    this.free[bits - smallestBits]!.push(buffer);
    this.freeBytes += buffer.length;
  }
}
