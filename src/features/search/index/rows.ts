/**
 * What an index knows of its keys. Each key has a row. The last row takes the place of a removed
 * one, so that rows have no gaps. Nothing here may be read while the steps of a change run.
 */
import { type KeyReader, Locator } from '../documents.js';
import { endsBatch, type Steps } from '../steps.js';
import { Deadlines } from '../store/deadlines.js';
import { Doubles, Integers, Meter } from '../store/pages.js';
import { Postings } from '../store/postings.js';
import { Vectors } from '../store/vectors.js';
import { parseNumber } from '../syntax/arguments.js';
import type { Definition, Field } from '../syntax/definition.js';
import { stemOf, tagOf, Words } from '../syntax/words.js';

/** The values of a key for each field. A vector is valid until the next key is read. */
export type Values = readonly (readonly string[] | Float32Array)[];

export class Rows {
  count = 0;
  /** Number of words in all rows. */
  words = 0;
  /** Counts the four columns that every index has. */
  readonly tableMeter: Meter;
  readonly slots: Integers;
  readonly versions: Integers;
  readonly wordCounts: Integers;
  readonly deadlines: Deadlines;
  readonly postings: Postings;
  /** The first number of each row, or NaN if it has none. */
  readonly numbers = new Map<Field, Doubles>();
  readonly vectors = new Map<Field, Vectors>();
  readonly locators = new Map<Field, Locator>();
  private readonly readVectors = new Map<Field, Float32Array>();
  private readonly fields: readonly Field[];

  constructor(
    private readonly definition: Definition,
    meter: Meter,
    seed: number,
  ) {
    this.tableMeter = new Meter(meter);
    this.slots = new Integers(this.tableMeter);
    this.versions = new Integers(this.tableMeter);
    this.wordCounts = new Integers(this.tableMeter);
    this.deadlines = new Deadlines(this.tableMeter);
    this.postings = new Postings(new Meter(meter), seed);
    this.fields = [...definition.fields.values()];
    for (const field of this.fields) {
      const { type, path, vector } = field;
      this.locators.set(field, new Locator(path));
      if (type === 'NUMERIC') this.numbers.set(field, new Doubles(meter));
      if (vector === null) continue;
      this.vectors.set(field, new Vectors(meter, vector.dimensions, vector.metric));
      this.readVectors.set(field, meter.add(new Float32Array(vector.dimensions)));
    }
  }

  /** Returns null if a value does not suit its field. As in Redis, the key is then left out. */
  read(key: KeyReader): Values | null {
    const all: Values[number][] = [];
    for (const field of this.fields) {
      const at = this.locators.get(field)!;
      if (field.type === 'VECTOR') {
        const vector = this.readVectors.get(field)!;
        all.push(key.readVector(at, vector) ? vector : []);
      } else {
        const values = key.values(at, field.type);
        if (field.type === 'NUMERIC' && Number.isNaN(parseNumber(values[0] ?? '0'))) return null;
        all.push(values);
      }
      if (key.isWrong) return null;
    }
    return all;
  }

  create(slot: number): number {
    const row = this.count++;
    this.slots.set(row, slot);
    this.wordCounts.set(row, 0);
    this.postings.createRow(row);
    return row;
  }

  *write(row: number, all: Values): Steps {
    yield* this.clear(row);
    const wordsBefore = this.words;
    for (let nth = 0; nth < all.length; nth++) {
      const field = this.fields[nth]!;
      const values = all[nth]!;
      if (values instanceof Float32Array) this.vectors.get(field)!.set(row, values);
      else if (field.type === 'VECTOR') this.vectors.get(field)!.set(row, null);
      else if (field.type === 'NUMERIC') {
        this.numbers.get(field)!.set(row, parseNumber(values[0] ?? ''));
        if (values.length > 1) this.postings.add(row, field.mark);
      } else if (!field.flags.includes('NOINDEX')) {
        for (const text of values) {
          if (field.type === 'TAG') yield* this.addTags(row, field, text);
          else yield* this.addText(row, field, text);
          yield;
        }
      }
    }
    this.wordCounts.set(row, this.words - wordsBefore);
  }

  *remove(row: number): Steps {
    yield* this.clear(row);
    const last = --this.count;
    yield* this.postings.replaceRow(row, last);
    for (const vectors of this.vectors.values()) vectors.replaceRow(row, last);
    const { slots, versions, wordCounts, deadlines, numbers } = this;
    for (const column of [slots, versions, wordCounts, deadlines, ...numbers.values()]) {
      column.set(row, column.get(last));
      column.shorten(last);
    }
  }

  private clear(row: number): Steps {
    this.words -= this.wordCounts.get(row);
    return this.postings.clearRow(row);
  }

  private *addTags(row: number, { mark, separator, flags }: Field, text: string): Steps {
    for (let start = 0, nth = 0; start < text.length; nth++) {
      const found = separator === '' ? -1 : text.indexOf(separator, start);
      const end = found < 0 ? text.length : found;
      const tag = tagOf(text.slice(start, end), flags.includes('CASESENSITIVE'));
      if (tag !== '') this.postings.add(row, mark, tag);
      start = end + 1;
      if (endsBatch(nth)) yield;
    }
  }

  private *addText(row: number, { mark, stemMark, flags }: Field, text: string): Steps {
    const hasStems = !flags.includes('NOSTEM');
    for (const words = new Words(text, this.definition.stopWords); ; yield) {
      for (const word of words.next()) {
        this.postings.add(row, mark, word);
        const stem = hasStems ? stemOf(word) : word;
        if (stem !== word) this.postings.add(row, stemMark, stem);
        this.words++;
      }
      if (!words.hasMore) return;
    }
  }
}
