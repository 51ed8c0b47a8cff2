/**
 * Reads and writes small files with a few fields and a checksum. A file is replaced atomically:
 * write a temporary file, fsync, rename, and fsync the directory.
 */
import { readFile, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { seal, unseal } from '../codec/sealed.js';
import { readFailed, writeFailed } from '../errors.js';
import { syncDirectory, writeWholeFile } from './files.js';

export async function writeSealedFile(
  file: string,
  fields: readonly unknown[],
  { sync }: { readonly sync: boolean },
): Promise<void> {
  const temporary = `${file}.new`;
  try {
    // A crash may have left this file behind, possibly with a different owner.
    await rm(temporary, { force: true });
    await writeWholeFile(temporary, seal(fields), { sync });
    await rename(temporary, file);
    if (sync) await syncDirectory(path.dirname(file));
  } catch (error) {
    throw writeFailed(file, error);
  }
}

/** Returns the fields, or null if the file does not exist. */
export async function readSealedFile(file: string): Promise<unknown[] | null> {
  try {
    return unseal(await readFile(file), file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw readFailed(file, error);
  }
}
