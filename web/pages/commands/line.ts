/**
 * Parses a command line with the quoting of redis-cli: "..." supports \n, \r, \t, \b, \a and \x00,
 * '...' supports only \'. Words are bytes, so that a line can contain any key and value.
 */
import { shown, textOf } from '../../data/bytes.js';

export interface Word {
  readonly bytes: Uint8Array;
  /** Position of the first character in the line. */
  readonly start: number;
}

export interface Line {
  readonly words: readonly Word[];
  /** Why the line cannot be sent. Null if it can. */
  readonly wrong: string | null;
}

const escapes: Readonly<Record<string, number>> = { n: 10, r: 13, t: 9, b: 8, a: 7 };
const isSpace = (char: string | undefined) => char !== undefined && /[ \t\n\v\f\r]/.test(char);
const encoder = new TextEncoder();

class Reader {
  at = 0;
  private bytes: number[] = [];

  constructor(private readonly text: string) {}

  line(): Line {
    const words: Word[] = [];
    for (;;) {
      while (isSpace(this.text[this.at])) this.at++;
      if (this.at >= this.text.length) return { words, wrong: null };
      const start = this.at;
      this.bytes = [];
      const wrong = this.word();
      words.push({ bytes: Uint8Array.from(this.bytes), start });
      if (wrong !== null) return { words, wrong };
    }
  }

  private word(): string | null {
    for (;;) {
      const char = this.text[this.at];
      if (char === undefined || isSpace(char)) return null;
      if (char !== '"' && char !== "'") {
        this.take();
        continue;
      }
      this.at++;
      if (!this.quoted(char)) return `Missing closing quote (${char}).`;
      const next = this.text[this.at];
      if (next !== undefined && !isSpace(next))
        return `Expected a space after the closing ${char}.`;
    }
  }

  /** Reads up to the closing quote. Returns false if there is none. */
  private quoted(quote: string): boolean {
    while (this.at < this.text.length) {
      const char = this.text[this.at];
      if (char === quote) {
        this.at++;
        return true;
      }
      if (char === '\\' && quote === '"' && this.at + 1 < this.text.length) this.escaped();
      else {
        if (char === '\\' && this.text[this.at + 1] === quote) this.at++;
        this.take();
      }
    }
    return false;
  }

  private escaped(): void {
    const code = /^\\x([\da-f]{2})/i.exec(this.text.slice(this.at, this.at + 4))?.[1];
    const known = escapes[this.text[this.at + 1]!];
    if (code !== undefined) {
      this.bytes.push(Number.parseInt(code, 16));
      this.at += 4;
    } else if (known !== undefined) {
      this.bytes.push(known);
      this.at += 2;
    } else {
      this.at++;
      this.take();
    }
  }

  /** Reads one character without interpreting it. */
  private take(): void {
    const char = String.fromCodePoint(this.text.codePointAt(this.at)!);
    this.bytes.push(...encoder.encode(char));
    this.at += char.length;
  }
}

export function parse(text: string): Line {
  return new Reader(text).line();
}

const byteCode = (byte: number) => `\\x${byte.toString(16).padStart(2, '0')}`;
const names: Readonly<Record<string, string>> = {
  '"': '\\"',
  '\\': '\\\\',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\b': '\\b',
  '\u0007': '\\a',
};

/** Writes a word in quotes, so that parse() can read it. Invisible characters are escaped. */
export function quoted(bytes: Uint8Array): string {
  const text = textOf(bytes);
  if (text === null) {
    const chars = [...bytes].map((byte) => {
      const char = String.fromCharCode(byte);
      return byte < 32 || byte > 126 ? (names[char] ?? byteCode(byte)) : (names[char] ?? char);
    });
    return `"${chars.join('')}"`;
  }
  const written = (char: string) =>
    names[char] ?? (shown(char) === char ? char : [...encoder.encode(char)].map(byteCode).join(''));
  return `"${[...text].map(written).join('')}"`;
}

/** Writes a word as briefly as possible, so that parse() can read it. */
export function quote(bytes: Uint8Array): string {
  const text = quoted(bytes);
  const inner = text.slice(1, -1);
  return inner === '' || /[\s\\"']/.test(inner) ? text : inner;
}
