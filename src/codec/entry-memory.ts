/**
 * Reusable memory for the newest log entries, and for the large commands and messages that become
 * entries. With a new buffer for each, V8 would collect the whole heap after every 30 MB or so that
 * a node logs. Entries of ordinary size share pages, and a large one has a page to itself.
 *
 * Bytes have one owner at a time: the caller from take() on, and the log from place() on. The log
 * gives them back with release(). Code that needs them for longer calls lendBytes() or keepBytes().
 * In every unusual case, the page is simply left to the garbage collector.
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
  /** Number of parts that were taken and not yet placed. */
  taken: number;
  /** The highest index of an entry in this page. */
  lastIndex: LogIndex;
  /** Number of loans that haven't ended. */
  loans: number;
  isKept: boolean;
}

const pages = new WeakMap<ArrayBufferLike, Page>();
const poison = 0xdb;
/** Free space around the bytes in an unshared page, for widen(). */
const marginBytes = 64;

/** Lets these bytes stay as they are for as long as something refers to them. */
export function keepBytes({ buffer }: Uint8Array): void {
  const page = pages.get(buffer);
  if (page !== undefined) page.isKept = true;
}

/**
 * Lets these bytes stay as they are until the returned function is called. Returns undefined if
 * their memory is never reused anyway. After an error, the bytes are kept for good.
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
  private open: Page | null = null;
  /** The pages that take no further entries, oldest first, and their total size. */
  private full: Page[] = [];
  private fullBytes = 0;
  private readonly spare = new SpareBuffers();
  /** The size of the small entries since the node was last idle. */
  private smallBytes = 0;

  /** Sets the memory plan's limit for free pages, and how to dispose of any beyond it. */
  limitSpare(bytes: number, free?: (buffer: ArrayBuffer) => void): void {
    this.spare.plannedBytes = bytes;
    this.spare.free = free;
  }

  take(bytes: number): Buffer | null {
    if (bytes > codecLimits.entryPageBytes) return this.takeAlone(bytes);
    if (!this.isWorthPage(bytes)) return null;
    const { open } = this;
    const fits = open !== null && open.usedBytes + bytes <= codecLimits.entryPageBytes;
    const page = fits ? open : this.openPage();
    page.taken++;
    page.usedBytes += bytes;
    return page.bytes.subarray(page.usedBytes - bytes, page.usedBytes);
  }

  takeAlone(bytes: number): Buffer | null {
    if (bytes > Math.min(codecLimits.pooledEntryBytesMax, this.spare.bytesMax)) return null;
    const usedBytes = bytes + 2 * marginBytes;
    const buffer = this.spare.take(usedBytes) ?? Buffer.allocUnsafeSlow(roundedBytes(usedBytes));
    const page = newPage(buffer, false);
    page.taken = 1;
    page.usedBytes = usedBytes;
    return buffer.subarray(marginBytes, marginBytes + bytes);
  }

  /**
   * Takes the end of what takeAlone() returned a second time, with the given number of bytes before
   * and after it. Returns null for other memory, or if there isn't enough space.
   */
  widen(bytes: Uint8Array, before: number, after: number): Uint8Array | null {
    const page = pages.get(bytes.buffer);
    if (page === undefined || page.isShared || page.taken !== 1) return null;
    const [from, end] = [bytes.byteOffset - before, bytes.byteOffset + bytes.length + after];
    if (from < 0 || end > page.bytes.length) return null;
    page.taken++;
    return page.bytes.subarray(from, end);
  }

  giveBack(bytes: Uint8Array): void {
    this.place(bytes, 0);
  }

  /** Passes bytes to the log, as entries up to `lastIndex`. 0 means that it has not taken them. */
  place({ buffer }: Uint8Array, lastIndex: LogIndex): void {
    const page = pages.get(buffer);
    if (page === undefined) return;
    page.taken--;
    assert(page.taken >= 0, 'memory for an entry is returned twice');
    page.lastIndex = Math.max(page.lastIndex, lastIndex);
    if (page.isShared || page.taken > 0) return;
    if (isDone(page, 0)) this.reuse(page);
    else this.addFull(page);
  }

  placeMessages(bytes: Uint8Array, messages: readonly Message[]): void {
    let lastIndex = 0;
    for (const message of messages) {
      if (message.kind !== 'append-request') continue;
      for (const entry of message.entries) {
        lastIndex = Math.max(lastIndex, entry.index);
        if (entry.kind === 'command') continue;
        // The core and the view of the log remember the other kinds, and must not keep a page.
        entry.data = new Uint8Array(entry.data);
        if (entry.record !== undefined) entry.record = new Uint8Array(entry.record);
      }
    }
    this.place(bytes, lastIndex);
    if (lastIndex === 0) this.takeBack(bytes);
  }

  /** Returns true if release() would free a page. */
  canRelease(through: LogIndex): boolean {
    for (const page of this.full) if (isDone(page, through)) return true;
    return false;
  }

  /** Call it when nothing will read the entries up to this index any more. */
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

  /** Lets go of all pages. Those that may still be in use are left to the garbage collector. */
  shrink(): void {
    this.open = null;
    this.full = [];
    this.fullBytes = 0;
    this.spare.clear();
    this.smallBytes = 0;
  }

  /** Messages without entries must not fill pages, or few entries would keep many of them. */
  private takeBack({ buffer, byteOffset, length }: Uint8Array): void {
    const { open } = this;
    if (open?.bytes.buffer === buffer && byteOffset + length === open.usedBytes)
      open.usedBytes = byteOffset;
  }

  /** Small entries that come seldom would each keep a whole page from being collected. */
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
    // A connection may have broken in the middle of a frame, or the disk may be far behind.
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
