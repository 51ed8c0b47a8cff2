/**
 * Lets this process keep the memory of released buffers. glibc returns the memory of each large
 * buffer to the system, and writing to memory that comes from the system takes about a ms per MiB,
 * 30 times longer than a copy. Long values need several buffers each, so most of the time of a node
 * would be spent there.
 *
 * glibc stops doing so for buffers up to the size of the largest one that was released
 * (M_MMAP_THRESHOLD in mallopt(3)), and then keeps up to twice that size. Other allocators are not
 * affected.
 */

/** The largest buffer that counts for glibc has 32 MiB with its header. */
const largestBytes = 32 * 1024 * 1024 - 64 * 1024;

/** Number of checks in a row at which the event loop is busy, and growth between two checks. */
const busyChecksMin = 10;
const growthBytesMin = 48 * 1024 * 1024;

/** The next garbage collection releases the buffer. It is never written, so it costs nothing. */
export function keepReleasedMemory(): void {
  void new ArrayBuffer(largestBytes);
}

/**
 * Finds the first time that a node needs this speed. It cannot be undone, and a node that has never
 * had long values or full load is 10 to 20 MB smaller without it.
 */
export class HeavyLoad {
  private busyChecks = 0;
  private lastBytes = Number.POSITIVE_INFINITY;
  private isFound = false;

  constructor(private readonly onFound: () => void) {}

  check(isBusy: boolean, usedBytes: number): void {
    this.busyChecks = isBusy ? this.busyChecks + 1 : 0;
    const isHeavy = this.busyChecks >= busyChecksMin || usedBytes - this.lastBytes > growthBytesMin;
    this.lastBytes = usedBytes;
    if (this.isFound || !isHeavy) return;
    this.isFound = true;
    this.onFound();
  }
}
