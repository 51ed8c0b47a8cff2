/** Counts a JSON command's work identically on every node, and aborts the command at its limit. */
import type { Budget } from '../../bytes/budget.js';

/** Ends a command. The message is its error reply. */
export class Refusal extends Error {}

/** Ends a command at a limit that Redis does not have. */
export class LimitRefusal extends Refusal {}

/** A step is about the time that it takes to visit one value, or to search this many bytes. */
const BYTES_PER_STEP = 32;
/** Processing JSON text costs one step for this many bytes. */
const TEXT_BYTES_PER_STEP = 8;

export const stepsOfText = (length: number) => Math.floor(length / TEXT_BYTES_PER_STEP);

export class Work {
  steps = 0;

  private keptBytes = 0;

  /** `budget` limits the memory that keep() counts. If it is null, that memory isn't limited. */
  constructor(
    public stepsMax = Number.POSITIVE_INFINITY,
    private readonly budget: Budget | null = null,
  ) {}

  /** Counts memory that the command holds until its end. @throws Refusal if that is too much. */
  keep(bytes: number): void {
    this.keptBytes += bytes;
    const { budget } = this;
    if (bytes > 0) budget?.noteGarbage(bytes);
    if (budget !== null && !budget.fits(this.keptBytes)) throw new Refusal(budget.refuseMemory());
  }

  /** @throws Refusal if the limit is exceeded. */
  add(steps: number): void {
    this.steps += steps;
    if (this.steps <= this.stepsMax) return;
    throw new LimitRefusal(
      'ERR the command takes too many steps in this document: ' +
        'use a path that visits fewer values, or several commands',
    );
  }

  /** Charges the steps for processing this many bytes. */
  addBytes(length: number): void {
    this.add(1 + Math.floor(length / BYTES_PER_STEP));
  }

  /**
   * Charges for parsing a text. Its size is limited elsewhere, so this raises `stepsMax` by the
   * same amount, and the steps only count toward the limit of a script that runs the command.
   */
  countBytes(length: number): void {
    const steps = stepsOfText(length);
    this.steps += steps;
    this.stepsMax += steps;
  }
}
