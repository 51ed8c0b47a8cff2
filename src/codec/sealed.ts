/**
 * Encodes small "sealed" records, which let a reader detect both damage and an unknown format. Each
 * has a version byte, a CRC-32, and its fields as a MessagePack array.
 */

import { Packr } from 'msgpackr';
import { TgError } from '../errors.js';
import { crc32 } from './checksums.js';

/** The version that the first release wrote. Records whose format hasn't changed still use it. */
const firstVersion = 2;
const headBytes = 5;
const packr = new Packr({ useRecords: false });

export function seal(fields: readonly unknown[], version = firstVersion): Uint8Array {
  const body = packr.pack(fields);
  const sealed = Buffer.alloc(headBytes + body.length);
  sealed[0] = version;
  sealed.set(body, headBytes);
  sealed.writeUInt32LE(crc32(sealed.subarray(headBytes)), 1);
  return sealed;
}

/**
 * Verifies a record and returns its fields. `what` describes the record in error messages. Versions
 * up to `newest` are accepted.
 */
export function unseal(bytes: Uint8Array, what: string, newest = firstVersion): unknown[] {
  const damaged = () => new TgError('CORRUPT', `${what} is damaged`);
  if (bytes.length < headBytes) throw damaged();
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (bytes[0]! < firstVersion || bytes[0]! > newest) {
    throw new TgError('UNKNOWN_FORMAT', `${what} has version ${bytes[0]}, known is ${newest}`);
  }
  if (view.getUint32(1, true) !== crc32(bytes.subarray(headBytes))) throw damaged();
  const fields: unknown = packr.unpack(bytes.subarray(headBytes));
  if (!Array.isArray(fields)) throw damaged();
  return fields;
}
