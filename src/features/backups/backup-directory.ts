/**
 * Detects when the backup directory's disk is no longer mounted. The node remembers where it last
 * wrote backups, and whether that was on the system disk. Without this check, backups would
 * silently fill the system disk, and be missing from the backup disk when they are needed.
 */
import { mkdir, stat } from 'node:fs/promises';
import path from 'node:path';
import { readSealedFile, writeSealedFile } from '../../storage/sealed-file.js';

/**
 * Creates the directory on first use. Throws if it has since disappeared or ended up on the system
 * disk. `root` is any directory on the system disk.
 */
export async function openBackupDirectory(
  dir: string,
  dataDir: string,
  root = path.parse(dir).root,
): Promise<void> {
  const file = path.join(dataDir, 'backup-place');
  // The file holds the directory's path, and whether it was on the system disk.
  const recorded = await readSealedFile(file);
  const isKnown = recorded?.[0] === dir;
  if (!isKnown) await mkdir(dir, { recursive: true, mode: 0o700 });
  const found = await stat(dir).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    throw new Error(
      `the directory ${dir} has disappeared: mount its disk, or create it if that is intended`,
    );
  });
  const isOnRoot = found.dev === (await stat(root)).dev;
  if (isKnown && recorded[1] === false && isOnRoot) {
    throw new Error(
      `${dir} was on a disk of its own, and is now on that of the system: mount its disk, or ` +
        `delete ${file} if the change is intended`,
    );
  }
  if (!isKnown || recorded[1] !== isOnRoot)
    await writeSealedFile(file, [dir, isOnRoot], { sync: true });
}
