/**
 * The contents of an index, stored as columns with one row per key. When a row is removed, the last
 * row takes over its number, so there are no gaps. Nothing here may be read while write() or
 * remove() is in progress.
 */
import type { KeyReader } from '../documents.js';
import type { Field } from '../fields/field.js';
import type { Steps } from '../steps.js';
import { Deadlines } from '../store/deadlines.js';
import { Integers, Meter } from '../store/pages.js';
import { Postings } from '../store/postings.js';

/** The field values of one key. They are valid until the next key is read. */
export interface Values {
  readonly byField: readonly unknown[];
  /** The fields with INDEXMISSING that the key does not have. */
  readonly missing: readonly Field[];
}

export class Rows {
  count = 0;
  words = 0;
  /** Accounts for the memory of the four columns that every index has. */
  readonly tableMeter: Meter;
  readonly records: Integers;
  /** The version that each row's key had when it was indexed. */
  readonly versions: Integers;
  readonly wordCounts: Integers;
  /** When each row's key, or one of its fields, expires. */
  readonly deadlines: Deadlines;
  readonly postings: Postings;
  private readonly mayBeMissing: readonly Field[];

  constructor(
    private readonly fields: readonly Field[],
    meter: Meter,
    seed: number,
  ) {
    this.tableMeter = new Meter(meter);
    this.records = new Integers(this.tableMeter);
    this.versions = new Integers(this.tableMeter);
    this.wordCounts = new Integers(this.tableMeter);
    this.deadlines = new Deadlines(this.tableMeter);
    this.postings = new Postings(new Meter(meter), seed);
    this.mayBeMissing = fields.filter((field) => field.has('INDEXMISSING'));
  }

  /** Returns null if a value is invalid for its field. As in Redis, the key then isn't indexed. */
  read(key: KeyReader): Values | null {
    const byField: unknown[] = [];
    for (const field of this.fields) {
      const values = field.read(key);
      if (values === null || key.isWrong) return null;
      byField.push(values);
    }
    const missing = this.mayBeMissing.filter(({ at }) => !key.has(at));
    return key.isWrong ? null : { byField, missing };
  }

  create(record: number): number {
    const row = this.count++;
    this.records.set(row, record);
    this.wordCounts.set(row, 0);
    this.postings.createRow(row);
    return row;
  }

  *write(row: number, { byField, missing }: Values): Steps {
    yield* this.clear(row);
    const wordsBefore = this.words;
    for (let nth = 0; nth < byField.length; nth++) {
      const steps = this.fields[nth]!.add(row, byField[nth], this);
      if (steps !== undefined) yield* steps;
    }
    // `ismissing()` finds a row by this term.
    for (const { secondMark } of missing) this.postings.add(row, secondMark);
    this.wordCounts.set(row, this.words - wordsBefore);
  }

  *remove(row: number): Steps {
    yield* this.clear(row);
    const last = --this.count;
    yield* this.postings.replaceRow(row, last);
    for (const field of this.fields) field.remove(row, last);
    const { records, versions, wordCounts, deadlines } = this;
    for (const column of [records, versions, wordCounts, deadlines]) column.replaceRow(row, last);
  }

  private clear(row: number): Steps {
    this.words -= this.wordCounts.get(row);
    return this.postings.clearRow(row);
  }
}
