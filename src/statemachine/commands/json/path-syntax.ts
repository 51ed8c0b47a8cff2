/**
 * Parses Redis's dialect of JSONPath, which predates RFC 9535 and differs from it. A path that
 * doesn't start with `$` is a legacy path, for which commands reply with one match instead of all.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { latin1Bytes } from '../../bytes/latin1.js';
import { ByteBuffer } from './byte-buffer.js';
import { addDouble, addInteger, addStringHead, Tag } from './packed.js';
import { type JsonLocation, locationOf } from './pages.js';
import { isUtf8 } from './utf8.js';
import { LimitRefusal, Refusal } from './work.js';

export type Segment =
  | { readonly is: 'names'; readonly names: readonly Uint8Array[] }
  | { readonly is: 'indexes'; readonly indexes: readonly number[] }
  | { readonly is: 'slice'; readonly from: number; readonly to: number; readonly step: number }
  | { readonly is: 'all' | 'descendants' }
  | { readonly is: 'filter'; readonly filter: Filter };

export type Term =
  | { readonly is: 'literal'; readonly value: JsonLocation }
  | { readonly is: '@' | '$'; readonly segments: readonly Segment[] };

const operators = ['>=', '>', '<=', '<', '==', '!=', '=~'] as const;
export type Operator = (typeof operators)[number];

export type Filter =
  | { readonly is: 'or' | 'and'; readonly filters: readonly Filter[] }
  | { readonly is: 'exists'; readonly term: Term }
  | { readonly is: Operator; readonly left: Term; readonly right: Term };

/** A syntax error in a path. Some commands treat it as a path that matches nothing. */
export class WrongPath extends Refusal {}

export class Path {
  readonly isLegacy: boolean;
  readonly isRoot: boolean;
  private parsed: readonly Segment[] | null = null;

  /** `text` has one character per byte. */
  constructor(readonly text: string) {
    this.isLegacy = !(text === '$' || text.startsWith('$.') || text.startsWith('$['));
    this.isRoot = text === '$' || text === '.';
  }

  /** @throws WrongPath */
  get segments(): readonly Segment[] {
    const { text } = this;
    if (this.isRoot) return [];
    this.parsed ??= new PathParser(text, this.isLegacy ? 0 : 1).path();
    return this.parsed;
  }
}

