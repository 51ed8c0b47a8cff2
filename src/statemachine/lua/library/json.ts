/** The library `cjson` as in Redis. */
import type { Machine } from '../machine.js';
import { textOfNumber } from '../numbers.js';
import { sizes } from '../sizes.js';
import { Table } from '../table.js';
import { typeName, type Value } from '../value.js';
import type { Arguments } from './arguments.js';
import { GrowingText } from './growing-text.js';
import { arrayMark, JsonReader, jsonNull, levelBytes } from './json-reader.js';
import { type Functions, libraryOf } from './library.js';

const escapes: Readonly<Record<string, string>> = {
  '"': '\\"',
  '\\': '\\\\',
  '/': '\\/',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
};

/** Bytes above ASCII are not escaped. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: these are escaped.
const escaped = /["\\/\u0000-\u001f\u007f]/g;

function withEscapes(text: string): string {
  // Replacing with a function is slow even if nothing matches.
  if (text.search(escaped) < 0) return text;
  const write = (char: string) =>
    escapes[char] ?? `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return text.replace(escaped, write);
}

/** The settings that a script can change. They are reset after the script. */
export class JsonSettings {
  encodeDepth = 1000;
  decodeDepth = 1000;
  precision = 14;
  /** Whether lists with gaps are converted to objects instead of raising an error. */
  convertsSparse = false;
  /**
   * A list is too sparse if its highest index exceeds both `sparseRatio` times its number of
   * elements and `sparseSafe`.
   */
  sparseRatio = 2;
  sparseSafe = 10;
  /** Whether NaN and infinities are encoded as they are, encoded as null, or refused. */
  encodesInvalid: boolean | 'null' = false;
  decodesInvalid = true;
  marksArrays = false;
  /** This setting has no effect. */
  keepsBuffer = true;

  /** Whether the running script may have changed a setting. */
  isChanged = false;

  begin(): void {
    if (this.isChanged) Object.assign(this, new JsonSettings());
  }
}

class Encoder {
  private readonly growing: GrowingText;
  /** The tables that are being encoded. */
  private readonly open: Table[] = [];
  /** How many bytes of the JSON text have already been charged to the script's memory. */
  private countedBytes = 0;

  constructor(
    private readonly machine: Machine,
    private readonly settings: JsonSettings,
    private readonly hasArrayMarks: boolean,
  ) {
    this.growing = new GrowingText(machine);
  }

  private quoted(text: string): string {
    return `"${this.growing.addChanged(text, withEscapes)}"`;
  }

  encode(value: Value, depth = 0): string {
    const { machine } = this;
    if (--machine.steps < 0) machine.end();
    if (value === undefined || value === jsonNull) return 'null';
    if (typeof value === 'boolean') return String(value);
    if (typeof value === 'string') return this.quoted(value);
    if (typeof value === 'number') return this.growing.add(this.number(value));
    if (value instanceof Table) return this.table(value, depth + 1);
    throw this.refusal(value, 'type not supported');
  }

  private refusal(value: Value, why: string) {
    return this.machine.fault(`Cannot serialise ${typeName(value)}: ${why}`);
  }

  private number(value: number): string {
    const { encodesInvalid, precision } = this.settings;
    if (Number.isFinite(value)) return textOfNumber(value, precision);
    if (encodesInvalid === 'null') return 'null';
    if (encodesInvalid) return textOfNumber(value).replace('-nan', 'nan');
    throw this.refusal(value, 'must not be NaN or Inf');
  }

  private table(table: Table, depth: number): string {
    if (depth > this.settings.encodeDepth) {
      throw this.machine.fault(`Cannot serialise, excessive nesting (${depth})`);
    }
    if (depth * levelBytes > this.machine.stackLeft) throw this.machine.overflow();
    this.machine.budget.work(table.positionCount);
    this.growing.add('{}');
    // Looking up the array mark may run a metamethod, which could remove this table from its
    // parent. Keeping it in `open` ensures that it still counts toward the script's memory.
    this.open[depth - 1] = table;
    const isMarked = this.isMarked(table, depth);
    const length = isMarked ? table.length : this.lengthOfList(table);
    const parts: string[] = [];
    if (isMarked || length > 0) {
      for (let at = 1; at <= length; at++) parts.push(this.encode(table.get(at), depth));
      return `[${parts.join()}]`;
    }
    for (
      let position = table.nextPosition(0);
      position >= 0;
      position = table.nextPosition(position + 1)
    ) {
      const key = table.keyAt(position);
      parts.push(`${this.key(key)}:${this.encode(table.valueAt(position), depth)}`);
    }
    return `{${parts.join()}}`;
  }

  private isMarked({ meta }: Table, depth: number): boolean {
    if (meta === null || !this.hasArrayMarks) return false;
    const { machine } = this;
    const { stackLeft, site, frame } = machine;
    if (meta.meta !== null && machine.isBounded) {
      const { bytes } = this.growing;
      machine.hold({ held: this.open, ownBytes: bytes });
      machine.budget.allocate(bytes - this.countedBytes);
      this.countedBytes = bytes;
    }
    // The lookup may call a function, which needs its stack space in addition to the encoder's.
    machine.takeRoom(depth * levelBytes);
    const mark = machine.index(meta, arrayMark);
    machine.stackLeft = stackLeft;
    machine.site = site;
    machine.frame = frame;
    return mark !== undefined && mark !== false;
  }

