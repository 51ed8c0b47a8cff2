/** A growable byte buffer, used to build packed values, pages and JSON text. */
import { copyBytes } from '../../bytes/byte-ranges.js';

/** V8 allocates typed arrays up to this size on its own heap, which is many times faster. */
const FIRST_BYTES = 64;
/** A reused buffer retains at most this much memory. */
const KEPT_BYTES = 64 * 1024;

export class ByteBuffer {
  bytes: Uint8Array;
  length = 0;

  constructor(capacity = FIRST_BYTES) {
    this.bytes = new Uint8Array(capacity);
  }

  /** Makes sure that `more` bytes fit, and returns the array. */
  reserve(more: number): Uint8Array {
    const needed = this.length + more;
    if (needed <= this.bytes.length) return this.bytes;
    const wider = new Uint8Array(Math.max(needed + FIRST_BYTES, 2 * this.bytes.length));
    copyBytes(wider, 0, this.bytes, 0, this.length);
    this.bytes = wider;
    return wider;
  }

  addByte(byte: number): void {
    this.reserve(1)[this.length++] = byte;
  }

  add(source: Uint8Array, start = 0, end = source.length): void {
    copyBytes(this.reserve(end - start), this.length, source, start, end);
    this.length += end - start;
  }

  /** Adds text with one character per byte. */
  addText(text: string): void {
    const bytes = this.reserve(text.length);
    for (let at = 0; at < text.length; at++) bytes[this.length + at] = text.charCodeAt(at);
    this.length += text.length;
  }

  /** Returns the bytes. They are valid until the buffer changes. */
  view(): Uint8Array {
    return this.bytes.subarray(0, this.length);
  }

  /** Returns the bytes, which the caller may keep, and empties the buffer. */
  take(): Uint8Array {
    const isLong = this.bytes.length > KEPT_BYTES;
    const taken = isLong ? this.view() : this.bytes.slice(0, this.length);
    this.clear();
    return taken;
  }

  clear(): this {
    this.length = 0;
    if (this.bytes.length > KEPT_BYTES) this.bytes = new Uint8Array(FIRST_BYTES);
    return this;
  }
}
