/** Opens the input and output files of commands. The name `-` means standard input or output. */

import { createReadStream, fchmodSync, fstatSync, statSync } from 'node:fs';
import { CommandError } from '../src/admin/command-error.js';
import type { Input, Output } from '../src/admin/operator.js';
import { checkBackupTarget, writeBackupFile } from '../src/storage/backup-file.js';
import { say } from './terminal.js';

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
    hideRedirectedFile();
    for await (const piece of pieces) await printPiece(piece);
  };
  return { name: 'standard output', canRepeat: false, write };
}

/**
 * The shell creates the file in `> FILE` with its own umask, which usually lets everyone read it.
 * Such a file gets the same mode as the ones that we create. Any stricter mode is left alone.
 */
function hideRedirectedFile(): void {
  const { fd } = process.stdout;
  const stats = fstatSync(fd);
  if (process.platform === 'win32' || !stats.isFile() || (stats.mode & 0o004) === 0) return;
  try {
    fchmodSync(fd, stats.mode & 0o700);
  } catch (error) {
    say(`Warning: everyone can read the output file (${(error as Error).message}).`);
  }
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
