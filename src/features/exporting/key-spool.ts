/**
 * A temporary file of keys in RDB format. A key that changes during the copy is appended again, so
 * each entry starts with the key's record number and the round in which it was written. Only the
 * entry from a record's last round goes into the RDB file. An entry consists of:
 *
 *   record u32, round u8, database u8, length of the rest f64, the key's records in RDB format
 */
import type { FileHandle } from 'node:fs/promises';
import { Code } from '../../move/rdb/codes.js';
import { expiringMembersKind } from '../../move/rdb/targets.js';
import {
  dumpedLength,
  dumpedString,
  dumpedTime,
  footerBytes,
} from '../../statemachine/api/payloads.js';
import { exportLimits } from './limits.js';

const headBytes = 14;
const lineEndBytes = 2;
const lineFeed = 10;

export interface SpooledKey {
  readonly record: number;
  readonly round: number;
  readonly database: number;
  readonly key: Uint8Array;
  /** Unix time in ms, or 0. */
  readonly dueMs: number;
  readonly isBlessed: boolean;
}

export class KeySpool {
  /** The highest RDB type code among the values, which determines the file's RDB version. */
  kindMax = 0;
  /** The length of the file after the next flush(). */
  length = 0;
  private parts: Uint8Array[] = [];
  private written = 0;
  /** The keys whose values have not begun yet, from `nextKey` on. */
  private keys: SpooledKey[] = [];
  private nextKey = 0;
  /**
   * Each DUMP reply is a line `$LENGTH`, a payload and CRLF. `line` collects that first line, and
   * `left` counts the bytes of the payload and the CRLF that are still to come.
   */
  private line = '';
  private left = 0;
  private payloadBytes = 0;

  constructor(private readonly file: FileHandle) {}

  get unwrittenBytes(): number {
    return this.length - this.written;
  }

  /** Announces a key. The replies of DUMP follow in the same order, through take(). */
  expect(key: SpooledKey): void {
    if (this.nextKey === this.keys.length) [this.keys, this.nextKey] = [[], 0];
    this.keys.push(key);
  }

  /** Takes the next bytes of the replies, which must not change afterwards. */
  take(bytes: Buffer): void {
    for (let at = 0; at < bytes.length; ) {
      at = this.left === 0 ? this.takeLine(bytes, at) : this.takePayload(bytes, at);
    }
  }

  private takeLine(bytes: Buffer, at: number): number {
    const end = bytes.indexOf(lineFeed, at) + 1;
    this.line += bytes.toString('latin1', at, end || bytes.length);
    if (end === 0) return bytes.length;
    if (!this.line.startsWith('$')) throw new Error(`a value cannot be dumped: ${this.line}`);
    this.payloadBytes = Number.parseInt(this.line.slice(1), 10);
    this.left = this.payloadBytes + lineEndBytes;
    this.line = '';
    return end;
  }

  private takePayload(bytes: Buffer, at: number): number {
    if (this.left === this.payloadBytes + lineEndBytes) {
      this.beginRecord(bytes[at]!);
      this.left--;
      return at + 1;
    }
    const length = Math.min(this.left, bytes.length - at);
    const ofValue = Math.min(length, this.left - footerBytes - lineEndBytes);
    if (ofValue > 0) this.add(bytes.subarray(at, at + ofValue));
    this.left -= length;
    return at + length;
  }

  private beginRecord(kind: number): void {
    const { record, round, database, key, dueMs, isBlessed } = this.keys[this.nextKey++]!;
    const due = dueMs === 0 ? [] : [Uint8Array.of(Code.dueMs), dumpedTime(dueMs)];
    const codes = isBlessed ? Uint8Array.of(Code.blessed, kind) : Uint8Array.of(kind);
    const parts = [...due, codes, ...dumpedString(key)];
    const valueBytes = this.payloadBytes - 1 - footerBytes;
    const head = Buffer.allocUnsafe(headBytes);
    head.writeUInt32LE(record);
    head[4] = round;
    head[5] = database;
    head.writeDoubleLE(
      parts.reduce((sum, { length }) => sum + length, valueBytes),
      6,
    );
    for (const part of [head, ...parts]) this.add(part);
    // Blessings need the same RDB version as sets whose members expire.
    this.kindMax = Math.max(this.kindMax, isBlessed ? expiringMembersKind : kind);
  }

  private add(part: Uint8Array): void {
    this.parts.push(part);
    this.length += part.length;
  }

  async flush(): Promise<void> {
    const bytes = Buffer.concat(this.parts);
    this.parts = [];
    for (let at = 0; at < bytes.length; ) {
      const { bytesWritten } = await this.file.write(bytes, at, bytes.length - at, this.written);
      at += bytesWritten;
      this.written += bytesWritten;
    }
  }

  /** Yields the body of an RDB file in pieces. `rounds` holds each record's last round. */
  async *records(rounds: Uint8Array): AsyncGenerator<Buffer, void, void> {
    let [left, isKept, database] = [0, false, -1];
    for (let position = 0; position < this.length; ) {
      const piece = await this.read(position);
      const parts: Uint8Array[] = [];
      let at = 0;
      while (left > 0 ? at < piece.length : at + headBytes <= piece.length) {
        if (left === 0) {
          isKept = rounds[piece.readUInt32LE(at)] === piece[at + 4];
          if (isKept && database !== piece[at + 5]) {
            database = piece[at + 5]!;
            parts.push(Uint8Array.of(Code.database), dumpedLength(database));
          }
          left = piece.readDoubleLE(at + 6);
          at += headBytes;
        }
        const length = Math.min(left, piece.length - at);
        if (isKept) parts.push(piece.subarray(at, at + length));
        at += length;
        left -= length;
      }
      if (at === 0) throw new Error('the temporary file with the keys is damaged');
      position += at;
      yield Buffer.concat(parts);
    }
  }

  private async read(position: number): Promise<Buffer> {
    const buffer = Buffer.allocUnsafe(
      Math.min(exportLimits.syncPieceBytes, this.length - position),
    );
    const { bytesRead } = await this.file.read(buffer, 0, buffer.length, position);
    return buffer.subarray(0, bytesRead);
  }
}
