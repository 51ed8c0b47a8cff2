/** The limits of the memory for entries. */
import { KiB, MiB } from '../limits.js';

export const codecLimits = {
  /** Smaller entries get a buffer of their own, and so do those that do not fit a page. */
  pagedEntryBytesMin: 4 * KiB,
  /** After this much of them without an idle time, those from the second size on get pages too. */
  unpagedBytesMax: 512 * KiB,
  smallEntryBytesMin: 128,
  /** A page holds two full batches. */
  entryPageBytes: 2 * MiB + 128 * KiB,
  /**
   * Without any share of the memory plan, this many pages may wait for their release, and the
   * second number may be free.
   */
  entryPagesMax: 12,
  spareEntryPagesMin: 3,
  /** Maximum size of a reused buffer for one large command or message. */
  pooledEntryBytesMax: 16 * MiB,
  /** Tests have this much of a released page overwritten at once, so that a late reader fails. */
  entryPoisonBytes: 0,
} as const;
