/**
 * Reads the fields of hashes and JSON documents through one interface, KeyReader, so that the rest
 * of search doesn't need to know how either type is stored.
 */
import { agreedLimits } from '../../agreed-limits.js';
import type { StreamedView } from '../../statemachine/api/keys.js';
import {
  ByteBuffer,
  compact,
  Document,
  HashItems,
  HashStrings,
  hashCode,
  type JsonLocation,
  jsonCode,
  locationOf,
  numberAt,
  Page,
  Path,
  Reader,
  Refusal,
  Selection,
  TextWriter,
  textOf,
  Work,
} from '../../statemachine/api/typed-reads.js';
import { SearchError, shown } from './search-error.js';
import type { Steps } from './steps.js';
import type { VectorBuffer } from './store/vector-buffer.js';

export const typeCodes = { HASH: hashCode, JSON: jsonCode } as const;
export type KeyType = keyof typeof typeCodes;

/** A key isn't indexed if its indexed fields, or evaluating their paths, exceed these limits. */
const INDEXED_BYTES_MAX = 1024 * 1024;
const PATH_STEPS_MAX = 100_000;
/** In `workBytes`, one step of evaluating a JSON path counts as this many bytes. */
const PATH_STEP_BYTES = 16;
const PIECE_BYTES = 64 * 1024;
/** Longer pieces are stored in buffers, because young-generation GC would copy heap strings. */
const STRING_PIECE_BYTES_MAX = 4096;

export type Piece = string | Uint8Array;
/** A text of any length, split into pieces that are small enough to copy in one step. */
export type Pieces = readonly Piece[];
/** A key's fields as pairs of name and value, in the form that replies use. */
export type Content = (readonly [name: Pieces, value: Pieces | null])[];

export interface CopiedField {
  /** Null represents JSON's null. */
  readonly text: Pieces | null;
  /** True for a JSON number. As in Redis, true and false count as the numbers 1 and 0. */
  readonly isNumber: boolean;
}

/** Accounts for bytes that are about to be copied, and throws if they exceed the limit. */
export type Charge = (bytes: number) => void;

/** A hash field name or a JSON path, parsed once so that it can be used with many keys. */
export class Locator {
  readonly bytes: Uint8Array;
  readonly path: Path;

  constructor(text: string) {
    this.bytes = Buffer.from(text, 'latin1');
    this.path = new Path(text);
  }
}

/**
 * Skips the start of a text that needn't be copied, such as the part before a phrase that a query
 * is looking for. find() returns the offset of the first byte that is needed, or `end` to skip the
 * whole text.
 */
export interface TextStart {
  find(bytes: Uint8Array, start: number, end: number): number;
}

/** Reads one key. The caller must not resume its generators after the key has changed. */
export interface KeyReader {
  /** True once a value has had the wrong type for its field, or a read limit was exceeded. */
  readonly isWrong: boolean;
  /** The log time at which the next hash field expires, or 0 if none has a deadline. */
  readonly fieldDueMs: number;
  /** The cost of the reads so far, expressed as an equivalent number of bytes. */
  readonly workBytes: number;
  /** Returns true if the field exists. As in Redis, a JSON null or an empty array counts. */
  has(at: Locator): boolean;
  /** Returns a field's values as strings. `type` selects the JSON types that are accepted. */
  values(at: Locator, type: keyof typeof kindsByType, from?: TextStart): string[];
  /** Returns false if there is no vector of this length. */
  readVector(at: Locator, into: VectorBuffer): boolean;
  /** Copies a field in the form that replies use. Returns null if it doesn't exist. */
  copy(at: Locator, charge: Charge): Steps<CopiedField | null>;
  copyAll(charge: Charge): Steps<Content>;
}

export function openKey(keyspace: StreamedView, record: number): KeyReader {
  const isHash = keyspace.typeOf(record) === hashCode;
  return isHash ? new HashReader(keyspace, record) : new JsonReader(keyspace, record);
}

export function keyName(keyspace: StreamedView, record: number): string {
  const start = keyspace.keyStart(record);
  return latin1(keyspace.keyBuffer(record).subarray(start, start + keyspace.keyLength(record)));
}

/** Throws if a JSON path is invalid. `isSingle` is true if it selects at most one value. */
export function checkPath(text: string): { readonly isSingle: boolean } {
  try {
    if (text.length > agreedLimits.jsonPathBytesMax) throw new Refusal();
    const isSingle = new Path(text).segments.every(
      (segment) =>
        (segment.is === 'names' && segment.names.length === 1) ||
        (segment.is === 'indexes' && segment.indexes.length === 1),
    );
    return { isSingle };
  } catch (error) {
    throw error instanceof Refusal ? new SearchError(`Invalid JSONPath '${shown(text)}'`) : error;
  }
}

