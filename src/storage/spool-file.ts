/**
 * A temporary file that holds a snapshot's chunks when the store can't keep up with them. It is
 * never synced, so a write only copies data into the page cache. Writes are synchronous, because
 * the thread pool is busy waiting for the disk.
 */
import { closeSync, openSync, writeSync } from 'node:fs';
import { crc32 } from '../codec/checksums.js';
import type { SnapshotSpool } from '../ports.js';
import { encodeTable, readSnapshotFile, removeSnapshotFile } from './snapshot-file.js';

export class SpoolFile implements SnapshotSpool {
  private readonly fd: number;
  /** The length and checksum of each chunk, in order. */
  private readonly table: number[] = [];

  constructor(private readonly file: string) {
    this.fd = openSync(file, 'w');
  }

  add(chunk: Uint8Array): void {
    this.table.push(chunk.length, crc32(chunk));
    for (let at = 0; at < chunk.length; ) at += writeSync(this.fd, chunk, at, chunk.length - at);
  }

  async *read(): AsyncGenerator<Uint8Array> {
    for await (const chunk of readSnapshotFile(this.file, encodeTable(this.table), {
      reusesMemory: true,
    })) {
      if (chunk === null) throw new Error(`${this.file} is damaged: check the disk`);
      yield chunk;
    }
  }

  remove(): Promise<void> {
    closeSync(this.fd);
    return removeSnapshotFile(this.file);
  }
}
