/**
 * Writes and validates the payloads of DUMP and RESTORE, in the format of Redis's rdb.c:
 *
 *   kind u8 | value (see dump-reader.ts) | RDB version u16 | CRC-64 of all preceding bytes
 *
 * The "kind" is what Redis calls the RDB type.
 */
import { Level, newestLevel } from '../../levels.js';
import { Crc64 } from '../bytes/crc64.js';
import { parseInt64 } from '../bytes/numbers.js';
import { DumpReader, Encoding } from './dump-reader.js';

/** Redis 7.0's RDB version, which all later versions can also read. */
const rdbVersion = 10;
/** The length of what follows the value in a payload. */
export const footerBytes = 10;
/** Shorter payloads contain no value. */
export const dumpBytesMin = footerBytes + 1;
/**
 * Valkey writes RDB versions of 80 and above, and gives kinds from 22 upward its own meanings. We
 * add `valkeyKinds` to those, so that every kind has a unique number here.
 */
const valkeyVersion = 80;
const valkeyKindMin = 22;
export const valkeyKinds = 0x100;
/** Maximum length of a 32-bit integer with its sign. Longer strings are not parsed as integers. */
const integerBytesMax = 11;

/** Returns the whole payload of a value that consists of these parts. */
export function dumpOf(
  kind: number,
  parts: readonly Uint8Array[],
  allocate = (length: number) => new Uint8Array(length),
): Uint8Array {
  let length = 1 + footerBytes;
  for (const part of parts) length += part.length;
  const bytes = allocate(length);
  bytes[0] = kind;
  let at = 1;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  bytes[at++] = kind < valkeyKinds ? rdbVersion : valkeyVersion;
  bytes[at++] = 0;
  new Crc64().add(bytes, 0, at).writeTo(bytes, at);
  return bytes;
}

/**
 * Writes a payload whose value is sent in parts. `head` is the start of the payload, including the
 * kind, and `restBytes` is the total size of the parts that follow it.
 */
export class DumpWriter {
  readonly length: number;
  private readonly checksum = new Crc64();

  constructor(
    readonly head: Uint8Array,
    restBytes: number,
    private readonly version = rdbVersion,
  ) {
    this.length = head.length + restBytes + footerBytes;
    this.checksum.add(head, 0, head.length);
  }

  /** Adds the next part of the value to the checksum and returns it unchanged. */
  add(part: Uint8Array): Uint8Array {
    this.checksum.add(part, 0, part.length);
    return part;
  }

  /** Returns the bytes after the value. */
  finish(): Uint8Array {
    const foot = new Uint8Array(footerBytes);
    foot[0] = this.version;
    foot.set(this.checksum.add(foot, 0, 2).sum(), 2);
    return foot;
  }
}

/** Encodes a string for a payload, in parts. */
export function dumpedString(value: Uint8Array): readonly Uint8Array[] {
  const integer = smallInteger(value);
  return integer === null ? [dumpedLength(value.length), value] : [integer];
}

/** Encodes the value as an integer if it is one of at most 32 bits, otherwise returns null. */
function smallInteger(value: Uint8Array): Uint8Array | null {
  if (value.length > integerBytesMax) return null;
  const integer = parseInt64(value, 0, value.length);
  if (typeof integer !== 'number' || integer !== (integer | 0)) return null;
  const bytes = new Uint8Array(5);
  const view = new DataView(bytes.buffer);
  view.setInt32(1, integer, true);
  const encoding =
    integer === (integer << 24) >> 24
      ? Encoding.int8
      : integer === (integer << 16) >> 16
        ? Encoding.int16
        : Encoding.int32;
  // The top two bits mark a special encoding. Encodings 0, 1 and 2 take 1, 2 and 4 bytes.
  bytes[0] = 0xc0 | encoding;
  return bytes.subarray(0, 1 + 2 ** encoding);
}

/** Encodes a length as RDB does. The first byte says whether it has 6, 14, 32 or 64 bits. */
export function dumpedLength(length: number): Uint8Array {
  if (length < 64) return Uint8Array.of(length);
  if (length < 16_384) return Uint8Array.of(0x40 | (length >> 8), length & 0xff);
  const isWide = length >= 2 ** 32;
  const bytes = new Uint8Array(isWide ? 9 : 5);
  bytes[0] = isWide ? 0x81 : 0x80;
  if (isWide) new DataView(bytes.buffer).setBigUint64(1, BigInt(length));
  else new DataView(bytes.buffer).setUint32(1, length);
  return bytes;
}

/** Like dumpedLength(), for the full 64-bit range. */
export function dumpedWide(value: bigint): Uint8Array {
  if (value < 2n ** 32n) return dumpedLength(Number(value));
  const bytes = new Uint8Array(9);
  bytes[0] = 0x81;
  new DataView(bytes.buffer).setBigUint64(1, value);
  return bytes;
}

export function dumpedDouble(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setFloat64(0, value, true);
  return bytes;
}

/** Encodes a time of the wall clock in unix ms. */
export function dumpedTime(timeMs: number): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigInt64(0, BigInt(timeMs), true);
  return bytes;
}

/**
 * Returns the kind of the value in a payload. If the cluster's level is below `valkeyPayloads`, a
 * Valkey payload isn't recognized as such, and its kind is read as one of Redis's.
 */
export function kindOfDump(payload: Uint8Array, level: number): number {
  const kind = payload[0]!;
  const at = payload.length - footerBytes;
  const version = payload[at]! | (payload[at + 1]! << 8);
  return kindOf(kind, version >= valkeyVersion && level >= Level.valkeyPayloads);
}

/** Converts the kind byte in a payload or RDB file to our unique number for it. */
export function kindOf(kind: number, isOfValkey: boolean): number {
  return isOfValkey && kind >= valkeyKindMin ? kind + valkeyKinds : kind;
}

/**
 * Returns true if the checksum is right. The version is not checked, because it only matters for
 * the kind of the value.
 */
export function isDump(payload: Uint8Array): boolean {
  if (payload.length < footerBytes) return false;
  const end = payload.length - 8;
  return new Crc64().add(payload, 0, end).isAt(payload, end);
}

/**
 * Returns a reader for the value in a payload for which isDump() returned true. The reader treats
 * any length above `lengthMax` as damage.
 */
export function openDump(
  payload: Uint8Array,
  lengthMax?: number,
  level = newestLevel(),
): DumpReader {
  const value = payload.subarray(1, payload.length - footerBytes);
  return new DumpReader(kindOfDump(payload, level), value, lengthMax, level);
}
