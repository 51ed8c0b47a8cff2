/**
 * A streaming parser for Redis and Valkey RDB files, which buffers at most one value at a time. It
 * finds the end of each value without decoding it, because RESTORE accepts the same encoding.
 */

import { Crc64 } from '../../statemachine/api/bytes.js';
import { KEY_BYTES_MAX } from '../../statemachine/api/keys.js';
import {
  DumpReader,
  kindOf,
  moduleIdBytes,
  moduleKind,
  moduleTypeIn,
} from '../../statemachine/api/payloads.js';
import { FileError } from '../file-error.js';
import { Code } from './codes.js';
import { HashTemplates, plainHashKind, plainHashOf, usesTemplate } from './hash-templates.js';
import { shownKey } from './shown-key.js';
import { type Shape, shapeOf } from './value-shapes.js';

/** A key with its value. The value is valid until the next record is requested. */
export interface RdbKey {
  readonly type: 'key';
  readonly database: number;
  readonly key: Uint8Array;
  /** The value's RDB type code. Valkey's own codes are shifted, so as not to clash with Redis's. */
  readonly kind: number;
  /** When the key expires, in unix ms, or 0 if it does not. */
  readonly dueMs: number;
  /** True if BLESS protects the key from eviction. */
  readonly isBlessed: boolean;
  /**
   * The value as it is in the file, except that a hash gets the fields of its template. Null if it
   * was not wanted, or is too long.
   */
  readonly value: Uint8Array | null;
  /** The total length of the value's strings after decompression, or a bitmap's length. */
  readonly valueBytes: number;
  /** The module's type name if this is a module value, otherwise null. */
  readonly module: string | null;
}

/** Something in the file that is not a key. */
export interface RdbOther {
  /** A field describes the file, such as `redis-ver`. A library contains functions. */
  readonly type: 'field' | 'library' | 'module data' | 'old functions';
  /** The name of the field or module. Otherwise empty. */
  readonly name: string;
  /** The value of the field or the code of the library. */
  readonly content: Uint8Array;
}

export type RdbRecord = RdbKey | RdbOther;

/** The file is damaged, truncated or in a newer format. The message gives the position. */
export class RdbError extends FileError {}

/** The opcodes and layouts of records that only matter to Redis's internals, and are skipped. */
const ignored: ReadonlyMap<number, Shape> = new Map<number, Shape>([
  // A database's size hint, a key's LFU frequency and LRU idle time, and a hash slot's size.
  [251, ['length', 'length']],
  [249, [1]],
  [248, ['length']],
  [244, ['length', 'length', 'length']],
  // A key's idle time in Redis Enterprise files.
  [107, ['length']],
]);
/**
 * This opcode has a different meaning in each server. Redis uses it for the metadata that modules
 * attach to a key, and Valkey for slot migrations. Both are skipped, using the two layouts below.
 */
const serverSpecificCode = 243;
const metadata: Shape = [[4, 'module']];
const movingSlots: Shape = ['string', ['length', 'length']];

const headerBytes = 9;
const checksumBytes = 8;
/** A DumpReader needs a type code, but this file only uses it to decode lengths and strings. */
const unusedKind = 0;
/** Earlier versions have no checksum. */
const checksumVersion = 5;
/** Maximum length of a string's header, which holds its encoding and lengths. */
const headBytesMax = 19;
/** Each command in an append-only file begins with an asterisk. */
const firstOfCommand = 42;
/** The approximate memory of a template's field in addition to its bytes. */
const templateFieldBytes = 200;
const noBytes = new Uint8Array(0);

/** A parsing step that yields null to suspend itself until more input arrives. */
type Waiting<T = void> = Generator<null, T, void>;

/** Returns whether a file that begins with these bytes is one of Redis or Valkey. */
export function isRdb(first: Uint8Array): boolean {
  return /^(REDIS\d{4}|VALKEY\d{3})/.test(String.fromCharCode(...first.subarray(0, headerBytes)));
}

