/**
 * Encodes consecutive fills and evictions as one value. Every near cache receives all of them, and
 * separate entries would cost it several times as much to process. Each change has these fields,
 * little-endian:
 *
 *   4 bytes   its log index, minus the first change's index
 *   4 bytes   its number within that log entry
 *   4 bytes   twice the length of its key, plus 1 for an eviction
 *   the key
 */
import { copyBytes } from '../../statemachine/api/bytes.js';
import type { Position } from './change.js';
import type { Cursor } from './change-ring.js';

const headBytes = 12;

export class PackedChanges {
  bytes = Buffer.allocUnsafe(1024);
  length = 0;
  last: Position;

  constructor(readonly first: Position) {
    this.last = first;
  }

  add({ bytes, keyStart, keyBytes, isGone }: Cursor, position: Position): void {
    const at = this.length;
    this.length += headBytes + keyBytes;
    if (this.length > this.bytes.length) this.bytes = Buffer.concat([this.bytes], 2 * this.length);
    this.bytes.writeUInt32LE(position.index - this.first.index, at);
    this.bytes.writeUInt32LE(position.ordinal, at + 4);
    this.bytes.writeUInt32LE(2 * keyBytes + Number(isGone), at + 8);
    copyBytes(this.bytes, at + headBytes, bytes, keyStart, keyStart + keyBytes);
    this.last = position;
  }
}
