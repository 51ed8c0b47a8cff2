/** Locates the build, whether this file runs from source or from dist/. */

import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

/** Returns the absolute path of a file in dist/. */
export function compiled(file: string): string {
  const own = fileURLToPath(import.meta.url);
  return path.resolve(path.dirname(own), '../../../..', own.endsWith('.ts') ? 'dist' : '.', file);
}

/** Returns the URL of a file in dist/, because `import` doesn't accept every path. */
export function compiledUrl(file: string): string {
  return pathToFileURL(compiled(file)).href;
}

export const program = compiled('cmd/tgcache-node.js');
