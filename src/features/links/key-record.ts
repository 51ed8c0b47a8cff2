/**
 * The binary format of a change in the key log (key-log.ts). It says which key changed, in which
 * Raft entry and, for a collection, which members. Values aren't stored, because they are read when
 * the change is sent. All numbers are little-endian.
 *
 *     u32  total length
 *     f64  index of the Raft entry
 *     u32  number of the change within that entry
 *     u8   database
 *     u8   kind
 *     u32  length of the key, followed by the key
 *     u32  length of a member, followed by its name (repeated for each member)
 */
import { copyBytes } from '../../statemachine/api/bytes.js';
import type { Position } from '../changes/change.js';

export const RecordKind = {
  /** The whole value has changed. */
  key: 0,
  /** Only the listed members have changed. If none is listed, only the key's expiry time has. */
  members: 1,
  /** Not a change, but a marker that the key log is complete up to this entry. */
  mark: 2,
} as const;

export const recordHeadBytes = 22;
const At = { index: 4, ordinal: 12, database: 16, kind: 17, keyBytes: 18 } as const;

/** A change to record. The key is a range of `bytes`, while the members' names are copies. */
export interface KeyChange {
  readonly database: number;
  readonly kind: number;
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
  readonly members: readonly Uint8Array[];
}

export function recordBytes({ start, end, members }: KeyChange): number {
  let length = recordHeadBytes + end - start;
  for (const member of members) length += 4 + member.length;
  return length;
}

export function writeRecord(
  target: Buffer,
  at: number,
  { index, ordinal }: Position,
  change: KeyChange,
): void {
  const { database, kind, bytes, start, end, members } = change;
  target.writeUInt32LE(recordBytes(change), at);
  target.writeDoubleLE(index, at + At.index);
  target.writeUInt32LE(ordinal, at + At.ordinal);
  target[at + At.database] = database;
  target[at + At.kind] = kind;
  target.writeUInt32LE(end - start, at + At.keyBytes);
  copyBytes(target, at + recordHeadBytes, bytes, start, end);
  let next = at + recordHeadBytes + end - start;
  for (const member of members) {
    target.writeUInt32LE(member.length, next);
    target.set(member, next + 4);
    next += 4 + member.length;
  }
}

/** A reusable view of one encoded change in a buffer. */
export class KeyRecord {
  bytes: Buffer = Buffer.alloc(0);
  private at = 0;

  /**
   * Points the view at the change that starts at `at`. Returns false if that change is truncated.
   */
  read(bytes: Buffer, at: number, end: number): boolean {
    this.bytes = bytes;
    this.at = at;
    return at + recordHeadBytes <= end && this.length >= recordHeadBytes && at + this.length <= end;
  }

  get length(): number {
    return this.bytes.readUInt32LE(this.at);
  }

  get position(): Position {
    const { bytes, at } = this;
    return {
      index: bytes.readDoubleLE(at + At.index),
      ordinal: bytes.readUInt32LE(at + At.ordinal),
    };
  }

  get database(): number {
    return this.bytes[this.at + At.database]!;
  }

  get kind(): number {
    return this.bytes[this.at + At.kind]!;
  }

  get keyStart(): number {
    return this.at + recordHeadBytes;
  }

  get keyEnd(): number {
    return this.keyStart + this.bytes.readUInt32LE(this.at + At.keyBytes);
  }

  *members(): Generator<Buffer> {
    const end = this.at + this.length;
    for (let next = this.keyEnd; next < end; ) {
      const start = next + 4;
      next = start + this.bytes.readUInt32LE(next);
      yield this.bytes.subarray(start, next);
    }
  }
}
