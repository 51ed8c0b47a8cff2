/**
 * Decides how much disk space the journal may borrow. Holding entries there is optional, so it
 * must never take space that something else needs, not even while they are being moved to LevelDB
 * and are briefly stored twice.
 */
import { limits } from '../../limits.js';

/** Ordinary records take at most this share of the space that would be free without it. */
const freeShareMax = 1 / 8;
/**
 * The journal leaves this many percentage points more free space than the threshold at which the
 * node warns that its disk is nearly full (`full-disk`).
 */
const marginPercent = 5;

export interface Space {
  readonly freeBytes: number;
  /** 0 if the file system doesn't report its size. */
  readonly totalBytes: number;
  /** What snapshots and undo history may need. */
  readonly reservedBytes: number;
}

/**
 * Returns whether the journal's normal length may grow by this many bytes. Unlike borrowed space,
 * that isn't given back, so it may only take a small share of the free space.
 */
export function isAmple(freeBytes: number, bytes: number): boolean {
  return bytes <= freeBytes * freeShareMax;
}

/** Returns how far the file may extend beyond its normal length, given how far it does now. */
export function borrowableBytes(space: Space, borrowedBytes: number): number {
  // Borrow a third of the spare space. Another third is needed to move the entries to LevelDB, and
  // the last third leaves time to react if the disk fills up.
  const ofSpare = (spareBytes(space) + borrowedBytes) / 3;
  return Math.max(0, Math.min(ofSpare, (space.freeBytes + borrowedBytes) * freeShareMax));
}

/**
 * Like borrowableBytes(), but to keep an oversized record from moving. That protects the node's
 * memory, so it may take more. The other half of the spare space is for a drain.
 */
export function borrowableForOversized(space: Space, borrowedBytes: number): number {
  return Math.max(0, (spareBytes(space) + borrowedBytes) / 2);
}

/**
 * Returns whether a backlog may move to LevelDB. The journal only shrinks afterwards, so the move
 * takes space at first. If space is short, it's only worthwhile when it frees more than it takes.
 */
export function hasSpaceToDrain(
  space: Space,
  backlogBytes: number,
  borrowedBytes: number,
): boolean {
  if (backlogBytes <= spareBytes(space)) return true;
  return 2 * backlogBytes <= Math.min(borrowedBytes, space.freeBytes);
}

function spareBytes({ freeBytes, totalBytes, reservedBytes }: Space): number {
  const healthyBytes = (totalBytes * (limits.freeDiskPercentMin + marginPercent)) / 100;
  return freeBytes - Math.max(healthyBytes, reservedBytes);
}
