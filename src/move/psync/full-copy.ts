/**
 * All keys at one moment, as an RDB file that several followers read. The file has no name: the
 * system deletes it when it is closed, also if this process is killed.
 */
import { type FileHandle, mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { KeysAndChanges } from './keys-and-changes.js';

export class FullCopy {
  /** The length of the file, or null while it is being written. */
  length: number | null = null;
  /** Resolves when the file is complete. */
  readonly written: Promise<void>;
  private file: FileHandle | null = null;
  private readers = 0;

  /** `from` is a position in the stream of changes. The copy contains all changes before it. */
  constructor(
    readonly from: number,
    source: Pick<KeysAndChanges, 'copy'>,
  ) {
    this.written = this.write(source);
    // Each reader gets the error.
    this.written.catch(() => {});
  }

  /** Call release() for each reader. */
  retain(): void {
    this.readers++;
  }

  release(): void {
    this.readers--;
    // While the file is being written, write() closes it.
    if (this.readers === 0 && this.length !== null) void this.close();
  }

  get isUsed(): boolean {
    return this.readers > 0;
  }

  async read(position: number, lengthMax: number): Promise<Buffer> {
    const buffer = Buffer.allocUnsafe(Math.min(lengthMax, this.length! - position));
    const { bytesRead } = await this.file!.read(buffer, 0, buffer.length, position);
    if (bytesRead === 0) throw new Error('the temporary file with the keys is damaged');
    return buffer.subarray(0, bytesRead);
  }

  private async write(source: Pick<KeysAndChanges, 'copy'>): Promise<void> {
    const file = await openUnnamed();
    this.file = file;
    try {
      let length = 0;
      await source.copy(async (pieces) => {
        length = 0;
        await file.truncate();
        for await (const piece of pieces) {
          if (!this.isUsed) throw new Error('no follower waits for the keys any more');
          for (let at = 0; at < piece.length; ) {
            at += (await file.write(piece, at, piece.length - at, length + at)).bytesWritten;
          }
          length += piece.length;
        }
      });
      if (!this.isUsed) throw new Error('no follower waits for the keys any more');
      this.length = length;
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  private async close(): Promise<void> {
    await this.file?.close().catch(() => {});
    this.file = null;
  }
}

async function openUnnamed(): Promise<FileHandle> {
  const folder = await mkdtemp(path.join(tmpdir(), 'tgcache-copy-'));
  try {
    return await open(path.join(folder, 'keys.rdb'), 'wx+', 0o600);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