function latin1(bytes: Uint8Array, start = 0, end = bytes.length): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString('latin1');
}

export function textOfPiece(piece: Piece): string {
  return typeof piece === 'string' ? piece : latin1(piece);
}

/** Calls `find` again after each pause, because compaction may have moved the bytes. */
function* copyPieces(find: () => Uint8Array | null, charge: Charge): Steps<Pieces | null> {
  const pieces: Piece[] = [];
  for (let at = 0, bytes = find(); bytes !== null; at += PIECE_BYTES, bytes = find()) {
    if (at === 0) charge(bytes.length);
    const piece = bytes.subarray(at, at + PIECE_BYTES);
    pieces.push(piece.length > STRING_PIECE_BYTES_MAX ? Buffer.from(piece) : latin1(piece));
    if (at + PIECE_BYTES >= bytes.length) return pieces;
    yield;
  }
  return null;
}

class BoundedReader {
  isWrong = false;
  protected readBytes = 0;

  constructor(
    protected readonly keyspace: StreamedView,
    protected readonly record: number,
  ) {}

  /** Returns null if the text is too long, or not needed. */
  protected text(bytes: Uint8Array, start: number, end: number, from?: TextStart): string | null {
    if (!this.mayRead(end - start)) return null;
    if (from === undefined) return latin1(bytes, start, end);
    const first = from.find(bytes, start, end);
    return first === end ? null : latin1(bytes, first, end);
  }

  protected mayRead(bytes: number): boolean {
    this.readBytes += bytes;
    this.isWrong ||= this.readBytes > INDEXED_BYTES_MAX;
    return !this.isWrong;
  }
}

class HashReader extends BoundedReader implements KeyReader {
  get fieldDueMs(): number {
    return this.open().nextDueMs;
  }

  get workBytes(): number {
    return this.readBytes;
  }

  has(at: Locator): boolean {
    return this.seek(at) !== null;
  }

  values(at: Locator, _: unknown, from?: TextStart): string[] {
    const value = this.seek(at);
    const text = value && this.text(value.bytes, value.start, value.end, from);
    return text === null ? [] : [text];
  }

  readVector(at: Locator, into: VectorBuffer): boolean {
    const bytes = this.find(at);
    if (bytes === null || !this.mayRead(bytes.length)) return false;
    this.isWrong = !into.decode(bytes);
    return !this.isWrong;
  }

  *copy(at: Locator, charge: Charge): Steps<CopiedField | null> {
    const text = yield* copyPieces(() => this.find(at), charge);
    return text && { text, isNumber: false };
  }

  *copyAll(charge: Charge): Steps<Content> {
    const content: Content = [];
    const strings = new HashStrings(this.open(), 'both');
    for (let position = 0, { count } = this.open(); position < count; position++) {
      const name = yield* copyPieces(() => this.itemAt(position, strings, 0), charge);
      const value = yield* copyPieces(() => this.itemAt(position, strings, 1), charge);
      if (name !== null && value !== null) content.push([name, value]);
      yield;
    }
    return content;
  }

  private open(): HashItems {
    const hash = this.keyspace.collection(HashItems);
    this.keyspace.openTree(this.record, hash);
    return hash;
  }

  private find(at: Locator): Uint8Array | null {
    const value = this.seek(at);
    return value === null ? null : value.bytes.subarray(value.start, value.end);
  }

  /** Returns a value's location, which is only valid until the next read of any tree. */
  private seek({ bytes: name }: Locator) {
    const hash = this.open();
    if (!hash.find(name, 0, name.length)) return null;
    hash.readValue();
    return hash.tree.nodes;
  }

  /**
   * Returns the name (`half` 0) or value (1) of the field at this index, or null if it has expired.
   */
  private itemAt(position: number, strings: HashStrings, half: 0 | 1): Uint8Array | null {
    const { tree } = this.open();
    tree.seekAt(position);
    tree.read();
    const { bytes, start, end } = tree.nodes;
    if (strings.isExpired?.(bytes, start)) return null;
    strings.locate(half, bytes, start, end);
    return bytes.subarray(strings.start, strings.end);
  }
}

/** The path that selects a whole JSON document. */
const root = new Locator('$');
const kindsByType = {
  texts: ['string'],
  tags: ['string', 'boolean'],
  numbers: ['integer', 'number'],
};

class JsonReader extends BoundedReader implements KeyReader {
  readonly fieldDueMs = 0;
  private readonly reader = new Reader(this, new Work(PATH_STEPS_MAX));

  get workBytes(): number {
    return this.readBytes + PATH_STEP_BYTES * this.reader.work.steps;
  }

