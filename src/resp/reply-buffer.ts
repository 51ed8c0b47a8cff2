/**
 * Encodes replies as RESP2 or RESP3, and collects them until the connection writes them to its
 * socket. Small replies share a buffer, whose unused remainder serves the next event loop
 * iteration. Once a buffer is large, it is set aside as a finished "part" instead of being copied
 * into a larger one. Streamed replies, which this file also calls "late", keep their position among
 * the parts, and are produced when the client is ready to receive them.
 */

import { agreedLimits } from '../agreed-limits.js';
import { textOfDouble } from './double-text.js';
import type { ReplyMemory } from './reply-memory.js';
import { type ReplySink, type StreamedReply, verbatimFormat } from './reply-sink.js';

/** The characters with which RESP begins each type. */
const BULK = 0x24; // $
const MAP = 0x25; // %
const ARRAY = 0x2a; // *
const INTEGER = 0x3a; // :
const VERBATIM = 0x3d; // =
const PUSH = 0x3e; // >
const SET = 0x7e; // ~

/** The smallest and largest size in bytes of a buffer that is allocated for small replies. */
const smallest = 512;
const largestReserve = 16 * 1024;
/** A part is closed when it reaches about this size. */
const partBytes = 1024 * 1024;
const headerBytesMax = 24;
/** Maximum number of filled buffers that wait for recycle(). Older ones are garbage collected. */
const lentMax = 4;
/**
 * While a client is short of memory, even its small values are streamed (see `isFull`), until this
 * many streamed replies are queued.
 */
const streamedWhenFullMax = 8192;
const unlimited = () => Number.POSITIVE_INFINITY;
const noBytes = Buffer.alloc(0);

export class ReplyBuffer implements ReplySink {
  protocol: 2 | 3 = 2;
  allowedBytes: () => number = unlimited;
  /** Returns the most bytes that a single reply may encode without streaming. */
  replyBytesMax: () => number = unlimited;
  /** The size of the current reply's finished parts. Whoever ends a reply must reset this to 0. */
  replyBytes = 0;
  /** Set once a reply exceeds `replyBytesMax`. Output was dropped, so nothing more may be sent. */
  hasOverflowed = false;
  /** The tail of the current allocation, `whole`, after what has been taken or put in `parts`. */
  private buffer: Buffer = noBytes;
  private used = 0;
  private whole: Buffer = noBytes;
  /** Earlier buffers from `memory`, whose bytes may not have been sent yet. */
  private lent: Buffer[] = [];
  private parts: (Buffer | StreamedReply)[] = [];
  private partsBytes = 0;
  private streamedCount = 0;
  private streamedLength = 0;
  /** The number of streamed replies whose length isn't known. */
  private unmeasured = 0;
  /** The size of the next allocation, which adapts to the amount of recent output. */
  private reserve = smallest;

  /**
   * `noteError` is called for each error reply, to keep statistics. `takesLate` means that this
   * buffer's consumer supports streamed replies. `memory` is a pool for large replies, and requires
   * the consumer to call recycle().
   */
  constructor(
    private readonly noteError: (text: string) => void = () => {},
    private readonly takesLate = false,
    private readonly memory: ReplyMemory | null = null,
  ) {}

  /** Bytes of the replies that are already encoded. */
  get byteLength(): number {
    return this.partsBytes + this.used;
  }

  /** Like byteLength, plus the expected length of the streamed replies. */
  get length(): number {
    return this.partsBytes + this.used + this.streamedLength;
  }

  get isEmpty(): boolean {
    return this.streamedCount === 0 && this.partsBytes + this.used === 0;
  }

  get hasLate(): boolean {
    return this.streamedCount > 0;
  }

  /** Whether the length of any streamed reply is still unknown. */
  get isUnmeasured(): boolean {
    return this.unmeasured > 0;
  }

