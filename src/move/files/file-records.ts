/**
 * Types and scanning helpers that the JSON and CSV parsers share. A record is a JSON object or a
 * CSV row that describes one key.
 */

import { limits } from '../../limits.js';
import { utf8TextOf } from '../json/utf8-text.js';

/** The values of a record by their names. */
export type Fields = Readonly<Record<string, unknown>>;

export interface FileRecord {
  /** The line on which the record begins. The first line is 1. */
  readonly line: number;
  /** The record's fields, or an error message if the record is malformed. */
  readonly fields: Fields | string;
}

/** Reads a file in UTF-8 piece by piece. A record is valid until the next one is requested. */
export interface RecordReader {
  read(piece: Buffer): Iterable<FileRecord>;
  /** Returns the last record, if the file ends without a line end. */
  end(): Iterable<FileRecord>;
}

export const lineFeed = 10;
export const carriageReturn = 13;
export const quote = 34;

/** Returns true if this byte ends a line. A CRLF counts once, at its CR. */
export function endsLine(byte: number, before: number): boolean {
  return byte === carriageReturn || (byte === lineFeed && before !== carriageReturn);
}

/** Builds a lookup table of the bytes at which `skipTo` stops. */
export function marked(...bytes: readonly number[]): Uint8Array {
  const marks = new Uint8Array(256);
  for (const byte of bytes) marks[byte] = 1;
  return marks;
}

/**
 * Returns the position of the next marked byte, or the piece's length if there is none. This is the
 * parsers' fast path.
 */
export function skipTo(marks: Uint8Array, piece: Buffer, from: number): number {
  let at = from;
  while (at < piece.length && marks[piece[at]!] === 0) at++;
  return at;
}

/** Decodes UTF-8. Throws on invalid bytes, which would otherwise be silently replaced. */
export function textOf(bytes: Buffer): string {
  const text = utf8TextOf(bytes);
  if (text !== null) return text;
  throw new Error('it is not UTF-8: save the file as UTF-8');
}

/** Collects the bytes of a record, which may arrive in many pieces. */
export class RecordBytes {
  private bytes = Buffer.allocUnsafe(4096);
  private length = 0;

  /** `most` is the size limit. `onGrow` is told how many more bytes are about to be allocated. */
  constructor(
    private readonly most = limits.httpJsonBytesMax,
    private readonly onGrow: (bytes: number) => void = () => {},
  ) {}

  get isEmpty(): boolean {
    return this.length === 0;
  }

  /** True once the record exceeds the limit. Further bytes are then discarded. */
  get isTooLong(): boolean {
    return this.length > this.most;
  }

  get tooLong(): string {
    return `it is longer than ${this.most} bytes`;
  }

  add(piece: Buffer, from = 0, to = piece.length): void {
    const start = this.length;
    this.length += to - from;
    if (this.isTooLong) return;
    if (this.length > this.bytes.length) {
      const size = Math.min(this.most, Math.max(2 * this.bytes.length, this.length));
      this.onGrow(size - this.bytes.length);
      const wider = Buffer.allocUnsafe(size);
      this.bytes.copy(wider, 0, 0, start);
      this.bytes = wider;
    }
    piece.copy(this.bytes, start, from, to);
  }

  /** The collected bytes, which are only valid until the next call to `add`. */
  get view(): Buffer {
    return this.bytes.subarray(0, this.length);
  }

  clear(): void {
    this.length = 0;
  }
}
