/** Explains that a disk is too full, before anything is written to it. */
import { freeBytes } from './files.js';

/** Returns what is missing, or null if the disk of this folder has the space. */
export async function missingSpace(folder: string, neededBytes: number): Promise<string | null> {
  const free = await freeBytes(folder);
  if (free >= neededBytes) return null;
  const mebibytes = (bytes: number) => `${Math.ceil(bytes / 2 ** 20)} MiB`;
  return `${folder} needs ${mebibytes(neededBytes)}, but only ${mebibytes(free)} is free`;
}
