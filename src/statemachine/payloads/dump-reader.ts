/**
 * Reads the primitives of Redis's RDB format (rdb.c), which DUMP payloads consist of (see
 * dump-format.ts). A string is stored as a length and its bytes, as a small integer, or compressed
 * with LZF. Values are self-delimiting.
 */

import { agreedLimits } from '../../agreed-limits.js';
import { newestLevel } from '../../levels.js';
import { type Budget, comparedBytesPerStep } from '../bytes/budget.js';
import { latin1Bytes, latin1Text } from '../bytes/latin1.js';
import { growthMax, unpackLzf } from '../bytes/lzf.js';

export const Encoding = { int8: 0, int16: 1, int32: 2, lzf: 3 } as const;
/**
 * The maximum size of a packed container, such as a listpack. Redis only packs small values, and
 * each member takes many times its packed size in memory while it is being read.
 */
export const packedBytesMax = 2 ** 20;

export class DumpReader {
  /** Position of the next byte to read. After a value was read, this is where it ends. */
  at = 0;
  /** The length of the string that openString() found. */
  openedLength = 0;
  /** The error text if the value was refused for a reason other than damage, or null. */
  refusal: string | null = null;
  /** Null until it is needed, because most values are read without it. */
  private openedView: DataView | null = null;
  /** How many bytes may still be unpacked. */
  private unpackedLeft: number = agreedLimits.unpackedBytesMax;
  /** If the payload is a command's argument, its budget, which limits decompression. */
  budget: Budget | null = null;

  constructor(
    /** The value's kind (dump-format.ts). */
    readonly kind: number,
    /** Begins with the value. More bytes may follow it. */
    private readonly bytes: Uint8Array,
    /** Maximum length that is accepted. */
    private readonly lengthMax = 2 ** 32,
    /** The level of the cluster, which decides what is accepted. */
    readonly level = newestLevel(),
  ) {}

  private get view(): DataView {
    const { buffer, byteOffset, length } = this.bytes;
    this.openedView ??= new DataView(buffer, byteOffset, length);
    return this.openedView;
  }

  get byteLength(): number {
    return this.bytes.length;
  }

  /** True if a read failed because the payload's strings decompress to too many bytes in total. */
  get isTooLong(): boolean {
    return this.unpackedLeft < 0;
  }

  /** Returns the next string, or null if the payload is damaged. */
  string(): Uint8Array | null {
    const first = this.bytes[this.at];
    if (first === undefined) return null;
    if (first < 0xc0) return this.take(this.length());
    this.at++;
    return first === (0xc0 | Encoding.lzf) ? this.compressed() : this.integer(first & 0x3f);
  }

  /**
   * Returns the next string's length without decompressing it, or 0 if the payload is damaged. For
   * an integer, it returns the length of the whole input as an estimate.
   */
  stringBytes(): number {
    const first = this.bytes[this.at];
    if (first !== undefined && first >= 0xc0) {
      if (first !== (0xc0 | Encoding.lzf)) return this.bytes.length;
      this.at++;
      // The compressed length comes first.
      if (this.length() < 0) return 0;
    }
    return Math.max(0, this.length());
  }

  /**
   * Moves to the start of the next string's stored bytes and returns their number, or -1 if the
   * payload is damaged. Sets `openedLength` to the uncompressed length.
   */
  openString(): number {
    const first = this.bytes[this.at] ?? 0xff;
    const isPacked = first === (0xc0 | Encoding.lzf);
    if (first >= 0xc0) this.at++;
    const integer = first & 0x3f;
    const bytes = first < 0xc0 || isPacked ? this.number() : integer < 3 ? 2 ** integer : -1;
    this.openedLength = isPacked ? this.number() : bytes;
    return this.openedLength < 0 ? -1 : bytes;
  }

  /** Returns the next length or count, or -1 if it is damaged or exceeds the maximum. */
  length(): number {
    const length = this.number();
    return length <= this.lengthMax ? length : -1;
  }

  /**
   * Returns the next number that is encoded like a length, or -1 if it is damaged. The top two bits
   * of the first byte give its form: 00 for 6 bits, and 01 for 14 bits. 0x80 and 0x81 precede 32
   * and 64 bits. 11 marks a string with a special `Encoding`, which isn't a number.
   */
  number(): number {
    const first = this.bytes[this.at++];
    if (first === undefined || first >= 0xc0) return -1;
    if (first < 0x40) return first;
    if (first < 0x80) return ((first & 0x3f) << 8) | (this.bytes[this.at++] ?? 0);
    const wide = first === 0x81;
    if ((first !== 0x80 && !wide) || this.at + (wide ? 8 : 4) > this.bytes.length) return -1;
    const from = this.at;
    this.at += wide ? 8 : 4;
    return wide ? Number(this.view.getBigUint64(from)) : this.view.getUint32(from);
  }

  /** Like number(), but exact for all 64 bits. Returns null if the payload is damaged. */
  wide(): bigint | null {
    const { at } = this;
    const number = this.number();
    if (number < 0) return null;
    return this.bytes[at] === 0x81 ? this.view.getBigUint64(at + 1) : BigInt(number);
  }

  /** Returns the next time in unix ms, or null if the payload is damaged. */
  time(): number | null {
    const bytes = this.take(8);
    return bytes === null ? null : Number(this.view.getBigInt64(this.at - 8, true));
  }

  /** Returns the next double, or NaN if the payload is damaged. */
  double(): number {
    const bytes = this.take(8);
    return bytes === null ? Number.NaN : this.view.getFloat64(this.at - 8, true);
  }

  /**
   * Returns the next double that is written as text, or NaN if the payload is damaged. The length
   * bytes 253, 254 and 255 stand for NaN, infinity and negative infinity.
   */
  doubleText(): number {
    const length = this.nextByte() ?? 253;
    if (length > 252)
      return [Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY][length - 253]!;
    const text = this.take(length);
    return text === null || length === 0 ? Number.NaN : Number(latin1Text(text));
  }

  /** Returns the next byte, such as the kind of a following value, or null at the end. */
  nextByte(): number | null {
    return this.bytes[this.at++] ?? null;
  }

  /** Returns the next bytes, or null if the payload is damaged. */
  take(length: number): Uint8Array | null {
    if (length < 0 || this.at + length > this.bytes.length) return null;
    this.at += length;
    return this.bytes.subarray(this.at - length, this.at);
  }

  private integer(encoding: number): Uint8Array | null {
    if (encoding > Encoding.int32 || this.at + 2 ** encoding > this.bytes.length) return null;
    const { view, at } = this;
    this.at += 2 ** encoding;
    if (encoding === Encoding.int8) return latin1Bytes(String(view.getInt8(at)));
    const wide = encoding === Encoding.int32;
    return latin1Bytes(String(wide ? view.getInt32(at, true) : view.getInt16(at, true)));
  }

  /** Reads an LZF string. */
  private compressed(): Uint8Array | null {
    const packed = this.length();
    const length = this.length();
    const input = length < 0 ? null : this.take(packed);
    if (input === null || length > input.length * growthMax) return null;
    const refusal = this.budget?.refusal((2 * length) / comparedBytesPerStep, 2 * length) ?? null;
    if (refusal !== null) {
      this.refusal = refusal;
      return null;
    }
    this.unpackedLeft -= length;
    return this.isTooLong ? null : unpackLzf(input, length);
  }
}
