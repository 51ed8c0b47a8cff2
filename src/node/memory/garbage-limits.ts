/** The rules for when a collection is worth its time. garbage.ts checks them every 100 ms. */

/** V8 alone collects earlier than this in a node with little data and short values. */
const growthBytesMin = 64 * 1024 * 1024;
/**
 * The allocator keeps the memory that garbage has taken at its peak. So this share of it is enough
 * for a collection in small steps, while the event loop is nearly idle.
 */
const earlyShare = 1 / 8;
/**
 * At a moderate load nearly all of that is young, and marking the heap for it would delay clients
 * every few seconds. So young objects are collected first, and all only if this share survives.
 */
const survivingShare = 1 / 2;
/** Old objects that have died show no growth, so all are also collected after this many tries. */
const youngCollectionsMax = 30;
/**
 * Number of idle checks after the last growth at which one more collection begins. By then the node
 * has released its unused buffers (limits.idleBuffersMs).
 */
const lastCollectionChecks = 150;
/** A collection looks at all objects, so with much data it is worth it only for more garbage. */
const growthOfUsed = 1 / 8;
export const shrinkBytesMin = 4 * 1024 * 1024;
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
  /** What keys and indexes held at that time, and at the last check. */
  private heldThen = 0;
  private heldNow = 0;
  /** The most that they have held since then, until what they released is collected. */
  private heldMost = 0;
  private isCollecting = false;
  private idleChecks = 0;
  /** True if the last check has collected the young objects. */
  private hasCollectedYoung = false;
  /** Number of such collections since the last early one of all objects. */
  private youngCollections = 0;

  constructor(
    private readonly used: () => number,
    private readonly collect: () => void,
    private readonly collectInSteps: () => Promise<unknown>,
    private readonly collectYoung: () => void,
  ) {
    this.leastBytes = used();
  }

  /**
   * `heldBytes` is what keys and indexes hold. Their growth alone is no reason for a pause, nor is
   * their release, until collectShrunk() has ended. `bytesMax` is what the plan allows.
   */
  check(isIdle: boolean, heldBytes = 0, bytesMax = Number.POSITIVE_INFINITY): void {
    const bytes = this.used();
    this.heldNow = heldBytes;
    this.heldMost = Math.max(this.heldMost, heldBytes);
    if (bytes <= this.leastBytes) this.measureFrom(bytes);
    const growth = bytes - this.leastBytes;
    const most = Math.min(bytesMax, Math.max(growthBytesMin, this.leastBytes * growthOfUsed));
    const hasGrown = growth > most * earlyShare;
    if (hasGrown) this.idleChecks = 0;
    const hasSurvived = this.hasCollectedYoung && growth > most * earlyShare * survivingShare;
    this.hasCollectedYoung = false;
    if (growth > most + Math.max(0, this.heldMost - this.heldThen)) {
      this.collect();
      this.measureFrom(this.used());
    } else if (isIdle && !this.isCollecting) {
      const isOverdue = hasGrown && this.youngCollections >= youngCollectionsMax;
      if (hasSurvived || isOverdue || ++this.idleChecks === lastCollectionChecks) {
        void this.collectEarly();
      } else if (hasGrown) {
        // Buffers are freed later, so the next check decides what has survived.
        this.collectYoung();
        this.youngCollections++;
        this.hasCollectedYoung = true;
      }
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
    this.youngCollections = 0;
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

/** Decides when the keyspace has let go of so much memory that it must go back to the system. */
export class ShrinkLimit {
  /** The most that the keyspace has held since the last collection, and what it held last. */
  private mostBytes = 0;
  private lastBytes = 0;
  private checksSinceShrinking = 0;
  /** True from a collection until the allocator has been trimmed. */
  private isTrimOwed = false;

  constructor(
    private readonly held: () => number,
    private readonly collect: () => void,
    private readonly trimAllocator: () => void,
  ) {}

  /** Much memory goes back in parts. The rest waits until the keyspace has stopped shrinking. */
  check(isIdle: boolean): void {
    const bytes = this.held();
    this.checksSinceShrinking = bytes < this.lastBytes ? 0 : this.checksSinceShrinking + 1;
    this.lastBytes = bytes;
    this.mostBytes = Math.max(this.mostBytes, bytes);
    const released = this.mostBytes - bytes;
    const isWorthIt = released > Math.max(shrinkBytesMin, bytes * shrinkOfHeld);
    const isSettled = this.checksSinceShrinking >= settledChecks;
    if (released >= shrinkBytesMax || (isWorthIt && isSettled)) {
      this.collect();
      this.mostBytes = bytes;
      this.isTrimOwed = true;
    } else if (this.isTrimOwed && isSettled && isIdle) {
      // The allocator still has the pages of earlier loads, which only a busy node needs again.
      this.trimAllocator();
      this.isTrimOwed = false;
    }
  }
}

/**
 * Handles a flush during a snapshot. The old keys stay until the snapshot ends, so the new ones
 * cannot reuse their pages, and the collection that follows the flush finds nothing.
 */
export class FlushedKeys {
  private lastBytes = 0;

  constructor(
    private readonly collect: () => void,
    private readonly trimAllocator: () => void,
  ) {}

  /** `bytes` is what snapshots keep of flushed keys. */
  check(bytes: number): void {
    const growth = bytes - this.lastBytes;
    this.lastBytes = bytes;
    // The free pages of the allocator make up for the memory that the new keys take.
    if (growth > shrinkBytesMin) this.trimAllocator();
    else if (-growth > shrinkBytesMin) this.collect();
  }
}

/**
 * Decides when the buffers through which commands have passed are collected, which for young ones
 * takes about a ms. V8 alone waits for 32 MiB of them, and the allocator would keep that memory.
 */
export class BufferLimit {
  private leastBytes = Number.POSITIVE_INFINITY;
  private heldBefore = 0;

  /** Call it after a collection that another rule has caused. */
  collected(): void {
    this.leastBytes = Number.POSITIVE_INFINITY;
  }

  /** Returns true if the caller must collect. The growth of `heldBytes` is no garbage. */
  hasGrown(bytes: number, growthBytesMax: number, heldBytes = 0): boolean {
    this.leastBytes = Math.min(this.leastBytes + Math.max(0, heldBytes - this.heldBefore), bytes);
    this.heldBefore = heldBytes;
    if (bytes - this.leastBytes <= growthBytesMax) return false;
    // Another thread frees the buffers, so only the next checks find the new least size.
    this.leastBytes = bytes;
    return true;
  }
}

/** The allocator may keep this much freed memory for the next large values. */
const gapBytesMax = 32 * 1024 * 1024;

/**
 * Decides when the allocator returns the gaps that large values have left. Further large values
 * fill them, but arenas of small ones can't.
 */
export class GapLimit {
  private freedBytes = 0;

  constructor(private readonly trimAllocator: () => void) {}

  freed(bytes: number): void {
    this.freedBytes += bytes;
  }

  check(): void {
    if (this.freedBytes < gapBytesMax) return;
    this.freedBytes = 0;
    this.trimAllocator();
  }
}

/** Number of pages of 4 KiB that the system provides between two checks: 48 MiB. */
const heavyFaultsMin = 12 * 1024;

/**
 * Finds the first time that page faults cost a node much of its speed. Keeping memory cannot be
 * undone, and a node that never needs it is 10 to 20 MB smaller without it.
 */
export class HeavyLoad {
  private lastFaults = Number.POSITIVE_INFINITY;
  isFound = false;

  constructor(private readonly onFound: () => void) {}

  /** `pageFaults` is the total since the start of the process. */
  check(pageFaults: number): void {
    const faults = pageFaults - this.lastFaults;
    this.lastFaults = pageFaults;
    if (this.isFound || faults <= heavyFaultsMin) return;
    this.isFound = true;
    this.onFound();
  }
}
