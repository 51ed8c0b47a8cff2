/** Helpers for files and directories: length, content, free space and sync. */
import { fdatasync, fstatSync, fsync, read, type StatsFs } from 'node:fs';
import { type FileHandle, lstat, open, rm, stat, statfs, truncate } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { readFailed } from '../errors.js';

/**
 * How much of a file is read at a time during startup. A larger record is read in one piece. The
 * buffer is small because of glibc's malloc: once a large buffer has been freed, each thread may
 * keep twice that much free memory instead of returning it to the operating system.
 */
const readBytes = 1024 * 1024;
const nothing = Buffer.alloc(0);
/** shorten() frees at least this much at a time, in at most this many steps with pauses between. */
const shortenedBytesMin = 8 * 1024 * 1024;
const shortenStepsMax = 256;
const shortenRestMs = 10;

/** Only a missing file gives false. Any other error is thrown, because the file may exist. */
export async function exists(file: string): Promise<boolean> {
  try {
    await stat(file);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw readFailed(file, error);
  }
}

/** Returns 0 if the file does not exist. */
export async function lengthOf(file: string): Promise<number> {
  try {
    return (await stat(file)).size;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0;
    throw error;
  }
}

/**
 * Truncates a file to `bytes` in steps. While a file system frees a large file's blocks, syncs of
 * other files have to wait, especially if it also discards (TRIMs) the blocks. Returns false if it
 * stopped early because `mayContinue` returned false.
 */
export async function shorten(
  file: string,
  bytes: number,
  mayContinue = () => true,
): Promise<boolean> {
  let length = await lengthOf(file);
  const stepBytes = Math.max(shortenedBytesMin, Math.ceil(length / shortenStepsMax));
  while (length > bytes) {
    if (!mayContinue()) return false;
    length = Math.max(bytes, length - stepBytes);
    await truncate(file, length);
    if (length > bytes) await sleep(shortenRestMs);
  }
  return true;
}

/** Deletes a file that may be large or missing, without holding up other files' syncs. */
export async function removeInSteps(file: string): Promise<void> {
  const found = await lstat(file).catch(() => null);
  // Don't truncate a symbolic or hard link: the data has another name, and may be someone's backup.
  if (found?.isFile() === true && found.nlink === 1) {
    await shorten(file, shortenedBytesMin).catch(() => {
      // A file that we may not write can still be deleted, and rm() reports any other problem.
    });
  }
  await rm(file, { force: true });
}

/**
 * Returns the free space on the disk of this directory, or infinity if the file system does not
 * report it.
 */
export async function freeBytes(directory: string): Promise<number> {
  return (await diskSpace(directory))?.freeBytes ?? Number.POSITIVE_INFINITY;
}

/** Returns null if the file system does not report its space. */
export async function diskSpace(directory: string) {
  const stats: StatsFs & { frsize?: number } = await statfs(directory);
  // Blocks are counted in units of frsize, which older versions of Node.js don't report. bsize is
  // usually the same, but 256 times as large on Docker Desktop's bind mounts.
  const unit = stats.frsize || stats.bsize;
  const { bavail, blocks } = stats;
  return blocks === 0 ? null : { freeBytes: bavail * unit, totalBytes: blocks * unit };
}

/** Use this instead of `handle.sync()`, which Yarn's Plug'n'Play doesn't implement. */
export function syncFile(handle: FileHandle): Promise<void> {
  return new Promise((resolve, reject) => {
    fsync(handle.fd, (error) => (error === null ? resolve() : reject(error)));
  });
}

/** Like syncFile(), but skips metadata that isn't needed to read the data. */
export function syncData(handle: FileHandle): Promise<void> {
  return new Promise((resolve, reject) => {
    fdatasync(handle.fd, (error) => (error === null ? resolve() : reject(error)));
  });
}

/** Creates or overwrites a file. With `sync`, its content is on the disk when this resolves. */
export async function writeWholeFile(
  file: string,
  bytes: Uint8Array,
  { sync, mode }: { readonly sync: boolean; readonly mode?: number },
): Promise<void> {
  const handle = await open(file, 'w', mode);
  try {
    await handle.writeFile(bytes);
    if (sync) await syncFile(handle);
  } finally {
    await handle.close();
  }
}

/** Makes a new or renamed file in this directory durable. Windows can't sync a directory. */
export async function syncDirectory(dir: string): Promise<void> {
  if (process.platform === 'win32') return;
  const handle = await open(dir, 'r');
  try {
    await syncFile(handle);
  } finally {
    await handle.close();
  }
}

/**
 * Reads into the buffer, beginning at `at` in the file. Returns fewer bytes only at the end of the
 * file.
 */
export async function readAt(fd: number, buffer: Buffer, at: number): Promise<Buffer> {
  let filled = 0;
  while (filled < buffer.length) {
    const bytes = await readSome(fd, buffer.subarray(filled), at + filled);
    if (bytes === 0) break;
    filled += bytes;
  }
  return buffer.subarray(0, filled);
}

/** Reads with one system call, which may return fewer bytes than requested. */
function readSome(fd: number, buffer: Buffer, at: number): Promise<number> {
  return new Promise((resolve, reject) => {
    read(fd, buffer, 0, buffer.length, at, (error, bytes) => {
      if (error !== null) reject(error);
      else resolve(bytes);
    });
  });
}

/** Returns what is left of the pieces after a write of only `bytes` of them. */
export function withoutFirst(bytes: number, pieces: readonly Uint8Array[]): Uint8Array[] {
  let skipped = 0;
  return pieces.flatMap((piece) => {
    const rest = piece.subarray(Math.max(0, bytes - skipped));
    skipped += piece.length;
    return rest.length === 0 ? [] : [rest];
  });
}

/** Allocates a buffer for FileBytes, which can be reused for one file after another. */
export const newReadMemory = (): Buffer => Buffer.allocUnsafeSlow(readBytes);

/**
 * A buffered reader for mostly sequential access. Each result is only valid until the next read.
 */
export class FileBytes {
  readonly length: number;
  private from = 0;
  private held: Buffer = nothing;

  constructor(
    private readonly fd: number,
    private memory = newReadMemory(),
  ) {
    this.length = fstatSync(fd).size;
  }

  async read(at: number, bytes: number): Promise<Buffer> {
    const end = Math.min(at + bytes, this.length);
    if (at < this.from || end > this.from + this.held.length) await this.fill(at, end - at);
    return this.held.subarray(at - this.from, end - this.from);
  }

  private async fill(at: number, bytes: number): Promise<void> {
    // The old buffer is released first, because a record may be large.
    this.held = nothing;
    if (bytes > this.memory.length) {
      this.memory = nothing;
      this.memory = Buffer.allocUnsafeSlow(bytes);
    }
    this.held = await readAt(this.fd, this.memory, at);
    this.from = at;
    if (this.held.length < bytes) throw new Error(`the file ends at ${at + this.held.length}`);
  }
}
