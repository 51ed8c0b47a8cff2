/**
 * Finds the directory for backups. A node remembers where it has written backups before, and on
 * which disk. So it notices when that disk is not mounted any more. Otherwise backups would fill
 * the disk of the system, and would be missing when they are needed.
 */
import { mkdir, stat } from 'node:fs/promises';
import path from 'node:path';
import { readSealedFile, writeSealedFile } from '../../storage/sealed-file.js';

/**
 * Creates the directory at its first use. Throws if it has disappeared since. `root` is a directory
 * on the disk of the system.
 */
export async function openBackupPlace(
  dir: string,
  dataDir: string,
  root = path.parse(dir).root,
): Promise<void> {
  const file = path.join(dataDir, 'backup-place');
  const known = await readSealedFile(file);
  const isKnown = known?.[0] === dir;
  if (!isKnown) await mkdir(dir, { recursive: true, mode: 0o700 });
  const found = await stat(dir).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    throw new Error(
      `the directory ${dir} has disappeared: mount its disk, or create it if that is intended`,
    );
  });
  const isOnRoot = found.dev === (await stat(root)).dev;
  if (isKnown && known[1] === false && isOnRoot) {
    throw new Error(
      `${dir} was on a disk of its own, and is now on that of the system: mount its disk, or ` +
        `delete ${file} if the change is intended`,
    );
  }
  if (!isKnown || known[1] !== isOnRoot) await writeSealedFile(file, [dir, isOnRoot], true);
}
