/**
 * Detects sustained heavy writing, during which entries are better left in the journal. The load
 * must drop well below the threshold, and stay there, before it counts as light again. Otherwise,
 * a short pause would start moving a backlog that the next snapshot is about to delete.
 */
import { storageLimits } from '../limits.js';

/** A period is quiet below this share of the threshold. */
const quietShare = 1 / 4;

export class WriteLoad {
  private periodBytes = 0;
  /** Consecutive periods that have contradicted `isHeavy`. */
  private periods = 0;

  constructor(public isHeavy: boolean) {}

  /** Whether further periods would change nothing, unless there are new writes. */
  get isIdle(): boolean {
    return !this.isHeavy && this.periods === 0 && this.periodBytes === 0;
  }

  /**
   * Counts one write to the journal. Small writes don't count, because they are better off without
   * a backlog: keeping one means growing the file, which makes each sync slower.
   */
  add(bytes: number): void {
    if (bytes >= storageLimits.heavyWriteBytesMin) this.periodBytes += bytes;
  }

  /** Call this at the end of each `loadPeriodMs`, to update `isHeavy`. */
  endPeriod(): void {
    const { heavyPeriodBytes, heavyPeriodsMin, quietPeriodsMin } = storageLimits;
    const isContrary = this.isHeavy
      ? this.periodBytes < heavyPeriodBytes * quietShare
      : this.periodBytes >= heavyPeriodBytes;
    this.periodBytes = 0;
    this.periods = isContrary ? this.periods + 1 : 0;
    if (this.periods < (this.isHeavy ? quietPeriodsMin : heavyPeriodsMin)) return;
    this.isHeavy = !this.isHeavy;
    this.periods = 0;
  }
}
