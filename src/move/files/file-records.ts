/** The records of an imported file: objects in JSON, or the rows of a table. */

import { limits } from '../../limits.js';
import { utf8TextOf } from '../json/utf8-text.js';

/** The values of a record by their names. */
export type Fields = Readonly<Record<string, unknown>>;

export interface FileRecord {
  /** The line on which the record begins. The first line is 1. */
  readonly line: number;
  /** A string is the reason why the record cannot be read. */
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

/** Returns whether this byte ends a line. CRLF ends only one. */
export function endsLine(byte: number, before: number): boolean {
  return byte === carriageReturn || (byte === lineFeed && before !== carriageReturn);
}

/** Marks the bytes that need attention, for skipTo(). */
export function marked(...bytes: readonly number[]): Uint8Array {
  const marks = new Uint8Array(256);
  for (const byte of bytes) marks[byte] = 1;
  return marks;
}

/** Returns the position of the next marked byte. Most bytes of a file are skipped this way. */
export function skipTo(marks: Uint8Array, piece: Buffer, from: number): number {
  let at = from;
  while (at < piece.length && marks[piece[at]!] === 0) at++;
  return at;
}

/** Throws an Error if the bytes are not UTF-8, because other characters would be stored. */
export function textOf(bytes: Buffer): string {
  const text = utf8TextOf(bytes);
  if (text !== null) return text;
  throw new Error('it is not UTF-8: save the file as UTF-8');
}

/** Collects the bytes of a record, which may arrive in many pieces. */
export class RecordBytes {
  private bytes = Buffer.allocUnsafe(4096);
  private length = 0;

  /** `onGrow` is called with the number of bytes before more memory is used. */
  constructor(
    private readonly most = limits.httpJsonBytesMax,
    private readonly onGrow: (bytes: number) => void = () => {},
  ) {}

  get isEmpty(): boolean {
    return this.length === 0;
  }

  /** The rest of a record that is too long is skipped. */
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

  /** The bytes, until the next call of add(). */
  get view(): Buffer {
    return this.bytes.subarray(0, this.length);
  }

  clear(): void {
    this.length = 0;
  }
}
