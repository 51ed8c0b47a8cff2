/**
 * A small random number generator (mulberry32). All replicas derive its seed from the log entry
 * that they are applying, so they draw the same numbers.
 */
export class Prng {
  private state = 0;

  seed(seed: number): void {
    this.state = seed >>> 0;
  }

  /** Returns an unsigned 32-bit number. */
  next(): number {
    this.state = (this.state + 0x6d2b79f5) >>> 0;
    let mixed = this.state;
    mixed = Math.imul(mixed ^ (mixed >>> 15), mixed | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return (mixed ^ (mixed >>> 14)) >>> 0;
  }
}
