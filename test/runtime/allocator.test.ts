import { execFileSync } from 'node:child_process';
import { expect, it, vi } from 'vitest';
import { loadAllocator, usesGlibc } from '../../src/runtime/allocator.js';
import { compiledUrl } from '../harness/processes/shared/compiled.js';

it('the memory of freed buffers is returned, although others lie between them', () => {
  const program = `
    import { processHeap } from ${JSON.stringify(compiledUrl('src/runtime/process-heap.js'))};
    const heap = processHeap(console);
    const buffers = Array.from({ length: 1000 }, () => Buffer.alloc(100_000, 1));
    const before = heap.residentBytes();
    for (const at of buffers.keys()) if (at % 50 !== 49) buffers[at] = null;
    heap.collect();
    heap.collectAndShrink();
    heap.trimAllocator();
    console.log(before - heap.residentBytes(), buffers.length);`;
  const printed = execFileSync(process.execPath, ['--input-type=module', '-e', program]);
  expect(Number.parseInt(String(printed), 10)).toBeGreaterThan(usesGlibc() ? 70e6 : -10e6);
});

it('a node that needs the library and lacks it warns once', () => {
  const warn = vi.fn();
  const allocator = loadAllocator({ warn }, () => {
    throw new Error('not installed');
  });
  allocator.trimAllocator();
  allocator.limitReleasedMemory();
  expect(warn).toHaveBeenCalledTimes(usesGlibc() ? 1 : 0);
});
