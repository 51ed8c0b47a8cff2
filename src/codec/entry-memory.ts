/**
 * A pool of reusable memory for the newest log entries, and for the large commands and messages
 * that become entries. If each got a new buffer, V8 would run a full garbage collection for every
 * 30 MB or so that a node logs. Entries of ordinary size share pages, and a large one has its own
 * page.
 *
 * Bytes have one owner at a time. take() gives them to the caller, handToLog() passes them to the
 * log, and release() returns them to the pool. Code that needs them for longer calls lendBytes() or
 * keepBytes(). Whenever it's unclear if a page is still in use, it is left to the garbage
 * collector.
 */
import { assert } from '../errors.js';
import type { MessageMemory } from '../ports.js';
import type { Message } from '../raft/messages.js';
import type { LogIndex } from '../raft/types.js';
import { roundedBytes } from '../size-classes.js';
import { codecLimits } from './limits.js';
import { SpareBuffers } from './spare-buffers.js';

interface Page {
  readonly bytes: Buffer;
  readonly isShared: boolean;
  usedBytes: number;
  /** The number of slices that take() has handed out and handToLog() hasn't received yet. */
  taken: number;
  /** The highest index of an entry in this page. */
  lastIndex: LogIndex;
  /** The number of lendBytes() calls that haven't ended yet. */
  loans: number;
  /** True if the page must never be reused, because something may still refer to its bytes. */
  isKept: boolean;
}

const pages = new WeakMap<ArrayBufferLike, Page>();
/** Tests have released pages overwritten with this byte, to expose any later use. */
const poison = 0xdb;
/** Free space around the bytes in an unshared page, for widen(). */
const marginBytes = 64;

/** The buffers from allocateWithMargins() that haven't been widened yet. */
const withMargins = new WeakSet<ArrayBufferLike>();

/** Allocates memory outside the pool, which EntryMemory.widen() can extend like a page. */
export function allocateWithMargins(bytes: number): Uint8Array {
  const buffer = Buffer.allocUnsafeSlow(bytes + 2 * marginBytes);
  withMargins.add(buffer.buffer);
  return buffer.subarray(marginBytes, marginBytes + bytes);
}

/** Prevents these bytes from ever being reused. Their page is garbage collected instead. */
export function keepBytes({ buffer }: Uint8Array): void {
  const page = pages.get(buffer);
  if (page !== undefined) page.isKept = true;
}

/**
 * Prevents these bytes from being reused until the returned function is called. If that function is
 * passed an error, they are never reused. Returns undefined if the bytes aren't from this pool.
 */
export function lendBytes({ buffer }: Uint8Array): ((error?: Error | null) => void) | undefined {
  const page = pages.get(buffer);
  if (page === undefined) return undefined;
  page.loans++;
  return (error) => {
    page.loans--;
    page.isKept ||= error != null;
  };
}

export class EntryMemory implements MessageMemory {
  /** The shared page that is being filled. */
  private open: Page | null = null;
  /**
   * The pages that accept no more entries and await release, oldest first, and their total size.
   */
  private full: Page[] = [];
  private fullBytes = 0;
  private readonly spare = new SpareBuffers();
  /** The size of the small entries since the node was last idle. */
  private smallBytes = 0;

  /** Sets the memory plan's limit for free pages, and a function that frees any excess. */
  limitSpare(bytes: number, free?: (buffer: ArrayBuffer) => void): void {
    this.spare.plannedBytes = bytes;
    this.spare.free = free;
  }

  take(bytes: number): Buffer | null {
    if (bytes > codecLimits.entryPageBytes) return this.takeUnshared(bytes);
    if (!this.isWorthPage(bytes)) return null;
    const { open } = this;
    const fits = open !== null && open.usedBytes + bytes <= codecLimits.entryPageBytes;
    const page = fits ? open : this.openPage();
    page.taken++;
    page.usedBytes += bytes;
    return page.bytes.subarray(page.usedBytes - bytes, page.usedBytes);
  }

  /** Like take(), but the slice gets its own page. Returns null if it is too large to pool. */
  takeUnshared(bytes: number): Buffer | null {
    if (bytes > Math.min(codecLimits.pooledEntryBytesMax, this.spare.bytesMax)) return null;
    const usedBytes = bytes + 2 * marginBytes;
    const buffer = this.spare.take(usedBytes) ?? Buffer.allocUnsafeSlow(roundedBytes(usedBytes));
    const page = newPage(buffer, false);
    page.taken = 1;
    page.usedBytes = usedBytes;
    return buffer.subarray(marginBytes, marginBytes + bytes);
  }

  /**
   * Extends a slice by `before` bytes at its start and `after` bytes at its end, so that a header
   * and a trailer can be added without a copy. `bytes` must be the result of takeUnshared() or
   * allocateWithMargins(), or the last part of it that is in use. The result counts as a second
   * slice, and must be handed on or given back too. Returns null for any other memory, or if the
   * margins are too small.
   */
  widen(bytes: Uint8Array, before: number, after: number): Uint8Array | null {
    const { buffer, byteOffset, length } = bytes;
    const [from, end] = [byteOffset - before, byteOffset + length + after];
    if (from < 0 || end > buffer.byteLength) return null;
    if (withMargins.delete(buffer)) return Buffer.from(buffer, from, end - from);
    const page = pages.get(buffer);
    if (page === undefined || page.isShared || page.taken !== 1) return null;
    page.taken++;
    return page.bytes.subarray(from, end);
  }

