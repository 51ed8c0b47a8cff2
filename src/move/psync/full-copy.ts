/**
 * A snapshot of all keys for a full resync. It is stored in a reference-counted temporary RDB file,
 * so that several followers can share it.
 */
import type { FileHandle } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { openUnnamed } from '../unnamed-file.js';
import type { ChangeLog } from './change-log.js';
import type { KeysAndChanges } from './keys-and-changes.js';

export class FullCopy {
  /** The length of the file, or null while it is being written. */
  length: number | null = null;
  /** Resolves when the file is complete. */
  readonly written: Promise<void>;
  private file: FileHandle | null = null;
  private readers = 0;
  private hasFailed = false;

  /** The written snapshot contains exactly the changes before this offset in the stream `logId`. */
  from = 0;
  logId = '';

  constructor(log: ChangeLog, source: Pick<KeysAndChanges, 'copy'>) {
    this.written = this.write(source, () => {
      this.from = log.begin();
      this.logId = log.id;
    });
    // Avoid an unhandled rejection. Each reader sees the error when it awaits `written`.
    this.written.catch(() => {});
  }

  /** Adds a reader, which must call `release` when it is done. */
  retain(): void {
    this.readers++;
  }

  release(): void {
    this.readers--;
    // While the file is being written, write() closes it.
    if (this.readers === 0 && this.length !== null) void this.close();
  }

  private get isUsed(): boolean {
    return this.readers > 0;
  }

  /**
   * Returns true if a new follower can share this snapshot, because it is still being written, or
   * was taken at `fromMin` or later and the log still has the changes since.
   */
  isUsable({ id, start }: ChangeLog, fromMin: number): boolean {
    if (!this.isUsed || this.hasFailed) return false;
    return this.length === null || (this.logId === id && this.from >= Math.max(start, fromMin));
  }

  async read(position: number, lengthMax: number): Promise<Buffer> {
    const buffer = Buffer.allocUnsafe(Math.min(lengthMax, this.length! - position));
    const { bytesRead } = await this.file!.read(buffer, 0, buffer.length, position);
    if (bytesRead === 0) throw new Error('the temporary file with the keys is damaged');
    return buffer.subarray(0, bytesRead);
  }

  private async write(source: Pick<KeysAndChanges, 'copy'>, onAligned: () => void): Promise<void> {
    const file = await openUnnamed(tmpdir());
    this.file = file;
    try {
      let length = 0;
      await source.copy(async (pieces) => {
        length = 0;
        await file.truncate();
        for await (const piece of pieces) {
          if (!this.isUsed) throw new Error('no follower is waiting for the keys anymore');
          for (let at = 0; at < piece.length; ) {
            at += (await file.write(piece, at, piece.length - at, length + at)).bytesWritten;
          }
          length += piece.length;
        }
      }, onAligned);
      if (!this.isUsed) throw new Error('no follower is waiting for the keys anymore');
      this.length = length;
    } catch (error) {
      this.hasFailed = true;
      await this.close();
      throw error;
    }
  }

  private async close(): Promise<void> {
    await this.file?.close().catch(() => {});
    this.file = null;
  }
}
