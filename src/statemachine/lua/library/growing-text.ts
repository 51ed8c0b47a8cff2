/**
 * Checks the memory limit while a string is being built from parts, because the result may be far
 * larger than its inputs, as with cjson.encode() on a table that repeats one long string.
 */

import { comparedBytesPerStep } from '../../bytes/budget.js';
import { mapPieces } from '../../bytes/latin1.js';
import type { Machine } from '../machine.js';
import { sizes } from '../sizes.js';

export class GrowingText {
  bytes = 0;

  constructor(private readonly machine: Machine) {}

  /** Counts a part, which is in memory twice when the parts are joined, and returns it. */
  add(part: string): string {
    this.bytes += sizes.string + 2 * part.length;
    this.machine.budget.need(this.bytes);
    this.machine.checkLength(this.bytes / 2);
    // The part is temporary, so it isn't charged as memory that stays. The node only needs to know
    // that garbage is building up.
    this.machine.budget.noteGarbage(sizes.string + part.length);
    return part;
  }

  /** Like add(), for the result of `change`, which may be longer than `text`. */
  addChanged(text: string, change: (piece: string) => string): string {
    this.machine.budget.work(text.length / comparedBytesPerStep);
    return mapPieces(text, (piece) => this.add(change(piece)));
  }
}
