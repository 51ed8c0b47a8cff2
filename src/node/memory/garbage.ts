/**
 * Keeps garbage within its share of the memory plan, by triggering collections itself. V8 waits
 * until memory has grown in proportion to what survived its last collection, which is far too late
 * with a lot of data. It may also not collect for a long time after the keyspace has shrunk. The
 * rules are in garbage-limits.ts.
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
  hasSmallReserve(): boolean;
  isLoading(): boolean;
  /** Returns the live memory of keys and indexes. */
  heldBytes(): number;
  /** Returns the memory of flushed keys that a snapshot still reads. */
  flushedBytes(): number;
  /**
   * Returns how much of V8's buffer total isn't garbage to collect: address space that is only
   * reserved, and buffers that we free explicitly.
   */
  uncollectedBytes(): number;
  /** Returns what one more entry of small writes could make a snapshot copy. */
  suddenCopyBytes(): number;
  /** Frees the buffers that are only kept for reuse. */
  freeSpareBuffers(): void;
}

const checkMs = 100;
/** While memory is short, buffers are checked more often. */
const quickCheckMs = 10;
/** After an expensive command, this many checks also watch the resident size for its leftovers. */
const checksAfterCommandMax = 100;
/** An idle event loop works for less than this share of the time. */
const idleUtilization = 0.15;
/**
 * Fractions of the garbage share: for old garbage, for old buffers while memory is short, and for
 * V8's young generation.
 */
const oldPart = 1 / 2;
const oldBuffersPart = 1 / 8;
const youngSpacePart = 1 / 5;
/**
 * The cap on the young generation. V8 marks the whole heap over and over if half of the young
 * generation exceeds the growth that it allows between full collections. That allowance equals the
 * heap's own size, which is about 25 MiB.
 */
const youngSpaceBytesMax = 32 * MiB;
/**
 * With a small reserve, a node that is short of memory trims the allocator each time its resident
 * size has grown by the maximum, or by the minimum once it reaches into the garbage share. Each
 * trim costs page faults later.
 */
const untrimmedBytesMin = 4 * MiB;
const untrimmedBytesMax = 16 * MiB;
/** Clients can make the resident size jump by about this much between two checks. */
const burstBytesMin = 16 * MiB;

export class Garbage {
  private readonly growth: GrowthLimit;
  private readonly shrinking: ShrinkLimit;
  private readonly flushed: FlushedKeys;
  private readonly gaps: GapLimit;
  private readonly load: HeavyLoad;
  private readonly youngBuffers = new BufferLimit();
  private readonly oldBuffers = new BufferLimit();
  private readonly freePages = new BufferLimit();
  private isAllocatorLimited = false;
  /** The least resident size since the process was last shrunk. */
  private leastResidentBytes = 0;
  private checksAfterCommand = 0;
  /**
   * True while a busy node is short of memory: if the clients used their whole share, its resident
   * size would reach into the memory that the plan reserves for garbage. It then collects more
   * often, because being slow is better than being killed.
   */
  private isShort = false;
  private isIdle = true;
  /** True while a busy node's resident size already reaches into the garbage share. */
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

  readonly free = (buffer: ArrayBuffer): void => {
    this.gaps.freed(buffer.byteLength);
    this.heap.free(buffer);
  };

  /**
   * Called during expensive commands, because many of them may run between two periodic checks.
   * `comingBytes` is memory that the command may be about to allocate.
   */
  readonly checkWithinCommand = (comingBytes = 0): void => {
    const shares = this.owner.shares();
    // The young generation may double several times before the next call, which a small node can't
    // afford.
    const isSmall = shares.garbage * youngSpacePart < youngSpaceBytesMax;
    this.letYoungSpaceGrow(!isSmall && this.hasSpaceForYoung(shares.garbage));
    this.checksAfterCommand = checksAfterCommandMax;
    this.checkResident(shares, comingBytes);
  };

