/**
 * Builds the last release from the history of this repository, because this version must work in
 * one cluster with it. It is built once, in the cache of node_modules, from where it finds the
 * packages of this checkout. Packages that it needs in another version are installed next to it.
 */

import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { compiled } from '../../../harness/processes/shared/compiled.js';
import { notInstalled } from '../../../harness/processes/tools.js';

export const lastRelease = {
  release: '0.15.0',
  level: 15,
  commit: '76fa6561b975982a392f33427d667930daf60878',
} as const;
const { release, commit } = lastRelease;

const root = compiled('..');
const compiler = path.join(root, 'node_modules/@typescript/native/bin/tsc');
const cache = path.join(root, 'node_modules', '.cache', 'tgcache');

/** Returns the folder that holds `dist`. */
export function releaseFolder(): string {
  const made = path.join(cache, commit);
  if (existsSync(made)) return made;
  const archive = archiveOf(['src', 'cmd', 'package.json']);
  mkdirSync(cache, { recursive: true });
  const dir = mkdtempSync(path.join(cache, 'making-'));
  try {
    execFileSync('tar', ['-x', '-C', dir], { input: archive });
    compile(dir);
    installOthers(dir);
    renameSync(dir, made);
  } catch (error) {
    rmSync(dir, { recursive: true, force: true });
    // Another process may have been quicker.
    if (!existsSync(made)) throw error;
  }
  return made;
}

/** Loads its client library. It is compiled to CommonJS, as in the published package. */
export function loadReleasedLibrary<Library>(): Library {
  const folder = releaseFolder();
  const made = path.join(folder, 'library');
  if (!existsSync(made)) {
    const dir = mkdtempSync(path.join(folder, 'making-'));
    writeFileSync(path.join(dir, 'package.json'), '{ "type": "commonjs" }');
    extractReleased('src/client', dir);
    transpile(dir, ['src'], { module: 'commonjs', rootDir: 'src/client' });
    renameSync(dir, made);
  }
  return createRequire(import.meta.url)(path.join(made, 'dist/index.js'));
}

/** Returns the text that a file of the repository had in that release. */
export function releasedFile(name: string): string {
  const input = archiveOf([name]);
  return execFileSync('tar', ['-xO'], { input, encoding: 'utf8' });
}

/** Writes a folder of the repository as it was in that release, below `dir`. */
export function extractReleased(name: string, dir: string): void {
  mkdirSync(dir, { recursive: true });
  execFileSync('tar', ['-x', '-C', dir], { input: archiveOf([name]) });
}

/** An installed package has no history, a shallow clone only the end of it. */
function archiveOf(names: readonly string[]): Buffer {
  try {
    const args = ['-C', root, 'archive', commit, ...names];
    return execFileSync('git', args, { stdio: 'pipe', maxBuffer: 64 * 1024 * 1024 });
  } catch (cause) {
    const what = `commit ${commit}, which is release ${release}`;
    throw Object.assign(notInstalled(what, 'git fetch --unshallow'), { cause });
  }
}

function installOthers(dir: string): void {
  const dependencies = (folder: string): Record<string, string> =>
    JSON.parse(readFileSync(path.join(folder, 'package.json'), 'utf8')).dependencies;
  const here = dependencies(root);
  if (Object.entries(dependencies(dir)).every(([name, version]) => here[name] === version)) return;
  const args = ['install', '--omit=dev', '--no-audit', '--no-fund', '--no-package-lock'];
  execFileSync('npm', args, { cwd: dir, stdio: 'pipe' });
}

/** Its types were checked when it was released. */
function compile(dir: string): void {
  // With these files the compiler would write CommonJS, but all of this dist runs as ES modules.
  for (const folder of ['client', 'testing']) {
    rmSync(path.join(dir, 'src', folder, 'package.json'), { force: true });
  }
  transpile(dir, ['src', 'cmd'], { module: 'esnext', rootDir: '.' });
}

function transpile(dir: string, include: readonly string[], options: object): void {
  const compilerOptions = {
    ...options,
    target: 'es2022',
    outDir: 'dist',
    noCheck: true,
    noResolve: true,
    isolatedModules: true,
    types: [],
  };
  const project = { compilerOptions, include };
  writeFileSync(path.join(dir, 'tsconfig.json'), JSON.stringify(project));
  execFileSync(process.execPath, [compiler, '-p', dir], { stdio: 'inherit' });
}
