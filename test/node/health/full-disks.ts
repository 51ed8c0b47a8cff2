/** Fills the disks of scenario nodes. */
import { MiB } from '../../../src/limits.js';
import { nodeLimits } from '../../../src/node/limits.js';
import { pass } from '../../harness/scenario/index.js';
import type { ScenarioNode } from '../../harness/scenario/scenario-node.js';

/** Leaves the nodes this much space. It takes a moment until they have noticed. */
export async function leaveFree(nodes: readonly ScenarioNode[], bytes: number): Promise<void> {
  for (const { disk } of nodes) {
    disk.memory.capacityBytes = 0;
    disk.memory.capacityBytes = bytes - disk.memory.freeBytes;
  }
  await pass(2500);
}

/** Leaves the nodes too little space for new data, but enough for deletions. */
export function fillUp(nodes: readonly ScenarioNode[]): Promise<void> {
  const { reservedDiskBytesMin, reservedDiskBytesMax } = nodeLimits;
  const { usedBytes } = nodes[0]!.machine.keyspace;
  return leaveFree(nodes, Math.min(reservedDiskBytesMin + usedBytes, reservedDiskBytesMax) - MiB);
}

export async function freeUp(nodes: readonly ScenarioNode[]): Promise<void> {
  for (const { disk } of nodes) disk.memory.capacityBytes = Number.POSITIVE_INFINITY;
  await pass(500);
}
