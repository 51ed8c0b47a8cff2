/** The scanner for queries and expressions. It tracks the position and enforces size limits. */
import { searchLimits } from '../limits.js';
import { SearchError, shown } from '../search-error.js';

const spaces = /[ \t-\r]*/y;
/** Matches a quoted text. Group 1 captures double-quoted text, and group 2 single-quoted text. */
export const quotation = /"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'/sy;

export class Scanner {
  at = 0;
  private depth = 0;
  private terms = 0;
  private bytes = 0;

  constructor(private readonly text: string) {
    this.countBytes(text.length);
  }

  /** Skips spaces, and the match of a sticky pattern if there is one. */
  take(pattern: RegExp): RegExpExecArray | null {
    if (this.at < this.text.length && this.text.charCodeAt(this.at) <= 32) {
      spaces.lastIndex = this.at;
      spaces.test(this.text);
      this.at = spaces.lastIndex;
    }
    pattern.lastIndex = this.at;
    const found = pattern.exec(this.text);
    if (found !== null) this.at = pattern.lastIndex;
    return found;
  }

  /** Like take(), but throws if the pattern does not match. */
  expect(pattern: RegExp): RegExpExecArray {
    const found = this.take(pattern);
    if (found === null) throw this.error();
    return found;
  }

  error(what = 'Syntax error', near = this.text.slice(this.at, this.at + 20)): SearchError {
    return new SearchError(`${what} at offset ${this.at} near ${shown(near)}`);
  }

  nested<Result>(parse: () => Result): Result {
    check(++this.depth, searchLimits.searchQueryDepthMax, 'levels of nesting');
    const result = parse();
    this.depth--;
    return result;
  }

  /** Counts toward the limit on a query's terms, and throws above it. */
  countTerms(count: number): void {
    this.terms += Math.max(1, count);
    check(this.terms, searchLimits.searchQueryTermsMax, 'terms');
  }

  countBytes(count: number): void {
    this.bytes += count;
    check(this.bytes, searchLimits.searchQueryBytesMax, 'bytes');
  }
}

function check(count: number, most: number, what: string): void {
  if (count > most) throw new SearchError(`ERR a query has at most ${most} ${what}`);
}
