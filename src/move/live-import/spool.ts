/**
 * Buffers a source's snapshot in a temporary file, so that it can be received at full speed. If the
 * source had to wait for the cluster to load each key, new changes would pile up in its memory
 * until it dropped the connection.
 */
import { unlinkSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { CommandError } from '../../admin/command-error.js';

const partBytes = 1024 * 1024;

export class Spool {
  bytes = 0;

  private constructor(
    private readonly file: FileHandle,
    private readonly name: string,
  ) {}

  /**
   * Creates the file and unlinks it immediately, so that it disappears with this process. An
   * existing file is never overwritten.
   */
  static async create(name: string): Promise<Spool> {
    try {
      const file = await open(name, 'wx+', 0o600);
      unlinkSync(name);
      return new Spool(file, name);
    } catch (error) {
      throw unusable(name, error);
    }
  }

  async add(part: Uint8Array): Promise<void> {
    try {
      for (let at = 0; at < part.length; ) {
        const { bytesWritten } = await this.file.write(part, at, part.length - at, this.bytes);
        at += bytesWritten;
        this.bytes += bytesWritten;
      }
    } catch (error) {
      throw unusable(this.name, error);
    }
  }

  async *parts(): AsyncGenerator<Buffer, void, void> {
    for (let at = 0; at < this.bytes; ) {
      const { buffer, bytesRead } = await this.file.read(
        Buffer.allocUnsafe(partBytes),
        0,
        partBytes,
        at,
      );
      at += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
  }

  close(): Promise<void> {
    return this.file.close();
  }
}

function unusable(name: string, error: unknown): CommandError {
  return new CommandError(
    `can't store the source's snapshot in ${name}: ${(error as Error).message}. Choose a ` +
      'directory with enough space, using --state DIR/import.json',
  );
}
