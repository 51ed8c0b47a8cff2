/**
 * Lets LevelDB open a database without changing it, by running it in a trial directory of symbolic
 * links to the real files. LevelDB has no read-only mode: on opening, it turns the readable part of
 * its log into a table, and deletes that log and any tables that it doesn't recognize. But it never
 * writes to an existing file, so in the trial directory it only deletes links. `LOCK` is linked
 * too, so the trial locks the real database.
 */
import { chown, copyFile, mkdtemp, readdir, rename, rm, stat, symlink } from 'node:fs/promises';
import path from 'node:path';
import { writeFailed } from '../../errors.js';
import { writeWholeFile } from '../files.js';

const prefix = 'trial-';
/** The errors of file systems without symbolic links, such as exFAT or a `nosymfollow` mount. */
const withoutLinks = ['EPERM', 'ENOTSUP', 'ENOSYS', 'ELOOP'];

/**
 * Creates a trial directory and returns its path. `files` must only list files that belong to the
 * database. LevelDB may reuse any other name for a new file, and would then write through the link.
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

/** If a tool that runs as root is killed, the node's user must be able to delete what it left. */
async function giveToOwnerOf(directory: string, created: string): Promise<void> {
  if (process.geteuid?.() !== 0) return;
  const { uid, gid } = await stat(directory);
  // In a container, root may not be allowed to chown. The trial works anyway.
  if (uid !== 0) await chown(created, uid, gid).catch(() => {});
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
    // With the `nosymfollow` mount option, creating a link succeeds, but following it fails.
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

/**
 * Atomically replaces a file of the trial or of the real database. If it's a link, the target
 * doesn't change. The new file is prepared in `trial`, so that a crash leaves nothing elsewhere.
 */
export async function replaceFile(trial: string, file: string, bytes: Uint8Array): Promise<void> {
  const prepared = path.join(trial, 'replacement');
  try {
    await writeWholeFile(prepared, bytes, { sync: true, mode: 0o600 });
    await giveToOwnerOf(trial, prepared);
    await rename(prepared, file);
  } catch (error) {
    throw writeFailed(file, error);
  }
}

export async function removeTrial(trial: string): Promise<void> {
  try {
    await rm(trial, { recursive: true, force: true, maxRetries: 3 });
  } catch (error) {
    throw writeFailed(trial, error);
  }
}

/** Removes the trial directories that killed processes have left behind. */
export async function removeOtherTrials(database: string, ownTrial: string | null): Promise<void> {
  for (const name of await readdir(database)) {
    const trial = path.join(database, name);
    if (name.startsWith(prefix) && trial !== ownTrial) await removeTrial(trial);
  }
}
