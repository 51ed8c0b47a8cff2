/** Writes, reads and deletes snapshot chunks in LevelDB, adding a checksum to each one. */

import { crc32 } from '../../codec/checksums.js';
import { MiB } from '../../limits.js';
import type { GroupId } from '../../raft/types.js';
import { freeBuffers } from '../../runtime/free-buffers.js';
import type { ChunksWritten, ChunkWriter } from '../snapshot-chunks.js';
import type { BatchOperation, LevelDb } from './leveldb-database.js';
import { chunkKey } from './leveldb-keys.js';

/** The header of each chunk: crc u32, sequence u32. */
const chunkHeaderBytes = 8;
/**
 * Chunks are removed in steps of about this many tables, because LevelDB memory-maps a step's
 * tables, and can't flush new writes until the step is done. Each step also rewrites what remains
 * of its last table.
 */
const removedTables = 8;
/**
 * How many bytes of a snapshot may be read before the tables are unmapped (`LevelDb.unmap`).
 * Unmapping takes longer with more tables, so for a large snapshot, the limit is a share of its
 * size.
 */
const mappedBytesMin = 16 * MiB;
const mappedShare = 1 / 32;
/** How many bytes may stay mapped once the reading has finished. */
const leftBytesMax = 2 * MiB;

export class LevelDbChunkWriter implements ChunkWriter {
  private chunks = 0;
  /** The chunks that are waiting for the next batch. */
  private readonly collected: BatchOperation[] = [];
  /** Their buffers, which are reused because LevelDB has copied the data when a write returns. */
  private readonly buffers: Buffer[] = [];

  constructor(
    private readonly database: LevelDb,
    private readonly group: GroupId,
    private readonly id: number,
  ) {}

  /**
   * Chunks don't have to be synced, because they only count once the snapshot's manifest is
   * written. The manifest is in another part of the key space, so before `LevelDb.batch` writes it,
   * it flushes all chunks to tables, and LevelDB syncs each table.
   */
  async write(chunk: Uint8Array, chunksPerWrite: number): Promise<void> {
    const { buffers, collected } = this;
    const bytes = chunkHeaderBytes + chunk.length;
    if ((buffers[collected.length]?.length ?? 0) < bytes) {
      buffers[collected.length] = Buffer.allocUnsafeSlow(bytes);
    }
    const value = sealChunk(chunk, this.chunks, buffers[collected.length]!);
    collected.push({ type: 'put', key: chunkKey(this.group, this.id, this.chunks++), value });
    if (collected.length >= chunksPerWrite) await this.writeCollected();
  }

  private writeCollected(): Promise<void> {
    return this.database.batch(this.collected.splice(0), {
      sync: false,
      part: `chunks of ${this.id}`,
    });
  }

  async end(): Promise<ChunksWritten> {
    if (this.collected.length > 0) await this.writeCollected();
    return { chunks: this.chunks, table: null };
  }

  abort(): Promise<void> {
    return removeLevelDbChunks(this.database, this.group, this.id, this.chunks);
  }
}

/** Deletes chunks key by key, because clearing a range makes LevelDB read all of its values. */
export async function removeLevelDbChunks(
  database: LevelDb,
  group: GroupId,
  id: number,
  chunks: number,
): Promise<void> {
  // Most chunks are 1 MiB.
  const removedAtOnce = Math.ceil((removedTables * database.tableBytes) / MiB);
  for (let from = 0; from < chunks; from += removedAtOnce) {
    const length = Math.min(removedAtOnce, chunks - from);
    const keys = Array.from({ length }, (_, nth) => chunkKey(group, id, from + nth));
    const operations = keys.map((key) => ({ type: 'del', key }) as const);
    await database.batch(operations, { sync: false, part: `removed chunks of ${id}` });
    await database.reclaim(keys[0]!, keys.at(-1)!);
  }
}

/** Yields null for a chunk that is missing or damaged. */
export async function* readLevelDbChunks(
  database: LevelDb,
  group: GroupId,
  { id, chunks, bytes }: { readonly id: number; readonly chunks: number; readonly bytes: number },
  reusesMemory: boolean,
): AsyncGenerator<Uint8Array | null> {
  const mappedBytes = Math.max(mappedBytesMin, bytes * mappedShare);
  const read = (sequence: number) => {
    const value = database
      .unmap(mappedBytes)
      .then(() => database.get(chunkKey(group, id, sequence)));
    // Prevent an unhandled rejection if the caller stops before it reaches this prefetched chunk.
    value.catch(() => {});
    return value;
  };
  let coming = read(0);
  try {
    for (let sequence = 0; sequence < chunks; sequence++) {
      const value = await coming;
      if (sequence + 1 < chunks) coming = read(sequence + 1);
      yield value === null ? null : unsealChunk(value, sequence);
      if (reusesMemory && value !== null) freeBuffers([value]);
    }
  } finally {
    await coming.catch(() => {});
    await database.unmap(leftBytesMax);
  }
}

function sealChunk(chunk: Uint8Array, sequence: number, into: Buffer): Uint8Array {
  const sealed = into.subarray(0, chunkHeaderBytes + chunk.length);
  sealed.writeUInt32LE(sequence, 4);
  sealed.set(chunk, chunkHeaderBytes);
  sealed.writeUInt32LE(crc32(sealed.subarray(4)), 0);
  return sealed;
}

function unsealChunk(value: Uint8Array, sequence: number): Uint8Array | null {
  if (value.length < chunkHeaderBytes) return null;
  const view = new DataView(value.buffer, value.byteOffset, value.byteLength);
  if (view.getUint32(0, true) !== crc32(value.subarray(4))) return null;
  return view.getUint32(4, true) === sequence ? value.subarray(chunkHeaderBytes) : null;
}