  /** The memory that the encoded replies and the streamed replies take up. */
  get heldBytes(): number {
    let held = this.byteLength;
    if (this.streamedCount === 0) return held;
    for (const part of this.parts) if (!Buffer.isBuffer(part)) held += part.heldBytes;
    return held;
  }

  /** The total size of the large buffers that recycle() will release. */
  get allocatedBytes(): number {
    let bytes = this.whole.length > largestReserve ? this.whole.length : 0;
    for (let at = 0; at < this.lent.length; at++) bytes += this.lent[at]!.length;
    return bytes;
  }

  get isFull(): boolean {
    return this.streamableCount > 0 && this.byteLength > this.allowedBytes();
  }

  get streamableCount(): number {
    return this.takesLate ? streamedWhenFullMax - this.streamedCount : 0;
  }

  defers(bytes: number): boolean {
    if (!this.takesLate) return false;
    // Stream a value that is large, or that would make the buffered output larger than the pieces
    // in which streamed replies are produced.
    const isLong = bytes >= agreedLimits.streamedValueBytesMin;
    return isLong || this.length + bytes > agreedLimits.streamedPieceBytes;
  }

  late(reply: StreamedReply): void {
    this.closePart();
    this.parts.push(reply);
    this.streamedCount++;
    this.streamedLength += reply.length;
    if (reply.length === 0) this.unmeasured++;
  }

  /** The streamed reply at the front of the queue, or null. Call takeParts() first. */
  get nextLate(): StreamedReply | null {
    const first = this.parts[0];
    return first === undefined || Buffer.isBuffer(first) ? null : first;
  }

  /** The streamed reply at the very end of the output, or null if anything else is last. */
  get lastLate(): StreamedReply | null {
    const last = this.used === 0 ? this.parts.at(-1) : undefined;
    return last === undefined || Buffer.isBuffer(last) ? null : last;
  }

  /** Removes `nextLate` once all of it has been produced. */
  endLate(): void {
    const ended = this.parts.shift() as StreamedReply;
    this.streamedCount--;
    this.streamedLength -= ended.length;
    if (ended.length === 0) this.unmeasured--;
  }

  /**
   * A fast path for when all output is in one buffer, and a no-op otherwise. Passes `send` that
   * buffer and the output's length, and removes as many bytes as `send` returns. `send` must not
   * keep the buffer. If it accepts everything, nothing is allocated.
   */
  offer(send: (bytes: Buffer, length: number) => number): void {
    if (this.parts.length > 0) return;
    const sent = send(this.buffer, this.used);
    this.used -= sent;
    if (sent > 0 && this.used > 0) this.buffer = this.buffer.subarray(sent);
  }

  /** Returns the bytes in one piece, or null if there are none. */
  take(): Buffer | null {
    if (this.parts.length === 0) return this.takeUsed();
    return Buffer.concat(this.takeParts());
  }

  /** Returns the bytes in one or more pieces, up to the first streamed reply. */
  takeParts(): readonly Buffer[] {
    if (this.streamedCount > 0) return this.takeBeforeLate();
    const parts = this.parts as Buffer[];
    const last = this.takeUsed();
    if (last !== null) parts.push(last);
    this.parts = [];
    this.partsBytes = 0;
    return parts;
  }

  private takeBeforeLate(): readonly Buffer[] {
    const end = this.parts.findIndex((part) => !Buffer.isBuffer(part));
    const ready = this.parts.splice(0, end) as Buffer[];
    for (const part of ready) this.partsBytes -= part.length;
    return ready;
  }

  /**
   * Makes the memory of sent replies available for reuse. Only call this when none of the bytes
   * that have been taken so far are still needed.
   */
  recycle(): void {
    if (this.partsBytes > 0) return;
    if (this.lent.length > 0) for (const buffer of this.lent.splice(0)) this.memory!.give(buffer);
    if (this.used > 0) return;
    if (this.whole.length > largestReserve) {
      if (this.memory !== null) this.memory.give(this.whole);
      this.whole = noBytes;
      this.reserve = smallest;
    }
    this.buffer = this.whole;
  }

