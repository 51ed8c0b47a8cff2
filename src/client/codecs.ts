/**
 * Codecs: how values are converted to bytes and back. When a codec reads bytes that another codec
 * wrote, `decode` may throw, but it never returns a value that was not stored.
 */
import { types } from 'node:util';
import { type CompressionOptions, compressorOf } from './compression.js';
import { richFromText, richToText } from './rich-json.js';

/** Converts values of type `T` to and from the bytes stored in the cluster. */
export interface Codec<T> {
  /** Encodes a value. Throws if the codec doesn't support the value. */
  encode(value: T): Uint8Array;
  /** Decodes a value. Throws if the bytes can't have come from this codec's `encode`. */
  decode(bytes: Uint8Array): T;
  /**
   * Returns how many bytes the decoded value counts toward `maxBytes` in a near cache or replica.
   * Without this method, the encoded length is used. A near cache counts more if it finds that the
   * decoded value is larger. This method must never throw, whatever the input.
   */
  decodedSize?(bytes: Uint8Array): number;
}

/** A codec for values of any type. The cache or replica that uses it determines the type. */
export interface AnyCodec {
  /** Encodes a value. Throws if the codec doesn't support the value. */
  encode(value: unknown): Uint8Array;
  /** Decodes a value. Throws if the bytes can't have come from this codec's `encode`. */
  decode<T>(bytes: Uint8Array): T;
}

/** A MessagePack encoder and decoder, such as `new Packr()` from msgpackr. */
export interface Packer {
  /** Encodes a value. */
  pack(value: unknown): Uint8Array;
  /** Decodes a value. */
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
 * Creates a MessagePack codec, as in `codecs.msgpack(new Packr())`. Throws if the packer keeps its
 * record structures in memory, because other processes couldn't read its output.
 */
function msgpack(packer: Packer): AnyCodec {
  // A structure is a list of property names. If the packed bytes lack the name `member`, the packer
  // keeps its structures elsewhere, and other processes need `getStructures` to load them.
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

/** Wraps `inner` in a codec that compresses large values. It still reads uncompressed values. */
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

/** The built-in codecs. Caches and replicas use `json` unless you choose another one. */
export const codecs = {
  /** Stores values as JSON. */
  json,
  /** Extends JSON with Date, Map, Set, BigInt, `undefined`, byte arrays and all numbers. */
  rich,
  /** Stores strings as UTF-8. */
  text,
  /** Stores `Uint8Array` values unchanged. */
  bytes,
  /** Creates a MessagePack codec from a packer: `codecs.msgpack(new Packr())` with msgpackr. */
  msgpack,
  /** Wraps another codec to compress large values: `codecs.compressed(codecs.json, options)`. */
  compressed,
} as const;
