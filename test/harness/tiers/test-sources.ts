/** Searches a test file together with the helpers that it imports. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';

const relativeImport = /(?:from |import\(?\s*)'(\.[^']+)'/g;
const fullSize = /byTier\(\{[^}]*\bfull\b/;

/** Whether the test or any of its helpers contains this pattern. The product isn't searched. */
export function testContains(root: string, testFile: string, pattern: RegExp): boolean {
  const files = new Set([testFile]);
  for (const file of files) {
    const source = readFileSync(path.join(root, file), 'utf8');
    if (pattern.test(source)) return true;
    for (const [, specifier] of source.matchAll(relativeImport)) {
      const target = path.posix.join(path.posix.dirname(file), specifier!).replace(/\.js$/, '.ts');
      const isProduct = /^(src|cmd|web)\//.test(target);
      if (!isProduct && existsSync(path.join(root, target))) files.add(target);
    }
  }
  return false;
}

/** Whether the test does more work with `TESTS=full`. */
export function hasFullSize(root: string, testFile: string): boolean {
  return testContains(root, testFile, fullSize);
}
