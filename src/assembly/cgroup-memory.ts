/**
 * Finds the cgroup memory limit at which Linux kills or throttles this process. We can't rely on
 * process.constrainedMemory(), which only reads the innermost cgroup, and mistakes a reservation
 * (soft limit) for the limit under cgroup v1.
 */
import { readFileSync } from 'node:fs';

const root = '/sys/fs/cgroup';

/** Returns the text of a file, or null if this system does not show it. */
type Read = (file: string) => string | null;

function readIfShown(file: string): string | null {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    if (['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'ERR_ACCESS_DENIED'].includes(code)) return null;
    throw error;
  }
}

/**
 * Returns the directories from a mount point down to a cgroup. A container may have its own cgroup
 * mounted there, in which case only the first of these directories exists.
 */
function directoriesTo(mount: string, group: string): string[] {
  const names = group.split('/').filter((name) => name !== '');
  return [mount, ...names.map((_, at) => [mount, ...names.slice(0, at + 1)].join('/'))];
}

/**
 * Returns the lowest limit of a cgroup and its parents, or null if none is shown. The default is
 * this process's cgroup.
 */
export function cgroupLimit(read: Read = readIfShown, group?: string): number | null {
  const groups = read('/proc/self/cgroup') ?? '';
  const ofVersion1 = /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m.exec(groups)?.[1];
  const ofVersion2 = /^0::(.*)$/m.exec(groups)?.[1] ?? '';
  const texts =
    ofVersion1 === undefined
      ? directoriesTo(root, group ?? ofVersion2).flatMap((directory) => [
          read(`${directory}/memory.max`),
          read(`${directory}/memory.high`),
        ])
      : directoriesTo(`${root}/memory`, group ?? ofVersion1).flatMap((directory) => [
          read(`${directory}/memory.limit_in_bytes`),
          /^hierarchical_memory_limit (\d+)$/m.exec(read(`${directory}/memory.stat`) ?? '')?.[1],
        ]);
  const sizes = texts.map(Number).filter((bytes) => bytes > 0);
  return sizes.length === 0 ? null : Math.min(...sizes);
}