export interface RdbOptions {
  /** Returns whether the value of a key is needed. The default is that none is. */
  readonly wants?: (
    database: number,
    key: Uint8Array,
    kind: number,
    module: string | null,
  ) => boolean;
  /** Maximum length of a value. Longer ones are skipped. */
  readonly valueBytesMax?: number;
  /** Called with the number of additional bytes before they are allocated. */
  readonly onGrow?: (bytes: number) => void;
}

export class RdbReader {
  private readonly records = this.run();
  private readonly checksum = new Crc64();
  private readonly templates = new HashTemplates();
  /** Contains the part of the file that was not read yet, and the value that is being read. */
  private buffer = new Uint8Array(noBytes);
  private end = 0;
  /** Decodes lengths and strings from the buffer. */
  private input = new DumpReader(unusedKind, noBytes);
  /** Position of the buffer in the file. */
  private bufferAt = 0;
  /** The position in the buffer up to which the checksum has been computed. */
  private summed = 0;
  /** Where the value that is being read begins in the buffer, or -1 if it is not kept. */
  private valueFrom = -1;
  private valueBytes = 0;
  private isOfValkey = false;
  private version = 0;
  private isEnded = false;
  /** The key that was read last, for errors. */
  private lastKey: Uint8Array | null = null;
  private isInValue = false;

  constructor(private readonly options: RdbOptions = {}) {}

  /** The number of bytes that were read. */
  get position(): number {
    return this.bufferAt + this.input.at;
  }

  /** Returns the records that are complete with this piece. Throws RdbError. */
  read(piece: Uint8Array): Generator<RdbRecord, void, void> {
    this.add(piece);
    return this.complete();
  }

  /** Returns the last records. Throws RdbError if the file is not complete. */
  finish(): Generator<RdbRecord, void, void> {
    this.isEnded = true;
    return this.complete();
  }

  private *complete(): Generator<RdbRecord, void, void> {
    for (;;) {
      const { value, done } = this.records.next();
      if (done === true || value === null) return;
      yield value;
    }
  }

  private add(piece: Uint8Array): void {
    const { input, options } = this;
    const valueBytesMax = options.valueBytesMax ?? Number.POSITIVE_INFINITY;
    this.sum(input.at);
    if (this.valueFrom >= 0 && this.end - this.valueFrom > valueBytesMax) this.valueFrom = -1;
    const from = this.valueFrom < 0 ? input.at : this.valueFrom;
    const kept = this.end - from;
    if (this.end + piece.length > this.buffer.length) {
      const least = kept + piece.length;
      if (least > this.buffer.length) {
        const size = Math.max(2 * this.buffer.length, least);
        options.onGrow?.(size - this.buffer.length);
        const wider = new Uint8Array(size);
        wider.set(this.buffer.subarray(from, this.end));
        this.buffer = wider;
      } else this.buffer.copyWithin(0, from, this.end);
      this.bufferAt += from;
      this.summed -= from;
      if (this.valueFrom >= 0) this.valueFrom = 0;
      input.at -= from;
      this.end = kept;
    }
    this.buffer.set(piece, this.end);
    this.end += piece.length;
    this.input = new DumpReader(unusedKind, this.buffer.subarray(0, this.end));
    this.input.at = input.at;
  }

  private sum(to: number): void {
    this.checksum.add(this.buffer, this.summed, to);
    this.summed = to;
  }

  private get left(): number {
    return this.end - this.input.at;
  }

  private damaged(why = 'the file is damaged'): RdbError {
    const isCut = this.isEnded && this.left < headBytesMax;
    const text = isCut ? 'the file is truncated' : why;
    const record = this.isInValue ? 'in the value of' : 'after';
    const nearKey = this.lastKey === null ? '' : `, ${record} '${shownKey(this.lastKey)}'`;
    return new RdbError(`${text} (at byte ${this.position}${nearKey})`);
  }