  has(at: Locator): boolean {
    return this.eachSelected(at, () => {}) > 0;
  }

  page(rank: number): Page {
    const document = this.keyspace.collection(Document);
    this.keyspace.openTree(this.record, document);
    return document.page(rank);
  }

  values(at: Locator, type: keyof typeof kindsByType, from?: TextStart): string[] {
    const { reader } = this;
    const values: string[] = [];
    this.eachValue(at, (location) => {
      const { kind } = location;
      if (kind === 'null') return;
      if (!kindsByType[type].includes(kind)) this.isWrong = true;
      else if (type === 'numbers') values.push(String(numberAt(location.bytes, location.at)));
      else {
        const bytes =
          kind === 'string' ? reader.string(location) : textOf(reader, location, compact);
        const text = this.text(bytes, 0, bytes.length, from);
        if (text !== null) values.push(text);
      }
      // Count each value as four path steps, so that PATH_STEPS_MAX also limits their number.
      reader.work.add(4);
    });
    return values;
  }

  readVector(at: Locator, into: VectorBuffer): boolean {
    let count = 0;
    this.eachValue(at, ({ kind, bytes, at: start }) => {
      const isNumber = kind === 'number' || kind === 'integer';
      into.set(count++, isNumber ? Number(numberAt(bytes, start)) : Number.NaN);
    });
    if (count === 0) return false;
    this.isWrong ||= count !== into.numbers.length || !into.isValid;
    return !this.isWrong;
  }

  *copy({ path }: Locator, charge: Charge): Steps<CopiedField | null> {
    // The writer holds on to pages across yields, when compaction may move them, so we give it
    // copies. A large page with a single string is exempt, because the writer doesn't hold on to
    // it.
    const page = (rank: number) => {
      const found = this.page(rank);
      const { bytes, start, end } = found;
      if (end - start > PIECE_BYTES && isStringPage(found)) return found;
      return new Page(rank, Buffer.from(bytes.subarray(start, end)), 0, end - start);
    };
    const reader = new Reader({ page }, new Work(PATH_STEPS_MAX));
    try {
      const [location] = new Selection(reader, reader.root()).select(path.segments);
      if (location === undefined) return null;
      reader.work.stepsMax = Number.POSITIVE_INFINITY;
      if (!path.isRoot) return yield* copyValue(reader, location, charge);
      return { text: yield* copyJson(reader, location, charge), isNumber: false };
    } catch (error) {
      throw error instanceof Refusal ? new SearchError(error.message) : error;
    }
  }

  *copyAll(charge: Charge): Steps<Content> {
    return [[['$'], (yield* this.copy(root, charge))!.text]];
  }

  /** Visits the values that a path selects, flattening arrays by one level. */
  private eachValue(at: Locator, visit: (location: JsonLocation) => void): void {
    this.eachSelected(at, (location) => {
      if (location.kind === 'array') this.reader.forEach(location, visit);
      else if (location.kind !== 'null') visit(location);
    });
  }

  /** Returns the number of values that the path selects. */
  private eachSelected({ path }: Locator, visit: (location: JsonLocation) => void): number {
    const { reader } = this;
    try {
      const locations = new Selection(reader, reader.root()).select(path.segments);
      for (const location of locations) visit(location);
      return locations.length;
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      this.isWrong = true;
      return 0;
    }
  }
}

/**
 * Returns true if a page holds just one string. Its size alone doesn't show that, because a page of
 * an object's members can be large too, if one of them has a long name.
 */
function isStringPage({ bytes, start, end }: Page): boolean {
  const location = locationOf(bytes, start);
  return location.kind === 'string' && location.end === end;
}

function* copyValue(reader: Reader, location: JsonLocation, charge: Charge): Steps<CopiedField> {
  const { kind } = location;
  if (kind === 'null') return { text: null, isNumber: false };
  if (kind === 'string') {
    return { text: yield* copyPieces(() => reader.string(location), charge), isNumber: false };
  }
  const text = yield* copyJson(reader, location, charge);
  if (kind === 'boolean') return { text: [text[0] === 'true' ? '1' : '0'], isNumber: true };
  return { text, isNumber: kindsByType.numbers.includes(kind) };
}

function* copyJson(reader: Reader, location: JsonLocation, charge: Charge): Steps<Pieces> {
  const pieces: Piece[] = [];
  const out = new ByteBuffer();
  const steps = new TextWriter(reader, out, compact, PIECE_BYTES).write(location);
  for (;;) {
    const { done } = steps.next();
    pieces.push(...(yield* copyPieces(() => out.view(), charge))!);
    if (done) return pieces;
    out.clear();
    yield;
  }
}
