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

/** Numbers of pages of 4 KiB that the system provides between two checks: 48 MiB and 4 MiB. */
const suddenFaultsMin = 12 * 1024;
const steadyFaultsMin = 1024;
/** Number of checks in a row at which the smaller number counts, if the event loop is busy. */
const steadyChecksMin = 10;

/** The next garbage collection releases the buffer. It is never written, so it costs nothing. */
export function keepReleasedMemory(): void {
  void new ArrayBuffer(largestBytes);
}

/**
 * Finds the first time that page faults cost a node much of its speed. Keeping memory cannot be
 * undone, and a node that never needs it is 10 to 20 MB smaller without it.
 */
export class HeavyLoad {
  private steadyChecks = 0;
  private lastFaults = Number.POSITIVE_INFINITY;
  isFound = false;

  constructor(private readonly onFound: () => void) {}

  /** `pageFaults` is the total since the start of the process. */
  check(isBusy: boolean, pageFaults: number): void {
    const faults = pageFaults - this.lastFaults;
    this.lastFaults = pageFaults;
    this.steadyChecks = isBusy && faults > steadyFaultsMin ? this.steadyChecks + 1 : 0;
    if (this.isFound || (this.steadyChecks < steadyChecksMin && faults <= suddenFaultsMin)) return;
    this.isFound = true;
    this.onFound();
  }
}
