/**
 * Bounds the garbage of a node. V8 collects it when memory has grown in proportion to what was in
 * use at its last collection. If long values were on their way at that moment, or if the node holds
 * much data, that would be hundreds of megabytes more than `maxmemory` lets users expect. And it
 * may collect nothing for a long time after the keyspace has shrunk.
 */
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { measureMemory, runInNewContext } from 'node:vm';
import { nearBoundBytes, tightBytes } from '../src/node/memory/memory-bound.js';
import type { KeyspaceMemory } from '../src/node/node-host.js';
import { residentBytes } from '../src/server/metrics/memory.js';
import { HeavyLoad, keepReleasedMemory } from './released-memory.js';

const checkMs = 100;
/** V8 alone collects earlier than this in a node with little data and short values. */
const growthBytesMin = 64 * 1024 * 1024;
/**
 * The allocator keeps the memory that garbage has taken at its peak. So this share of it is enough
 * for a collection in small steps, while the event loop is nearly idle.
 */
const earlyShare = 1 / 8;
/**
 * Number of idle checks after the last growth at which one more collection begins. By then the node
 * has released its unused buffers (limits.idleBuffersMs).
 */
const lastCollectionChecks = 150;
/** Shares of the time for which an idle and a busy event loop work. */
const idleUtilization = 0.15;
const busyUtilization = 0.8;
/** A collection looks at all objects, so with much data it is worth it only for more garbage. */
const growthOfUsed = 1 / 8;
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
const shrinkBytesMin = 4 * 1024 * 1024;
/**
 * Another thread frees the buffers that a collection has found, in about a ms per 10 MiB. But V8
 * lets the node wait for it at the next collection of young objects, so it must not get many.
 */
const shrinkBytesMax = 48 * 1024 * 1024;
const shrinkOfHeld = 1 / 16;
/** The keyspace has stopped shrinking after this number of checks without a change. */
const settledChecks = 10;

/** Decides when memory has grown so much that what is garbage in it must be found. */
export class GrowthLimit {
  /** Memory in use, with as little garbage as was ever seen since the last collection. */
  private leastBytes: number;
  /** What keys and indexes held at that time, at the last check, and at most without a collection. */
  private heldThen = 0;
  private heldNow = 0;
  private heldMost = 0;
  private isCollecting = false;
  private idleChecks = 0;

  constructor(
    private readonly used: () => number,
    private readonly collect: () => void,
    private readonly collectInSteps: () => Promise<unknown>,
  ) {
    this.leastBytes = used();
  }

  /**
   * `heldBytes` is what keys and indexes hold. Their growth alone is no reason for a pause, nor is
   * their release, until collectShrunk() has ended.
   */
  check(isIdle: boolean, heldBytes = 0): void {
    const bytes = this.used();
    this.heldNow = heldBytes;
    this.heldMost = Math.max(this.heldMost, heldBytes);
    if (bytes <= this.leastBytes) this.measureFrom(bytes);
    const growth = bytes - this.leastBytes;
    const most = Math.max(growthBytesMin, this.leastBytes * growthOfUsed);
    const hasGrown = growth > most * earlyShare;
    if (hasGrown) this.idleChecks = 0;
    if (growth > most + Math.max(0, this.heldMost - this.heldThen)) {
      this.collect();
      this.measureFrom(this.used());
    } else if (isIdle && !this.isCollecting) {
      if (hasGrown || ++this.idleChecks === lastCollectionChecks) void this.collectEarly();
    }
  }

  /** Collects in steps what keys and indexes no longer hold. */
  async collectShrunk(): Promise<void> {
    const heldBefore = this.heldNow;
    await this.collectInSteps();
    this.heldMost = Math.max(heldBefore, this.heldNow);
  }

  private async collectEarly(): Promise<void> {
    this.isCollecting = true;
    await this.collectInSteps();
    this.isCollecting = false;
    this.measureFrom(this.used());
  }

  private measureFrom(bytes: number): void {
    this.leastBytes = bytes;
    this.heldThen = this.heldNow;
    this.heldMost = this.heldNow;
  }
}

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

/** Decides when the keyspace has let go of so much memory that it must go back to the system. */
export class ShrinkLimit {
  /** The most that the keyspace has held since the last collection, and what it held last. */
  private mostBytes = 0;
  private lastBytes = 0;
  private checksSinceShrinking = 0;

  constructor(
    private readonly held: () => number,
    private readonly collect: () => void,
  ) {}

  /** Much memory goes back in parts. The rest waits until the keyspace has stopped shrinking. */
  check(): void {
    const bytes = this.held();
    this.checksSinceShrinking = bytes < this.lastBytes ? 0 : this.checksSinceShrinking + 1;
    this.lastBytes = bytes;
    this.mostBytes = Math.max(this.mostBytes, bytes);
    const released = this.mostBytes - bytes;
    const isWorthIt = released > Math.max(shrinkBytesMin, bytes * shrinkOfHeld);
    const isSettled = this.checksSinceShrinking >= settledChecks;
    if (released < shrinkBytesMax && !(isWorthIt && isSettled)) return;
    this.collect();
    this.mostBytes = bytes;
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