  /** Parses the whole file. All codes from `Code.library` (245) up are opcodes, not value types. */
  private *run(): Generator<RdbRecord | null, void, void> {
    yield* this.header();
    let database = 0;
    let dueMs = 0;
    let isBlessed = false;
    for (;;) {
      const code = this.left > 0 ? this.input.nextByte()! : yield* this.byte();
      if (code === Code.end) {
        yield* this.checkSum();
        return yield* this.refuseCommands();
      }
      if (code === Code.database) database = yield* this.number();
      else if (code === Code.dueMs || code === Code.dueSeconds) {
        dueMs = yield* this.due(code === Code.dueMs);
      } else if (code === Code.blessed && !this.isOfValkey) isBlessed = true;
      else if (code === Code.hashTemplate && !this.isOfValkey) yield* this.template();
      else if (code >= Code.library || ignored.has(code) || code === serverSpecificCode) {
        const other = yield* this.other(code);
        if (other !== null) yield other;
      } else {
        yield yield* this.key(kindOf(code, this.isOfValkey), database, dueMs, isBlessed);
        dueMs = 0;
        isBlessed = false;
        this.valueFrom = -1;
      }
      this.isInValue = false;
    }
  }

  private *header(): Waiting {
    yield* this.wait(headerBytes);
    const first = this.buffer.subarray(0, headerBytes);
    if (!isRdb(first)) throw new RdbError('this is not a Redis or Valkey RDB file');
    const [, name, version] = /^([A-Z]+)(\d+)$/.exec(String.fromCharCode(...first))!;
    this.isOfValkey = name === 'VALKEY';
    this.version = Number(version);
    this.input.at = headerBytes;
  }

  private *checkSum(): Waiting {
    this.sum(this.input.at);
    if (this.version < checksumVersion) return;
    yield* this.wait(checksumBytes);
    if (this.left < checksumBytes) throw this.damaged();
    const { at } = this.input;
    const stored = this.buffer.subarray(at, at + checksumBytes);
    this.input.at += checksumBytes;
    const sum = this.checksum.sum();
    // Redis writes zeros if its checksums are switched off.
    if (stored.every((byte) => byte === 0) || stored.every((byte, nth) => byte === sum[nth]))
      return;
    throw new RdbError('the file is damaged: its checksum is wrong');
  }

  /** Rejects an append-only file from Redis 4 to 6, which is an RDB file followed by commands. */
  private *refuseCommands(): Waiting {
    yield* this.wait(1);
    if (this.left === 0 || this.buffer[this.input.at] !== firstOfCommand) return;
    throw new RdbError(
      'this is an append-only file, whose last writes cannot be imported: save an RDB file, for ' +
        'example with redis-cli --rdb',
    );
  }

  private *due(isMs: boolean): Waiting<number> {
    const bytes = isMs ? 8 : 4;
    yield* this.wait(bytes);
    if (this.left < bytes) throw this.damaged();
    if (isMs) return this.input.time()!;
    const view = new DataView(this.buffer.buffer, this.input.at, bytes);
    this.input.at += bytes;
    return view.getInt32(0, true) * 1000;
  }

  /** Reads a record that is not a key. Returns null if it has no meaning here. */
  private *other(code: number): Waiting<RdbOther | null> {
    if (code === Code.field) {
      const name = shownKey(yield* this.string());
      return { type: 'field', name, content: yield* this.string() };
    }
    if (code === Code.library) {
      return { type: 'library', name: '', content: yield* this.string() };
    }
    if (code === Code.moduleData) {
      const name = yield* this.moduleType();
      // Skip the module's ID, two numbers that say when Redis loads the data, and the data itself.
      yield* this.pass(['length', 'length', 'length', 'module']);
      return { type: 'module data', name, content: noBytes };
    }
    if (code === Code.oldFunctions) {
      // Skip the name, the engine, an optional description and the code.
      yield* this.pass(['string', 'string', ['string'], 'string']);
      return { type: 'old functions', name: '', content: noBytes };
    }
    yield* this.pass(ignored.get(code) ?? (this.isOfValkey ? movingSlots : metadata));
    return null;
  }

