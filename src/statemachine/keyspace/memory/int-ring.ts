/** A ring buffer that keeps the newest 32-bit integers. It grows on demand up to its capacity. */
export class IntRing {
  length = 0;
  private ints = new Int32Array(0);
  /** The index at which the next number is written. */
  private end = 0;

  constructor(private readonly capacity: number) {}

  push(value: number): void {
    if (this.end === this.capacity) this.end = 0;
    else if (this.end === this.ints.length) {
      const larger = new Int32Array(Math.min(this.capacity, 4 * this.end + 16));
      larger.set(this.ints);
      this.ints = larger;
    }
    this.ints[this.end++] = value;
    if (this.length < this.capacity) this.length++;
  }

  clear(): void {
    this.length = 0;
    this.end = 0;
  }

  /** Returns a number by its age, where 0 is the newest. */
  at(age: number): number {
    const at = this.end - 1 - age;
    return this.ints[at < 0 ? at + this.capacity : at]!;
  }

  /** Returns true if one of the newest `count` numbers has this value. */
  includes(value: number, count: number): boolean {
    const { ints, end } = this;
    if (count === 0) return false;
    if (ints.subarray(Math.max(0, end - count), end).includes(value)) return true;
    return count > end && ints.includes(value, end - count);
  }

  /** Returns a copy of all numbers, oldest first. */
  copy(): Int32Array {
    const { ints, end, length } = this;
    const all = new Int32Array(length);
    all.set(ints.subarray(end, length));
    all.set(ints.subarray(0, end), length - end);
    return all;
  }
}
