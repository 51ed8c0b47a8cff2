/**
 * Checks for free disk space in advance, so that an operation can fail before it writes anything.
 */
import { createHash } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { hostname } from 'node:os';
import { freeBytes } from './files.js';

/**
 * Returns the `DiskShare.id` of a directory. Containers have their own host names, but see the same
 * boot ID and device numbers as their Linux host. Other systems have no boot ID.
 */
export async function diskIdOf(directory: string): Promise<string> {
  const machine = await readFile('/proc/sys/kernel/random/boot_id', 'utf8').catch(hostname);
  const { dev } = await stat(directory, { bigint: true });
  return createHash('sha256').update(`${machine} ${dev}`).digest('hex').slice(0, 16);
}

/**
 * Returns a message that describes the shortage, or null if the directory's disk has enough space.
 */
export async function missingSpace(directory: string, neededBytes: number): Promise<string | null> {
  const free = await freeBytes(directory);
  if (free >= neededBytes) return null;
  const mebibytes = (bytes: number) => `${Math.ceil(bytes / 2 ** 20)} MiB`;
  return `${directory} needs ${mebibytes(neededBytes)}, but only ${mebibytes(free)} is free`;
}
