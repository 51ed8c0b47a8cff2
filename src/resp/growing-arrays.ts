/**
 * Memory for arrays that double. glibc keeps the memory of released buffers of up to 32 MiB, so the
 * copies of one large array would leave a node larger by several times its size. A longer buffer
 * takes memory only where it is written, and goes back to the system.
 */
import { MiB } from '../limits.js';

const copiedBytesMax = 1 * MiB;
const mappedBytesMin = 33 * MiB;

/** Returns a buffer of at least `bytes` that begins with this array, which begins its own. */
export function widened(
  { buffer, byteLength }: ArrayBufferView<ArrayBuffer>,
  bytes: number,
): ArrayBuffer {
  if (bytes <= buffer.byteLength) return buffer;
  const wider = new Uint8Array(bytes > copiedBytesMax ? Math.max(bytes, mappedBytesMin) : bytes);
  wider.set(new Uint8Array(buffer, 0, byteLength));
  return wider.buffer;
}
