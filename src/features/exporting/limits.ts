/** The limits of SYNC, and of the changes that exports follow. */
import { KiB, MiB } from '../../limits.js';

export const exportLimits = {
  /**
   * The changes that a node records for followers that speak PSYNC: their size, that of one piece,
   * and the members that one edit may name. A change of more than half a piece is sent as the whole
   * value.
   */
  editsBytesMax: 64 * MiB,
  editsPieceBytes: 8 * MiB,
  editMembersMax: 20_000,
  /**
   * SYNC: the keys and the bytes that one step reads, the bytes that are written or sent at once,
   * and how often the keys that have changed meanwhile are read again.
   */
  syncKeysAtOnce: 500,
  syncStepBytesMax: 1 * MiB,
  syncPieceBytes: 256 * KiB,
  syncRoundsMax: 30,
} as const;
