/**
 * The heuristics that decide when a garbage collection, or a trim of the allocator, is worth its
 * cost. Trimming makes glibc return its free pages to the system. garbage.ts checks these rules
 * every 100 ms.
 *
 * "Held" bytes are the live memory of keys and indexes, which a collection can't free.
 */

/**
 * The *growth limit* is how far memory use may rise above its baseline before we force a full
 * collection. This is its minimum, unless the memory plan allows less garbage. With little data and
 * small values, V8 collects earlier than this by itself.
 */
const growthBytesMin = 64 * 1024 * 1024;
/**
 * The allocator keeps whatever memory garbage occupied at its peak. So a nearly idle node collects
 * early, once memory has grown by this fraction of the growth limit.
 */
const earlyShare = 1 / 8;
/**
 * Under moderate load nearly all of that garbage is young, and marking the whole heap would delay
 * clients every few seconds. So an early collection starts with the young generation, and only
 * covers the whole heap if this fraction of the early threshold survives.
 */
const survivingShare = 1 / 2;
/** Dead old objects don't show up as growth, so a full collection follows this many young ones. */
const youngCollectionsMax = 30;
/**
 * One last collection runs this many idle checks after memory has stopped growing. By then, the
 * node has released its unused buffers (limits.idleBuffersMs).
 */
const lastCollectionChecks = 150;
/**
 * A full collection visits every object, so in a large heap the growth limit is this fraction of
 * the memory in use.
 */
const growthFraction = 1 / 8;
/** Releasing less memory than this isn't worth a collection. */
export const shrinkBytesMin = 4 * 1024 * 1024;
/**
 * A collection runs as soon as the keyspace has released this much. Another thread then frees the
 * buffers, at about 10 MiB per ms. V8's next young collection waits for that thread, so it must not
 * get too many at once.
 */
const shrinkBytesMax = 48 * 1024 * 1024;
/** A smaller release is only collected if it exceeds this fraction of what is still held. */
const shrinkFraction = 1 / 16;
/** The keyspace counts as settled once it hasn't shrunk for this many checks. */
const settledChecks = 10;

