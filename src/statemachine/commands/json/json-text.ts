/** Serializes a document's values as JSON, formatting numbers and escapes exactly as Redis does. */
import { agreedLimits } from '../../../agreed-limits.js';
import { stringBytesMax } from '../../specs/spec-helpers.js';
import type { ByteBuffer } from './byte-buffer.js';
import { contentOf, endOf, isStub, kindOf, numberAt, Tag } from './packed.js';
import type { JsonLocation } from './pages.js';
import type { Reader } from './reader.js';
import { Refusal } from './work.js';

/** The options of JSON.GET, with one character per byte. */
export interface Layout {
  readonly indent: string;
  readonly newline: string;
  readonly space: string;
}

export const compact: Layout = { indent: '', newline: '', space: '' };

/** What to serialize: one value, an array of values, or an object whose names are in UTF-8. */
export type Shown<Value = JsonLocation> =
  | Value
  | readonly Value[]
  | ReadonlyMap<Uint8Array, Value | readonly Value[]>;

const [QUOTE, COMMA, COLON, BACKSLASH, OPEN_ARRAY, OPEN_OBJECT] = [34, 44, 58, 92, 91, 123];
/** In ASCII, `]` and `}` come this far after `[` and `{`. */
const CLOSING = 2;
const controls = Array.from({ length: 0x20 }, (_, byte) =>
  JSON.stringify(String.fromCharCode(byte)).slice(1, -1),
);

/**
 * Returns the shortest text that parses back to the same double and doesn't look like an integer.
 */
export function textOfDouble(double: number): string {
  if (double === 0) return Object.is(double, -0) ? '-0.0' : '0.0';
  const size = Math.abs(double);
  if (size < 1e-5 || size >= 1e16) return double.toExponential().replace('+', '');
  return Number.isInteger(double) ? `${double}.0` : String(double);
}

export class TextWriter {
  /** Number of bytes that the caller has taken from `out`. */
  taken = 0;
  private depth = 0;
  private readonly isCompact: boolean;
  private readonly pieceBytes: number;

  constructor(
    private readonly reader: Reader,
    private readonly out: ByteBuffer,
    private readonly layout: Layout,
    /** If given, pieces have this size, and may end in the middle of a string or name. */
    private readonly stringPieceBytes = Number.POSITIVE_INFINITY,
  ) {
    this.pieceBytes = Math.min(stringPieceBytes, agreedLimits.streamedPieceBytes);
    this.isCompact = layout.indent === '' && layout.newline === '';
  }

  /**
   * Writes JSON to `out`. It yields after lengthy work, and whenever `out` holds a full piece,
   * which the caller must then take.
   * @throws Refusal if the text exceeds the maximum string length.
   */
  *write(shown: Shown): Generator<undefined> {
    if (Array.isArray(shown)) yield* this.entries(OPEN_ARRAY, shown);
    else if (shown instanceof Map) {
      this.open(OPEN_OBJECT);
      for (const [nth, [name, value]] of [...shown].entries()) {
        this.beginEntry(nth);
        this.name(name, 0, name.length);
        yield* this.write(value);
      }
      this.close(OPEN_OBJECT, shown.size);
    } else {
      const location = shown as JsonLocation;
      if (location.tag === Tag.arrayStub) yield* this.entries(OPEN_ARRAY, this.elements(location));
      else if (location.tag === Tag.stringStub)
        yield* this.longString(() => this.reader.string(location));
      else if (location.tag !== Tag.objectStub) this.packed(location.bytes, location.at);
      else yield* this.entries(OPEN_OBJECT, this.reader.inOrder(location));
    }
  }

  /** Finds the string again after each pause, in which its page may have moved. */
  private *longString(find: () => Uint8Array): Generator<undefined> {
    this.out.addByte(QUOTE);
    for (let from = 0; ; yield) {
      const bytes = find();
      const to = Math.min(bytes.length, from + this.stringPieceBytes);
      this.escaped(bytes, from, to);
      if (to === bytes.length) return this.out.addByte(QUOTE);
      from = to;
    }
  }

  private *elements(array: JsonLocation): Generator<JsonLocation> {
    let element = this.reader.element(array, 0);
    for (let left = array.count - 1; left > 0; left--) {
      yield element;
      element = this.reader.nextElement(element);
    }
    yield element;
  }

