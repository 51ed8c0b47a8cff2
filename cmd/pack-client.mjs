/**
 * Packs the compiled `src/client` as the package tgcache-client, which has no required dependency
 * and no install script. `npm run pack:client` builds it first.
 *
 *   node cmd/pack-client.mjs [DIR]     the directory for the file; the default is dist
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { npmCommand } from './npm-command.mjs';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const destination = path.resolve(process.argv[2] ?? path.join(root, 'dist'));
const { version, license, engines, peerDependencies, peerDependenciesMeta } = JSON.parse(
  readFileSync(path.join(root, 'package.json'), 'utf8'),
);
const manifest = {
  name: 'tgcache-client',
  version,
  description: 'The Node.js client for tgcache, with near caches, locks and rate limits',
  license,
  type: 'commonjs',
  engines,
  main: './index.js',
  types: './index.d.ts',
  exports: {
    '.': { types: './index.d.ts', default: './index.js' },
    './package.json': './package.json',
  },
  peerDependencies,
  peerDependenciesMeta,
};

const directory = mkdtempSync(path.join(tmpdir(), 'tgcache-client-'));
try {
  // On Windows, cpSync crashes Node.js 22 if the path has an accent.
  await cp(path.join(root, 'dist', 'src', 'client'), directory, { recursive: true });
  await cp(path.join(root, 'LICENSE'), path.join(directory, 'LICENSE'));
  await cp(path.join(root, 'cmd', 'client-readme.md'), path.join(directory, 'README.md'));
  writeFileSync(path.join(directory, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
  mkdirSync(destination, { recursive: true });
  const [npm, ...words] = npmCommand();
  words.push('pack', '--loglevel=error', '--pack-destination', destination);
  const name = execFileSync(npm, words, { cwd: directory, encoding: 'utf8' }).trim();
  console.log(path.join(destination, name));
} finally {
  rmSync(directory, { recursive: true });
}
