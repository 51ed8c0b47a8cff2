/**
 * Encodes a log entry as a record, which has the same format on disk and on the wire: version u8,
 * kind u8, CRC-32 u32, term f64, index f64, payload. The checksum covers everything except itself.
 * An entry is only encoded once, and then caches its record.
 */

import { TgError } from '../errors.js';
import type { Entry, EntryKind } from '../raft/types.js';
import { asBuffer } from './byte-cursor.js';
import { crc32, crc32OfRange } from './checksums.js';
import { decodeConfiguration, encodeConfiguration } from './configuration.js';
import { combineCrc32, rememberCrc32, sharedBytesMin } from './shared-crc32.js';

const version = 2;
const crcAt = 2;
const termAt = 6;
const indexAt = 14;
const recordHeaderBytes = 22;

const kinds: readonly EntryKind[] = ['noop', 'command', 'config'];

export function encodeEntry(entry: Entry): Uint8Array {
  if (entry.record !== undefined) return entry.record;
  const { configuration } = entry;
  const record =
    configuration === null ? recordOf(entry) : copied(encodeConfiguration(configuration));
  record[0] = version;
  record[1] = kinds.indexOf(entry.kind);
  record.writeDoubleLE(entry.term, termAt);
  record.writeDoubleLE(entry.index, indexAt);
  seal(record);
  entry.record = record;
  // The entry may live for a long time, so it must not keep a second copy of its data.
  if (configuration === null) entry.data = record.subarray(recordHeaderBytes);
  return record;
}

/**
 * Writes the record's checksum. For a large record, it also caches the CRC-32 of the whole record,
 * so that the frames that carry it needn't read it again (shared-crc32.ts).
 */
function seal(record: Buffer): void {
  if (record.length < sharedBytesMin) {
    record.writeUInt32LE(checksum(record), crcAt);
    return;
  }
  const rest = record.subarray(termAt);
  const restSum = crc32(rest);
  record.writeUInt32LE(combineCrc32(crc32(record.subarray(0, crcAt)), restSum, rest.length), crcAt);
  rememberCrc32(record, combineCrc32(crc32(record.subarray(0, termAt)), restSum, rest.length));
}

/**
 * Returns a buffer with space for the header, followed by the entry's data. This avoids a copy if
 * the entry has enough `room`.
 */
function recordOf({ data, room = 0 }: Entry): Buffer {
  if (room < recordHeaderBytes) return copied(data);
  const from = data.byteOffset - recordHeaderBytes;
  return Buffer.from(data.buffer, from, recordHeaderBytes + data.length);
}

function copied(payload: Uint8Array): Buffer {
  const record = Buffer.allocUnsafeSlow(recordHeaderBytes + payload.length);
  record.set(payload, recordHeaderBytes);
  return record;
}

/** Verifies a record's checksum and decodes it. The entry's `data` is a view of `bytes`. */
export function decodeEntry(bytes: Uint8Array): Entry {
  return decode(bytes, 'verify');
}

/** Like decodeEntry(), for bytes that another checksum, such as a frame's, has already covered. */
export function decodeVerifiedEntry(bytes: Uint8Array): Entry {
  return decode(bytes, 'trust');
}

function decode(bytes: Uint8Array, mode: 'verify' | 'trust'): Entry {
  if (bytes.length < recordHeaderBytes) throw damaged('is too short');
  if (bytes[0] !== version) {
    throw new TgError('UNKNOWN_FORMAT', `a log record of version ${bytes[0]}`);
  }
  if (mode === 'verify' && checksumOf(bytes) !== checksum(bytes)) {
    throw damaged('fails its checksum');
  }
  const kind = kinds[bytes[1]!];
  if (kind === undefined) {
    throw new TgError('UNKNOWN_FORMAT', `a log record of kind ${bytes[1]}`);
  }
  const payload = bytes.subarray(recordHeaderBytes);
  const isConfig = kind === 'config';
  const buffer = asBuffer(bytes);
  return {
    term: buffer.readDoubleLE(termAt),
    index: buffer.readDoubleLE(indexAt),
    kind,
    data: isConfig ? new Uint8Array(0) : payload,
    configuration: isConfig ? decodeConfiguration(payload) : null,
    record: bytes,
  };
}

/** Returns the checksum that is stored in the record. */
export function checksumOf(record: Uint8Array): number {
  const low = record[crcAt]! | (record[crcAt + 1]! << 8);
  return low + 0x10000 * (record[crcAt + 2]! | (record[crcAt + 3]! << 8));
}

/** Returns whether the record is complete, whatever its version. */
export function isWholeRecord(record: Uint8Array): boolean {
  return record.length >= recordHeaderBytes && checksumOf(record) === checksum(record);
}

function checksum(record: Uint8Array): number {
  return crc32OfRange(record, termAt, record.length, crc32OfRange(record, 0, crcAt));
}

function damaged(how: string): TgError {
  return new TgError('CORRUPT', `a log record ${how}`);
}
