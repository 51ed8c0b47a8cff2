/** Splits a chunk of Lua 5.1 into tokens. The source and its strings have one char per byte. */
import { numberOfText } from './numbers.js';

export type TokenKind = 'name' | 'string' | 'number' | 'keyword' | 'symbol' | 'end';

export interface Token {
  readonly kind: TokenKind;
  /** The name, keyword or symbol, or the content of a string. */
  readonly text: string;
  readonly value: number;
  readonly line: number;
  /** The text in the source, for error messages. */
  readonly near: string;
}

/** `near` is the text at the position of the error, or null to leave it out. */
export class SyntaxFault extends Error {
  constructor(
    what: string,
    readonly line: number,
    near: string | null,
  ) {
    // As in C, the text ends at a zero byte.
    const shown = near?.split('\0', 1)[0] ?? '';
    super(shown === '' ? what : `${what} near '${shown}'`);
  }
}

const keywords: ReadonlySet<string> = new Set(
  (
    'and break do else elseif end false for function if in local nil not or repeat return then ' +
    'true until while'
  ).split(' '),
);
const symbols = ['...', '..', '==', '~=', '<=', '>=', ...'+-*/%^#<>=(){}[];:,.'];
const blank = /[ \t\v\f\r]/;
const nameStart = /[A-Za-z_]/;
const nameParts = /[A-Za-z0-9_]*/y;
/** A zero byte counts as one of the chars that Lua searches, because it uses strchr() of C. */
const numberParts = /(?:\d|\.(?=\d))[\d.]*(?:[eE\0][+\-\0]?)?\w*/y;
const longStart = /\[(=*)\[/y;
const escapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

/** A zero byte cannot be displayed. */
function shown(symbol: string): string {
  if (symbol === '\0') return '';
  return symbol < ' ' || symbol === '\x7f' ? `char(${symbol.charCodeAt(0)})` : symbol;
}

/** The chars that stand for themselves in every quoted string. */
const plainChars = /[^"'\\\n]*/y;

export class Lexer {
  private at = 0;
  private line = 1;

  constructor(private readonly source: string) {
    // Skip a first line for a shell or for Redis.
    if (source.startsWith('#')) this.at = this.endOfLine();
  }

  next(): Token {
    this.skipBlanks();
    const { source, at } = this;
    const char = source[at];
    if (char === undefined) return this.token('end', '', '<eof>');
    if (nameStart.test(char)) return this.word();
    if (char === '"' || char === "'") return this.quoted(char);
    const number = this.match(numberParts);
    if (number !== null) return this.number(number);
    const long = this.longString();
    if (long !== null) return this.token('string', long, source.slice(at, this.at));
    // An unknown char is returned as a symbol, so that the parser reports the error for its
    // position.
    const symbol = symbols.find((each) => source.startsWith(each, at)) ?? char;
    this.at += symbol.length;
    return this.token('symbol', symbol, shown(symbol));
  }

  private token(kind: TokenKind, text: string, near: string, value = 0): Token {
    return { kind, text, value, line: this.line, near };
  }

  private match(pattern: RegExp): string | null {
    pattern.lastIndex = this.at;
    const found = pattern.exec(this.source)?.[0] ?? null;
    if (found !== null) this.at += found.length;
    return found;
  }

  private endOfLine(): number {
    const end = this.source.indexOf('\n', this.at);
    return end < 0 ? this.source.length : end;
  }

  private skipBlanks(): void {
    const { source } = this;
    for (; this.at < source.length; this.at++) {
      const char = source[this.at]!;
      if (char === '\n') this.line++;
      else if (source.startsWith('--', this.at)) this.comment();
      else if (!blank.test(char)) return;
    }
  }

  /** Moves to the last char of the comment. */
  private comment(): void {
    this.at += 2;
    if (this.longString() === null) this.at = this.endOfLine();
    this.at--;
  }

  private word(): Token {
    const text = this.match(nameParts)!;
    return this.token(keywords.has(text) ? 'keyword' : 'name', text, text);
  }

  private number(read: string): Token {
    const text = read.split('\0', 1)[0]!;
    const value = numberOfText(text);
    if (value === null) throw new SyntaxFault('malformed number', this.line, text);
    return this.token('number', text, text, value);
  }

  /** Returns null if no long string begins here. */
  private longString(): string | null {
    longStart.lastIndex = this.at;
    const level = longStart.exec(this.source)?.[1];
    if (level === undefined) return null;
    const from = this.at + level.length + 2;
    const end = this.source.indexOf(`]${level}]`, from);
    if (end < 0) throw new SyntaxFault('unfinished long string', this.line, '<eof>');
    const text = this.source.slice(from, end);
    this.at = end + level.length + 2;
    this.line += text.split('\n').length - 1;
    // All kinds of line ends become \n. A line end directly after the opening bracket is left out.
    return text.replace(/\r\n|\n\r|\r/g, '\n').replace(/^\n/, '');
  }

  private quoted(quote: string): Token {
    const { source } = this;
    this.at++;
    let text = '';
    for (;;) {
      text += this.match(plainChars)!;
      const char = source[this.at++];
      if (char === quote) break;
      if (char === undefined) throw new SyntaxFault('unfinished string', this.line, '<eof>');
      if (char === '\n') {
        throw new SyntaxFault('unfinished string', this.line, quote + text);
      }
      text += char === '\\' ? this.escaped(quote + text) : char;
    }
    return this.token('string', text, quote + text + quote);
  }

  /** `before` is the part of the string that was already read. */
  private escaped(before: string): string {
    const { source } = this;
    const digits = /\d{1,3}/y;
    const code = this.match(digits);
    if (code !== null) {
      if (Number(code) < 256) return String.fromCharCode(Number(code));
      throw new SyntaxFault('escape sequence too large', this.line, before);
    }
    const char = source[this.at++] ?? '';
    if (char === '\n') this.line++;
    return escapes[char] ?? char;
  }
}
