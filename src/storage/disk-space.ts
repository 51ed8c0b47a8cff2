/**
 * Checks for free disk space in advance, so that an operation can fail before it writes anything.
 */
import { freeBytes } from './files.js';

/**
 * Returns a message that describes the shortage, or null if the directory's disk has enough space.
 */
export async function missingSpace(directory: string, neededBytes: number): Promise<string | null> {
  const free = await freeBytes(directory);
  if (free >= neededBytes) return null;
  const mebibytes = (bytes: number) => `${Math.ceil(bytes / 2 ** 20)} MiB`;
  return `${directory} needs ${mebibytes(neededBytes)}, but only ${mebibytes(free)} is free`;
}
