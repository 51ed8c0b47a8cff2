import { expect, it, vi } from 'vitest';
import { processHeap } from '../../src/runtime/process-heap.js';

const { statistics, flags } = vi.hoisted(() => ({
  statistics: { heap_size_limit: 1000, external_memory: 0 },
  flags: [] as string[],
}));
vi.mock('node:vm');
vi.mock('node:v8', () => ({
  getHeapStatistics: () => statistics,
  setFlagsFromString: (flag: string) => flags.push(flag),
}));

it('buffers grow without collections only up to 1.5 times the limit of the heap', () => {
  vi.spyOn(process, 'versions', 'get').mockReturnValue({ ...process.versions, v8: '13.6' });
  const heap = processHeap(console);
  const flagsAt = (bytes: number) => {
    flags.length = 0;
    statistics.external_memory = bytes;
    heap.letBuffersGrow(true);
    return flags;
  };
  expect(flagsAt(0)).toEqual(['--external-memory-accounted-in-global-limit']);
  expect(flagsAt(1499)).toEqual([]);
  expect(flagsAt(1500)).toEqual(['--no-external-memory-accounted-in-global-limit']);
});
