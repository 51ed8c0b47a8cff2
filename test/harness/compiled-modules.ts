/**
 * Lets test files import the compiled files in dist, which Node.js loads itself. Modules that vite
 * runs are much slower, because each use of an import calls a getter. The test files themselves
 * still run from the source, so failures show their lines.
 */
import path from 'node:path';
import type { Plugin } from 'vite';

/** The compiler writes no JavaScript for the console. */
const compiledFile = /^(bench|cmd|jepsen-lite|src|test)\/.*\.js$/;

/** `root` is the folder of the repository, which must have been built. */
export function compiledModules(root: string): Plugin {
  return {
    name: 'compiled-modules',
    enforce: 'pre',
    resolveId(specifier, importer) {
      if (importer === undefined || !specifier.startsWith('.')) return null;
      const file = path.relative(root, path.resolve(path.dirname(importer), specifier));
      return compiledFile.test(file) ? path.join(root, 'dist', file) : null;
    },
  };
}
