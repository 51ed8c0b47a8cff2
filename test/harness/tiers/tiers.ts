/** Derives from a test file's path which command runs it first. test/README.md has the rules. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { projectFiles } from '../project-files.js';

export type Tier = 'quick' | 'slow' | 'system' | 'release' | 'vm';

export function tierOf(file: string): Tier {
  const isSlow = path.posix.basename(file).includes('.slow.');
  if (file.startsWith('test/vm/')) return 'vm';
  if (file.startsWith('test/system/')) return isSlow ? 'release' : 'system';
  return isSlow ? 'slow' : 'quick';
}

/** Removes the extension and the suffixes, so `a/b.slow.parallel.test.ts` becomes `a/b`. */
export function bareName(file: string): string {
  return file.replace(/((\.slow)?(\.isolated|\.compute|\.parallel)?\.test)?\.ts$/, '');
}

/** Returns each test file's source, by its path from the repository's `root`. */
export function readTests(root: string): Map<string, string> {
  const files = projectFiles(root, 'test')
    .filter((name) => /\.(test|spec)\.\w+$/.test(name))
    .sort();
  return new Map(files.map((file) => [file, readFileSync(path.join(root, file), 'utf8')]));
}

/** Whether a file is in this directory, or is the file that it names without its suffixes. */
export function isAt(file: string, location: string): boolean {
  return `${bareName(file)}/`.startsWith(`${location}/`);
}

/**
 * Returns the files at this location. `storage` and `src/storage` mean that directory in all tiers,
 * and `test/storage` only itself. Throws if there are none.
 */
export function filesAt(files: readonly string[], given: string): string[] {
  const location = bareName(path.posix.normalize(given)).replace(/^src\/|\/$/g, '');
  const roots = ['', 'test/', 'test/system/'];
  const found = files.filter((file) => roots.some((root) => isAt(file, root + location)));
  if (found.length === 0) throw new Error(`${given} is not a part, and has no tests`);
  return found;
}
