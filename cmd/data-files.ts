/** Opens the input and output files of commands. The name `-` means standard input or output. */

import { createReadStream, statSync } from 'node:fs';
import { CommandError } from '../src/admin/command-error.js';
import type { Input, Output } from '../src/admin/operator.js';
import { checkBackupTarget, writeBackupFile } from '../src/storage/backup-file.js';

export function inputOf(file: string): Input {
  if (file === '-') return { name: 'standard input', open: () => process.stdin, size: () => null };
  return {
    name: file,
    open: () => createReadStream(file, { highWaterMark: 1024 * 1024 }),
    size: () => {
      const stats = statSync(file);
      return stats.isFIFO() ? null : stats.size;
    },
  };
}

/** Returns a command's output. */
export function outputOf(file: string): Output {
  if (file !== '-')
    return { name: file, canRepeat: true, write: (pieces) => writeBackupFile(file, pieces) };
  const write = async (pieces: AsyncIterable<Uint8Array>) => {
    for await (const piece of pieces) await printPiece(piece);
  };
  return { name: 'standard output', canRepeat: false, write };
}

/** Throws CommandError if standard output is a terminal, which must not receive binary data. */
export function checkOutput(): void {
  if (!process.stdout.isTTY) return;
  throw new CommandError('standard output is a terminal: specify a file, or use a pipe', 2);
}

export async function checkOutputFile(file: string): Promise<void> {
  return file === '-' ? checkOutput() : checkBackupTarget(file);
}

/** Writes to standard output and waits until the write is flushed, which applies backpressure. */
function printPiece(piece: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    process.stdout.write(piece, (error) => {
      if (error == null) resolve();
      else reject(new CommandError(`cannot write to standard output: ${error.message}`));
    });
  });
}
