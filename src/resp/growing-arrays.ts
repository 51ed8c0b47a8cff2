/**
 * Grows the memory behind typed arrays without bloating the process. glibc retains freed buffers of
 * up to 32 MiB, so repeatedly doubling one large array would leave a node larger by several times
 * the array's size. Above 1 MiB, we therefore jump straight to 33 MiB. Such a buffer is
 * memory-mapped, so only the pages that are written take memory, and freeing it returns them to the
 * system.
 */
import { MiB } from '../limits.js';

const copiedBytesMax = 1 * MiB;
const mappedBytesMin = 33 * MiB;

/**
 * Returns a buffer of at least `bytes` that starts with the array's contents, which is the array's
 * own buffer if that is large enough. The array must start at offset 0 of its buffer.
 */
export function widened(
  { buffer, byteLength }: ArrayBufferView<ArrayBuffer>,
  bytes: number,
): ArrayBuffer {
  if (bytes <= buffer.byteLength) return buffer;
  const wider = new Uint8Array(bytes > copiedBytesMax ? Math.max(bytes, mappedBytesMin) : bytes);
  wider.set(new Uint8Array(buffer, 0, byteLength));
  return wider.buffer;
}