const namePattern = /[-\w`~+#%$^/:\x80-\xff]+/y;
const integerPattern = /-?(?:[1-9]\d*|0)/y;
const stepPattern = /[1-9]\d*/y;
const decimalPattern = /-?(?:[1-9]\d*|0)(?:\.\d+)?/y;
const words = [
  ['true', Tag.true],
  ['false', Tag.false],
  ['null', Tag.null],
] as const;

class PathParser {
  private depth = 0;

  constructor(
    private readonly text: string,
    private at: number,
  ) {}

  path(): readonly Segment[] {
    const segments = this.segments();
    if (this.peek() !== '' || segments.length === 0) throw this.wrong('a name, `.` or `[`');
    return segments;
  }

  private wrong(expected: string): WrongPath {
    return new WrongPath(`ERR the path is not valid at position ${this.at}: expected ${expected}`);
  }

  /** Moves past spaces, and returns the next character, or '' at the end. */
  private peek(): string {
    while (this.text[this.at] === ' ') this.at++;
    return this.text.charAt(this.at);
  }

  private takes(token: string): boolean {
    this.peek();
    if (!this.text.startsWith(token, this.at)) return false;
    this.at += token.length;
    return true;
  }

  private expect(token: string): void {
    if (!this.takes(token)) throw this.wrong(`\`${token}\``);
  }

  private match(pattern: RegExp): string | null {
    this.peek();
    pattern.lastIndex = this.at;
    if (!pattern.test(this.text)) return null;
    const found = this.text.slice(this.at, pattern.lastIndex);
    this.at = pattern.lastIndex;
    return found;
  }

  private segments(): Segment[] {
    const first = this.nameOrAll();
    const segments = first === null ? [] : [first];
    for (;;) {
      const isDeep = this.takes('..');
      const hasDot = isDeep || this.takes('.');
      if (isDeep) segments.push({ is: 'descendants' });
      const segment = this.takes('[') ? this.bracket() : hasDot ? this.nameOrAll() : null;
      if (segment !== null) segments.push(segment);
      else if (hasDot) throw this.wrong('a name, `*` or `[`');
      else return segments;
    }
  }

  private nameOrAll(): Segment | null {
    const name = this.match(namePattern);
    if (name !== null) return { is: 'names', names: [this.bytesOf(name)] };
    return this.takes('*') ? { is: 'all' } : null;
  }

  private bytesOf(name: string): Uint8Array {
    const bytes = latin1Bytes(name);
    if (!isUtf8(bytes)) throw this.wrong('UTF-8 before it');
    return bytes;
  }

  private bracket(): Segment {
    let segment: Segment;
    if (this.takes('*')) segment = { is: 'all' };
    else if (this.takes('?')) segment = { is: 'filter', filter: this.filter() };
    else if (this.isAtString) {
      const names = [this.string()];
      while (this.takes(',')) names.push(this.string());
      segment = { is: 'names', names };
    } else segment = this.numbers();
    this.expect(']');
    return segment;
  }

  private numbers(): Segment {
    const first = this.match(integerPattern);
    if (this.takes(':')) {
      const to = Number(this.match(integerPattern) ?? Number.POSITIVE_INFINITY);
      const step = Number((this.takes(':') ? this.match(stepPattern) : null) ?? 1);
      return { is: 'slice', from: Number(first ?? 0), to, step };
    }
    const indexes = [first];
    while (indexes.at(-1) !== null && this.takes(',')) indexes.push(this.match(integerPattern));
    if (indexes.at(-1) === null) throw this.wrong('a number, a name in quotes, `*`, `:` or `?`');
    return { is: 'indexes', indexes: indexes.map(Number) };
  }

  private get isAtString(): boolean {
    return this.peek() === '"' || this.peek() === "'";
  }

  /** A backslash escapes only itself and the quote. */
  private string(): Uint8Array {
    if (!this.isAtString) throw this.wrong('a name in quotes');
    const { text } = this;
    const quote = text[this.at++]!;
    let string = '';
    for (; text[this.at] !== quote; string += text[this.at++]) {
      if (this.at === text.length) throw this.wrong(`\`${quote}\``);
      if (text[this.at] !== '\\') continue;
      const next = text[++this.at];
      if (next !== quote && next !== '\\') throw this.wrong(`\`\\\` or \`${quote}\` after \`\\\``);
    }
    this.at++;
    return this.bytesOf(string);
  }

  private filter(): Filter {
    if (++this.depth > agreedLimits.jsonFilterDepthMax) {
      throw new LimitRefusal(`ERR a filter has at most ${agreedLimits.jsonFilterDepthMax} levels`);
    }
    const alternatives: Filter[] = [];
    do {
      const filters = [this.condition()];
      while (this.takes('&&')) filters.push(this.condition());
      alternatives.push(filters.length === 1 ? filters[0]! : { is: 'and', filters });
    } while (this.takes('||'));
    this.depth--;
    return alternatives.length === 1 ? alternatives[0]! : { is: 'or', filters: alternatives };
  }

  private condition(): Filter {
    if (this.takes('(')) {
      const filter = this.filter();
      this.expect(')');
      return filter;
    }
    const left = this.term();
    const is = operators.find((operator) => this.takes(operator));
    return is === undefined ? { is: 'exists', term: left } : { is, left, right: this.term() };
  }

  private term(): Term {
    if (this.takes('@')) return { is: '@', segments: this.segments() };
    if (this.takes('$')) return { is: '$', segments: this.segments() };
    const out = new ByteBuffer();
    const number = this.match(decimalPattern);
    if (number !== null) addNumber(out, number);
    else if (this.isAtString) {
      const string = this.string();
      addStringHead(out, string.length);
      out.add(string);
    } else {
      const word = words.find(([text]) => this.takes(text));
      if (word === undefined) throw this.wrong('`@`, `$`, a number, a string, a boolean or null');
      out.addByte(word[1]);
    }
    return { is: 'literal', value: locationOf(out.bytes) };
  }
}

/** Packs a number as an integer if it fits in 64 bits, which takes at most 20 characters. */
function addNumber(out: ByteBuffer, text: string): void {
  const integer = text.length > 20 || text.includes('.') ? null : BigInt(text);
  const isInteger = integer !== null && integer >= -(2n ** 63n) && integer < 2n ** 64n;
  if (isInteger) addInteger(out, integer);
  else addDouble(out, Number(text));
}
