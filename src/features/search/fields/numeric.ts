/** The NUMERIC field type, for ranges and comparisons like `@price:[10 (20]` and `@price>=10`. */
import type { KeyReader } from '../documents.js';
import { SortedNumbers } from '../store/sorted-numbers.js';
import { type Arguments, parseNumber } from '../syntax/arguments.js';
import type { QueryScanner } from '../syntax/query-scanner.js';
import { type Condition, type IndexView, Not, nothing } from './condition.js';
import { Field, type FieldSettings, type SharedTerms } from './field.js';
import { Range } from './range.js';

export class NumericField extends Field<readonly number[]> {
  readonly type = 'NUMERIC';
  override readonly sortsAs = 'number';
  /** Each row's first number. */
  private readonly numbers = new SortedNumbers(this.settings.meter);

  constructor(settings: FieldSettings, args: Arguments) {
    super(settings);
    this.readFlags(args, ['SORTABLE', 'UNF', 'NOINDEX', 'INDEXMISSING']);
  }

  read(key: KeyReader): number[] | null {
    const numbers = key.values(this.at, 'numbers').map(parseNumber);
    return numbers.some(Number.isNaN) ? null : numbers;
  }

  add(row: number, numbers: readonly number[], { postings }: SharedTerms): undefined {
    this.numbers.set(row, numbers[0] ?? Number.NaN);
    if (numbers.length > 1) postings.add(row, this.mark);
  }

  override remove(row: number, last: number): void {
    this.numbers.replaceRow(row, last);
  }

  override sortValue(_: IndexView, row: number): number | null {
    const number = this.numbers.get(row);
    return Number.isNaN(number) ? null : number;
  }

  override parse(scanner: QueryScanner): Condition | null {
    const operator = scanner.take(/[=!]=|[<>]=?/y);
    if (operator !== null) return this.comparison(operator[0], scanner.number());
    if (!scanner.take(/: *\[/y)) return null;
    const excludesLow = scanner.take(/\(/y) !== null;
    const low = scanner.number();
    if (!excludesLow && scanner.take(/\]/y)) return this.comparison('==', low);
    scanner.take(/,/y);
    const excludesHigh = scanner.take(/\(/y) !== null;
    const high = scanner.number();
    scanner.expect(/\]/y);
    return this.range(low, high, excludesLow, excludesHigh);
  }

  private comparison(operator: string, number: number): Condition {
    const low = operator[0] === '<' ? Number.NEGATIVE_INFINITY : number;
    const high = operator[0] === '>' ? Number.POSITIVE_INFINITY : number;
    const range = this.range(low, high, operator === '>', operator === '<');
    return operator === '!=' ? new Not(range) : range;
  }

  private range(low: number, high: number, excludesLow: boolean, excludesHigh: boolean): Condition {
    if (this.has('NOINDEX')) return nothing;
    const fits = (number: number) =>
      (excludesLow ? number > low : number >= low) &&
      (excludesHigh ? number < high : number <= high);
    return new Range(this.numbers, this.mark, {
      low,
      high,
      fitsFirst: (row) => fits(this.numbers.get(row)),
      fitsAny: (key) => this.read(key)?.some(fits) === true,
    });
  }
}
