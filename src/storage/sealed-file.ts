/**
 * Reads and writes small files with a few fields and a checksum. A file is replaced atomically:
 * write a temporary file, fsync, rename, and fsync the directory. Elections wait for this, and each
 * call takes an event loop iteration, so it makes as few of them in a row as it can.
 */
import { readFile, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { seal, unseal } from '../codec/sealed.js';
import { readFailed, writeFailed } from '../errors.js';
import { syncDirectoryAfter, writeWholeFile } from './files.js';

export async function writeSealedFile(
  file: string,
  fields: readonly unknown[],
  { sync }: { readonly sync: boolean },
): Promise<void> {
  try {
    const replaced = replaceFile(file, seal(fields), { sync });
    await (sync ? syncDirectoryAfter(path.dirname(file), replaced) : replaced);
  } catch (error) {
    throw writeFailed(file, error);
  }
}

async function replaceFile(
  file: string,
  bytes: Uint8Array,
  { sync }: { readonly sync: boolean },
): Promise<void> {
  const temporary = `${file}.new`;
  const create = () => writeWholeFile(temporary, bytes, { sync, flags: 'wx' });
  await create().catch(async (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') throw error;
    // A crash has left this file behind, possibly with a different owner.
    await rm(temporary, { force: true });
    await create();
  });
  await rename(temporary, file);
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