/** Triggers a collection when memory use has grown too far above its lowest recent level. */
export class GrowthLimit {
  /** The baseline: the lowest memory use that has been seen since the last full collection. */
  private leastBytes: number;
  /** The held bytes when the baseline was measured, and at the last check. */
  private heldThen = 0;
  private heldNow = 0;
  /**
   * The peak of the held bytes since then. It drops once the released memory has been collected.
   */
  private heldMost = 0;
  private isCollecting = false;
  private idleChecks = 0;
  /** True if the last check has collected the young objects. */
  private hasCollectedYoung = false;
  /** The number of young collections since the last early full one. */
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
   * `bytesMax` is the most garbage that the plan allows. Growth in `heldBytes` isn't garbage, so it
   * doesn't force a blocking collection. Neither does memory that the keys have released, until
   * collectShrunk() has finished.
   */
  check(isIdle: boolean, heldBytes = 0, bytesMax = Number.POSITIVE_INFINITY): void {
    const bytes = this.used();
    this.heldNow = heldBytes;
    this.heldMost = Math.max(this.heldMost, heldBytes);
    if (bytes <= this.leastBytes) this.measureFrom(bytes);
    const growth = bytes - this.leastBytes;
    const growthLimit = Math.min(
      bytesMax,
      Math.max(growthBytesMin, this.leastBytes * growthFraction),
    );
    const hasGrown = growth > growthLimit * earlyShare;
    if (hasGrown) this.idleChecks = 0;
    const hasSurvived =
      this.hasCollectedYoung && growth > growthLimit * earlyShare * survivingShare;
    this.hasCollectedYoung = false;
    if (growth > growthLimit + Math.max(0, this.heldMost - this.heldThen)) {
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

  /** Incrementally collects the memory that keys and indexes have released. */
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

/** Triggers a collection when the keyspace has released enough memory to return to the system. */
export class ShrinkLimit {
  /** The keyspace's peak size since the last collection, and its size at the last check. */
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

  /**
   * A large release is collected in installments, and the remainder once the keyspace has settled.
   */
  check(isIdle: boolean): void {
    const bytes = this.held();
    this.checksSinceShrinking = bytes < this.lastBytes ? 0 : this.checksSinceShrinking + 1;
    this.lastBytes = bytes;
    this.mostBytes = Math.max(this.mostBytes, bytes);
    const released = this.mostBytes - bytes;
    const isWorthIt = released > Math.max(shrinkBytesMin, bytes * shrinkFraction);
    const isSettled = this.checksSinceShrinking >= settledChecks;
    if (released >= shrinkBytesMax || (isWorthIt && isSettled)) {
      this.collect();
      this.mostBytes = bytes;
      this.isTrimOwed = true;
    } else if (this.isTrimOwed && isSettled && isIdle) {
      // The allocator still has free pages from earlier traffic, which only a busy node would
      // reuse.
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

  /** `bytes` is the memory of flushed keys that snapshots are still keeping alive. */
  check(bytes: number): void {
    const growth = bytes - this.lastBytes;
    this.lastBytes = bytes;
    // After the flush, new keys take memory on top of the old ones. Trimming offsets that.
    if (growth > shrinkBytesMin) this.trimAllocator();
    else if (-growth > shrinkBytesMin) this.collect();
  }
}

/**
 * Decides when to collect the buffers that commands have passed through, which takes about a ms if
 * they are young. V8 by itself waits for 32 MiB of them, and the allocator would keep that memory.
 */
export class BufferLimit {
  private leastBytes = Number.POSITIVE_INFINITY;
  private heldBefore = 0;

  /** Call it after a collection that another rule has caused. */
  collected(): void {
    this.leastBytes = Number.POSITIVE_INFINITY;
  }

  /** Returns true if the caller must collect. Growth in `heldBytes` doesn't count as garbage. */
  hasGrown(bytes: number, growthBytesMax: number, heldBytes = 0): boolean {
    this.leastBytes = Math.min(this.leastBytes + Math.max(0, heldBytes - this.heldBefore), bytes);
    this.heldBefore = heldBytes;
    if (bytes - this.leastBytes <= growthBytesMax) return false;
    // Another thread frees the buffers, so the new baseline only shows up in later checks.
    this.leastBytes = bytes;
    return true;
  }
}

/** The allocator may keep this much freed memory for the next large values. */
const gapBytesMax = 32 * 1024 * 1024;

/**
 * Trims the allocator once freed large values have left enough gaps in it. Other large values can
 * reuse those gaps, but the arenas for small values can't.
 */
export class GapLimit {
  private freedBytes = 0;

  constructor(private readonly trimAllocator: () => void) {}

  freed(bytes: number): void {
    this.freedBytes += bytes;
  }

  trimAtNextCheck(): void {
    this.freedBytes = Number.POSITIVE_INFINITY;
  }

  check(): void {
    if (this.freedBytes < gapBytesMax) return;
    this.freedBytes = 0;
    this.trimAllocator();
  }
}

/**
 * More page faults than this between two checks count as heavy load. At 4 KiB each, it's 48 MiB.
 */
const heavyFaultsMin = 12 * 1024;

/**
 * Detects the first time that page faults slow a node down significantly. The allocator is then
 * told to keep freed memory for reuse. That can't be undone, and it costs 10 to 20 MB, so it isn't
 * done from the start.
 */
export class HeavyLoad {
  private lastFaults = Number.POSITIVE_INFINITY;
  isFound = false;

  constructor(private readonly onFound: () => void) {}

  check(pageFaults: number): void {
    const faults = pageFaults - this.lastFaults;
    this.lastFaults = pageFaults;
    if (this.isFound || faults <= heavyFaultsMin) return;
    this.isFound = true;
    this.onFound();
  }
}
