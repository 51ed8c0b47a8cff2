/**
 * Bounds the garbage of a node. V8 collects it when memory has grown in proportion to what was in
 * use at its last collection. If long values were on their way at that moment, or if the node holds
 * much data, that would be hundreds of megabytes more than `maxmemory` lets users expect. And it
 * may collect nothing for a long time after the keyspace has shrunk.
 */
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { measureMemory, runInNewContext } from 'node:vm';
import { GrowthLimit, ShrinkLimit, shrinkBytesMin } from '../src/node/memory/garbage-limits.js';
import { nearBoundBytes, tightBytes } from '../src/node/memory/memory-bound.js';
import type { KeyspaceMemory } from '../src/node/node-host.js';
import { residentBytes } from '../src/server/metrics/memory.js';
import { HeavyLoad, keepReleasedMemory } from './released-memory.js';

const checkMs = 100;
/** Shares of the time for which an idle and a busy event loop work. */
const idleUtilization = 0.15;
const busyUtilization = 0.8;
/**
 * Growth of the buffers after which the young objects are collected. The log in memory is not
 * larger, because its entries would become old objects if they were alive at two collections.
 */
const youngBytesMax = 6 * 1024 * 1024;
/** After such a collection the buffers are checked at a shorter interval, for three seconds. */
const quickCheckMs = 10;
const quickChecksMax = 300;
/** Near the bound of its memory a node collects old buffers too, after this growth. */
const nearBoundGrowthBytes = 16 * 1024 * 1024;
/** V8 would double its space for young objects once more, which takes 30 MB for little speed. */
const tightYoungSpaceBytes = 16 * 1024 * 1024;

/**
 * Decides when the buffers through which commands have passed are collected, which for young ones
 * takes about a ms. V8 alone waits for 32 MiB of them, and the allocator would keep that memory.
 */
export class BufferLimit {
  private leastBytes: number;
  private quickChecks = 0;

  constructor(
    private readonly buffers: () => number,
    private readonly collect: () => void,
    private readonly growthBytesMax = youngBytesMax,
  ) {
    this.leastBytes = buffers();
  }

  /** Returns the time until the next check, in ms. */
  check(): number {
    const bytes = this.buffers();
    this.leastBytes = Math.min(this.leastBytes, bytes);
    if (bytes - this.leastBytes > this.growthBytesMax) {
      this.collect();
      // Another thread frees the buffers, so only the next checks find the new least size.
      this.leastBytes = bytes;
      this.quickChecks = quickChecksMax;
    }
    if (this.quickChecks === 0) return checkMs;
    this.quickChecks--;
    return quickCheckMs;
  }
}

export interface BoundedProcess {
  residentBytes(): number;
  bufferBytes(): number;
  youngSpaceBytes(): number;
  collect(options?: { type: 'minor' }): void;
  letYoungSpaceGrow(mayGrow: boolean): void;
}

/** Saves memory near the bound of the process, where a node must rather be slow than be killed. */
export class NearBound {
  private readonly limits: readonly BufferLimit[];
  private timer: NodeJS.Timeout | null = null;
  private mayYoungGrow = true;

  constructor(private readonly own: BoundedProcess) {
    this.limits = [
      new BufferLimit(own.bufferBytes, () => own.collect({ type: 'minor' })),
      new BufferLimit(own.bufferBytes, () => own.collect(), nearBoundGrowthBytes),
    ];
  }

  check(maxmemory: number, isIdle: boolean): void {
    const { own } = this;
    const bytes = maxmemory === 0 || isIdle ? 0 : own.residentBytes();
    this.collectEarly(bytes > nearBoundBytes(maxmemory));
    if (isIdle) return;
    const isTight = maxmemory > 0 && bytes > tightBytes(maxmemory);
    const mayGrow = !isTight || own.youngSpaceBytes() < tightYoungSpaceBytes;
    if (mayGrow !== this.mayYoungGrow) own.letYoungSpaceGrow(mayGrow);
    this.mayYoungGrow = mayGrow;
  }

  private collectEarly(isWanted: boolean): void {
    if (isWanted) {
      this.timer ??= setInterval(() => {
        for (const limit of this.limits) limit.check();
      }, quickCheckMs).unref();
    } else if (this.timer !== null) {
      clearInterval(this.timer);
      this.timer = null;
    }
  }
}

/** Returns the used heap and the buffers, which contain the keys and values. */
function usedBytes(): number {
  const { used_heap_size: heap, external_memory: buffers } = getHeapStatistics();
  return heap + buffers;
}

function youngSpaceBytes(): number {
  return getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')!.space_size;
}

/** The maximum size is fixed at the start of the process, but V8 reads this factor each time. */
function letYoungSpaceGrow(mayGrow: boolean): void {
  setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`);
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

function collector(): (options?: { type: 'minor' }) => void {
  setFlagsFromString('--expose-gc');
  return runInNewContext('gc');
}

/** Frees the keys that a snapshot replaces, as soon as the stack no longer refers to them. */
export function collectReleased(bytes: number): void {
  if (bytes > shrinkBytesMin) setImmediate(collector());
}

/** Starts the checks, which do not keep the process running. */
export function boundGarbage(keyspace: () => KeyspaceMemory): void {
  const collect = collector();
  const used = () => usedBytes() - keyspace().untouchedBytes;
  const limit = new GrowthLimit(used, collect, collectInSteps);
  const shrinking = new ShrinkLimit(
    () => keyspace().allocatedBytes,
    () => void limit.collectShrunk(),
  );
  const nearBound = new NearBound({
    residentBytes,
    bufferBytes: () => getHeapStatistics().external_memory - keyspace().untouchedBytes,
    youngSpaceBytes,
    collect,
    letYoungSpaceGrow,
  });
  const load = new HeavyLoad(keepReleasedMemory);
  let before = performance.eventLoopUtilization();
  setInterval(() => {
    const now = performance.eventLoopUtilization();
    const { utilization } = performance.eventLoopUtilization(now, before);
    load.check(utilization > busyUtilization, process.resourceUsage().minorPageFault);
    const { allocatedBytes, maxmemory } = keyspace();
    limit.check(utilization < idleUtilization, allocatedBytes);
    shrinking.check();
    nearBound.check(maxmemory, utilization < idleUtilization);
    before = now;
  }, checkMs).unref();
  const young = new BufferLimit(
    () => getHeapStatistics().external_memory,
    () => collect({ type: 'minor' }),
  );
  // Under heavy load many buffers are in use for longer, and would become old objects.
  const checkYoung = () => {
    if (!load.isFound) setTimeout(checkYoung, young.check()).unref();
  };
  checkYoung();
}
