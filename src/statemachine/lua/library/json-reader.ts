/** The parser of cjson.decode(), which accepts more than JSON allows. */
import type { Machine } from '../machine.js';
import { numeralAt } from '../numbers.js';
import { sizes } from '../sizes.js';
import { Table } from '../table.js';
import { Opaque, type Value } from '../value.js';

export const jsonNull = new Opaque('null');
/** The field of a metatable that makes cjson.encode() write its table as an array. */
export const arrayMark = '__is_cjson_array';

export interface ReaderSettings {
  readonly decodeDepth: number;
  /** True if numbers that JSON forbids are accepted, such as hexadecimal ones, `inf` and `nan`. */
  readonly decodesInvalid: boolean;
  /**
   * True if decoded arrays get a metatable with `arrayMark`, so that empty ones are encoded as
   * arrays again.
   */
  readonly marksArrays: boolean;
}

/** Stack space for each nested table. */
export const levelBytes = 350;

const valueSteps = 8;

/** Symbols with their names in error texts. */
const symbols: Readonly<Record<string, string>> = {
  '{': 'T_OBJ_BEGIN',
  '}': 'T_OBJ_END',
  '[': 'T_ARR_BEGIN',
  ']': 'T_ARR_END',
  ',': 'T_COMMA',
  ':': 'T_COLON',
};
const words: readonly (readonly [word: string, kind: string, value: Value])[] = [
  ['null', 'T_NULL', jsonNull],
  ['true', 'T_BOOLEAN', true],
  ['false', 'T_BOOLEAN', false],
];
const values: ReadonlySet<string> = new Set(['T_STRING', 'T_NUMBER', 'T_BOOLEAN', 'T_NULL']);
const blanks = /[ \t\n\r]*/y;
const numberStart = /[-\d]/;
/** Numbers that C accepts but JSON does not. */
const invalidNumber = /\+|-?(?:0[x\d]|inf|nan)/iy;
/** Matches a number only if the next char cannot belong to it. */
const plainNumber = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?=[,\]} \n])/y;
const plainChars = /[^"\\\0]*/y;
const unescapes: Readonly<Record<string, string>> = {
  '"': '"',
  '\\': '\\',
  '/': '/',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
};
const unicode = /\\u([0-9a-f]{4})/iy;

/** Returns the UTF-8 encoding, with one char per byte. */
function utf8(code: number): string {
  if (code < 0x80) return String.fromCharCode(code);
  const tail = (shift: number) => 0x80 | ((code >> shift) & 0x3f);
  if (code < 0x800) return String.fromCharCode(0xc0 | (code >> 6), tail(0));
  if (code < 0x10000) return String.fromCharCode(0xe0 | (code >> 12), tail(6), tail(0));
  return String.fromCharCode(0xf0 | (code >> 18), tail(12), tail(6), tail(0));
}

export class JsonReader {
  private at = 0;
  /** Position, kind and value of the last token. */
  private start = 0;
  private kind = '';
  private read: Value;

  constructor(
    private readonly machine: Machine,
    private readonly settings: ReaderSettings,
    private readonly text: string,
  ) {}

  /** Parses the whole text as one value. */
  decode(): Value {
    this.next();
    const value = this.value(1);
    this.next();
    if (this.kind !== 'T_END') throw this.unexpected('the end');
    return value;
  }

  private unexpected(wanted: string) {
    const where = `at character ${this.start + 1}`;
    return this.machine.fault(`Expected ${wanted} but found ${this.kind} ${where}`);
  }

  /** Marks the last token as invalid. The reason replaces its kind in the error message. */
  private wrong(what: string, at = this.at): void {
    this.kind = what;
    this.start = at;
  }

  private found(kind: string, value: Value): void {
    this.kind = kind;
    this.read = value;
  }

  private is(kind: string): boolean {
    return this.kind === kind;
  }

  private match(pattern: RegExp): string | null {
    pattern.lastIndex = this.at;
    return pattern.exec(this.text)?.[0] ?? null;
  }

  private next(): void {
    const { text, settings } = this;
    let char = text[this.at] ?? '\0';
    if (char <= ' ') {
      this.at += this.match(blanks)!.length;
      char = text[this.at] ?? '\0';
    }
    this.start = this.at;
    const symbol = symbols[char];
    if (symbol !== undefined) {
      this.kind = symbol;
      this.at++;
    } else if (char === '"') this.string();
    else if (char === '\0') this.kind = 'T_END';
    else if (numberStart.test(char)) {
      const isTaken = settings.decodesInvalid || this.match(invalidNumber) === null;
      this.number(isTaken);
    } else this.word();
  }

  private word(): void {
    const { text, at, settings } = this;
    const word = words.find(([each]) => text.startsWith(each, at));
    if (word !== undefined) {
      this.at += word[0].length;
      this.found(word[1], word[2]);
    } else if (settings.decodesInvalid && this.match(invalidNumber) !== null) this.number(true);
    else this.wrong('invalid token');
  }

  /** Reads a number. `isTaken` is false if it has a form that the settings forbid. */
  private number(isTaken: boolean): void {
    const plain = this.match(plainNumber);
    if (plain !== null) {
      this.at += plain.length;
      return this.found('T_NUMBER', Number(plain));
    }
    const found = isTaken ? numeralAt(this.text, this.at) : null;
    if (found === null) return this.wrong('invalid number');
    this.at = found.end;
    this.found('T_NUMBER', found.value);
  }

  private string(): void {
    const { text, machine, at: start } = this;
    const parts: string[] = [];
    this.at++;
    for (;;) {
      const plain = this.match(plainChars)!;
      parts.push(plain);
      this.at += plain.length;
      const char = text[this.at] ?? '\0';
      if (char === '\0') return this.wrong('unexpected end of string');
      if (char === '"') break;
      const made = this.escaped();
      if (made === null) return;
      parts.push(made);
      machine.budget.need(parts.length * sizes.filledSlot);
    }
    this.at++;
    machine.making(this.at - start);
    this.found('T_STRING', parts.join(''));
  }

  /** Returns null if the escape sequence is invalid. */
  private escaped(): string | null {
    const char = this.text[this.at + 1] ?? '';
    const plain = unescapes[char];
    if (plain !== undefined) {
      this.at += 2;
      return plain;
    }
    const code = char === 'u' ? this.codePoint() : null;
    if (code === null) {
      this.wrong(char === 'u' ? 'invalid unicode escape code' : 'invalid escape code');
      return null;
    }
    return utf8(code);
  }

  private codeUnit(at: number): number {
    unicode.lastIndex = at;
    return Number.parseInt(unicode.exec(this.text)?.[1] ?? '', 16);
  }

  /** Code points above 65535 consist of two escape sequences. */
  private codePoint(): number | null {
    const first = this.codeUnit(this.at);
    if (Number.isNaN(first) || (first & 0xfc00) === 0xdc00) return null;
    if ((first & 0xfc00) !== 0xd800) {
      this.at += 6;
      return first;
    }
    const second = this.codeUnit(this.at + 6);
    if ((second & 0xfc00) !== 0xdc00) return null;
    this.at += 12;
    return 0x10000 + ((first & 0x3ff) << 10) + (second & 0x3ff);
  }

  /** Parses the value that starts at the last token. `depth` is its nesting depth. */
  private value(depth: number): Value {
    const { machine, kind } = this;
    machine.took(valueSteps);
    if (values.has(kind)) return this.read;
    if (kind !== 'T_OBJ_BEGIN' && kind !== 'T_ARR_BEGIN') throw this.unexpected('value');
    if (depth > this.settings.decodeDepth) {
      const where = `at character ${this.at}`;
      throw machine.fault(`Found too many nested data structures (${depth}) ${where}`);
    }
    if (depth * levelBytes > machine.stackLeft) throw machine.overflow();
    machine.budget.allocate(sizes.table);
    const table = new Table();
    this.next();
    if (kind === 'T_OBJ_BEGIN') this.fillObject(table, depth);
    else this.fillList(table, depth);
    return table;
  }

  private fillObject(table: Table, depth: number): void {
    if (this.is('T_OBJ_END')) return;
    for (;;) {
      if (!this.is('T_STRING')) throw this.unexpected('object key string');
      const key = this.read;
      this.next();
      if (!this.is('T_COLON')) throw this.unexpected('colon');
      this.next();
      this.machine.budget.allocate(table.set(key, this.value(depth + 1)));
      this.next();
      if (this.is('T_OBJ_END')) return;
      if (!this.is('T_COMMA')) throw this.unexpected('comma or object end');
      this.next();
    }
  }

  private fillList(table: Table, depth: number): void {
    if (this.settings.marksArrays) {
      this.machine.took(valueSteps);
      table.meta = new Table();
      this.machine.budget.allocate(sizes.table + table.meta.set(arrayMark, true));
      table.meta.isFixed = true;
    }
    if (this.is('T_ARR_END')) return;
    for (;;) {
      this.machine.budget.allocate(table.append(this.value(depth + 1)));
      this.next();
      if (this.is('T_ARR_END')) return;
      if (!this.is('T_COMMA')) throw this.unexpected('comma or array end');
      this.next();
    }
  }
}
