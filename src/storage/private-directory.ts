/**
 * Hides a node's files from the machine's other users, because they contain all cached values and
 * the passwords for links to other clusters.
 */
import { chmod, stat } from 'node:fs/promises';

const forOthers = 0o007;
const writableByOthers = 0o022;
const forGroupAndOthers = 0o077;
/** The mode of directories that many users share, such as /tmp. */
const sticky = 0o1000;

/**
 * Restricts the directory to its owner if all users have access, which is how releases before 0.4
 * left it. A directory that is only shared with its group is left alone, since an administrator
 * must have chosen that. `isTool` means that the caller is a command such as `restore`, and not the
 * node. Such a command also leaves a root-owned directory alone if others can write to it, because
 * the node may be running as one of those users.
 *
 * Returns false if other users still have access.
 */
export async function makePrivate(dir: string, isTool = false): Promise<boolean> {
  // Windows uses access control lists, and reports a mode that allows everything.
  if (process.platform === 'win32') return true;
  const { mode, uid } = await stat(dir);
  if ((mode & forOthers) === 0) return true;
  if ((mode & sticky) !== 0) return false;
  if (isTool && uid === 0 && (mode & writableByOthers) !== 0) return false;
  return chmod(dir, mode & 0o7777 & ~forGroupAndOthers).then(
    () => true,
    () => false,
  );
}
