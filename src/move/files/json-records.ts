/**
 * A streaming scanner that finds the objects in a JSON file, whether they are one per line (JSON
 * Lines, as exports write them), indented, or in an array. It only finds each object's boundaries,
 * and leaves the parsing to JSON.parse(). After a malformed object it continues with the next one.
 */
import type { Base64Value } from './base64-value.js';
import {
  endsLine,
  type Fields,
  type FileRecord,
  lineFeed,
  marked,
  quote,
  RecordBytes,
  type RecordReader,
  skipTo,
  textOf,
} from './file-records.js';

const [comma, colon, backslash] = [44, 58, 92];
const [arrayStart, arrayEnd, objectStart, objectEnd] = [91, 93, 123, 125];
/**
 * A lookup table of the bytes to skip between objects. The first four are white space, and the last
 * three are a byte order mark in UTF-8.
 */
const skipped = marked(9, 10, 13, 32, comma, arrayStart, arrayEnd, 0xef, 0xbb, 0xbf);
const inString = marked(quote, backslash, lineFeed);

/** The scanner's state. `other` means that it is skipping a line that doesn't start an object. */
type ScannerState = 'between' | 'object' | 'string' | 'base64' | 'other';

const unclosed = 'it is not valid JSON: a quote or a brace is missing';
const invalid = 'it is not valid JSON: check its quotes and commas';
const notAnObject = 'it is neither a JSON object nor a CSV header row, such as key,value,ttlMs';

/**
 * Matches what an export's percent-encoding never produces: unescaped special characters, malformed
 * escapes, and escapes of characters that don't need one.
 */
const notEncoded = /[^\w.~%-]|%(?![\dA-F]{2})|%(2[DE]|3\d|4[1-9A-F]|5[\dAF]|6[1-9A-F]|7[\dAE])/;

/**
 * Returns true if the line looks like an export from release 0.3.0, which percent-encodes keys
 * without writing `keyEncoding`. Such lines are recognized by their fixed order of fields.
 */
function isExported(text: string, { key, type, ttlMs }: Fields): boolean {
  if (typeof key !== 'string' || !key.includes('%') || notEncoded.test(key)) return false;
  const start = `{"key":"${key}","type":${JSON.stringify(type)},"ttlMs":${ttlMs},"`;
  return text.startsWith(start) && /^(value|base64)":/.test(text.slice(start.length));
}

export class JsonRecords implements RecordReader {
  private state: ScannerState = 'between';
  private readonly text = new RecordBytes();
  private piece: Buffer = Buffer.alloc(0);
  /** The first byte of `piece` that is not stored yet. */
  private from = 0;
  /** The last byte of the previous piece. */
  private before = 0;
  private line = 1;
  /** The value that `line` had at the start of the current object. */
  private startLine = 1;
  /** Number of braces and brackets that are open. */
  private depth = 0;
  /** The last byte of the object that is neither in a string nor white space. */
  private last = 0;
  private isEscaped = false;
  private hasBase64 = false;
  /** Whether the object begins a line, as in an export. */
  private beginsLine = false;

  /** `base64` is the decoder for an object's "base64" field. */
  constructor(private readonly base64: Base64Value) {}

  *read(piece: Buffer): Generator<FileRecord> {
    this.piece = piece;
    this.from = 0;
    for (let at = 0; at < piece.length; at++) {
      if (this.isString && !this.isEscaped) at = skipTo(inString, piece, at);
      if (at === piece.length) break;
      const record = this.take(piece[at]!, at);
      if (record !== null) yield record;
    }
    this.store(piece.length);
    this.before = piece.at(-1) ?? this.before;
  }

  *end(): Generator<FileRecord> {
    if (this.state === 'other') yield this.refuse(notAnObject);
    else if (this.state !== 'between') yield this.refuse(unclosed);
  }

  get isInObject(): boolean {
    return this.state === 'object' || this.isString;
  }

  private get isString(): boolean {
    return this.state === 'string' || this.state === 'base64';
  }

  /** Consumes one byte. Returns the record that it completes, if any. */
  private take(byte: number, at: number): FileRecord | null {
    if (this.isString) return this.takeOfString(byte, at);
    if (endsLine(byte, at > 0 ? this.piece[at - 1]! : this.before)) {
      this.line++;
      return this.state === 'other' ? this.refuse(notAnObject) : null;
    }
    if (this.state === 'object') return byte > 32 ? this.takeOfObject(byte, at) : null;
    if (this.state === 'between' && skipped[byte] === 0) this.begin(byte, at);
    return null;
  }

  private takeOfString(byte: number, at: number): FileRecord | null {
    // JSON strings can't span lines, so give up on this object and resume on the next line.
    if (byte === lineFeed) {
      this.line++;
      return this.refuse(unclosed);
    }
    if (this.isEscaped) this.isEscaped = false;
    else if (byte === backslash) this.isEscaped = true;
    else if (byte === quote) {
      this.store(at);
      this.state = 'object';
    }
    return null;
  }

  private takeOfObject(byte: number, at: number): FileRecord | null {
    const { last } = this;
    this.last = byte;
    if (byte === quote) this.beginString(last === colon && this.depth === 1, at);
    else if (byte === objectStart) {
      const isNested = last === colon || last === arrayStart || (last === comma && this.depth > 1);
      if (!isNested) {
        const record = this.refuse(unclosed);
        this.begin(byte, at);
        return record;
      }
      this.depth++;
    } else if (byte === arrayStart) this.depth++;
    else if ((byte === objectEnd || byte === arrayEnd) && --this.depth === 0) {
      this.store(at + 1);
      return this.endObject();
    }
    return null;
  }

  /** Begins an object, or a line with something else. */
  private begin(byte: number, at: number): void {
    this.state = byte === objectStart ? 'object' : 'other';
    this.text.clear();
    this.from = at;
    this.startLine = this.line;
    this.depth = 1;
    this.last = byte;
    const before = at > 0 ? this.piece[at - 1]! : this.before;
    this.beginsLine = before === lineFeed || before === 0;
    this.hasBase64 = false;
    this.isEscaped = false;
  }

  private beginString(isValue: boolean, at: number): void {
    this.state = 'string';
    if (!isValue) return;
    this.store(at + 1);
    // The last 40 bytes are enough for the field's name and some white space around the colon.
    if (!/"base64"\s*:\s*"$/.test(this.text.view.subarray(-40).toString('latin1'))) return;
    this.state = 'base64';
    this.hasBase64 = true;
    this.base64.clear();
  }

  /** Buffers the pending bytes before `to`. A base64 value goes straight to its decoder instead. */
  private store(to: number): void {
    const { from, piece } = this;
    if (this.state === 'base64') this.base64.add(piece, from, to);
    else if (this.isInObject) this.text.add(piece, from, to);
    this.from = to;
  }

  private endObject(): FileRecord {
    this.state = 'between';
    if (this.text.isTooLong) return this.refuse(this.text.tooLong);
    try {
      const text = textOf(this.text.view);
      const fields = JSON.parse(text);
      if (this.beginsLine && isExported(text, fields)) fields.keyEncoding = 'percent';
      if (this.hasBase64) fields.base64 = this.base64.end();
      return { line: this.startLine, fields };
    } catch (error) {
      return this.refuse(error instanceof SyntaxError ? invalid : (error as Error).message);
    }
  }

  private refuse(why: string): FileRecord {
    this.state = 'between';
    return { line: this.startLine, fields: why };
  }
}
