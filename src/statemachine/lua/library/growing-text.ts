/** Checks the memory of a text while its parts are made, which may be far more than its sources. */
import { type Budget, comparedBytesPerStep } from '../../bytes/budget.js';
import { mapPieces } from '../../bytes/latin1.js';
import { sizes } from '../sizes.js';

export class GrowingText {
  private bytes = 0;

  constructor(private readonly budget: Budget) {}

  /** Counts a part, which is in memory twice when the parts are joined, and returns it. */
  add(part: string): string {
    this.bytes += sizes.string + 2 * part.length;
    this.budget.need(this.bytes);
    this.budget.noteGarbage(sizes.string + part.length);
    return part;
  }

  /** Does the same for a text that `change` may make longer. */
  addChanged(text: string, change: (piece: string) => string): string {
    this.budget.work(text.length / comparedBytesPerStep);
    return mapPieces(text, (piece) => this.add(change(piece)));
  }
}
