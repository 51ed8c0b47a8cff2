/**
 * Codecs: how values are converted to bytes and back. When a codec reads bytes that another codec
 * wrote, `decode` may throw, but it never returns a value that was not stored.
 */
import { types } from 'node:util';
import { type CompressionOptions, compressorOf } from './compression.js';
import { richFromText, richToText } from './rich-json.js';

/** Converts values of type `T` to the bytes that the cluster stores, and back. */
export interface Codec<T> {
  /** Returns the bytes of the value. Throws if the codec does not support the value. */
  encode(value: T): Uint8Array;
  /** Returns the value of the bytes. Throws if `encode` of this codec cannot have written them. */
  decode(bytes: Uint8Array): T;
  /**
   * Returns the size in bytes that near caches and replicas charge for the value of these bytes,
   * which is their length without this method. A near cache charges more if it finds that the
   * decoded value takes more. It must not throw, whatever the bytes are.
   */
  decodedSize?(bytes: Uint8Array): number;
}

/** A codec for values of any type. The caches and replicas that use it name the type. */
export interface AnyCodec {
  /** Returns the bytes of the value. Throws if the codec does not support the value. */
  encode(value: unknown): Uint8Array;
  /** Returns the value of the bytes. Throws if `encode` of this codec cannot have written them. */
  decode<T>(bytes: Uint8Array): T;
}

/** A MessagePack encoder and decoder, for example `new Packr()` of the package msgpackr. */
export interface Packer {
  /** Returns the bytes of a value. */
  pack(value: unknown): Uint8Array;
  /** Returns the value of the bytes. */
  unpack(bytes: Uint8Array): unknown;
}

/** Invalid UTF-8 is an error. Replacement characters would silently change the value. */
const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

const json: AnyCodec = {
  encode: (value) => {
    const text = JSON.stringify(value);
    if (text === undefined)
      throw new TypeError(`JSON has no ${typeof value} type, so this value cannot be stored`);
    return Buffer.from(text);
  },
  decode: (bytes) => JSON.parse(utf8.decode(bytes)),
};

const rich: AnyCodec = {
  encode: (value) => Buffer.from(richToText(value)),
  decode: <T>(bytes: Uint8Array) => richFromText(utf8.decode(bytes)) as T,
};

const text: Codec<string> = {
  encode: (value) => {
    if (typeof value !== 'string') throw new TypeError(`not a string: ${typeof value}`);
    return Buffer.from(value);
  },
  decode: (bytes) => utf8.decode(bytes),
};

const bytes: Codec<Uint8Array> = {
  encode: (value) => {
    if (!types.isUint8Array(value)) throw new TypeError(`not bytes: ${typeof value}`);
    return value;
  },
  decode: (value) => value,
};

/**
 * Returns a codec for MessagePack: `codecs.msgpack(new Packr())`. A packer that keeps its record
 * structures in memory is refused, because no other process could read what it writes.
 */
function msgpack(packer: Packer): AnyCodec {
  const namesMembers = Buffer.from(packer.pack({ member: 1 })).includes('member');
  if (!namesMembers && !('getStructures' in packer)) {
    throw new TypeError(
      'this packer keeps its structures in memory: create it without `structures`',
    );
  }
  return {
    encode: (value) => Buffer.from(packer.pack(value)),
    decode: <T>(value: Uint8Array) => packer.unpack(value) as T,
  };
}

/** Returns a codec that compresses larger values of `inner`, and reads uncompressed ones too. */
function compressed(inner: AnyCodec, options?: CompressionOptions): AnyCodec;
function compressed<T>(inner: Codec<T>, options?: CompressionOptions): Codec<T>;
function compressed<T>(inner: Codec<T>, options: CompressionOptions = {}): Codec<T> {
  checkCodec(inner);
  const { pack, unpack, sizeOf } = compressorOf(options);
  return {
    encode: (value) => pack(inner.encode(value)),
    decode: (stored) => inner.decode(unpack(stored)),
    decodedSize: sizeOf,
  };
}

/** Throws if an option is not a codec, for example the name of one. */
export function checkCodec<T>(codec: Codec<T>): void {
  if (typeof codec?.encode === 'function' && typeof codec.decode === 'function') return;
  throw new TypeError('codec must be an object with encode() and decode(), such as codecs.rich');
}

/** The codecs of the library. The default of caches and replicas is `json`. */
export const codecs = {
  /** JSON. */
  json,
  /** JSON that also holds Date, Map, Set, BigInt, undefined, bytes and all numbers. */
  rich,
  /** Strings as they are. */
  text,
  /** Bytes as they are, as `Uint8Array`. */
  bytes,
  /** MessagePack: `codecs.msgpack(new Packr())` with the package msgpackr. */
  msgpack,
  /** Compresses the larger values of another codec: `codecs.compressed(codecs.json)`. */
  compressed,
} as const;