  /** Drops all replies, including streamed ones. */
  clear(): void {
    for (const part of this.parts) if (!Buffer.isBuffer(part)) part.close();
    this.parts = [];
    this.partsBytes = 0;
    this.streamedCount = 0;
    this.streamedLength = 0;
    this.unmeasured = 0;
    this.used = 0;
  }

  ok(): void {
    this.room(5);
    const { buffer, used } = this;
    buffer[used] = 43;
    buffer[used + 1] = 79;
    buffer[used + 2] = 75;
    buffer[used + 3] = 13;
    buffer[used + 4] = 10;
    this.used = used + 5;
  }

  simple(text: string): void {
    this.latin1(`+${text}\r\n`);
  }

  /** If set, rewrites the text of each error before it is written. */
  adaptError: ((text: string) => string) | null = null;

  error(given: string): void {
    const text = this.adaptError?.(given) ?? given;
    this.noteError(text);
    // A line end within the text would break the protocol (Redis: addReplyErrorFormat).
    this.latin1(`-${text.replace(/[\r\n]+$/, '').replace(/[\r\n]/g, ' ')}\r\n`);
  }

  integer(value: number | bigint): void {
    if (typeof value === 'number' && value === (value | 0) && value >= 0)
      this.header(INTEGER, value);
    else this.latin1(`:${value}\r\n`);
  }

  bulk(bytes: Uint8Array, start: number, end: number): void {
    const length = end - start;
    this.room(headerBytesMax + length + 2);
    this.header(BULK, length);
    const { buffer } = this;
    let at = this.used;
    if (length <= 48) {
      for (let from = start; from < end; from++) buffer[at++] = bytes[from]!;
    } else {
      buffer.set(bytes.subarray(start, end), at);
      at += length;
    }
    buffer[at] = 13;
    buffer[at + 1] = 10;
    this.used = at + 2;
  }

  text(value: string): void {
    this.header(BULK, value.length);
    this.latin1(`${value}\r\n`);
  }

  nil(): void {
    this.latin1(this.protocol === 3 ? '_\r\n' : '$-1\r\n');
  }

  nilArray(): void {
    this.latin1(this.protocol === 3 ? '_\r\n' : '*-1\r\n');
  }

  array(length: number): void {
    this.header(ARRAY, length);
  }

  map(length: number): void {
    if (this.protocol === 3) this.header(MAP, length);
    else this.header(ARRAY, length * 2);
  }

  set(length: number): void {
    this.header(this.protocol === 3 ? SET : ARRAY, length);
  }

  pairs(length: number): void {
    this.header(ARRAY, this.protocol === 3 ? length : length * 2);
  }

  pair(): void {
    if (this.protocol === 3) this.header(ARRAY, 2);
  }

  nestedMap(length: number): void {
    this.header(this.protocol === 3 ? MAP : ARRAY, length);
  }

  nested(): void {
    if (this.protocol === 2) this.header(ARRAY, 2);
  }

  /**
   * Writes the header of a push message, such as a published message. Only encodePush() in push.ts
   * may call this. It uses a separate buffer, so that the message can't land inside a reply.
   */
  push(length: number): void {
    this.header(this.protocol === 3 ? PUSH : ARRAY, length);
  }

  double(value: number, text = textOfDouble(value)): void {
    if (this.protocol === 3) this.latin1(`,${text}\r\n`);
    else this.text(text);
  }

  bigNumber(digits: string): void {
    if (this.protocol === 3) this.latin1(`(${digits}\r\n`);
    else this.text(digits);
  }

  boolean(value: boolean): void {
    if (this.protocol === 3) this.latin1(value ? '#t\r\n' : '#f\r\n');
    else this.integer(value ? 1 : 0);
  }

