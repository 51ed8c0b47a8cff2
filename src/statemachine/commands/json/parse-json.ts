/**
 * Parses JSON into a packed value (packed.ts). We can't use JSON.parse(), because it rounds large
 * integers, confuses 1.0 with 1, and reorders members with numeric names. The error texts match
 * Redis's.
 */
import { textOfBytes } from '../../bytes/latin1.js';
import { ByteBuffer } from './byte-buffer.js';
import { addDouble, addInteger, Tag } from './packed.js';
import { Packer } from './packer.js';
import { addPoint, characterBytes } from './utf8.js';
import { Refusal } from './work.js';

const END = -1;
const [QUOTE, COMMA, MINUS, POINT, ZERO, NINE, COLON] = [0x22, 0x2c, 0x2d, 0x2e, 0x30, 0x39, 0x3a];
const [OPEN_ARRAY, BACKSLASH, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [91, 92, 93, 123, 125];
const [PLUS, SMALL_E, CAPITAL_E, NEW_LINE] = [0x2b, 0x65, 0x45, 0x0a];
/** A double holds every integer with this number of digits. */
const EXACT_DIGITS = 15;
/** The number of digits in 2^64 - 1, the largest number that is stored as an integer. */
const INTEGER_DIGITS_MAX = 20;
const powersOfTen = Array.from({ length: EXACT_DIGITS + 1 }, (_, nth) => Number(`1e${nth}`));
const escaped: Readonly<Record<string, number>> = {
  '"': QUOTE,
  '\\': BACKSLASH,
  '/': 0x2f,
  b: 0x08,
  f: 0x0c,
  n: NEW_LINE,
  r: 0x0d,
  t: 0x09,
};
const noBytes = new Uint8Array(0);

const isDigit = (byte: number) => byte >= ZERO && byte <= NINE;

class JsonParser {
  private readonly packer = new Packer();
  private readonly unescaped = new ByteBuffer();
  private bytes: Uint8Array = noBytes;
  private start = 0;
  private end = 0;
  private at = 0;
  /** The value of all digits of the current number so far. */
  private mantissa = 0;

  parse(bytes: Uint8Array, start: number, end: number): Uint8Array {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    this.at = start;
    try {
      this.packer.begin(end - start);
      this.value();
      if (this.skipSpace() !== END) throw this.wrong('trailing characters');
      return this.packer.out.take();
    } finally {
      this.bytes = noBytes;
      this.packer.out.clear();
      this.unescaped.clear();
    }
  }

  /** Returns the error for the current byte, or for the last one at the end. */
  private wrong(what: string): Refusal {
    const { bytes, start } = this;
    const after = Math.min(this.at + 1, this.end);
    let [line, lineStart] = [1, start];
    for (let at = start; at < after; at++) {
      if (bytes[at] !== NEW_LINE) continue;
      line++;
      lineStart = at + 1;
    }
    return new Refusal(`ERR ${what} at line ${line} column ${after - lineStart}`);
  }

  /** Returns the error for an unexpected byte, or for input that ends inside `within`. */
  private unexpected(what: string, within = 'a value'): Refusal {
    return this.wrong(this.at < this.end ? what : `EOF while parsing ${within}`);
  }

  private peek(): number {
    return this.at < this.end ? this.bytes[this.at]! : END;
  }

  /** Skips white space, and returns the next byte without consuming it. */
  private skipSpace(): number {
    for (; ; this.at++) {
      const byte = this.peek();
      if (byte !== 0x20 && byte !== NEW_LINE && byte !== 0x09 && byte !== 0x0d) return byte;
    }
  }

  private value(): void {
    const first = this.skipSpace();
    if (first === QUOTE) this.string();
    else if (isDigit(first) || first === MINUS) this.number();
    else if (first === OPEN_OBJECT) this.container(Tag.object, CLOSE_OBJECT, 'an object');
    else if (first === OPEN_ARRAY) this.container(Tag.array, CLOSE_ARRAY, 'a list');
    else if (first === 0x74) this.word('true', Tag.true);
    else if (first === 0x66) this.word('false', Tag.false);
    else if (first === 0x6e) this.word('null', Tag.null);
    else throw this.unexpected('expected value');
  }

  private word(word: string, tag: number): void {
    for (let nth = 0; nth < word.length; nth++, this.at++) {
      if (this.peek() !== word.charCodeAt(nth)) throw this.unexpected('expected ident');
    }
    this.packer.out.addByte(tag);
  }

  private container(tag: number, closing: number, within: string): void {
    const { packer } = this;
    const opened = packer.open();
    let count = 0;
    this.at++;
    for (let next = this.skipSpace(); next !== closing; next = this.skipSpace(), count++) {
      if (next === END || (count > 0 && next !== COMMA)) {
        throw this.unexpected(`expected \`,\` or \`${String.fromCharCode(closing)}\``, within);
      }
      if (count > 0) {
        this.at++;
        if (this.skipSpace() === closing) throw this.wrong('trailing comma');
      }
      if (tag === Tag.object) this.name();
      this.value();
      packer.checkSize();
    }
    this.at++;
    packer.close(opened, tag, count);
  }

  private name(): void {
    if (this.peek() !== QUOTE) throw this.unexpected('key must be a string');
    this.string();
    if (this.skipSpace() !== COLON) throw this.unexpected('expected `:`', 'an object');
    this.at++;
  }

  private string(): void {
    const { bytes, packer, unescaped } = this;
    let from = ++this.at;
    if (this.skipCharacters() === QUOTE) return packer.string(bytes, from, this.at++);
    unescaped.length = 0;
    for (; ; this.skipCharacters()) {
      packer.checkSize(unescaped.length + this.at - from);
      unescaped.add(bytes, from, this.at);
      if (bytes[this.at++] === QUOTE) return packer.string(unescaped.bytes, 0, unescaped.length);
      addPoint(unescaped, this.escape());
      from = this.at;
    }
  }

  /** Moves to the next quote or backslash of a string, and returns it. */
  private skipCharacters(): number {
    const { bytes, end } = this;
    let { at } = this;
    while (at < end) {
      const byte = bytes[at]!;
      if (byte === QUOTE || byte === BACKSLASH || byte < 0x20) break;
      const length = byte < 0x80 ? 1 : characterBytes(bytes, at, end);
      if (length === 0) break;
      at += length;
    }
    this.at = at;
    const byte = this.peek();
    if (byte === QUOTE || byte === BACKSLASH) return byte;
    const control = 'control character (\\u0000-\\u001F) found while parsing a string';
    throw this.unexpected(byte < 0x20 ? control : 'invalid UTF-8', 'a string');
  }

  /** Reads what follows a backslash, and returns the code point. */
  private escape(): number {
    const letter = String.fromCharCode(this.peek());
    const simple = escaped[letter];
    if (simple === undefined && letter !== 'u') throw this.unexpected('invalid escape', 'a string');
    this.at++;
    if (simple !== undefined) return simple;
    const high = this.hex();
    if (high < 0xd800 || high >= 0xe000) return high;
    let low = 0;
    if (high < 0xdc00) {
      for (const expected of [BACKSLASH, 0x75]) {
        if (this.peek() === expected) this.at++;
        else throw this.unexpected('unexpected end of hex escape', 'a string');
      }
      low = this.hex();
    }
    if (low >= 0xdc00 && low < 0xe000) return 0x10000 + ((high - 0xd800) << 10) + low - 0xdc00;
    this.at--;
    throw this.wrong('lone leading surrogate in hex escape');
  }

  private hex(): number {
    let value = 0;
    for (let nth = 0; nth < 4; nth++, this.at++) {
      const byte = this.peek();
      const letter = (byte | 0x20) - 0x61;
      const digit = isDigit(byte) ? byte - ZERO : letter >= 0 && letter < 6 ? letter + 10 : NaN;
      value = 16 * value + digit;
    }
    if (!Number.isNaN(value)) return value;
    this.at--;
    throw this.unexpected('invalid escape', 'a string');
  }

  /** Moves past at least one digit, and returns their number. */
  private digits(): number {
    const from = this.at;
    for (let byte = this.peek(); isDigit(byte); byte = this.peek()) {
      this.mantissa = 10 * this.mantissa + (byte - ZERO);
      this.at++;
    }
    if (this.at === from) throw this.unexpected('invalid number');
    return this.at - from;
  }

  private number(): void {
    const { bytes, at: from } = this;
    const { out } = this.packer;
    const sign = bytes[from] === MINUS ? -1 : 1;
    if (sign < 0) this.at++;
    this.mantissa = 0;
    const first = this.at;
    const whole = this.digits();
    if (whole > 1 && bytes[first] === ZERO) {
      this.at = first + 1;
      throw this.wrong('invalid number');
    }
    let fraction = 0;
    if (this.peek() === POINT) {
      this.at++;
      fraction = this.digits();
    }
    const hasExponent = this.peek() === SMALL_E || this.peek() === CAPITAL_E;
    if (hasExponent) {
      this.at++;
      if (this.peek() === PLUS || this.peek() === MINUS) this.at++;
      this.digits();
    } else if (whole + fraction <= EXACT_DIGITS) {
      const value = (sign * this.mantissa) / powersOfTen[fraction]!;
      // -0 can only be stored as a double.
      return fraction > 0 || Object.is(value, -0) ? addDouble(out, value) : addInteger(out, value);
    }
    const text = textOfBytes(bytes, from, this.at);
    if (fraction === 0 && !hasExponent && whole <= INTEGER_DIGITS_MAX) {
      const integer = BigInt(text);
      if (integer >= -(2n ** 63n) && integer < 2n ** 64n) return addInteger(out, integer);
    }
    const double = Number(text);
    if (Number.isFinite(double)) return addDouble(out, double);
    this.at--;
    throw this.wrong('number out of range');
  }
}

const parser = new JsonParser();

/** @throws Refusal if the text is not JSON, or exceeds a limit. */
export function parseJson(bytes: Uint8Array, start = 0, end = bytes.length): Uint8Array {
  return parser.parse(bytes, start, end);
}
