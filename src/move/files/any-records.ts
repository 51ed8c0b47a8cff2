/**
 * Detects whether a text file is JSON or CSV, and reads its records. Both parsers receive the input
 * until one of them finds a JSON object or a CSV header row.
 */

import { FileError } from '../file-error.js';
import { moveLimits } from '../limits.js';
import type { Base64Value } from './base64-value.js';
import { CsvRecords } from './csv-records.js';
import {
  carriageReturn,
  type FileRecord,
  lineFeed,
  marked,
  type RecordReader,
  skipTo,
} from './file-records.js';
import { JsonRecords } from './json-records.js';

const lineEnds = marked(lineFeed, carriageReturn);
const notBlank = marked(...Array(256).keys());
for (const byte of [9, lineFeed, carriageReturn, 32]) notBlank[byte] = 0;

export class AnyRecords implements RecordReader {
  private readonly json: JsonRecords;
  private readonly csv = new CsvRecords();
  /** The parser for the detected format, or null while the format is still unknown. */
  private reader: RecordReader | null = null;
  private isEmpty = true;
  /**
   * Errors for the lines before the first object. They are reported if the file proves to be JSON.
   */
  private readonly above: FileRecord[] = [];

  constructor(base64: Base64Value) {
    this.json = new JsonRecords(base64);
  }

  *read(piece: Buffer): Generator<FileRecord> {
    let rest = piece;
    while (this.reader === null && rest.length > 0) {
      // Feed one line at a time, so that the result doesn't depend on how the input is chunked.
      const end = skipTo(lineEnds, rest, skipTo(notBlank, rest, 0)) + 1;
      yield* this.readLine(rest.subarray(0, end));
      rest = rest.subarray(end);
    }
    if (this.reader !== null) yield* this.reader.read(rest);
  }

  *end(): Generator<FileRecord> {
    if (this.isEmpty) throw new FileError('the file is empty');
    yield* this.records((reader) => reader.end());
    // An empty JSON array has neither objects nor bad lines, and is a valid file.
    if (this.reader === null && this.above.length > 0) throw this.csv.noHeader();
  }

  /** Reads a line or a part of it. Throws FileError if the file is neither JSON nor a table. */
  private *readLine(line: Buffer): Generator<FileRecord> {
    if (this.isEmpty) {
      const text = line.toString('latin1').trim();
      this.isEmpty = text === '';
      // A file that starts with a brace is JSON, even if its first objects are malformed.
      if (text.startsWith('{')) this.reader = this.json;
    }
    yield* this.records((reader) => reader.read(line));
    const canBegin = this.csv.canHaveHeader || this.json.isInObject;
    if (this.reader === null && !canBegin) throw this.csv.noHeader();
  }

  private *records(
    recordsOf: (reader: RecordReader) => Iterable<FileRecord>,
  ): Generator<FileRecord> {
    if (this.reader !== null) return yield* recordsOf(this.reader);
    if (this.above.length < moveLimits.importHeaderRowsMax)
      yield* this.objects(recordsOf(this.json));
    if (this.reader !== null) return;
    yield* recordsOf(this.csv);
    if (this.csv.hasHeader) this.reader = this.csv;
  }

  /** Holds back errors until the first valid object, and then yields them and all later records. */
  private *objects(records: Iterable<FileRecord>): Generator<FileRecord> {
    for (const record of records) {
      if (this.reader === null && typeof record.fields === 'string') this.above.push(record);
      else {
        if (this.reader === null) yield* this.above;
        this.reader = this.json;
        yield record;
      }
    }
  }
}
