/**
 * Keeps garbage within its share. V8 collects it when memory has grown in proportion to what was in
 * use at its last collection, which with much data is far too late. And it may collect nothing for
 * a long time after the keyspace has shrunk.
 */

import type { MemoryShares } from '../../group/node-reports.js';
import { MiB } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { Heap } from '../../runtime/heap.js';
import { nodeLimits } from '../limits.js';
import {
  BufferLimit,
  FlushedKeys,
  GapLimit,
  GrowthLimit,
  HeavyLoad,
  ShrinkLimit,
  shrinkBytesMin,
} from './garbage-limits.js';
import { allocatorBytes, usefulBytes } from './plan.js';

export interface GarbageOwner {
  shares(): MemoryShares;
  isLoading(): boolean;
  /** Returns what keys and indexes hold. */
  heldBytes(): number;
  /** Returns the memory of flushed keys that a snapshot still reads. */
  flushedBytes(): number;
  /** Returns the part of the buffers that takes no memory, or is freed without a collection. */
  uncollectedBytes(): number;
}

const checkMs = 100;
/** While memory is short, buffers are checked more often. */
const quickCheckMs = 10;
/** Number of checks for which the pages that a costly command has left may still be in the way. */
const checksAfterCommandMax = 100;
/** An idle event loop works for less than this share of the time. */
const idleUtilization = 0.15;
/** Parts of the share: for old garbage, for old buffers when memory is short, for young objects. */
const oldPart = 1 / 2;
const oldBuffersPart = 1 / 8;
const youngSpacePart = 1 / 5;
/**
 * V8 marks the whole heap again and again if half of the space for young objects is more than the
 * heap may grow until its next collection. That is its own size, some 25 MiB.
 */
const youngSpaceBytesMax = 32 * MiB;

export class Garbage {
  private readonly growth: GrowthLimit;
  private readonly shrinking: ShrinkLimit;
  private readonly flushed: FlushedKeys;
  private readonly gaps: GapLimit;
  private readonly load: HeavyLoad;
  private readonly youngBuffers = new BufferLimit();
  private readonly oldBuffers = new BufferLimit();
  /** The least resident size since the process was last shrunk. */
  private leastResidentBytes = 0;
  private checksAfterCommand = 0;
  /** True while clients could make a busy node use the share. It must rather be slow than die. */
  private isShort = false;
  private isIdle = true;
  /** True while it does use the share. */
  private isUsingShare = false;
  /** Null until it is first decided. */
  private mayYoungGrow: boolean | null = null;
  private collectionsInSteps = 0;
  private readonly endChecks: () => void;
  private endQuickChecks: (() => void) | null = null;

  constructor(
    private readonly clock: Pick<Clock, 'every' | 'nextIteration'>,
    private readonly heap: Heap,
    private readonly owner: GarbageOwner,
  ) {
    const used = () => heap.objectBytes() + this.bufferBytes;
    this.growth = new GrowthLimit(
      used,
      heap.collect,
      () => this.collectInSteps(),
      () => this.collectYoungEarly(),
    );
    this.shrinking = new ShrinkLimit(
      owner.heldBytes,
      () => void this.collectShrunk(),
      heap.trimAllocator,
    );
    this.flushed = new FlushedKeys(() => void this.growth.collectShrunk(), heap.trimAllocator);
    this.gaps = new GapLimit(heap.trimAllocator);
    this.load = new HeavyLoad(heap.keepReleasedMemory);
    this.endChecks = clock.every(checkMs, () => this.check());
  }

  stop(): void {
    this.endChecks();
    this.endQuickChecks?.();
  }

  /** Frees the keys that a snapshot replaces, as soon as the stack no longer refers to them. */
  keysReleased(bytes: number): void {
    if (bytes > shrinkBytesMin) this.clock.nextIteration(this.heap.collect);
  }

  /** Frees a large buffer without a collection. */
  readonly free = (buffer: ArrayBuffer): void => {
    this.gaps.freed(buffer.byteLength);
    this.heap.free(buffer);
  };

  /** Called within costly commands, many of which may run between two of the regular checks. */
  readonly checkWithinCommand = (comingBytes = 0): void => {
    const shares = this.owner.shares();
    // The space may double several times before the next call, which a small node cannot afford.
    const isSmall = shares.garbage * youngSpacePart < youngSpaceBytesMax;
    this.letYoungSpaceGrow(!isSmall && this.hasSpaceForYoung(shares.garbage));
    this.checksAfterCommand = checksAfterCommandMax;
    this.checkResident(shares, comingBytes);
  };

