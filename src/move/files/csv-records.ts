/**
 * Reads records from a CSV file that is separated by commas, semicolons, tabs or pipes. A header
 * row names the columns, and may come after a title. The separator is detected by trying each one
 * until it yields a header.
 */

import { FileError } from '../file-error.js';
import { moveLimits } from '../limits.js';
import { CsvRows, type Row } from './csv-rows.js';
import { isOtherExpiry, knownName, otherExpiry } from './field-names.js';
import type { Fields, FileRecord, RecordReader } from './file-records.js';

const separators = [',', ';', '\t', '|'];

interface Header {
  readonly line: number;
  /** The column names as they are written in the file. */
  readonly cells: readonly string[];
  /** The canonical name and index of each recognized column. */
  readonly columns: readonly (readonly [name: string, at: number])[];
  /** The indexes of unrecognized columns whose names suggest an expiry, such as `expires_at`. */
  readonly expiries: readonly number[];
}

/** Parses a row as a header. Returns null unless it has both a key column and a value column. */
function headerIn({ line, cells }: Row): Header | null {
  if (typeof cells === 'string') return null;
  const columns = cells.flatMap((cell, at) => {
    const name = knownName(cell);
    return name === null ? [] : [[name, at] as const];
  });
  const names = columns.map(([name]) => name);
  const isHeader = names.includes('key') && (names.includes('value') || names.includes('base64'));
  if (!isHeader) return null;
  const expiries = [...cells.keys()].filter((at) => isOtherExpiry(cells[at]!));
  return { line, cells, columns, expiries };
}

/** Creates the error that stops an import when ambiguous columns could corrupt every key. */
function unclear({ line, cells }: Row, why: string): FileError {
  const shown = typeof cells === 'string' ? cells : cells.join(' | ').slice(0, 200);
  return new FileError(`line ${line}: ${why}: ${shown}`);
}

/** An attempt to parse the file with one particular separator. */
class Candidate {
  readonly rows: CsvRows;
  /** The rows above the header. */
  readonly above: Row[] = [];

  constructor(separator: string) {
    this.rows = new CsvRows(separator);
  }

  get canHaveHeader(): boolean {
    return this.above.length < moveLimits.importHeaderRowsMax && !this.rows.hasLongRow;
  }

  /** Consumes rows up to and including the header. Returns null if none has been found yet. */
  findHeader(rows: Iterator<Row>): Header | null {
    while (this.canHaveHeader) {
      const { done, value } = rows.next();
      if (done === true) return null;
      const header = headerIn(value);
      if (header !== null) return header;
      this.above.push(value);
    }
    return null;
  }
}

export class CsvRecords implements RecordReader {
  private candidates = separators.map((separator) => new Candidate(separator));
  private header: Header | null = null;
  private hasRecords = false;
  /** The first non-blank row, which is quoted in the error if there is no header. */
  private first: Row | null = null;

  get hasHeader(): boolean {
    return this.header !== null;
  }

  /** Whether the header may still follow. */
  get canHaveHeader(): boolean {
    return this.candidates.length > 0;
  }

  /** Returns the error for a file that has neither a header row nor JSON objects. */
  noHeader(): FileError {
    const why = 'the file has neither JSON objects nor a CSV header row, such as key,value,ttlMs';
    return unclear(this.first ?? { line: 1, cells: 'this line is too long' }, why);
  }

  read(piece: Buffer): Generator<FileRecord> {
    return this.records((rows) => rows.read(piece));
  }

  end(): Generator<FileRecord> {
    return this.records((rows) => rows.end());
  }

  private *records(rowsOf: (rows: CsvRows) => Generator<Row>): Generator<FileRecord> {
    const [only] = this.candidates;
    if (this.header !== null) return yield* this.recordsIn(rowsOf(only!.rows));
    for (const candidate of this.candidates) {
      const rows = rowsOf(candidate.rows);
      const header = candidate.findHeader(rows);
      if (header === null) continue;
      this.begin(candidate, header);
      yield* this.recordsAbove(candidate.above);
      return yield* this.recordsIn(rows);
    }
    this.first ??= only?.above[0] ?? null;
    this.candidates = this.candidates.filter((candidate) => candidate.canHaveHeader);
  }

  private begin(candidate: Candidate, header: Header): void {
    const names = header.columns.map(([name]) => name);
    const twice = names.find((name, at) => names.indexOf(name) !== at);
    if (twice !== undefined) throw unclear(header, `two columns are named ${twice}`);
    this.header = header;
    this.candidates = [candidate];
    candidate.rows.endHeader(header.cells.length);
  }

  /**
   * Reports the rows above the header. A row with one cell is taken for a title, but a row with
   * more could be a record, which must not be dropped silently.
   */
  private *recordsAbove(rows: readonly Row[]): Generator<FileRecord> {
    const fields = 'it comes before the header row';
    for (const { line, cells } of rows) {
      if (typeof cells === 'string') yield { line, fields: cells };
      else if (cells.filter((cell) => cell.trim() !== '').length > 1) yield { line, fields };
    }
  }

  private *recordsIn(rows: Iterable<Row>): Generator<FileRecord> {
    for (const row of rows) yield { line: row.line, fields: this.fieldsOf(row) };
  }

  private fieldsOf(row: Row): Fields | string {
    const { cells } = row;
    if (typeof cells === 'string') return cells;
    const { cells: names, columns, expiries } = this.header!;
    const extra = cells[names.length];
    // Some programs number the rows and do not name that column.
    if (extra !== undefined && !this.hasRecords && /^[01]$/.test(cells[0]!)) {
      throw unclear(
        row,
        'the first column has no name, and may be a row number: give every column a name',
      );
    }
    this.hasRecords = true;
    if (extra) return 'it has more values than columns: quote any value that contains a separator';
    const expiry = expiries.find((at) => cells[at]);
    if (expiry !== undefined) throw unclear(row, otherExpiry(names[expiry]!));
    const fields = Object.fromEntries(columns.map(([name, at]) => [name, cells[at] || undefined]));
    // An empty cell is a valid empty value, unless the row has a base64 value instead.
    const value = columns.find(([name]) => name === 'value');
    if (value !== undefined && fields.base64 === undefined) fields.value = cells[value[1]];
    return fields;
  }
}
