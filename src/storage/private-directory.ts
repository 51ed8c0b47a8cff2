/**
 * Keeps the files of a node from other users of the machine: they contain all values, and the
 * passwords of links.
 */
import { chmod, stat } from 'node:fs/promises';

const forOthers = 0o007;
const writableByOthers = 0o022;
const forGroupAndOthers = 0o077;
/** The mode of directories that many users share, such as /tmp. */
const sticky = 0o1000;

/**
 * Allows only the owner to open the directory. Releases before 0.4 left it open to all users. If
 * only its group has access, an administrator wants that. Returns false if other users still have
 * access, because this process may not change it. With `isTool`, a directory of root that others
 * may write stays as it is, because the node may be one of them.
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