  /** What earlier commands have left must be returned, because the next one may need all of it. */
  private checkResident(shares: MemoryShares, comingBytes = 0): void {
    const bytes = this.heap.residentBytes();
    this.leastResidentBytes = Math.min(this.leastResidentBytes, bytes);
    const bytesMax = Math.max(
      usefulBytes(shares) + shares.unused,
      this.leastResidentBytes + shares.garbage * oldBuffersPart,
    );
    if (bytes + comingBytes > bytesMax) this.shrink();
  }

  private async collectShrunk(): Promise<void> {
    await this.growth.collectShrunk();
    // A busy node may refill the keyspace long before it is idle enough for the usual trim.
    if (!this.isIdle) this.gaps.freed(Number.POSITIVE_INFINITY);
  }

  private async collectInSteps(): Promise<void> {
    this.collectionsInSteps++;
    await this.heap.collectInSteps();
    this.collectionsInSteps--;
  }

  /** A collection of young objects would then first finish the marking, in one pause. */
  private get isMarking(): boolean {
    return this.collectionsInSteps > 0;
  }

  private collectYoungEarly(): void {
    if (this.isMarking) return;
    this.heap.collectYoung();
    // A second collection in the same check would make all that is alive old.
    this.youngBuffers.collected();
  }

  private shrink(): void {
    this.heap.collectAndShrink();
    this.heap.trimAllocator();
    this.leastResidentBytes = this.heap.residentBytes();
  }

  private get bufferBytes(): number {
    return this.heap.bufferBytes() - this.owner.uncollectedBytes();
  }

  private check(): void {
    const { heap, owner } = this;
    const shares = owner.shares();
    const isLoading = owner.isLoading();
    const isIdle = heap.utilization() < idleUtilization && !isLoading;
    this.isIdle = isIdle;
    heap.letBuffersGrow(isLoading);
    // The page faults of a start are those of the keyspace.
    if (!isLoading && shares.garbage >= allocatorBytes) this.load.check(heap.pageFaults());
    this.growth.check(isIdle, owner.heldBytes(), shares.garbage * oldPart);
    this.shrinking.check(isIdle && !this.isMarking);
    this.gaps.check();
    this.flushed.check(owner.flushedBytes());
    if (this.checksAfterCommand > 0) {
      this.checksAfterCommand--;
      this.checkResident(shares);
    }
    const freeBytes = isIdle
      ? Number.POSITIVE_INFINITY
      : usefulBytes(shares) - heap.residentBytes();
    this.isShort = freeBytes < shares.clients;
    this.isUsingShare = freeBytes < 0;
    this.checkYoung();
  }

  /** V8 doubles this space, from Node.js 24 on up to 128 MiB. */
  private hasSpaceForYoung(garbage: number): boolean {
    return (
      2 * this.heap.youngSpaceBytes() <= Math.min(youngSpaceBytesMax, garbage * youngSpacePart)
    );
  }

  private letYoungSpaceGrow(mayGrow: boolean): void {
    if (mayGrow !== this.mayYoungGrow) this.heap.letYoungSpaceGrow(mayGrow);
    this.mayYoungGrow = mayGrow;
  }

  private checkYoung(): void {
    const { isShort } = this;
    const { garbage } = this.owner.shares();
    this.letYoungSpaceGrow(this.hasSpaceForYoung(garbage));
    // Under heavy load many buffers are in use for longer, and would become old objects.
    const isHeavy = this.load.isFound || this.owner.isLoading();
    if (isShort || !(isHeavy || this.isMarking)) this.checkBuffers(garbage);
    if (isShort) {
      this.endQuickChecks ??= this.clock.every(quickCheckMs, () => this.checkYoung());
    } else {
      this.endQuickChecks?.();
      this.endQuickChecks = null;
    }
  }

  private checkBuffers(garbage: number): void {
    const bytes = this.bufferBytes;
    // Entries of the log would become old objects if they were alive at two collections.
    if (this.youngBuffers.hasGrown(bytes, nodeLimits.logWindowBytesMax, this.owner.heldBytes())) {
      this.heap.collectYoung();
    }
    const oldBytesMax = garbage * oldBuffersPart * (this.isUsingShare ? 1 : 2);
    const unheldBytes = bytes - this.owner.heldBytes();
    if (this.isShort && this.oldBuffers.hasGrown(unheldBytes, oldBytesMax)) this.heap.collect();
  }
}
