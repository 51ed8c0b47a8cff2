/** Implements Heap for the real process. README.md lists what each workaround gains. */
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { measureMemory, runInNewContext } from 'node:vm';
import { KiB, limits, MiB } from '../limits.js';
import type { Logger } from '../log.js';
import { freeBuffers } from './free-buffers.js';
import type { Heap } from './heap.js';
import { residentBytes } from './memory-sizes.js';
import { allocatorTrimmer } from './trim-allocator.js';
import { buffersSwitch, exposeGc, letYoungSpaceGrow } from './v8-flags.js';

/** Only a node that has the process to itself may use this. */
export function processHeap(logger: Pick<Logger, 'warn'>): Heap {
  Buffer.poolSize = limits.bufferPoolBytes;
  // When the first buffer is freed, V8 discards all optimized code that uses buffers. Otherwise
  // that would happen at the first snapshot, under load and on all nodes at once.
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
    // Node.js 24 keeps free pages. Node.js 20 takes any options for a minor collection.
    collectAndShrink: () =>
      Number.parseInt(process.versions.v8, 10) >= 13
        ? gc({ type: 'major', flavor: 'last-resort' })
        : gc(),
    collectInSteps,
    free: (buffer) => freeBuffers([new Uint8Array(buffer)]),
    trimAllocator: allocatorTrimmer(logger),
    letYoungSpaceGrow,
    letBuffersGrow: buffersSwitch(),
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
 * Starts a collection whose marking runs between other work. Measuring the memory is the only
 * function of Node.js that does so. Its warning that it is experimental says nothing to operators.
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
 * Lets this process keep the memory of released buffers. glibc returns the memory of each large
 * buffer to the system, and writing to memory that comes from the system takes about a ms per MiB,
 * 30 times longer than a copy. Long values need several buffers each, so most of the time of a node
 * would be spent there.
 *
 * glibc stops doing so for buffers up to the size of the largest one that was released
 * (M_MMAP_THRESHOLD in mallopt(3)), and then keeps up to twice that size. Other allocators are not
 * affected.
 */
function keepReleasedMemory(): void {
  // The largest buffer that counts has 32 MiB with its header. The next collection releases it.
  void new ArrayBuffer(32 * MiB - 64 * KiB);
}
