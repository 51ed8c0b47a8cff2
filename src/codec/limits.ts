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
  /** Maximum number of pages that wait for their release, and of free ones. */
  entryPagesMax: 12,
  spareEntryPagesMax: 3,
  /** Tests have this much of a released page overwritten at once, so that a late reader fails. */
  entryPoisonBytes: 0,
} as const;