  /** Writes an array or an object. It pauses at each null in `locations` (see Reader.inOrder()). */
  private *entries(
    opening: number,
    locations: Iterable<JsonLocation | null>,
  ): Generator<undefined> {
    this.open(opening);
    let count = 0;
    for (const location of locations) {
      if (location !== null) {
        const { bytes, tag } = location;
        this.beginEntry(count++);
        if (opening === OPEN_OBJECT) {
          const start = contentOf(bytes, location.nameAt);
          if (location.at - start > this.stringPieceBytes) yield* this.longName(location);
          else this.name(bytes, start, location.at);
        }
        if (isStub(tag)) yield* this.write(location);
        else this.packed(bytes, location.at);
      }
      if (location !== null && this.out.length < this.pieceBytes) continue;
      this.checkLength();
      yield;
    }
    this.close(opening, count);
  }

  /** Writes a packed value, and returns the position after it. */
  private packed(bytes: Uint8Array, at: number): number {
    const tag = bytes[at]!;
    const kind = kindOf(tag);
    const end = endOf(bytes, at);
    const { out } = this;
    if (kind === 'string') this.string(bytes, contentOf(bytes, at), end);
    else if (kind === 'integer') out.addText(String(numberAt(bytes, at)));
    else if (kind === 'number') out.addText(textOfDouble(Number(numberAt(bytes, at))));
    else if (kind === 'null') out.addText('null');
    else if (kind === 'boolean') out.addText(tag === Tag.true ? 'true' : 'false');
    else {
      const opening = tag === Tag.array ? OPEN_ARRAY : OPEN_OBJECT;
      this.open(opening);
      let count = 0;
      for (let inner = contentOf(bytes, at); inner < end; inner = this.packed(bytes, inner)) {
        this.beginEntry(count++);
        if (tag === Tag.array) continue;
        const name = contentOf(bytes, inner);
        inner = endOf(bytes, inner);
        this.name(bytes, name, inner);
      }
      this.close(opening, count);
    }
    return end;
  }

  private open(opening: number): void {
    this.out.addByte(opening);
    this.depth++;
  }

  private beginEntry(nth: number): void {
    if (nth > 0) this.out.addByte(COMMA);
    if (!this.isCompact) this.beginLine();
  }

  private close(opening: number, count: number): void {
    this.depth--;
    if (count > 0 && !this.isCompact) this.beginLine();
    this.out.addByte(opening + CLOSING);
  }

  private beginLine(): void {
    const { out, layout } = this;
    out.addText(layout.newline);
    for (let level = 0; level < this.depth; level++) out.addText(layout.indent);
    this.checkLength();
  }

  private checkLength(): void {
    if (this.taken + this.out.length <= stringBytesMax) return;
    throw new Refusal(`ERR the JSON is longer than ${stringBytesMax} bytes: read it in parts`);
  }

  private name(bytes: Uint8Array, start: number, end: number): void {
    this.string(bytes, start, end);
    this.endName();
  }

  private *longName(member: JsonLocation): Generator<undefined> {
    yield* this.longString(() => this.reader.name(member));
    this.endName();
  }

  private endName(): void {
    this.out.addByte(COLON);
    if (this.layout.space !== '') this.out.addText(this.layout.space);
  }

  private string(bytes: Uint8Array, start: number, end: number): void {
    const { out } = this;
    out.addByte(QUOTE);
    this.escaped(bytes, start, end);
    out.addByte(QUOTE);
  }

  /** Also reserves the byte for the closing quote. */
  private escaped(bytes: Uint8Array, start: number, end: number): void {
    const { out } = this;
    let text = out.reserve(end - start + 1);
    let to = out.length;
    for (let at = start; at < end; at++) {
      const byte = bytes[at]!;
      if (byte >= 0x20 && byte !== QUOTE && byte !== BACKSLASH) text[to++] = byte;
      else {
        out.length = to;
        out.addText(controls[byte] ?? (byte === QUOTE ? '\\"' : '\\\\'));
        text = out.reserve(end - at);
        to = out.length;
      }
    }
    out.length = to;
  }
}
