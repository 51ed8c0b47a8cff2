/**
 * Stores a snapshot's chunks back to back in a file, which avoids LevelDB writing each of them
 * twice and copying it several times. Their lengths and checksums are in the snapshot's manifest.
 */
import { type FileHandle, open } from 'node:fs/promises';
import path from 'node:path';
import { crc32 } from '../codec/checksums.js';
import { readFailed, writeFailed } from '../errors.js';
import { readAt, removeInSteps, syncData, syncDirectory } from './files.js';
import type { ChunksWritten, ChunkWriter } from './snapshot-chunks.js';

/** The bytes per chunk in the manifest's table: its length and its checksum. */
const perChunk = 8;
const nothing = Buffer.alloc(0);

/**
 * Encodes the table of chunks for the manifest. `words` alternates between lengths and checksums.
 */
export function encodeTable(words: readonly number[]): Buffer {
  const table = Buffer.alloc(words.length * 4);
  for (const [at, word] of words.entries()) table.writeUInt32LE(word, at * 4);
  return table;
}

export class SnapshotFileWriter implements ChunkWriter {
  private readonly table: number[] = [];
  private isOpen = true;

  private constructor(
    private readonly file: string,
    private readonly handle: FileHandle,
    private readonly fsync: boolean,
  ) {}

  static async create(file: string, fsync: boolean): Promise<SnapshotFileWriter> {
    try {
      return new SnapshotFileWriter(file, await open(file, 'w'), fsync);
    } catch (error) {
      throw writeFailed(file, error);
    }
  }

  /** Each chunk is synced, so that no sync of the log has to wait for a whole snapshot. */
  async write(chunk: Uint8Array): Promise<void> {
    this.table.push(chunk.length, crc32(chunk));
    try {
      for (let at = 0; at < chunk.length; ) {
        at += (await this.handle.write(chunk, at, chunk.length - at)).bytesWritten;
      }
      if (this.fsync) await syncData(this.handle);
    } catch (error) {
      throw writeFailed(this.file, error);
    }
  }

  async end(): Promise<ChunksWritten> {
    try {
      await this.close();
      if (this.fsync) await syncDirectory(path.dirname(this.file));
    } catch (error) {
      throw writeFailed(this.file, error);
    }
    const table = encodeTable(this.table);
    return { chunks: table.length / perChunk, table };
  }

  async abort(): Promise<void> {
    await this.close();
    await removeSnapshotFile(this.file);
  }

  private async close(): Promise<void> {
    if (this.isOpen) await this.handle.close();
    this.isOpen = false;
  }
}

export async function removeSnapshotFile(file: string): Promise<void> {
  try {
    await removeInSteps(file);
  } catch (error) {
    throw writeFailed(file, error);
  }
}

/**
 * Yields the chunks that `table` lists, with null in place of a damaged one. The next chunk is
 * prefetched while the caller uses the current one.
 */
export async function* readSnapshotFile(
  file: string,
  table: Uint8Array,
  { reusesMemory }: { readonly reusesMemory: boolean },
): AsyncGenerator<Uint8Array | null> {
  const words = new DataView(table.buffer, table.byteOffset, table.byteLength);
  const buffers = [nothing, nothing];
  let handle: FileHandle | null = null;
  let coming: Promise<Buffer> = Promise.resolve(nothing);
  const read = ({ fd }: FileHandle, nth: number, at: number): Promise<Buffer> => {
    const length = words.getUint32(nth * perChunk, true);
    let buffer = buffers[nth % 2]!;
    if (!reusesMemory || buffer.length < length) buffer = Buffer.allocUnsafeSlow(length);
    buffers[nth % 2] = buffer;
    const chunk = readAt(fd, buffer.subarray(0, length), at);
    // Prevent an unhandled rejection if this fails while the caller still uses the previous chunk.
    chunk.catch(() => {});
    return chunk;
  };
  try {
    handle = await open(file, 'r');
    const count = table.length / perChunk;
    if (count > 0) coming = read(handle, 0, 0);
    for (let nth = 0, at = 0; nth < count; nth++) {
      const chunk = await coming;
      const length = words.getUint32(nth * perChunk, true);
      at += length;
      if (nth + 1 < count) coming = read(handle, nth + 1, at);
      const sum = words.getUint32(nth * perChunk + 4, true);
      yield chunk.length === length && crc32(chunk) === sum ? chunk : null;
    }
  } catch (error) {
    throw readFailed(file, error);
  } finally {
    // The caller may stop before the next chunk has been read.
    await coming.catch(() => {});
    await handle?.close();
  }
}
