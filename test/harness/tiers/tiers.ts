/**
 * Says which command runs a test first. A test or its file has the name of that tier as a tag.
 * Without one it is in `quick`, or in `release` if it is in `system/` or `soak/`. The
 * files in `vm/` are a tier of their own, which `release` doesn't include.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { projectFiles } from '../project-files.js';

export type Tier = 'quick' | 'slow' | 'system' | 'release' | 'vm';

export const tags = [
  { name: 'slow', description: 'Runs in `test:slow`, a part of the gate, and not in `npm test`.' },
  { name: 'system', description: 'A file of `system/` that runs in `test:system`, in the gate.' },
  { name: 'release', description: 'Runs only in `test:release`.' },
];

/**
 * Returns the tier of a file, followed by those of its single tests. This reads its source, because
 * vitest would load each file to find that none of its tests is selected.
 */
export function tiersOf(file: string, source: string): Tier[] {
  if (file.startsWith('test/vm/')) return ['vm'];
  const byFolder = /^test\/(system|soak)\//.test(file) ? 'release' : 'quick';
  const ofFile = /^\/\/ @module-tag (\w+)$/m.exec(source)?.[1] ?? byFolder;
  const ofTests = [...source.matchAll(/\btags: \[?'(slow|system|release)'/g)].map(([, tag]) => tag);
  return [...new Set([ofFile, ...ofTests])] as Tier[];
}

/** Returns the source of each test file by its path from `root`, the folder of the repository. */
export function readTests(root: string): Map<string, string> {
  const files = projectFiles(root, 'test')
    .filter((name) => /\.(test|spec)\.\w+$/.test(name))
    .sort();
  return new Map(files.map((file) => [file, readFileSync(path.join(root, file), 'utf8')]));
}

/**
 * Returns the files in these places. `storage` and `src/storage` mean that folder in all tiers, and
 * `test/storage` only itself. Throws if a place has no test.
 */
export function selectFiles(files: readonly string[], places: readonly string[]): string[] {
  const selected = places.flatMap((given) => {
    const place = path.posix.normalize(given).replace(/^src\/|\/$|\.test\.ts$/g, '');
    const starts = ['', 'test/', 'test/system/', 'test/soak/'].map((tier) => `${tier}${place}/`);
    const found = files.filter((file) =>
      starts.some((start) => `${file.replace('.test.ts', '')}/`.startsWith(start)),
    );
    if (found.length === 0)
      throw new Error(`${given} has no tests: name a folder or file of test/`);
    return found;
  });
  return [...new Set(places.length === 0 ? files : selected)];
}
