/**
 * Writes backup files atomically. A file only gets its final name once it is complete and synced.
 * Only its owner can read it, because it contains all data and the password hashes.
 */
import { type FileHandle, open, rename, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { TgError, writeFailed } from '../errors.js';
import { backupMark } from './backup-format.js';
import { syncData, syncDirectory, syncFile } from './files.js';

/** The file is synced after every this many bytes, so that no single sync takes long. */
const backupSyncBytes = 16 * 1024 * 1024;

/** The suffix of a file that is still being written. */
const partialEnd = '.part';

/**
 * Checks that a backup can be written to this path: its directory must exist, and the file must be
 * missing, empty or an earlier backup. To write another kind of file, pass its description as
 * `what` and its magic bytes as `marks`.
 *
 * @throws TgError BAD_CONFIG
 */
export async function checkBackupTarget(
  file: string,
  what = 'a backup',
  marks: readonly Buffer[] = [backupMark],
): Promise<void> {
  const refuse = (why: string) => new TgError('BAD_CONFIG', `${file} ${why}`);
  const directory = await stat(path.dirname(file)).catch(() => null);
  if (directory?.isDirectory() !== true) throw refuse('is in a directory that does not exist');
  const found = await stat(file).catch(() => null);
  if (found === null) return;
  if (found.isDirectory()) throw refuse('is a directory: add a file name');
  if (!found.isFile())
    throw refuse('is not a regular file: use - to write to standard output instead');
  if (found.size > 0 && !(await beginsWith(file, marks))) {
    throw refuse(`exists and is not ${what}: choose another name`);
  }
}

async function beginsWith(file: string, marks: readonly Buffer[]): Promise<boolean> {
  const handle = await open(file, 'r');
  try {
    const begin = Buffer.alloc(Math.max(...marks.map(({ length }) => length)));
    await handle.read(begin, 0, begin.length, 0);
    return marks.some((mark) => mark.equals(begin.subarray(0, mark.length)));
  } finally {
    await handle.close();
  }
}

/** Writes the pieces to a temporary file and renames it, so a failed write keeps the old file. */
export async function writeBackupFile(
  file: string,
  pieces: AsyncIterable<Uint8Array>,
): Promise<void> {
  const partial = `${file}.${process.pid}${partialEnd}`;
  let handle: FileHandle | null = null;
  try {
    handle = await openNew(partial);
    let unsyncedBytes = 0;
    for await (const piece of pieces) {
      await writeAll(handle, piece, partial);
      unsyncedBytes += piece.length;
      if (unsyncedBytes < backupSyncBytes) continue;
      await onDisk(partial, syncData(handle));
      unsyncedBytes = 0;
    }
    await onDisk(partial, syncFile(handle));
    await handle.close();
    handle = null;
    await onDisk(file, rename(partial, file));
    await onDisk(file, syncDirectory(path.dirname(file)));
  } catch (error) {
    await handle?.close().catch(() => {});
    await rm(partial, { force: true }).catch(() => {});
    throw error;
  }
}

/** Deletes any file left by an earlier process with the same pid, as its permissions may differ. */
async function openNew(partial: string): Promise<FileHandle> {
  await onDisk(partial, rm(partial, { force: true }));
  return onDisk(partial, open(partial, 'wx', 0o600));
}

async function writeAll(handle: FileHandle, piece: Uint8Array, partial: string): Promise<void> {
  for (let at = 0; at < piece.length; ) {
    at += (await onDisk(partial, handle.write(piece, at))).bytesWritten;
  }
}

function onDisk<T>(file: string, done: Promise<T>): Promise<T> {
  return done.catch((error: unknown) => {
    throw writeFailed(file, error);
  });
}
