/**
 * Detects sustained heavy writing, during which entries are better left in the journal. The load
 * must drop well below the threshold, and stay there, before it counts as light again. Otherwise,
 * a short pause would start moving a backlog that the next snapshot is about to delete.
 */
import { storageLimits } from './limits.js';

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
   * Counts one write to the journal. Small writes don't count: a sync that extends the file takes
   * longer, and only a large write makes up for that.
   */
  add(bytes: number): void {
    if (bytes >= storageLimits.heavyWriteBytesMin) this.periodBytes += bytes;
  }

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
