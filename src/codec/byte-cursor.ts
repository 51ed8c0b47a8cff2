/**
 * Reads and writes binary messages between peers, with checks of all bounds. Numbers are
 * big-endian. The input is not trusted: a read beyond the end or a number out of range throws
 * TgError PROTOCOL and never returns a wrong value.
 */
import { TgError } from '../errors.js';

const nullLength = 0xffff;

/** Returns a Buffer view of the bytes, without copying them. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return bytes instanceof Buffer
    ? bytes
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

export class ByteReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = asBuffer(bytes);
  }

  u8(): number {
    return this.#bytes[this.#advance(1)]!;
  }

  u16(): number {
    return this.#bytes.readUInt16BE(this.#advance(2));
  }

  u32(): number {
    return this.#bytes.readUInt32BE(this.#advance(4));
  }

  /** Reads a float64 that must hold a safe integer of at least `lowest`. */
  integer(lowest: 0 | -1 = 0): number {
    const value = this.#bytes.readDoubleBE(this.#advance(8));
    if (!Number.isSafeInteger(value) || value < lowest) damaged('a number out of range');
    return value;
  }

  flag(): boolean {
    const value = this.u8();
    if (value > 1) damaged('a flag that is neither 0 nor 1');
    return value === 1;
  }

  get bytes(): Uint8Array {
    return this.#bytes;
  }

  /** The number of unread bytes. */
  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  /** Skips `length` bytes and returns where they begin. */
  skip(length: number): number {
    return this.#advance(length);
  }

  /** Returns a view of the input. */
  view(length: number): Uint8Array {
    const at = this.#advance(length);
    return this.#bytes.subarray(at, at + length);
  }

  textOrNull(): string | null {
    const length = this.u16();
    if (length === nullLength) return null;
    const at = this.#advance(length);
    return this.#bytes.toString('utf8', at, at + length);
  }

  text(): string {
    return this.textOrNull() ?? damaged('a missing text');
  }

  /** Reads a string that GrowingWriter.name() wrote. */
  name(): string {
    const length = this.u32();
    const at = this.#advance(length);
    return this.#bytes.toString('latin1', at, at + length);
  }

  rest(): Uint8Array {
    return this.view(this.#bytes.length - this.#at);
  }

  end(): void {
    if (this.#at !== this.#bytes.length) damaged('bytes left over');
  }

  #advance(length: number): number {
    const at = this.#at;
    if (length > this.#bytes.length - at) damaged('bytes are missing');
    this.#at = at + length;
    return at;
  }
}

/** Writes a message whose length is known in advance. */
export class ByteWriter {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(length: number) {
    this.#bytes = Buffer.allocUnsafe(length);
  }

  get length(): number {
    return this.#at;
  }

  u8(value: number): void {
    this.#at = this.#bytes.writeUInt8(value, this.#at);
  }

  u16(value: number): void {
    this.#at = this.#bytes.writeUInt16BE(value, this.#at);
  }

  u32(value: number): void {
    this.#at = this.#bytes.writeUInt32BE(value, this.#at);
  }

  integer(value: number): void {
    this.#at = this.#bytes.writeDoubleBE(value, this.#at);
  }

  flag(value: boolean): void {
    this.u8(value ? 1 : 0);
  }

  raw(bytes: Uint8Array): void {
    this.#bytes.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  text(value: string | null): void {
    if (value === null) {
      this.u16(nullLength);
      return;
    }
    const length = Buffer.byteLength(value);
    if (length >= nullLength) throw new TgError('INVARIANT', 'a text too long for a peer');
    this.u16(length);
    this.#at += this.#bytes.write(value, this.#at);
  }

  /** Returns a view of the bytes written since `from`. */
  since(from: number): Uint8Array {
    const isAll = this.#at - from === this.#bytes.length;
    return isAll ? this.#bytes : this.#bytes.subarray(from, this.#at);
  }
}

/** The size of a new buffer. take() always starts a new one, so a grown buffer isn't retained. */
const initialBytes = 4096;

/** Writes a message of unknown length. take() returns it and starts a new one. */
export class GrowingWriter {
  private buffer = Buffer.allocUnsafe(initialBytes);
  length = 0;

  u8(value: number): void {
    this.room(1);
    this.buffer[this.length++] = value;
  }

  u32(value: number): void {
    this.room(4);
    this.length = this.buffer.writeUInt32BE(value, this.length);
  }

  integer(value: number): void {
    this.room(8);
    this.length = this.buffer.writeDoubleBE(value, this.length);
  }

  flag(value: boolean): void {
    this.u8(value ? 1 : 0);
  }

  bytes(source: Uint8Array, start = 0, end = source.length): void {
    this.room(end - start);
    this.buffer.set(source.subarray(start, end), this.length);
    this.length += end - start;
  }

  /** Writes a u32 length and a Latin-1 string, so unlike text(), it isn't limited to 64 KiB. */
  name(value: string): void {
    this.u32(value.length);
    this.room(value.length);
    this.length += this.buffer.write(value, this.length, 'latin1');
  }

  take(): Uint8Array {
    const taken = this.buffer.subarray(0, this.length);
    this.buffer = Buffer.allocUnsafe(initialBytes);
    this.length = 0;
    return taken;
  }

  private room(bytes: number): void {
    const needed = this.length + bytes;
    if (needed <= this.buffer.length) return;
    const wider = Buffer.allocUnsafe(Math.max(needed, this.buffer.length * 2));
    this.buffer.copy(wider, 0, 0, this.length);
    this.buffer = wider;
  }
}

/** Returns the number of bytes that ByteWriter.text() writes. */
export function textBytes(value: string | null): number {
  return 2 + (value === null ? 0 : Buffer.byteLength(value));
}

export function damaged(what: string): never {
  throw new TgError('PROTOCOL', `${what} in a message of a peer`);
}
