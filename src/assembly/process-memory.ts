/** The memory of this process: what the machine gives it, and the controls of V8 and glibc. */
import { totalmem } from 'node:os';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { measureMemory, runInNewContext } from 'node:vm';
import { KiB, MiB } from '../limits.js';
import type { Logger } from '../log.js';
import type { Heap } from '../node/memory/garbage.js';
import type { DetectedMemory } from '../node/memory/node-memory.js';
import { residentBytes } from '../server/metrics/memory.js';
import { localNodes } from '../settings/sources.js';
import { freeBuffers } from '../storage/free-buffers.js';
import { cgroupLimit } from './cgroup-memory.js';
import { allocatorTrimmer } from './trim-allocator.js';

/** Returns this node's part of the memory of its container, or else of the machine. */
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

/** V8 reports its limit together with the space for young objects, which a flag does not lower. */
function oldSpaceBytes(): number {
  const flags = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ');
  const given = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1];
  return Number(given) * MiB || getHeapStatistics().heap_size_limit;
}

/** Only a node that has the process to itself may use this. */
export function processHeap(logger: Pick<Logger, 'warn'>): Heap {
  // When the first buffer is freed, V8 discards all optimized code that uses buffers. Otherwise
  // that would happen at the first snapshot, under load and on all nodes at once.
  freeBuffers([new Uint8Array(1)]);
  setFlagsFromString('--expose-gc');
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
    trimAllocator: allocatorTrimmer(logger),
    // The maximum size is fixed at the start of the process, but V8 reads this factor each time.
    letYoungSpaceGrow: (mayGrow) =>
      setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`),
    letBuffersGrow: buffersSwitch(),
    keepReleasedMemory,
  };
}

/**
 * The V8 of Node.js 24 marks the heap whenever buffers have grown by 64 MiB, and it counts those of
 * the keyspace. With a flag, which older versions do not know, they may grow as the heap does. That
 * ends well before twice the limit of the heap, from where the flag causes even more collections.
 */
function buffersSwitch(): (mayGrow: boolean) => void {
  if (!process.versions.v8.startsWith('13.')) return () => {};
  const bytesMax = 1.5 * getHeapStatistics().heap_size_limit;
  let isOn = false;
  return (mayGrow) => {
    if (isOn === (mayGrow && bufferBytes() < bytesMax)) return;
    isOn = !isOn;
    setFlagsFromString(`--${isOn ? '' : 'no-'}external-memory-accounted-in-global-limit`);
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
