/** Finds out how much memory the machine gives this process. */
import { totalmem } from 'node:os';
import type { DetectedMemory } from '../node/memory/node-memory.js';
import { oldSpaceBytes } from '../runtime/memory-sizes.js';
import { localNodes } from '../settings/sources.js';
import { cgroupLimit } from './cgroup-memory.js';

/**
 * Returns this node's share of its container's or machine's memory. If `cluster start` runs several
 * nodes on one machine, it tells each how many there are, and they get equal shares.
 */
export function detectMemory(): DetectedMemory {
  // Without a limit this is 0, undefined or about 2^64, depending on the version of Node.js.
  const ofContainer = process.constrainedMemory() || Number.POSITIVE_INFINITY;
  const partOf = (bytes: number) =>
    Math.floor(Math.min(bytes, totalmem()) / localNodes(process.env));
  return {
    hardBytes: partOf(cgroupLimit() ?? ofContainer),
    innermostBytes: partOf(ofContainer),
    heapBytes: oldSpaceBytes(),
  };
}

/** Returns the memory that a systemd service can use, whatever this process's own limit is. */
export function memoryForServices(): number {
  return Math.min(cgroupLimit(undefined, '/system.slice') ?? totalmem(), totalmem());
}
