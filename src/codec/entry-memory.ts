/**
 * The memory of the newest log entries, in pages that are used again. With a buffer for each entry,
 * V8 would collect the whole heap after every 30 MB or so that a node logs.
 *
 * Bytes have one owner at a time. From take() on it is the caller, and from place() on the log. The
 * log gives them back with release(). A part of the node that needs them for longer calls
 * keepBytes(). In every unusual case a page is left to the garbage collector.
 */
import type { MessageMemory } from '../ports.js';
import type { Message } from '../raft/messages.js';
import type { LogIndex } from '../raft/types.js';
import { codecLimits } from './limits.js';

interface Page {
  readonly bytes: Buffer;
  usedBytes: number;
  /** Number of parts that were taken and not yet placed. */
  taken: number;
  /** The highest index of an entry in this page. */
  lastIndex: LogIndex;
  isKept: boolean;
}

const pages = new WeakMap<ArrayBufferLike, Page>();
const poison = 0xdb;

/** Lets these bytes stay as they are for as long as something refers to them. */
export function keepBytes({ buffer }: Uint8Array): void {
  const page = pages.get(buffer);
  if (page !== undefined) page.isKept = true;
}

export class EntryMemory implements MessageMemory {
  private open: Page | null = null;
  /** The oldest page comes first. */
  private full: Page[] = [];
  private spare: Page[] = [];
  /** The size of the small entries since the node was last idle. */
  private smallBytes = 0;

  take(bytes: number): Buffer | null {
    if (bytes > codecLimits.entryPageBytes || !this.isWorthPage(bytes)) return null;
    const { open } = this;
    const fits = open !== null && open.usedBytes + bytes <= open.bytes.length;
    const page = fits ? open : this.openPage();
    page.taken++;
    page.usedBytes += bytes;
    return page.bytes.subarray(page.usedBytes - bytes, page.usedBytes);
  }

  /** Passes bytes to the log, as entries up to `lastIndex`. 0 means that it has not taken them. */
  place({ buffer }: Uint8Array, lastIndex: LogIndex): void {
    const page = pages.get(buffer);
    if (page === undefined) return;
    page.taken--;
    page.lastIndex = Math.max(page.lastIndex, lastIndex);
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
    for (const page of done.filter(({ isKept }) => !isKept)) {
      page.bytes.fill(poison, 0, Math.min(page.usedBytes, codecLimits.entryPoisonBytes));
      if (this.spare.length < codecLimits.spareEntryPagesMax) this.spare.push(page);
    }
  }

  /** Leaves all pages to the garbage collector. */
  shrink(): void {
    this.open = null;
    this.full = [];
    this.spare = [];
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
    if (this.open !== null) this.full.push(this.open);
    // A connection may have broken in the middle of a frame, or the disk may be far behind.
    if (this.full.length > codecLimits.entryPagesMax) this.full.shift();
    const bytes = this.spare.pop()?.bytes ?? Buffer.allocUnsafeSlow(codecLimits.entryPageBytes);
    this.open = { bytes, usedBytes: 0, taken: 0, lastIndex: 0, isKept: false };
    pages.set(bytes.buffer, this.open);
    return this.open;
  }
}

function isDone({ taken, lastIndex }: Page, through: LogIndex): boolean {
  return taken === 0 && lastIndex <= through;
}
