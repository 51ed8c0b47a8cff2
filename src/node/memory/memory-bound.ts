/** The memory that the manual promises for a node with `maxmemory`, and the sizes that follow. */
import { MiB } from '../../limits.js';
import { nodeLimits } from '../limits.js';

/** The share of `maxmemory` that unused pages may take, and by default the clients. */
const spareShare = 1 / 4;

export function processBytesMax(maxmemory: number): number {
  return 2 * maxmemory + 200 * MiB;
}

/** Returns the resident size from which garbage is collected early. */
export function nearBoundBytes(maxmemory: number): number {
  return processBytesMax(maxmemory) - nodeLimits.garbageReserveBytes;
}

/** Returns the resident size from which the heap should not grow only for speed. */
export function tightBytes(maxmemory: number): number {
  return processBytesMax(maxmemory) - nodeLimits.ownReserveBytes;
}

/** Returns what the keys and the view of a snapshot may take together. */
export function viewedBytesMax(maxmemory: number): number {
  return tightBytes(maxmemory) - spareShare * maxmemory;
}

/** Returns the size of the keyspace above which its unused pages are returned without a wait. */
export function allocatedBytesMax(maxmemory: number): number {
  return (1 + spareShare) * maxmemory;
}
