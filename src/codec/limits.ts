/** Limits for the pool of pages that hold the newest log entries (entry-memory.ts). */
import { KiB, MiB } from '../limits.js';

export const codecLimits = {
  /** Entries from this size up to a whole page always go into a shared page. */
  pagedEntryBytesMin: 4 * KiB,
  /**
   * Smaller entries get their own buffers until they total this much since the node was last idle.
   * After that, those of at least `smallEntryBytesMin` go into shared pages too.
   */
  unpagedBytesMax: 512 * KiB,
  smallEntryBytesMin: 128,
  /** A page holds two entries with a full batch of commands, which is about 1 MiB each. */
  entryPageBytes: 2 * MiB + 128 * KiB,
  /**
   * The pool remembers full pages, so that it can reuse them once their entries are no longer
   * needed. It remembers this many, plus as many as the memory plan allows it to keep free. Beyond
   * that, the oldest are left to the garbage collector.
   */
  entryPagesMax: 12,
  /** How many free pages may be kept, even if the memory plan allows fewer. */
  spareEntryPagesMin: 3,
  /** Maximum size of a reused buffer for one large command or message. */
  pooledEntryBytesMax: 16 * MiB,
  /** How much of a released page to overwrite. Tests raise it to expose use-after-release bugs. */
  entryPoisonBytes: 0,
} as const;
