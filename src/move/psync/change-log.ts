/**
 * The replication backlog: the most recent commands, stored as one byte stream that all followers
 * read. Positions in it are PSYNC offsets. The oldest bytes are dropped whether or not they have
 * been read, so a slow follower uses no extra memory.
 */
import { randomBytes } from 'node:crypto';
import { encodeCommand } from '../../resp/words.js';
import type { Command } from './keys-and-changes.js';

/** Memory is allocated in pieces of this size. A longer command gets one of its own. */
const pieceBytes = 64 * 1024;

interface Piece {
  /** The position of its first byte in the stream. */
  readonly from: number;
  readonly bytes: Buffer;
}

export class ChangeLog {
  /** Identifies this stream, like the replication ID of Redis. */
  id = newId();
  /** The position after the last command. */
  end = 0;
  private pieces: Piece[] = [{ from: 0, bytes: Buffer.allocUnsafeSlow(pieceBytes) }];
  private database: number | null = null;

  /** The newest `bytesMax` bytes are held, and the last command even if it is longer. */
  constructor(private readonly bytesMax: number) {}

  /** The first position that can still be read. */
  get start(): number {
    return this.pieces[0]!.from;
  }

  /** Starts a new stream with a new ID at this position. The old one can no longer be resumed. */
  restart(at = 0): void {
    this.id = newId();
    this.end = at;
    this.pieces = [{ from: at, bytes: Buffer.allocUnsafeSlow(pieceBytes) }];
    this.database = null;
  }

  /**
   * Returns the position at which a new follower can start, and makes the next write send SELECT.
   */
  begin(): number {
    this.database = null;
    return this.end;
  }

  write(database: number, commands: readonly Command[]): void {
    if (commands.length === 0) return;
    if (database !== this.database) this.append(encodeCommand(['SELECT', String(database)]));
    this.database = database;
    for (const command of commands) this.append(encodeCommand(command));
  }

  /** Writes a command that belongs to no database, and so needs no SELECT. */
  writeAlone(command: Command): void {
    this.append(encodeCommand(command));
  }

  /** Returns some bytes from this position on, which must be between `start` and `end`. */
  read(from: number, lengthMax: number): Buffer {
    // Most followers read at the end.
    let at = this.pieces.length - 1;
    while (this.pieces[at]!.from > from) at--;
    const piece = this.pieces[at]!;
    const start = from - piece.from;
    const written = Math.min(piece.bytes.length, this.end - piece.from);
    return piece.bytes.subarray(start, Math.min(written, start + lengthMax));
  }

  private append(bytes: Buffer): void {
    const last = this.pieces.at(-1)!;
    const used = this.end - last.from;
    if (bytes.length <= last.bytes.length - used) bytes.copy(last.bytes, used);
    else {
      // Trim the last piece to its used length, so that there is no gap before the next one.
      this.pieces[this.pieces.length - 1] = { ...last, bytes: last.bytes.subarray(0, used) };
      const isLong = bytes.length > pieceBytes;
      const next = isLong ? bytes : Buffer.allocUnsafeSlow(pieceBytes);
      if (!isLong) bytes.copy(next);
      this.pieces.push({ from: this.end, bytes: next });
    }
    this.end += bytes.length;
    const newest = this.pieces.at(-1)!.from;
    while (this.pieces.length > 1 && newest - this.pieces[1]!.from >= this.bytesMax) {
      this.pieces.shift();
    }
  }
}

/** Redis expects 40 hexadecimal digits. */
function newId(): string {
  return randomBytes(20).toString('hex');
}
