/**
 * Compresses the larger values of another codec. A compressed value is
 *
 *     0xC1 't' 'g' 'z', the inflated length in 32 bits (big-endian), a zlib stream (RFC 1950)
 *
 * and all other bytes are those of the inner codec. Neither UTF-8 nor MessagePack can begin with
 * 0xC1, so readers without compression get an error and not a wrong value. Tags are appended to the
 * result and cut off before it is decoded, whatever its last bytes are (tagged.ts).
 */
import { constants, deflateSync, inflateSync } from 'node:zlib';
import { refuseUnknown } from './option-checks.js';

/** Options for `codecs.compressed()`. */
export interface CompressionOptions {
  /** Values smaller than this many bytes are stored uncompressed. Defaults to `1024`. */
  readonly minBytes?: number;
  /**
   * The maximum uncompressed size of a value, in bytes. Larger values are neither written nor
   * decompressed. Defaults to 16 MiB.
   */
  readonly maxBytes?: number;
  /** The zlib compression level, from 1 (fastest) to 9 (smallest). Defaults to `6`. */
  readonly level?: number;
}

const knownOptions: ReadonlySet<string> = new Set([
  'minBytes',
  'maxBytes',
  'level',
] satisfies (keyof CompressionOptions)[]);

const marker = Buffer.from('\xc1tgz', 'latin1');
const headerBytes = marker.length + 4;
/** The highest valid value of `minBytes` and `maxBytes`. */
const lengthMax = 2 ** 30;
/** No zlib stream inflates to more than this multiple of its length. */
const ratioMax = 1032;
/** Compression must shrink a value to this fraction to be worth each reader's CPU time. */
const keptShareMax = 7 / 8;

/** Thrown for a value that is too large. That depends on the data, so it isn't a program bug. */
export class TooLargeError extends RangeError {
  // A private field does not show when the error is logged.
  // It holds the value's uncompressed bytes, if they are known.
  readonly #plain: Uint8Array | null;

  constructor(message: string, plain: Uint8Array | null) {
    super(message);
    this.#plain = plain;
  }

  /**
   * Returns the uncompressed bytes, from which the codec can still decode the value. Returns null
   * if they aren't known, or if they would be mistaken for a compressed value.
   */
  readableBytes(): Buffer | null {
    return this.#plain === null || hasHeader(this.#plain) ? null : Buffer.from(this.#plain);
  }
}

interface Compressor {
  readonly pack: (plain: Uint8Array) => Uint8Array;
  readonly unpack: (bytes: Uint8Array) => Uint8Array;
  /**
   * Returns a stored value's uncompressed length. If its header claims an impossible length or more
   * than `maxBytes`, returns the stored length instead.
   */
  readonly sizeOf: (bytes: Uint8Array) => number;
}

export function compressorOf(options: CompressionOptions): Compressor {
  refuseUnknown(options, knownOptions, 'codecs.compressed');
  const { minBytes = 1024, maxBytes = 16 * 1024 * 1024, level = 6 } = options;
  checkRange('minBytes', minBytes, 0, lengthMax);
  checkRange('maxBytes', maxBytes, 1, lengthMax);
  checkRange('level', level, 1, 9);
  const checkLength = (length: number, plain: Uint8Array | null = null) => {
    if (length <= maxBytes) return;
    throw new TooLargeError(
      `the value has ${length} bytes without compression, and codecs.compressed() allows ` +
        `${maxBytes}: raise its maxBytes in all processes`,
      plain,
    );
  };
  return {
    pack: (plain) => {
      checkLength(plain.length, plain);
      // Such bytes would be mistaken for a compressed value if they were stored as they are.
      if (hasHeader(plain)) return deflate(plain, level);
      if (plain.length < minBytes) return plain;
      const packed = deflate(plain, level);
      return packed.length <= plain.length * keptShareMax ? packed : plain;
    },
    unpack: (bytes) => {
      if (!hasHeader(bytes)) return bytes;
      checkLength(inflatedLength(bytes));
      return inflate(bytes);
    },
    sizeOf: (bytes) => {
      const length = inflatedLength(bytes);
      return length <= Math.min(maxBytes, bytes.length * ratioMax) ? length : bytes.length;
    },
  };
}

function hasHeader(bytes: Uint8Array): boolean {
  return bytes.length >= headerBytes && marker.every((byte, at) => bytes[at] === byte);
}

function inflatedLength(bytes: Uint8Array): number {
  if (!hasHeader(bytes)) return bytes.length;
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(marker.length);
}

function deflate(plain: Uint8Array, level: number): Buffer {
  const length = Buffer.allocUnsafe(4);
  length.writeUInt32BE(plain.length);
  return Buffer.concat([marker, length, deflateSync(plain, { level })]);
}

/** Inflates a value. It never produces more than the header's length, whatever the stream holds. */
function inflate(bytes: Uint8Array): Buffer {
  const length = inflatedLength(bytes);
  // The result is a view into zlib's chunk, so a larger chunk would retain memory that the cache
  // doesn't count. The extra byte keeps zlib from filling the chunk and allocating another.
  const chunkSize = Math.max(length + 1, constants.Z_MIN_CHUNK);
  try {
    const plain = inflateSync(bytes.subarray(headerBytes), { chunkSize, maxOutputLength: length });
    if (plain.length !== length) throw new Error(`it has ${plain.length} of ${length} bytes`);
    return plain;
  } catch (cause) {
    throw new Error(`the compressed value is damaged: ${(cause as Error).message}`, { cause });
  }
}

function checkRange(name: string, value: number, min: number, max: number): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  throw new RangeError(`${name} must be an integer from ${min} to ${max}: ${String(value)}`);
}
