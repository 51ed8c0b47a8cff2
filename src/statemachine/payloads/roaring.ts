/**
 * Expands Redis's Roaring bitmaps into the bytes of the equivalent string. The payload holds the
 * string's length, and then a string in Roaring's portable 64-bit format, which is little-endian:
 *
 *   number of buckets u64 | for each: upper 32 bits of its positions u32, 32-bit bitmap
 *
 * A 32-bit bitmap has a header, and one *container* for each range of 65,536 bits that has any set.
 * See https://github.com/RoaringBitmap/RoaringFormatSpec.
 */
import type { DumpReader } from './dump-reader.js';

export const bitmapKind = 33;

/** The first bytes of a 32-bit bitmap, which say whether it may have run containers. */
const plainCookie = 12_346;
const runCookie = 12_347;
/** A bitmap with run containers only lists the containers' offsets if it has at least this many. */
const offsetsFromCount = 4;
/** Unless it has runs, a container lists up to this many positions, and has a bit set otherwise. */
const listedMax = 4096;
const containerBits = 65_536;

/** Maps each byte to its mirror image, because Redis numbers a byte's bits from the top. */
const mirrored = Uint8Array.from({ length: 256 }, (_, byte) => {
  let mirror = 0;
  for (let bit = 0; bit < 8; bit++) if (byte & (1 << bit)) mirror |= 0x80 >> bit;
  return mirror;
});

/** Returns the bitmap as a string, or null if the payload is damaged or the string is too long. */
export function readBitmap(payload: DumpReader): Uint8Array | null {
  const length = payload.length();
  const portable = length < 0 ? null : payload.string();
  if (portable === null) return null;
  const expander = new Expander(portable, new Uint8Array(length));
  return expander.readAll() ? expander.string : null;
}

class Expander {
  private at = 0;
  private readonly view: DataView;
  /** The lowest bit that the next container may set. Enforcing the order bounds the work. */
  private nextBit = 0;

  constructor(
    private readonly bytes: Uint8Array,
    readonly string: Uint8Array,
  ) {
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  /** Like the other `read` methods, returns false if the bytes are damaged. */
  readAll(): boolean {
    if (!this.has(8)) return false;
    const buckets = this.word() + this.word() * 2 ** 32;
    for (let left = buckets; left > 0; left--) {
      if (!this.has(8) || !this.readBucket(this.word() * 2 ** 32)) return false;
    }
    return this.at === this.bytes.length;
  }

  private readBucket(firstBit: number): boolean {
    const cookie = this.word();
    const hasRuns = (cookie & 0xffff) === runCookie;
    if (!hasRuns && !(cookie === plainCookie && this.has(4))) return false;
    const count = hasRuns ? (cookie >>> 16) + 1 : this.word();
    // The header has a bit per container that marks runs, and then each one's number and size.
    const runsAt = this.at;
    const headsAt = runsAt + (hasRuns ? Math.ceil(count / 8) : 0);
    this.at = headsAt + count * (hasRuns && count < offsetsFromCount ? 4 : 8);
    if (!this.has(0)) return false;
    for (let nth = 0; nth < count; nth++) {
      const base = firstBit + this.view.getUint16(headsAt + 4 * nth, true) * containerBits;
      const size = this.view.getUint16(headsAt + 4 * nth + 2, true) + 1;
      const isRuns = hasRuns && (this.bytes[runsAt + (nth >> 3)]! & (1 << (nth & 7))) !== 0;
      if (base < this.nextBit || !this.readContainer(base, size, isRuns)) return false;
      this.nextBit = base + containerBits;
    }
    return true;
  }

  private readContainer(base: number, size: number, isRuns: boolean): boolean {
    if (!isRuns && size > listedMax) return this.readBitSet(base / 8);
    if (isRuns && !this.has(2)) return false;
    const count = isRuns ? this.half() : size;
    if (!this.has(count * (isRuns ? 4 : 2))) return false;
    for (let left = count; left > 0; left--) {
      const from = base + this.half();
      const end = from + 1 + (isRuns ? this.half() : 0);
      if (from < this.nextBit || end > Math.min(base + containerBits, this.string.length * 8))
        return false;
      this.setBits(from, end);
    }
    return true;
  }

  private readBitSet(firstByte: number): boolean {
    const { bytes, string } = this;
    if (!this.has(containerBits / 8)) return false;
    for (let at = firstByte; at < firstByte + containerBits / 8; at++) {
      const byte = bytes[this.at++]!;
      if (byte === 0) continue;
      if (at >= string.length) return false;
      string[at] = mirrored[byte]!;
    }
    return true;
  }

  private setBits(from: number, end: number): void {
    const { string } = this;
    const [first, last] = [Math.floor(from / 8), Math.floor((end - 1) / 8)];
    const head = 0xff >> (from % 8);
    const tail = 0xff << (7 - ((end - 1) % 8));
    if (first === last) string[first]! |= head & tail;
    else {
      string[first]! |= head;
      string.fill(0xff, first + 1, last);
      string[last]! |= tail;
    }
    this.nextBit = end;
  }

  private has(length: number): boolean {
    return this.at + length <= this.bytes.length;
  }

  private half(): number {
    this.at += 2;
    return this.view.getUint16(this.at - 2, true);
  }

  private word(): number {
    this.at += 4;
    return this.view.getUint32(this.at - 4, true);
  }
}