  private *key(
    storedKind: number,
    database: number,
    dueMs: number,
    isBlessed: boolean,
  ): Waiting<RdbKey> {
    const shape = shapeOf(storedKind);
    if (shape === null) {
      const isOldModule = storedKind === 6;
      throw this.damaged(
        isOldModule
          ? 'a module value from a Redis 4.0 release candidate can only be read by that module'
          : `unknown value type ${storedKind}: the file is damaged, or newer than Redis 8.12 and ` +
              "Valkey 9.1. If it is newer, load it into its server and use 'import follow " +
              "--no-psync', which copies all other keys",
      );
    }
    const key = this.wholeString() ?? (yield* this.string());
    this.lastKey = key;
    this.isInValue = true;
    this.valueBytes = 0;
    const module = storedKind === moduleKind ? yield* this.moduleType() : null;
    const kind = usesTemplate(storedKind) ? plainHashKind : storedKind;
    const isWanted = this.options.wants?.(database, key, kind, module) ?? false;
    // A hash is checked against its template even if it isn't wanted.
    this.valueFrom = isWanted || kind !== storedKind ? this.input.at : -1;
    if (!this.passWhole(shape)) yield* this.pass(shape);
    let value: Uint8Array | null =
      this.valueFrom < 0 ? null : this.buffer.subarray(this.valueFrom, this.input.at);
    if (value !== null && kind !== storedKind) value = this.withFields(storedKind, value, isWanted);
    const { valueBytes } = this;
    return { type: 'key', database, key, kind, dueMs, isBlessed, value, valueBytes, module };
  }

  private *template(): Waiting {
    const id = yield* this.number();
    const fields: Uint8Array[] = [];
    for (let left = yield* this.number(); left > 0; left--) {
      const field = yield* this.string();
      this.options.onGrow?.(templateFieldBytes + field.length);
      fields.push(field);
    }
    if (!this.templates.add(id, fields)) throw this.damaged();
  }

  /** Converts a hash that uses a template. Returns null if it isn't wanted, or gets too long. */
  private withFields(kind: number, value: Uint8Array, isWanted: boolean): Uint8Array | null {
    const hash = this.templates.read(kind, value);
    if (hash === null) throw this.damaged();
    const { bytes } = hash.template;
    this.valueBytes += bytes;
    const fits = value.length + bytes <= (this.options.valueBytesMax ?? Number.POSITIVE_INFINITY);
    return isWanted && fits ? plainHashOf(hash) : null;
  }

  /**
   * A fast path for `string`, which avoids the cost of generators for the many short records.
   * Returns null unless the whole string is already in the buffer.
   */
  private wholeString(): Uint8Array | null {
    const { input } = this;
    if (this.left < headBytesMax) return null;
    const from = input.at;
    const bytes = input.openString();
    const isWhole = bytes >= 0 && bytes <= this.left && bytes <= KEY_BYTES_MAX;
    input.at = from;
    const string = isWhole ? input.string() : null;
    if (string === null) input.at = from;
    return string?.slice() ?? null;
  }

  /** A fast path for `pass`. Returns false unless the value is a single, fully buffered string. */
  private passWhole(shape: Shape): boolean {
    if (shape.length !== 1 || shape[0] !== 'string' || this.left < headBytesMax) return false;
    const { input } = this;
    const from = input.at;
    const bytes = input.openString();
    if (bytes < 0 || bytes > this.left) {
      input.at = from;
      return false;
    }
    this.valueBytes += input.openedLength;
    input.at += bytes;
    return true;
  }

  /** Skips over `times` repetitions of these parts. */
  private *pass(parts: Shape, times = 1): Waiting {
    for (let left = times; left > 0; left--) {
      for (const part of parts) {
        if (typeof part === 'object') yield* this.pass(part, yield* this.number());
        else if (part === 'module') yield* this.passModuleValue();
        else if (part === 'elements') yield* this.passElements();
        else if (part === 'values') yield* this.passValues();
        else if (part === 'bitmap') yield* this.passBitmap();
        else {
          if (this.left < headBytesMax) yield* this.wait(headBytesMax);
          const bytes = typeof part === 'number' ? part : this.open(part);
          if (bytes < 0) throw this.damaged();
          if (bytes <= this.left) this.input.at += bytes;
          else yield* this.skip(bytes);
        }
      }
    }
  }

