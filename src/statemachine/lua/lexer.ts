/** Splits a chunk of Lua 5.1 into tokens. The source and its strings have one char per byte. */
import { numberOfText } from './numbers.js';

export type TokenKind = 'name' | 'string' | 'number' | 'keyword' | 'symbol' | 'end';

export interface Token {
  readonly kind: TokenKind;
  /** The name, keyword or symbol, or the content of a string. */
  readonly text: string;
  /** The text if the token is a keyword or symbol, and otherwise empty. */
  readonly mark: string;
  /** The value of a number token, and otherwise 0. */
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

/** Maps each text to its constant, which V8 can compare without looking at its characters. */
const constantsOf = (texts: readonly string[]): ReadonlyMap<string, string> =>
  new Map(texts.map((text) => [text, text]));

const keywords = constantsOf(
  (
    'and break do else elseif end false for function if in local nil not or repeat return then ' +
    'true until while'
  ).split(' '),
);
const longSymbols = constantsOf(['...', '..', '==', '~=', '<=', '>=']);
const blanks = /[ \t\v\f\r]+/y;
const nameParts = /[A-Za-z0-9_]*/y;
/** A zero byte matches like an exponent or sign, because Lua tests for those with strchr(). */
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

/** Returns a symbol as error messages show it. A zero byte isn't shown at all. */
function shown(symbol: string): string {
  if (symbol === '\0') return '';
  return symbol < ' ' || symbol === '\x7f' ? `char(${symbol.charCodeAt(0)})` : symbol;
}

/** All kinds of line ends become \n. A line end directly after the opening bracket is left out. */
function withPlainLines(text: string): string {
  return text.replace(/\r\n|\n\r|\r/g, '\n').replace(/^\n/, '');
}

const space = 0x20;

function isNameStart(code: number): boolean {
  const lower = code | 0x20;
  return (lower >= 0x61 && lower <= 0x7a) || code === 0x5f;
}

function isDigit(code: number): boolean {
  return code >= 0x30 && code <= 0x39;
}

/** The chars that stand for themselves in every quoted string. */
const plainChars = /[^"'\\\n]*/y;

export class Lexer {
  private at = 0;
  private line = 1;

  constructor(private readonly source: string) {
    // Skip a shebang line, such as `#!lua`.
    if (source.startsWith('#')) this.at = this.endOfLine();
  }

  next(): Token {
    this.skipBlanks();
    const { source, at } = this;
    if (at >= source.length) return this.token('end', '', '<eof>');
    const char = source[at]!;
    if (isNameStart(source.charCodeAt(at))) return this.word();
    if (char === '"' || char === "'") return this.quoted(char);
    const mayBeNumber = char === '.' || isDigit(source.charCodeAt(at));
    const number = mayBeNumber ? this.match(numberParts) : null;
    if (number !== null) return this.number(number);
    const long = char === '[' ? this.longString() : null;
    if (long !== null) return this.token('string', withPlainLines(long), source.slice(at, this.at));
    return this.symbol(char);
  }

  /** An unknown char is returned as a symbol, so that the parser reports the error there. */
  private symbol(char: string): Token {
    const { source, at } = this;
    const second = at + 1 < source.length ? source[at + 1] : '';
    let symbol = char;
    if (second === '=' || second === '.') {
      const long = longSymbols.get(source.slice(at, at + 3)) ?? longSymbols.get(char + second);
      symbol = long ?? char;
    }
    this.at += symbol.length;
    return this.token('symbol', symbol, shown(symbol));
  }

  private token(kind: TokenKind, text: string, near: string, value = 0): Token {
    const mark = kind === 'keyword' || kind === 'symbol' ? text : '';
    return { kind, text, mark, value, line: this.line, near };
  }

  /** Moves past the pattern and returns true if it matches here. */
  private skip(pattern: RegExp): boolean {
    pattern.lastIndex = this.at;
    if (!pattern.test(this.source)) return false;
    this.at = pattern.lastIndex;
    return true;
  }

  private match(pattern: RegExp): string | null {
    const { at } = this;
    return this.skip(pattern) ? this.source.slice(at, this.at) : null;
  }

  private endOfLine(): number {
    const end = this.source.indexOf('\n', this.at);
    return end < 0 ? this.source.length : end;
  }

  private skipBlanks(): void {
    const { source } = this;
    while (this.at < source.length) {
      const char = source[this.at]!;
      if (char === '\n') {
        this.line++;
        this.at++;
      } else if (char === '-' && source.startsWith('--', this.at)) this.skipComment();
      else if (source.charCodeAt(this.at) > space || !this.skip(blanks)) return;
    }
  }

  private skipComment(): void {
    this.at += 2;
    if (this.longString() === null) this.at = this.endOfLine();
  }

  private word(): Token {
    const text = this.match(nameParts)!;
    const keyword = keywords.get(text);
    return keyword === undefined
      ? this.token('name', text, text)
      : this.token('keyword', keyword, text);
  }

  private number(read: string): Token {
    const text = read.includes('\0') ? read.slice(0, read.indexOf('\0')) : read;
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
    return text;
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
