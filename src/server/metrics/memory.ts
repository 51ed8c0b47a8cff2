/** The memory usage of this process, with the names that Redis uses. */

import { getHeapStatistics } from 'node:v8';
import type { GroupReport } from '../../group/group-report.js';
import { residentBytes } from '../../runtime/memory-sizes.js';
import type { ActiveClients } from '../clients/active-clients.js';
import type { ClientsBudget } from '../clients/memory/budget.js';

export interface MemoryParts {
  readonly report: GroupReport;
  readonly activeClients: ActiveClients;
  readonly budget: ClientsBudget;
  readonly stats: {
    readonly peakBytes: number;
    readonly startupBytes: number;
    notePeak(bytes: number): void;
  };
}

export interface MemoryStats {
  /** Used memory: the heap and external arrays, which contain the keys and values. */
  readonly used: number;
  /** Memory that the system has assigned to the heap, and external arrays. */
  readonly reserved: number;
  readonly resident: number;
  readonly peak: number;
  readonly startup: number;
  /** Keys and values with their overhead, as counted for maxmemory. */
  readonly dataset: number;
  /** Used memory outside of the dataset. */
  readonly overhead: number;
  /** Buffered commands and replies of clients. */
  readonly clients: number;
}

export function memoryStats({ report, stats, activeClients, budget }: MemoryParts): MemoryStats {
  const { usedBytes: dataset, untouchedBytes } = report.keyspaceInfo();
  const heap = getHeapStatistics();
  const used = usedBytes(heap) - untouchedBytes;
  stats.notePeak(used);
  // A push message that is queued for many clients is only stored once. So count all of them here,
  // and leave them out of each client's total.
  let bytesOfClients = budget.pushes.bytes;
  for (const client of activeClients.values())
    bytesOfClients += client.buffers.totalBytes - client.replies.pushBytes;
  return {
    used,
    reserved: reservedBytes(heap) - untouchedBytes,
    resident: residentBytes(),
    peak: stats.peakBytes,
    startup: stats.startupBytes,
    dataset,
    overhead: Math.max(0, used - dataset),
    clients: bytesOfClients,
  };
}

export function usedBytes(heap = getHeapStatistics()): number {
  return heap.used_heap_size + heap.external_memory;
}

export function reservedBytes(heap = getHeapStatistics()): number {
  return heap.total_heap_size + heap.external_memory;
}
