/**
 * The backup file format. Every part has a length and a checksum, so a reader detects damage
 * immediately, and a truncated file never looks complete.
 *
 *   magic bytes | header part | one part per snapshot chunk | empty part | SHA-1 digest part
 */
import { createHash, type Hash } from 'node:crypto';
import { crc32 } from '../codec/checksums.js';
import { seal, unseal } from '../codec/sealed.js';
import { TgError } from '../errors.js';
import type { LogIndex, Term } from '../raft/types.js';

/** The metadata at the start of a backup. */
export interface BackupHead {
  /** The log index whose state the backup contains. */
  readonly index: LogIndex;
  readonly term: Term;
  readonly clusterId: string;
  /** The node that wrote the snapshot, and its version. */
  readonly node: string;
  readonly version: string;
  /** Unix time in ms of the snapshot. */
  readonly takenAtMs: number;
  /** Total size of the chunks. */
  readonly bytes: number;
}

export const backupMark = Buffer.from('TGCACHE BACKUP\n');
/** Each part starts with its length (u32), its CRC-32 (u32), and a CRC-32 of those two fields. */
const partHeadBytes = 12;
const headSumAt = 8;

/** Yields the bytes of a backup, about one chunk at a time. */
export async function* encodeBackup(
  head: BackupHead,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  const { index, term, clusterId, node, version, takenAtMs, bytes } = head;
  const about = seal([index, term, clusterId, node, version, takenAtMs, bytes]);
  yield Buffer.concat([backupMark, encodePart(about)]);
  const hash = createHash('sha1');
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield encodePart(chunk);
  }
  const endOfChunks = encodePart(new Uint8Array(0));
  yield Buffer.concat([endOfChunks, encodePart(seal([hash.digest('hex')]))]);
}

export function encodePart(bytes: Uint8Array): Buffer {
  const part = Buffer.allocUnsafe(partHeadBytes + bytes.length);
  part.writeUInt32LE(bytes.length, 0);
  part.writeUInt32LE(crc32(bytes), 4);
  part.writeUInt32LE(crc32(part.subarray(0, headSumAt)), headSumAt);
  part.set(bytes, partHeadBytes);
  return part;
}

/** Reads a backup from its beginning to its end, and checks every byte. */
export class BackupReader {
  /** Number of bytes that were read. */
  position = 0;
  /** The state's digest, as `DEBUG DIGEST` returns it. Empty until all chunks have been read. */
  digest = '';
  private readonly source: AsyncIterator<Uint8Array>;
  private readonly hash: Hash = createHash('sha1');
  /** Received bytes that were not read yet. */
  private parts: Uint8Array[] = [];
  private partsBytes = 0;
  private expectedBytes = 0;

  constructor(
    /** Names the backup in errors. */
    private readonly name: string,
    source: AsyncIterable<Uint8Array>,
  ) {
    this.source = source[Symbol.asyncIterator]();
  }

  /** @throws TgError CORRUPT or UNKNOWN_FORMAT, like chunks(). */
  async head(): Promise<BackupHead> {
    const mark = await this.take(backupMark.length, true);
    if (mark === null || !backupMark.equals(mark)) throw this.wrong('is not a tgcache backup');
    const fields = unseal(await this.part(), this.name);
    const [index, term, clusterId, node, version, takenAtMs, bytes] = fields;
    this.expectedBytes = bytes as number;
    return { index, term, clusterId, node, version, takenAtMs, bytes } as BackupHead;
  }

  /** Yields the snapshot's chunks. Each is only valid until the next one is requested. */
  async *chunks(): AsyncGenerator<Uint8Array, void, void> {
    let bytes = 0;
    for (let chunk = await this.part(); chunk.length > 0; chunk = await this.part()) {
      bytes += chunk.length;
      this.hash.update(chunk);
      yield chunk;
    }
    const [digest] = unseal(await this.part(), this.name);
    const isWhole = bytes === this.expectedBytes && digest === this.hash.digest('hex');
    if (!isWhole) throw this.wrong('is damaged: its digest does not match');
    if ((await this.take(1, true)) !== null) throw this.wrong('continues after its end');
    this.digest = digest as string;
  }

  /** Reads the bytes that were passed to encodePart(). */
  async part(): Promise<Uint8Array> {
    const at = this.position;
    const damaged = () => this.wrong(`is damaged after byte ${at}`);
    const head = await this.take(partHeadBytes);
    if (crc32(head.subarray(0, headSumAt)) !== head.readUInt32LE(headSumAt)) throw damaged();
    const part = await this.take(head.readUInt32LE(0));
    if (crc32(part) !== head.readUInt32LE(4)) throw damaged();
    return part;
  }

  /** Consumes `length` bytes. If the source ends first, it throws, or returns null if `mayEnd`. */
  private take(length: number): Promise<Buffer>;
  private take(length: number, mayEnd: true): Promise<Buffer | null>;
  private async take(length: number, mayEnd = false): Promise<Buffer | null> {
    while (this.partsBytes < length) {
      const next = await this.source.next();
      if (next.done === true) {
        if (mayEnd) return null;
        throw this.cutOff();
      }
      this.parts.push(next.value);
      this.partsBytes += next.value.length;
    }
    const all = this.parts.length === 1 ? this.parts[0]! : Buffer.concat(this.parts);
    this.parts = all.length === length ? [] : [all.subarray(length)];
    this.partsBytes = all.length - length;
    this.position += length;
    return Buffer.from(all.buffer, all.byteOffset, length);
  }

  private cutOff(): TgError {
    const has = this.position + this.partsBytes;
    const totalBytes = Math.max(this.expectedBytes, has);
    return this.wrong(`is cut off after ${has} bytes of about ${totalBytes}`);
  }

  private wrong(how: string): TgError {
    return new TgError('CORRUPT', `${this.name} ${how}`);
  }
}