  /**
   * Collects the garbage of earlier commands and returns its memory to the system, if the process
   * could otherwise exceed its plan by allocating `comingBytes`.
   */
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
    // glibc normally only returns its free pages once the node is idle, but a busy node may refill
    // the keyspace long before that.
    if (!this.isIdle) this.gaps.trimAtNextCheck();
  }

  private async collectInSteps(): Promise<void> {
    this.collectionsInSteps++;
    await this.heap.collectInSteps();
    this.collectionsInSteps--;
  }

  /**
   * True during an incremental collection. A young collection would then have to finish the marking
   * first, in one long pause.
   */
  private get isMarking(): boolean {
    return this.collectionsInSteps > 0;
  }

  private collectYoungEarly(): void {
    if (this.isMarking) return;
    this.heap.collectYoung();
    // A second collection in the same check would promote every live object to the old generation.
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
    // Page faults during loading come from filling the keyspace, so they don't indicate heavy load.
    // The garbage share must also have room for the freed memory that glibc would then keep.
    if (!isLoading && shares.garbage >= allocatorBytes) this.load.check(heap.pageFaults());
    if (shares.garbage < allocatorBytes && owner.hasSmallReserve()) this.limitAllocator();
    this.growth.check(isIdle, owner.heldBytes(), shares.garbage * oldPart);
    this.shrinking.check(isIdle && !this.isMarking);
    this.gaps.check();
    this.flushed.check(owner.flushedBytes());
    if (this.checksAfterCommand > 0) {
      this.checksAfterCommand--;
      this.checkResident(shares);
    }
    const freeBytes = isIdle ? Number.POSITIVE_INFINITY : this.freeBytes(heap.residentBytes());
    this.isShort = freeBytes < shares.clients;
    this.isUsingShare = freeBytes < 0;
    this.checkYoung();
  }

  /**
   * Returns how far the process may grow before it reaches into the garbage share. A small reserve
   * must also keep space for bursts, which come faster than any collection.
   */
  private freeBytes(residentBytes: number): number {
    const { owner } = this;
    const burstBytes = owner.hasSmallReserve()
      ? Math.max(burstBytesMin, owner.suddenCopyBytes())
      : 0;
    return usefulBytes(owner.shares()) - burstBytes - residentBytes;
  }

  /**
   * Returns true if the young generation can afford to double. V8 grows it that way, up to 128 MiB
   * since Node.js 24.
   */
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
    // Under heavy load, many buffers stay in use for longer, so early collections would promote
    // them.
    const isHeavy = this.load.isFound || this.owner.isLoading();
    if (isShort || !(isHeavy || this.isMarking)) this.checkBuffers(garbage);
    if (this.owner.hasSmallReserve()) this.checkFreePages();
    else if (isShort) this.checkNearLimit();
    if (isShort) {
      this.endQuickChecks ??= this.clock.every(quickCheckMs, () => this.checkYoung());
    } else {
      this.endQuickChecks?.();
      this.endQuickChecks = null;
    }
  }

  private limitAllocator(): void {
    if (!this.isAllocatorLimited) this.heap.limitReleasedMemory();
    this.isAllocatorLimited = true;
  }

  /**
   * A small reserve has no space for the free pages that glibc keeps between live buffers. Slow
   * readers cause many, even in a node that is nearly idle.
   */
  private checkFreePages(): void {
    const bytes = this.heap.residentBytes();
    const freeBytes = this.freeBytes(bytes);
    if (freeBytes >= this.owner.shares().clients) return;
    const growthBytesMax = freeBytes < 0 ? untrimmedBytesMin : untrimmedBytesMax;
    if (this.freePages.hasGrown(bytes, growthBytesMax)) this.heap.trimAllocator();
  }

  /**
   * The largest values borrow most of a normal reserve. Close to the limit, it then has no space
   * left for their dead copies, for spare buffers or for glibc's free pages.
   */
  private checkNearLimit(): void {
    const shares = this.owner.shares();
    // If the data doesn't fit, the node is always this close, and no collection would help.
    if (this.owner.heldBytes() > usefulBytes(shares)) return;
    const bytes = this.heap.residentBytes();
    const stepBytes = Math.max(untrimmedBytesMax, shares.garbage * oldBuffersPart);
    const hasGrown = this.freePages.hasGrown(bytes, stepBytes);
    if (!hasGrown || -this.freeBytes(bytes) < shares.unused + shares.garbage * oldPart) return;
    this.owner.freeSpareBuffers();
    this.heap.collect();
    this.heap.trimAllocator();
    // Some of the buffers are only freed later.
    this.gaps.trimAtNextCheck();
  }

  private checkBuffers(garbage: number): void {
    const bytes = this.bufferBytes;
    // Collecting more often than once per log window would let entries survive two collections,
    // which promotes them to the old generation.
    if (this.youngBuffers.hasGrown(bytes, nodeLimits.logWindowBytesMax, this.owner.heldBytes())) {
      this.heap.collectYoung();
    }
    const oldBytesMax = garbage * oldBuffersPart * (this.isUsingShare ? 1 : 2);
    const unheldBytes = bytes - this.owner.heldBytes();
    if (this.isShort && this.oldBuffers.hasGrown(unheldBytes, oldBytesMax)) this.heap.collect();
  }
}
