/**
 * Prefaults the memory for large values before it is needed. The page faults on first access cost
 * far more than the write itself, so storing a value of hundreds of megabytes would block all nodes
 * for seconds, at the same time. Instead, the next entry's memory is touched in small steps, and
 * the event loop runs in between. This is local to the node, and isn't replicated.
 */
import { machineLimits } from '../../limits.js';

const systemPageBytes = 4096;

/**
 * Accesses each page of new memory, so that the system provides it. The bytes must still be zero.
 */
export function prefault(bytes: Uint8Array, from: number, end: number): void {
  for (let at = from; at < end; at += systemPageBytes) bytes[at] = 0;
}

/** Where the memory comes from (long-memory.ts). */
interface MemorySource {
  take(length: number): Uint8Array;
  give(bytes: Uint8Array): void;
}

interface Ready {
  readonly bytes: Uint8Array;
  /** How many bytes at the start have been prefaulted. */
  touched: number;
}

export class PrefaultedMemory {
  private readonly buffers: Ready[] = [];

  constructor(private readonly memory: MemorySource) {}

  /** Requests memory for a later take() of this length or a little less. */
  want(length: number): void {
    this.buffers.push({ bytes: this.memory.take(length), touched: 0 });
  }

  /** Prepares the next part, which takes a few ms. Returns true if nothing is left to do. */
  step(): boolean {
    const next = this.buffers.find(({ bytes, touched }) => touched < bytes.length);
    if (next === undefined) return true;
    const { bytes } = next;
    const end = Math.min(bytes.length, next.touched + machineLimits.readyPieceBytes);
    prefault(bytes, next.touched, end);
    next.touched = end;
    return next === this.buffers.at(-1) && end === bytes.length;
  }

  /** Returns memory filled with zeros, or null if no buffer of about this length is prepared. */
  take(length: number): Uint8Array | null {
    const lengthMax = length + machineLimits.readySlackBytes;
    const fits = ({ bytes }: Ready) => bytes.length >= length && bytes.length <= lengthMax;
    const at = this.buffers.findIndex(fits);
    if (at < 0) return null;
    const [{ bytes }] = this.buffers.splice(at, 1) as [Ready];
    return bytes.subarray(0, length);
  }

  /** Releases the buffers that were not taken. */
  clear(): void {
    for (const { bytes } of this.buffers.splice(0)) this.memory.give(bytes);
  }
}
