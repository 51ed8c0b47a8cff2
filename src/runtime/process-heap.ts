/** Implements Heap for the real process. README.md lists what each workaround gains. */
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { measureMemory, runInNewContext } from 'node:vm';
import { KiB, limits, MiB } from '../limits.js';
import type { Logger } from '../log.js';
import { loadAllocator } from './allocator.js';
import { freeBuffers } from './free-buffers.js';
import type { Heap } from './heap.js';
import { residentBytes } from './memory-sizes.js';
import { createBufferGrowthSwitch, exposeGc, letYoungSpaceGrow } from './v8-flags.js';

/** Changes process-wide settings, so only a node that has the process to itself may call this. */
export function processHeap(logger: Pick<Logger, 'warn'>): Heap {
  Buffer.poolSize = limits.bufferPoolBytes;
  // V8 deoptimizes all code that uses buffers when the first buffer is detached. Trigger that now,
  // or it would happen at the first snapshot, under load and on all nodes at once.
  freeBuffers([new Uint8Array(1)]);
  exposeGc();
  const gc: (options?: { type: 'minor' | 'major'; flavor?: 'last-resort' }) => void =
    runInNewContext('gc');
  let before = performance.eventLoopUtilization();
  return {
    residentBytes,
    objectBytes: () => getHeapStatistics().used_heap_size,
    bufferBytes,
    countsResizableBuffers: countsResizableBuffers(),
    youngSpaceBytes: () =>
      getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')!.space_size,
    pageFaults: () => process.resourceUsage().minorPageFault,
    utilization() {
      const since = before;
      before = performance.eventLoopUtilization();
      return performance.eventLoopUtilization(before, since).utilization;
    },
    collectYoung: () => gc({ type: 'minor' }),
    collect: () => gc(),
    // Node.js 24 needs `last-resort` to release free pages. Node.js 20 would treat any options as a
    // request for a minor collection.
    collectAndShrink: () =>
      Number.parseInt(process.versions.v8, 10) >= 13
        ? gc({ type: 'major', flavor: 'last-resort' })
        : gc(),
    collectInSteps,
    free: (buffer) => freeBuffers([new Uint8Array(buffer)]),
    ...loadAllocator(logger),
    letYoungSpaceGrow,
    letBuffersGrow: createBufferGrowthSwitch(),
    keepReleasedMemory,
  };
}

function bufferBytes(): number {
  return getHeapStatistics().external_memory;
}

function countsResizableBuffers(): boolean {
  const before = bufferBytes();
  // The buffer is never written, so it takes no memory.
  const { byteLength } = new ArrayBuffer(4 * MiB, { maxByteLength: 4 * MiB });
  return bufferBytes() - before > byteLength / 2;
}

/**
 * measureMemory() is the only Node.js API that starts an incremental collection. Its "experimental"
 * warning would mean nothing to operators, so it is suppressed.
 */
function collectInSteps(): Promise<unknown> {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return measureMemory({ execution: 'eager' });
  } finally {
    process.emitWarning = emitWarning;
  }
}

/**
 * By default, glibc returns each large buffer to the system, and writing to fresh pages takes about
 * 1 ms per MiB, 30 times as long as a copy. Each large value needs several buffers, so a node would
 * spend most of its time on page faults. glibc raises its mmap threshold to the size of the largest
 * buffer that has been freed (M_MMAP_THRESHOLD in mallopt(3)), and then retains up to twice that
 * much. So this allocates one large buffer and drops it. Other allocators aren't affected.
 */
function keepReleasedMemory(): void {
  // The threshold's maximum is 32 MiB, including malloc's header. The next collection frees this.
  void new ArrayBuffer(32 * MiB - 64 * KiB);
}
