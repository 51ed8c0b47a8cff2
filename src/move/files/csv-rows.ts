/**
 * A streaming CSV parser that splits input into rows and cells, including any title and header
 * rows. As in RFC 4180, a quoted cell may contain separators, line breaks and doubled quotes.
 */
import { moveLimits } from '../limits.js';
import {
  carriageReturn,
  endsLine,
  lineFeed,
  marked,
  quote,
  RecordBytes,
  skipTo,
  textOf,
} from './file-records.js';

const space = 32;

export interface Row {
  /** The line on which the row begins. */
  readonly line: number;
  /** The row's cells, or an error message if the row is malformed. */
  readonly cells: readonly string[] | string;
}

export class CsvRows {
  /** True if every separator in the last row was followed by a space, as in `key, value`. */
  private isSpaced = true;
  /**
   * True to drop a cell's leading spaces. They are always dropped in the header, and in the records
   * if the header had a space after each separator.
   */
  private skipsSpaces = true;
  /** The number of columns. Anything beyond them is returned as a single extra cell. */
  private columns = Number.POSITIVE_INFINITY;
  private row = new RecordBytes(moveLimits.importHeaderBytesMax);
  /** The parser's state within a cell. A doubled quote closes the cell and then reopens it. */
  private state: 'start' | 'plain' | 'quoted' | 'closed' = 'start';
  /** A lookup table of the bytes that can change the parser's state. */
  private readonly marks: Uint8Array;
  /** Matches any character other than white space, quotes and separators. */
  private readonly text: RegExp;
  private hadLongRow = false;
  private line = 1;
  /** The value that `line` had at the start of the current row. */
  private startLine = 1;
  /** The last byte of the previous piece, to recognize a CRLF that spans two pieces. */
  private before = 0;

  constructor(private readonly separator: string) {
    this.text = new RegExp(`[^\\s"${separator}]`);
    this.marks = marked(separator.charCodeAt(0), quote, lineFeed, carriageReturn);
  }

  /** True if any row so far, including the one being read, has exceeded the length limit. */
  get hasLongRow(): boolean {
    return this.hadLongRow || this.row.isTooLong;
  }

  /** Call this right after the header row has been read. All later rows are records. */
  endHeader(columns: number): void {
    this.columns = columns;
    this.skipsSpaces = this.isSpaced;
    this.row = new RecordBytes();
  }

  /** Yields the rows that this piece of input completes, skipping blank ones. */
  *read(piece: Buffer): Generator<Row> {
    let from = 0;
    for (let at = 0; at < piece.length; at++) {
      // The first byte of a cell decides whether it is in quotes.
      if (this.state !== 'start') at = skipTo(this.marks, piece, at);
      if (at === piece.length) break;
      const byte = piece[at]!;
      if (endsLine(byte, at > 0 ? piece[at - 1]! : this.before)) this.line++;
      if (!this.isRowEnd(byte)) continue;
      // Skip empty rows, such as the one between the CR and LF of a line break.
      if (at > from || !this.row.isEmpty) {
        this.row.add(piece, from, at);
        yield* this.endRow();
      } else this.startLine = this.line;
      from = at + 1;
    }
    this.row.add(piece, from);
    this.before = piece.at(-1) ?? this.before;
  }

  *end(): Generator<Row> {
    if (this.state !== 'quoted') return yield* this.endRow();
    const cells = 'a quote is not closed, so this line and all later lines were not imported';
    yield { line: this.startLine, cells };
  }

  private isRowEnd(byte: number): boolean {
    if (this.state === 'quoted') {
      if (byte === quote) this.state = 'closed';
      return false;
    }
    if (byte === lineFeed || byte === carriageReturn) return true;
    const isSpace = byte === space && this.skipsSpaces && this.state === 'start';
    if (byte === this.separator.charCodeAt(0) || isSpace) this.state = 'start';
    else this.state = byte === quote && this.state !== 'plain' ? 'quoted' : 'plain';
    return false;
  }

  private *endRow(): Generator<Row> {
    const line = this.startLine;
    this.state = 'start';
    this.startLine = this.line;
    const cells = this.cells();
    this.hadLongRow ||= this.row.isTooLong;
    this.row.clear();
    if (typeof cells === 'string' || cells.some((cell) => cell.trim() !== '')) {
      yield { line, cells };
    }
  }

  private cells(): Row['cells'] {
    if (this.row.isTooLong) return this.row.tooLong;
    try {
      return this.cellsOf(textOf(this.row.view));
    } catch (error) {
      return (error as Error).message;
    }
  }

  /** Throws an Error if there is text after a closing quote. */
  private cellsOf(row: string): readonly string[] {
    const { columns, separator, skipsSpaces } = this;
    const cells: string[] = [];
    this.isSpaced = true;
    for (let at = 0; at <= row.length; at++) {
      if (cells.length === columns) {
        const rest = row.slice(at);
        cells.push(this.text.test(rest) ? rest : '');
        break;
      }
      if (cells.length > 0 && row[at] !== ' ') this.isSpaced = false;
      while (skipsSpaces && row[at] === ' ') at++;
      const isQuoted = row[at] === '"';
      let end = isQuoted ? row.indexOf('"', at + 1) : row.indexOf(separator, at);
      while (isQuoted && row[end + 1] === '"') end = row.indexOf('"', end + 2);
      if (end < 0) end = row.length;
      const cell = isQuoted ? row.slice(at + 1, end).replaceAll('""', '"') : row.slice(at, end);
      cells.push(cell);
      at = isQuoted ? end + 1 : end;
      while (row[at] === ' ') at++;
      if (at < row.length && row[at] !== separator) {
        throw new Error('a quote within a value must be doubled');
      }
    }
    return cells;
  }
}
