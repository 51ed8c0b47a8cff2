/** The interface for writing a snapshot's chunks, either to LevelDB or to a file. */

/** Writes the chunks in their order. */
export interface ChunkWriter {
  write(chunk: Uint8Array, chunksPerWrite: number): Promise<void>;
  /** Finishes the writing, and resolves with what the snapshot's manifest needs to record. */
  end(): Promise<ChunksWritten>;
  /** Removes the chunks. */
  abort(): Promise<void>;
}

export interface ChunksWritten {
  readonly chunks: number;
  /** Length u32 and CRC-32 u32 of each chunk in a file, or null for chunks in LevelDB. */
  readonly table: Uint8Array | null;
}
