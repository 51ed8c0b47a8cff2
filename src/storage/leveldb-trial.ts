/**
 * A folder with links to the files of a database, in which LevelDB opens it on trial. LevelDB
 * cannot only read: each opening turns what it can read of its log into a table, and deletes that
 * log and all tables that it does not know. But it never writes to a file that it has found, so
 * here it deletes only links. The file of the lock is linked too, which locks the database itself.
 */
import { chown, copyFile, mkdtemp, readdir, rm, stat, symlink } from 'node:fs/promises';
import path from 'node:path';
import { writeFailed } from '../errors.js';

const prefix = 'trial-';
/** The errors of file systems without symbolic links, such as exFAT or a `nosymfollow` mount. */
const withoutLinks = ['EPERM', 'ENOTSUP', 'ENOSYS', 'ELOOP'];

/**
 * Returns the new folder. `files` must be only those that belong to the database, because LevelDB
 * may give the name of any other one to a new file, and would write it through the link.
 */
export async function createTrial(database: string, files: readonly string[]): Promise<string> {
  let trial: string | null = null;
  try {
    trial = await mkdtemp(path.join(database, prefix));
    await giveToOwnerOf(database, trial);
    for (const name of ['LOCK', ...files]) await linkOrCopy(database, trial, name);
    return trial;
  } catch (error) {
    if (trial !== null) await removeTrial(trial);
    throw writeFailed(database, error);
  }
}

/** If a command of root is killed, the node must be able to remove the folder. */
async function giveToOwnerOf(database: string, trial: string): Promise<void> {
  if (process.geteuid?.() !== 0) return;
  const { uid, gid } = await stat(database);
  // In a container root may lack this right, and the trial works without it.
  if (uid !== 0) await chown(trial, uid, gid).catch(() => {});
}

async function linkOrCopy(database: string, trial: string, name: string): Promise<void> {
  const file = path.join(trial, name);
  // Windows lets few users create links.
  if (process.platform !== 'win32' && (await link(name, file))) return;
  if (name !== 'LOCK') await copyFile(path.join(database, name), file);
}

/** Returns false if the file system doesn't support links. */
async function link(name: string, file: string): Promise<boolean> {
  try {
    await symlink(path.join('..', name), file);
    // A mount may create links that it does not follow.
    await stat(file);
    return true;
  } catch (error) {
    const { code = '', syscall } = error as NodeJS.ErrnoException;
    // LevelDB creates a missing lock, and reports other missing files itself.
    if (code === 'ENOENT' && syscall === 'stat') return true;
    if (!withoutLinks.includes(code)) throw error;
    await rm(file, { force: true });
    return false;
  }
}

export async function removeTrial(trial: string): Promise<void> {
  try {
    await rm(trial, { recursive: true, force: true, maxRetries: 3 });
  } catch (error) {
    throw writeFailed(trial, error);
  }
}

/** Removes the folders that killed processes have left. */
export async function removeOtherTrials(database: string, own: string | null): Promise<void> {
  for (const name of await readdir(database)) {
    const trial = path.join(database, name);
    if (name.startsWith(prefix) && trial !== own) await removeTrial(trial);
  }
}
