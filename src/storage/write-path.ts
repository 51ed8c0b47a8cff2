/**
 * Decides which short records are written to the disk in the thread of the node. There a write
 * takes half of the processor time that it takes in the thread pool, but everything else of the
 * node waits. So only a disk that answers at once is written to in this way. After one slow write,
 * or a few that are not quick, the pool writes the next ones, and more of them each time, until the
 * disk is quick again. Writes in the pool never end while a disk hangs, so it is not tried then.
 */

/** Longer records take longer to copy than a change of the thread. */
const shortBytes = 32 * 1024;
/** Maximum time that writes may take on average. */
const quickMs = 0.5;
/** Maximum time by which recent writes together may exceed that. */
const excessMsMax = 5;
/** Number of writes in the pool after a slow one. */
const restMin = 64;
const restMax = 65_536;
/** A delay is forgiven if this many quick writes came before it for each of its milliseconds. */
const quickWritesPerMs = 20;

export class WritePath {
  /** Writes that the pool does before the next try. */
  private left = restMin;
  /** The number of writes for the next rest. */
  private rest = restMin;
  /** Quick writes since the last rest. */
  private quick = 0;
  /** The time by which recent writes took longer than `quickMs` each. */
  private excessMs = 0;

  /** Returns whether the next record should be written in the thread of the node. */
  isDirect(bytes: number): boolean {
    if (this.left > 0) this.left--;
    return this.left === 0 && bytes <= shortBytes;
  }

  /** Call it after each write in the thread of the node. */
  took(ms: number): void {
    this.excessMs = Math.max(0, this.excessMs + ms - quickMs);
    if (this.excessMs <= excessMsMax) {
      this.quick++;
      return;
    }
    const isRare = this.quick > Math.min(this.rest, quickWritesPerMs * this.excessMs);
    this.rest = isRare ? restMin : Math.min(restMax, 2 * this.rest);
    this.left = this.rest;
    this.quick = 0;
    this.excessMs = 0;
  }
}
