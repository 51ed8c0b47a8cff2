/**
 * The files with which `setup` lets an empty node found a cluster. They are in the data directory,
 * so they are lost with the data, and the node deletes them once it belongs to a cluster.
 */
import { rm } from 'node:fs/promises';
import path from 'node:path';

/** Lets the node found an empty cluster. */
export const permitFile = (dataDir: string): string => path.join(dataDir, 'founding-permit');
/** The backup from which the node founds a cluster. */
export const foundingBackupFile = (dataDir: string): string =>
  path.join(dataDir, 'founding-backup');

/** Also matches unfinished copies, and the marker of a backup that has been restored. */
export const isFoundingFile = (name: string): boolean => name.startsWith('founding-');

export async function deleteFoundingFiles(dataDir: string): Promise<void> {
  const backup = foundingBackupFile(dataDir);
  for (const file of [permitFile(dataDir), backup, `${backup}.new`, `${backup}.restored`]) {
    await rm(file, { force: true });
  }
}
