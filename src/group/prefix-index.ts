/**
 * Finds the prefixes of a text among many. The cost depends on how many different lengths the
 * prefixes have, not on their number.
 */
export class PrefixIndex<T> {
  private readonly values = new Map<string, T>();
  /** The number of prefixes of each length. */
  private readonly lengths = new Map<number, number>();
  /** Length of the longest prefix. A text need not be longer to find all prefixes. */
  longest = 0;

  get size(): number {
    return this.values.size;
  }

  get(prefix: string): T | undefined {
    return this.values.get(prefix);
  }

  set(prefix: string, value: T): void {
    if (!this.values.has(prefix)) this.count(prefix.length, 1);
    this.values.set(prefix, value);
  }

  delete(prefix: string): void {
    if (this.values.delete(prefix)) this.count(prefix.length, -1);
  }

  entries(): Iterable<[string, T]> {
    return this.values;
  }

  /** Calls `visit` for each prefix of the text. */
  find(text: string, visit: (value: T) => void): void {
    for (const length of this.lengths.keys()) {
      const value = length > text.length ? undefined : this.values.get(text.slice(0, length));
      if (value !== undefined) visit(value);
    }
  }

  private count(length: number, more: number): void {
    const count = (this.lengths.get(length) ?? 0) + more;
    if (count > 0) this.lengths.set(length, count);
    else this.lengths.delete(length);
    if (count > 0) this.longest = Math.max(this.longest, length);
    else if (length === this.longest) this.longest = Math.max(0, ...this.lengths.keys());
  }
}
