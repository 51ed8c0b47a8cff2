/** The limits of SYNC, and of the changes that exports follow. */
import { KiB, MiB } from '../../limits.js';

export const exportLimits = {
  /**
   * While an export is following the changes, a node records them in a ring buffer, which discards
   * its oldest changes one piece at a time. These are the sizes of the ring and of a piece, and the
   * maximum number of changed members that are tracked for one edit. If an edit is larger than half
   * a piece, the whole value is sent instead.
   */
  editsBytesMax: 64 * MiB,
  editsPieceBytes: 8 * MiB,
  editMembersMax: 20_000,
  /**
   * Limits for SYNC: keys and bytes to read per step, bytes to write or send at a time, and rounds
   * of copying the keys that have changed in the meantime.
   */
  syncKeysAtOnce: 500,
  syncStepBytesMax: 1 * MiB,
  syncPieceBytes: 256 * KiB,
  syncRoundsMax: 30,
} as const;