  /** Returns a slice that didn't become an entry. */
  giveBack(bytes: Uint8Array): void {
    this.handToLog(bytes, 0);
  }

  /** Hands a slice to the log, as entries up to `lastIndex`. Pass 0 if it holds no entries. */
  handToLog({ buffer }: Uint8Array, lastIndex: LogIndex): void {
    const page = pages.get(buffer);
    if (page === undefined) return;
    page.taken--;
    assert(page.taken >= 0, 'memory for an entry is returned twice');
    page.lastIndex = Math.max(page.lastIndex, lastIndex);
    if (page.isShared || page.taken > 0) return;
    if (isDone(page, 0)) this.reuse(page);
    else this.addFull(page);
  }

  handMessagesToLog(bytes: Uint8Array, messages: readonly Message[]): void {
    let lastIndex = 0;
    for (const message of messages) {
      if (message.kind !== 'append-request') continue;
      for (const entry of message.entries) {
        lastIndex = Math.max(lastIndex, entry.index);
        if (entry.kind === 'command') continue;
        // Copy the other kinds of entries, because they are remembered for longer and would pin a
        // page.
        entry.data = new Uint8Array(entry.data);
        if (entry.record !== undefined) entry.record = new Uint8Array(entry.record);
      }
    }
    this.handToLog(bytes, lastIndex);
    if (lastIndex === 0) this.takeBack(bytes);
  }

  /** Returns true if release() would free a page. */
  canRelease(through: LogIndex): boolean {
    for (const page of this.full) if (isDone(page, through)) return true;
    return false;
  }

  /** Recycles pages. Call this once nothing will read the entries up to `through` anymore. */
  release(through: LogIndex): void {
    const done = this.full.filter((page) => isDone(page, through));
    this.full = this.full.filter((page) => !isDone(page, through));
    for (const page of done) {
      this.fullBytes -= page.bytes.length;
      this.reuse(page);
    }
  }

  /** Lets go of the free pages that haven't been needed since the last call. */
  trim(): void {
    this.spare.trim();
  }

  /** Lets go of all free pages. */
  freeSpare(): void {
    this.spare.clear();
  }

  /** Lets go of all pages. Those that may still be in use are left to the garbage collector. */
  shrink(): void {
    this.open = null;
    this.full = [];
    this.fullBytes = 0;
    this.spare.clear();
    this.smallBytes = 0;
  }

  /**
   * Undoes the most recent take(), for a message that had no entries. Otherwise, such messages
   * would fill the pages, and a few entries could pin many of them.
   */
  private takeBack({ buffer, byteOffset, length }: Uint8Array): void {
    const { open } = this;
    if (open?.bytes.buffer === buffer && byteOffset + length === open.usedBytes)
      open.usedBytes = byteOffset;
  }

  /** Small entries only get pages under load. If they are rare, each could pin a whole page. */
  private isWorthPage(bytes: number): boolean {
    if (bytes >= codecLimits.pagedEntryBytesMin) return true;
    if (bytes < codecLimits.smallEntryBytesMin) return false;
    this.smallBytes += bytes;
    return this.smallBytes > codecLimits.unpagedBytesMax;
  }

  private openPage(): Page {
    const { entryPageBytes } = codecLimits;
    if (this.open !== null) this.addFull(this.open);
    const buffer = this.spare.take(entryPageBytes) ?? Buffer.allocUnsafeSlow(entryPageBytes);
    this.open = newPage(buffer, true);
    return this.open;
  }

  private addFull(page: Page): void {
    const bytesMax =
      codecLimits.entryPagesMax * codecLimits.entryPageBytes + this.spare.plannedBytes;
    this.full.push(page);
    this.fullBytes += page.bytes.length;
    // Abandon the oldest pages to the garbage collector. They may never be released if a connection
    // broke in the middle of a frame, or not for a long time if the disk is far behind.
    while (this.fullBytes > bytesMax) this.fullBytes -= this.full.shift()!.bytes.length;
  }

  private reuse({ bytes, usedBytes, isKept }: Page): void {
    if (isKept) return;
    bytes.fill(poison, 0, Math.min(usedBytes, codecLimits.entryPoisonBytes));
    this.spare.give(bytes);
  }
}

function newPage(bytes: Buffer, isShared: boolean): Page {
  const page = { bytes, isShared, usedBytes: 0, taken: 0, lastIndex: 0, loans: 0, isKept: false };
  pages.set(bytes.buffer, page);
  return page;
}

function isDone({ taken, loans, lastIndex }: Page, through: LogIndex): boolean {
  return taken === 0 && loans === 0 && lastIndex <= through;
}