  verbatim(format: string, text: string): void {
    if (this.protocol === 2) return this.text(text);
    this.header(VERBATIM, text.length + 4);
    this.latin1(`${verbatimFormat(format)}:${text}\r\n`);
  }

  byProtocol(write: (reply: ReplySink, protocol: 2 | 3) => void): void {
    write(this, this.protocol);
  }

  raw(bytes: Uint8Array): void {
    this.room(bytes.length);
    this.buffer.set(bytes, this.used);
    this.used += bytes.length;
  }

  /** Adds bytes without a copy. */
  protected addPart(bytes: Buffer): void {
    this.closePart();
    this.partsBytes += bytes.length;
    this.parts.push(bytes);
  }

  private closePart(): void {
    if (this.used === 0) return;
    this.partsBytes += this.used;
    this.parts.push(this.buffer.subarray(0, this.used));
    this.buffer = this.buffer.subarray(this.used);
    this.used = 0;
  }

  private takeUsed(): Buffer | null {
    if (this.used === 0) return null;
    const taken = this.buffer.subarray(0, this.used);
    this.reserve = Math.min(largestReserve, Math.max(smallest, this.used * 4));
    this.buffer = this.buffer.subarray(this.used);
    this.used = 0;
    return taken;
  }

  /** Writes a line such as `*3`. */
  private header(type: number, length: number): void {
    this.room(headerBytesMax);
    const { buffer } = this;
    let at = this.used;
    buffer[at++] = type;
    if (length < 10) buffer[at++] = 48 + length;
    else if (length < 1e9) {
      let digits = 2;
      for (let limit = 100; length >= limit; limit *= 10) digits++;
      let rest = length;
      for (let digit = at + digits - 1; digit >= at; digit--) {
        const tens = (rest / 10) | 0;
        buffer[digit] = 48 + rest - tens * 10;
        rest = tens;
      }
      at += digits;
    } else at += buffer.write(String(length), at, 'latin1');
    buffer[at] = 13;
    buffer[at + 1] = 10;
    this.used = at + 2;
  }

  /** Like raw(), for a text with one character for each byte. */
  latin1(text: string): void {
    this.room(text.length);
    const { buffer } = this;
    let at = this.used;
    // For short texts a loop is faster than a call of native code.
    if (text.length <= 24) {
      for (let from = 0; from < text.length; from++) buffer[at++] = text.charCodeAt(from);
      this.used = at;
    } else this.used += buffer.write(text, at, 'latin1');
  }

  /** Makes sure that the current buffer has space for this many more bytes. */
  private room(bytes: number): void {
    const needed = this.used + bytes;
    if (needed > this.buffer.length) this.widen(bytes, needed);
  }

  private widen(bytes: number, needed: number): void {
    if (this.used >= partBytes) {
      this.replyBytes += this.used;
      this.hasOverflowed ||= this.replyBytes > this.replyBytesMax();
      if (this.hasOverflowed) {
        this.clear();
        return this.room(bytes);
      }
      this.closePart();
      this.use(Math.max(partBytes, bytes));
      return;
    }
    const { buffer, whole } = this;
    this.use(Math.max(this.reserve, needed, this.used * 2));
    buffer.copy(this.buffer, 0, 0, this.used);
    // If no output was taken from the old buffer, it can go straight back to the pool.
    if (buffer === whole && this.lent.at(-1) === whole) this.memory!.give(this.lent.pop()!);
  }

  /** Continues in another buffer of at least this size. */
  private use(bytes: number): void {
    const { memory, whole } = this;
    const isLong = memory !== null && bytes > largestReserve;
    if (memory !== null && whole.length > largestReserve) this.lent.push(whole);
    // A client that always lags a little never gets to recycle().
    if (this.lent.length > lentMax) this.lent.shift();
    this.whole = isLong ? memory.take(bytes) : Buffer.allocUnsafe(bytes);
    this.buffer = this.whole;
  }
}