  private key(key: Value): string {
    if (typeof key === 'string') return this.quoted(key);
    if (typeof key === 'number') return `"${this.number(key)}"`;
    throw this.refusal(key, 'table key must be a number or string');
  }

  /** Returns 0 if the table must be encoded as an object. */
  private lengthOfList(table: Table): number {
    let highestKey = 0;
    let count = 0;
    for (
      let position = table.nextPosition(0);
      position >= 0;
      position = table.nextPosition(position + 1)
    ) {
      const key = table.keyAt(position);
      if (typeof key !== 'number' || key < 1 || !Number.isInteger(key)) return 0;
      highestKey = Math.max(highestKey, key);
      count++;
    }
    const { sparseRatio, sparseSafe, convertsSparse } = this.settings;
    const isSparse = sparseRatio > 0 && highestKey > count * sparseRatio && highestKey > sparseSafe;
    if (!isSparse) return highestKey;
    if (convertsSparse) return 0;
    throw this.refusal(table, 'excessively sparse array');
  }
}

const switches: ReadonlyMap<string, boolean> = new Map([
  ['on', true],
  ['off', false],
]);
const invalidNumbers = new Map<string, JsonSettings['encodesInvalid']>(switches);
invalidNumbers.set('null', 'null');
const intMax = 2 ** 31 - 1;

/** The functions that change settings. Each returns the resulting value. */
function settingFunctions(settings: JsonSettings, hasArrayMarks: boolean): Functions {
  const checked = (given: Arguments, argumentsMax: number) => {
    settings.isChanged = true;
    if (given.count > argumentsMax) throw given.fault(argumentsMax + 1, 'found too many arguments');
  };
  const whole = (given: Arguments, at: number, before: number, min: number, max = intMax) => {
    if (given.values[at - 1] === undefined) return before;
    const value = given.int32(at);
    if (value >= min && value <= max) return value;
    throw given.fault(1, `expected integer between ${min} and ${max}`);
  };
  const choice = <T extends boolean | string>(
    given: Arguments,
    before: T,
    options: ReadonlyMap<string, T>,
  ): T => {
    const [value] = given.values;
    if (value === undefined) return before;
    const named = typeof value === 'boolean' ? (value ? 'on' : 'off') : given.string(1);
    const found = options.get(named);
    if (found === undefined) throw given.fault(1, `invalid option '${named}'`);
    return found;
  };
  const markArrays = (given: Arguments) => {
    checked(given, 1);
    settings.marksArrays = choice(given, settings.marksArrays, switches);
    return settings.marksArrays;
  };
  return {
    ...(hasArrayMarks ? { decode_array_with_array_mt: markArrays } : {}),
    encode_max_depth: (given) => {
      checked(given, 1);
      settings.encodeDepth = whole(given, 1, settings.encodeDepth, 1);
      return settings.encodeDepth;
    },
    decode_max_depth: (given) => {
      checked(given, 1);
      settings.decodeDepth = whole(given, 1, settings.decodeDepth, 1);
      return settings.decodeDepth;
    },
    encode_number_precision: (given) => {
      checked(given, 1);
      settings.precision = whole(given, 1, settings.precision, 1, 14);
      return settings.precision;
    },
    encode_sparse_array: (given) => {
      checked(given, 3);
      settings.convertsSparse = choice(given, settings.convertsSparse, switches);
      settings.sparseRatio = whole(given, 2, settings.sparseRatio, 0);
      settings.sparseSafe = whole(given, 3, settings.sparseSafe, 0);
      return [settings.convertsSparse, settings.sparseRatio, settings.sparseSafe];
    },
    encode_invalid_numbers: (given) => {
      checked(given, 1);
      settings.encodesInvalid = choice(given, settings.encodesInvalid, invalidNumbers);
      return settings.encodesInvalid;
    },
    decode_invalid_numbers: (given) => {
      checked(given, 1);
      settings.decodesInvalid = choice(given, settings.decodesInvalid, switches);
      return settings.decodesInvalid;
    },
    encode_keep_buffer: (given) => {
      checked(given, 1);
      settings.keepsBuffer = choice(given, settings.keepsBuffer, switches);
      return settings.keepsBuffer;
    },
  };
}

/** Steps for creating a library. */
const librarySteps = 200;

/** `hasArrayMarks` is true if metatables can mark tables as arrays, as in Redis 8. */
export function jsonLibrary(
  machine: Machine,
  settings: JsonSettings,
  hasArrayMarks: boolean,
): Table {
  const only = (given: Arguments): Value => {
    if (given.count === 1) return given.values[0];
    throw given.fault(1, 'expected 1 argument');
  };
  const functions: Functions = {
    encode: (given) => {
      const json = new Encoder(machine, settings, hasArrayMarks).encode(only(given));
      machine.making(json.length);
      return json;
    },
    decode: (given) => {
      only(given);
      const text = given.string(1);
      machine.worked(text.length);
      if (text.length >= 2 && text.slice(0, 2).includes('\0')) {
        throw machine.fault('JSON parser does not support UTF-16 or UTF-32');
      }
      machine.holdAllocations();
      return new JsonReader(machine, settings, text).decode();
    },
    ...settingFunctions(settings, hasArrayMarks),
    new: () => {
      machine.took(librarySteps);
      machine.budget.allocate(Object.keys(functions).length * sizes.routine);
      return jsonLibrary(machine, new JsonSettings(), hasArrayMarks);
    },
  };
  const constants = { null: jsonNull, _NAME: 'cjson', _VERSION: '2.1.0' };
  return libraryOf(machine, functions, constants);
}
