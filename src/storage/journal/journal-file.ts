/** Preallocates the journal file, so that later writes don't have to change its length. */
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import path from 'node:path';
import { freeBytes, syncDirectory, syncFile } from '../files.js';
import { isAmple } from './journal-space.js';

/** The file is extended with zeros in pieces of this size. */
const pieceBytes = 1024 * 1024;
/**
 * Each piece is written in several writes of this size. Linux caches a file in units as large as
 * the writes that created it. Whenever one record changes, the process's I/O statistics count its
 * whole unit as written, so the units should be small.
 */
const writeBytes = 64 * 1024;
export const fileMode = 0o644;

/**
 * Extends the file to at least `bytes` and resolves when this is durable. `progress` is called and
 * awaited after each durable piece. If it returns false, the file grows no further.
 */
export async function lengthen(
  file: string,
  bytes: number,
  progress?: (bytes: number) => Promise<boolean>,
): Promise<void> {
  const handle = await open(file, constants.O_RDWR | constants.O_CREAT, fileMode);
  try {
    let { size } = await handle.stat();
    const zeros = Buffer.alloc(Math.min(writeBytes, Math.max(0, bytes - size)));
    while (size < bytes) {
      const end = Math.min(bytes, size + pieceBytes);
      while (size < end) {
        const length = Math.min(zeros.length, end - size);
        size += (await handle.write(zeros, 0, length, size)).bytesWritten;
      }
      if (progress === undefined) continue;
      await syncFile(handle);
      if (!(await progress(size))) return;
    }
    // The sync is necessary even if the file was long enough, because the process that extended it
    // may have been killed before its sync.
    await syncFile(handle);
  } finally {
    await handle.close();
  }
  await syncDirectory(path.dirname(file));
}

/** Returns whether the disk has enough free space for this many more bytes. */
export async function hasSpaceFor(file: string, bytes: number): Promise<boolean> {
  return isAmple(await freeBytes(path.dirname(file)), bytes);
}
