/**
 * Describes a binary record as an ordered list of fields, so that its encoder and decoder come from
 * one definition and can't disagree. For example, `{ group: 'u32', term: 'integer' }` describes a
 * record of 12 bytes. Numbers are big-endian.
 */
import { type ByteReader, ByteWriter, textBytes } from './byte-cursor.js';

/**
 * An `integer` is a whole number from 0 to 2^53 - 1, stored as a float64, and `integerOrNone` can
 * also be -1. A `text` is a UTF-8 string with a two-byte length prefix.
 */
type FieldKind = 'flag' | 'u32' | 'integer' | 'integerOrNone' | 'text' | 'textOrNull';

const fixedBytes: Record<FieldKind, number> = {
  flag: 1,
  u32: 4,
  integer: 8,
  integerOrNone: 8,
  text: 0,
  textOrNull: 0,
};

/** The kinds of fields that can store a value of type V. */
type KindOf<V> = [V] extends [boolean]
  ? 'flag'
  : [V] extends [number]
    ? 'u32' | 'integer' | 'integerOrNone'
    : [V] extends [string]
      ? 'text'
      : 'textOrNull';

export type Fields<T> = { readonly [Name in keyof T]: KindOf<T[Name]> };

export class Layout<T extends object> {
  /** The total size of all fields except texts. */
  readonly fixedBytes: number;
  private readonly names: readonly (keyof T)[];
  private readonly kinds: readonly FieldKind[];

  constructor(fields: Fields<T>) {
    this.names = Object.keys(fields) as (keyof T)[];
    this.kinds = Object.values(fields);
    this.fixedBytes = this.kinds.reduce((sum, kind) => sum + fixedBytes[kind], 0);
  }

  bytes(value: T): number {
    let bytes = this.fixedBytes;
    for (let at = 0; at < this.kinds.length; at++) {
      const kind = this.kinds[at]!;
      if (kind === 'text' || kind === 'textOrNull') {
        bytes += textBytes(value[this.names[at]!] as string | null);
      }
    }
    return bytes;
  }

  /** Encodes a record into a new buffer. */
  encode(value: T): Uint8Array {
    const writer = new ByteWriter(this.bytes(value));
    this.put(writer, value);
    return writer.since(0);
  }

  put(writer: ByteWriter, value: T): void {
    for (let at = 0; at < this.kinds.length; at++) {
      const field: unknown = value[this.names[at]!];
      switch (this.kinds[at]!) {
        case 'flag':
          writer.flag(field as boolean);
          break;
        case 'u32':
          writer.u32(field as number);
          break;
        case 'integer':
        case 'integerOrNone':
          writer.integer(field as number);
          break;
        default:
          writer.text(field as string | null);
      }
    }
  }

  /**
   * Reads the fields into `value`.
   *
   * @throws TgError PROTOCOL if the record is damaged.
   */
  take<U extends object>(reader: ByteReader, value: U): U & T {
    const taken = value as Record<keyof T, unknown>;
    for (let at = 0; at < this.kinds.length; at++) {
      taken[this.names[at]!] = this.field(reader, this.kinds[at]!);
    }
    return value as U & T;
  }

  private field(reader: ByteReader, kind: FieldKind): unknown {
    switch (kind) {
      case 'flag':
        return reader.flag();
      case 'u32':
        return reader.u32();
      case 'integer':
        return reader.integer();
      case 'integerOrNone':
        return reader.integer(-1);
      case 'text':
        return reader.text();
      case 'textOrNull':
        return reader.textOrNull();
    }
  }
}