  /**
   * Reads a part's header. Returns the length of its body, or -1 if the header is invalid. `text`
   * is a double in decimal, whose length bytes 253 to 255 stand for NaN and the infinities.
   */
  private open(part: 'string' | 'length' | 'text'): number {
    const { input } = this;
    if (part === 'string') {
      const bytes = input.openString();
      this.valueBytes += input.openedLength;
      return bytes;
    }
    if (part === 'length') return input.number() >= 0 ? 0 : -1;
    const length = input.nextByte() ?? -1;
    return length > 252 ? 0 : length;
  }

  /** Peeks at the module ID that comes next, and returns the type name that it encodes. */
  private *moduleType(): Waiting<string> {
    yield* this.wait(moduleIdBytes);
    const name = moduleTypeIn(this.buffer.subarray(this.input.at, this.end));
    if (name === null) throw this.damaged();
    return name;
  }

  private *passModuleValue(): Waiting {
    for (let code = yield* this.number(); code !== 0; code = yield* this.number()) {
      yield* this.passOne(moduleParts, code);
    }
  }

  /**
   * Skips a value of Redis's array type (RDB type code 28, which isn't a list). It consists of the
   * element count, an optional insert position, and then each element's index, type code and
   * content.
   */
  private *passElements(): Waiting {
    const count = yield* this.number();
    yield* this.pass([['length']]);
    for (let left = count; left > 0; left--) {
      yield* this.pass(['length']);
      yield* this.passOne(elementParts, yield* this.number());
    }
  }

  private *passValues(): Waiting {
    const template = this.templates.find(yield* this.number());
    if (template === null) throw this.damaged();
    yield* this.pass(['string'], template.fields.length);
  }

  private *passBitmap(): Waiting {
    const length = yield* this.number();
    yield* this.pass(['string']);
    this.valueBytes = length;
  }

  /** Skips the part that `parts` lists for this type code. */
  private *passOne(parts: Shape, code: number): Waiting {
    const part = parts[code];
    if (part === undefined) throw this.damaged();
    yield* this.pass([part]);
  }

  /** Reads a string that isn't part of a value, such as a key, a field or a library's code. */
  private *string(): Waiting<Uint8Array> {
    yield* this.wait(headBytesMax);
    const from = this.input.at;
    const bytes = this.input.openString();
    if (bytes < 0 || bytes > KEY_BYTES_MAX) throw this.damaged();
    const length = this.input.at - from + bytes;
    this.input.at = from;
    yield* this.wait(length);
    const string = this.left < length ? null : this.input.string();
    if (string === null) throw this.damaged();
    return string.slice();
  }

  private *number(): Waiting<number> {
    if (this.left < headBytesMax) yield* this.wait(headBytesMax);
    const number = this.input.number();
    if (number < 0) throw this.damaged();
    return number;
  }

  private *byte(): Waiting<number> {
    if (this.left < 1) yield* this.wait(1);
    const byte = this.input.nextByte();
    if (byte === null) throw this.damaged();
    return byte;
  }

  /** Waits until the buffer has this many bytes, or the file ends. */
  private *wait(bytes: number): Waiting {
    while (this.left < bytes && !this.isEnded) yield null;
  }

  private *skip(bytes: number): Waiting {
    for (let rest = bytes; ; ) {
      const here = Math.min(rest, this.left);
      this.input.at += here;
      rest -= here;
      if (rest === 0) return;
      if (this.isEnded) throw this.damaged();
      yield null;
    }
  }
}

/** The layouts of a module value's fields and of an array's elements, indexed by type code. */
const moduleParts: Shape = [0, 'length', 'length', 4, 8, 'string'];
const elementParts: Shape = ['string', 8, 8, 'string'];
