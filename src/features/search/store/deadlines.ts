/**
 * Tracks when each row's key, or one of its fields, expires. We can't rely on the keyspace for
 * this: it only reports a key's removal, which can lag if many keys expire together.
 */
import type { Steps } from '../steps.js';
import { Doubles, PAGE_LENGTH, PAGE_SHIFT } from './pages.js';

export const NEVER = Number.POSITIVE_INFINITY;

export class Deadlines extends Doubles {
  /** No row is due before this time. */
  earliestMs = NEVER;
  private readonly earliestByPage: number[] = [];

  override set(row: number, dueMs: number): void {
    super.set(row, dueMs);
    const page = row >>> PAGE_SHIFT;
    this.earliestByPage[page] = Math.min(this.earliestByPage[page] ?? NEVER, dueMs);
    this.earliestMs = Math.min(this.earliestMs, dueMs);
  }

  /**
   * Visits the rows that are due. The caller must remove them, or set their times again. `rows` is
   * the total number of rows.
   */
  *takeDue(rows: number, nowMs: number, visit: (row: number) => void): Steps {
    let ofAll = NEVER;
    for (let page = 0; page * PAGE_LENGTH < rows; page++) {
      if (this.earliestByPage[page]! <= nowMs) {
        let earliest = NEVER;
        for (let row = page * PAGE_LENGTH; row < Math.min(rows, (page + 1) * PAGE_LENGTH); row++) {
          if (this.get(row) <= nowMs) visit(row);
          else earliest = Math.min(earliest, this.get(row));
        }
        this.earliestByPage[page] = earliest;
        yield;
      }
      ofAll = Math.min(ofAll, this.earliestByPage[page]!);
    }
    this.earliestMs = ofAll;
  }
}
