/** Manages the files in a node's `changes` directory. */
import { appendFile, mkdir, open, readdir, readFile, rm } from 'node:fs/promises';
import path from 'node:path';
import { lengthOf, readAt } from './files.js';

/**
 * Files with the names of keys that have changed, for links to other clusters
 * (features/links/key-log.ts). Each file has a number. They are only needed until the links have
 * read them, so nothing is synced.
 */
export interface ChangeFiles {
  /** Returns the numbers and lengths of all files, lowest number first. */
  list(): Promise<readonly { readonly file: number; readonly bytes: number }[]>;
  /** Returns at most `bytesMax` bytes from the beginning of the file. */
  read(file: number, bytesMax?: number): Promise<Buffer>;
  /** Adds bytes to the end of the file, which is created if necessary. */
  append(file: number, bytes: Uint8Array): Promise<void>;
  remove(file: number): Promise<void>;
}

export class ChangeDirectory implements ChangeFiles {
  private readonly directory: string;

  constructor(dataDir: string) {
    this.directory = path.join(dataDir, 'changes');
  }

  private pathOf(file: number): string {
    return path.join(this.directory, String(file));
  }

  async list() {
    const names = await readdir(this.directory).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return [];
      throw error;
    });
    const numbers = names.filter((name) => /^\d{1,15}$/.test(name)).map(Number);
    numbers.sort((one, other) => one - other);
    const sizes = numbers.map(async (file) => ({ file, bytes: await lengthOf(this.pathOf(file)) }));
    return Promise.all(sizes);
  }

  async read(file: number, bytesMax?: number): Promise<Buffer> {
    if (bytesMax === undefined) return readFile(this.pathOf(file));
    const handle = await open(this.pathOf(file));
    try {
      return await readAt(handle.fd, Buffer.alloc(bytesMax), 0);
    } finally {
      await handle.close();
    }
  }

  async append(file: number, bytes: Uint8Array): Promise<void> {
    await mkdir(this.directory, { recursive: true });
    await appendFile(this.pathOf(file), bytes);
  }

  async remove(file: number): Promise<void> {
    await rm(this.pathOf(file), { force: true });
  }
}
