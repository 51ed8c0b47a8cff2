/** The result of FT.AGGREGATE. It holds no references to keys, so a cursor can keep it. */
import type { Steps } from '../steps.js';
import type { Row } from '../syntax/expression-parser.js';

/** Approximate memory of a row, and of a value in addition to its bytes. */
const [ROW_BYTES, VALUE_BYTES] = [64, 40];

export class Table {
  /** Prefix sums of the rows' approximate sizes: `sizes[n]` is the size of the first n rows. */
  private readonly sizes = [0];

  /**
   * `total` is the number of results before the final LIMIT. With `showsNull`, missing values are
   * returned as null instead of being omitted.
   */
  constructor(
    readonly rows: readonly Row[],
    readonly names: readonly string[],
    readonly total: number,
    readonly showsNull: boolean,
  ) {}

  get bytes(): number {
    return this.bytesOf(0, this.rows.length);
  }

  bytesOf(from: number, to: number): number {
    return this.sizes[to]! - this.sizes[from]!;
  }

  /**
   * Computes the sizes, so call it first. They include the column names, which every row repeats.
   */
  *measure(): Steps<Table> {
    const rowBytes = ROW_BYTES + this.names.join().length + VALUE_BYTES * this.names.length;
    let bytes = 0;
    for (const row of this.rows) {
      bytes += rowBytes;
      for (const value of row) if (typeof value === 'string') bytes += value.length;
      if (this.sizes.push(bytes) % 64 === 0) yield;
    }
    return this;
  }
}
