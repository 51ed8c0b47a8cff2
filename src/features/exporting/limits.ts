/** The limits of SYNC, and of the changes that exports follow. */
import { KiB, MiB } from '../../limits.js';

export const exportLimits = {
  /**
   * Limits for the edits that a node records for PSYNC replicas: the ring's size, the size of one
   * piece, and the members per edit. An edit larger than half a piece is sent as the whole value.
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
