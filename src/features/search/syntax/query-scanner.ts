/**
 * Scans a query's values and parameters, and collects the terms to score. The query parser and the
 * field types share it, because each type parses its own syntax.
 */
import { SearchError, shown, unsupported } from '../search-error.js';
import { parseNumber } from './arguments.js';
import { Scanner } from './scanner.js';
import { unescaped } from './words.js';

export interface QueryOptions {
  readonly parameters: ReadonlyMap<string, string>;
  readonly dialect: number;
  /** True if words match only themselves, and not others with the same stem. */
  readonly isVerbatim: boolean;
}

interface ScoredTerm {
  readonly text: string;
  weight: number;
  /**
   * Whether the term affects the score. Words always do. A tag such as `@color:{red}` only does if
   * the query marks it as optional with `~`, or gives it a `$weight`.
   */
  counts: boolean;
}

/** Redis query syntax that we don't support, each with its description for the error. */
const lacking = [
  [/%/y, 'fuzzy words (%)'],
  [/w'/y, "wildcards (w'...')"],
  [/~|ismissing\(/iy, '~ or ismissing() within a list of tags'],
] as const;

export class QueryScanner extends Scanner {
  /** The terms that have been read so far, excluding negated ones. */
  readonly scored: ScoredTerm[] = [];

  constructor(
    text: string,
    readonly options: QueryOptions,
  ) {
    super(text);
  }

  refuseLacking(): void {
    for (const [pattern, what] of lacking) if (this.take(pattern)) throw unsupported(what);
  }

  number(): number {
    const sign = this.take(/[+-](?=\$)/y)?.[0] === '-' ? -1 : 1;
    const text = this.value();
    const number = parseNumber(text);
    if (Number.isNaN(number)) throw this.error('Syntax error', text);
    return sign * number;
  }

  value(): string {
    this.countTerms(1);
    return this.resolved(this.expect(/\$?[\w.+-]+/y)[0]);
  }

  /** Returns the value of a parameter, or the text without its escapes. */
  resolved(text: string): string {
    if (!text.startsWith('$')) return unescaped(text);
    const value = this.parameter(text.slice(1).trimEnd());
    // Each use of a parameter counts toward the limit on the query's size.
    this.countBytes(value.length);
    return value;
  }

  parameter(name: string): string {
    const value = this.options.parameters.get(name);
    if (value === undefined) throw new SearchError(`No such parameter \`${shown(name)}\``);
    return value;
  }
}
