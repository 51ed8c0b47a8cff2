/**
 * A map that finds which of its keys are prefixes of a given text. It does one lookup per distinct
 * key length, so the cost doesn't depend on the number of keys.
 */
export class PrefixIndex<T> {
  private readonly values = new Map<string, T>();
  /** The number of prefixes of each length. */
  private readonly lengths = new Map<number, number>();
  /**
   * The length of the longest prefix. Callers can truncate a text to this before calling find().
   */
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
