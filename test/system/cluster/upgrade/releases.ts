/**
 * Builds released versions from the history of this repository: later versions must work in one
 * cluster with them, and with their data. Each is built once, in the cache of node_modules, from
 * where it finds the packages of this checkout. Packages that it needs in another version are
 * installed next to it.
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

const commits = {
  '0.1.0': 'a301ca23a08343a18b63440a2b69108d4a2d5e7d',
  '0.2.0': '4bd3346df888b7e8eb778c4c058c7bb2341766dd',
  '0.3.0': '7f41d8fd71c5ed9b39717ba2fe49f15012112a92',
  '0.4.0': 'e205af47ce85c5c7b2d5084b9c0827e469a5f992',
  '0.5.0': '3348d26f60dd8a6cfd4960f7915fb190013ae679',
  '0.6.0': '1b713be1d0e2c2a58f8f16a8a31eadbde1fe329f',
  '0.7.0': '703a35d482be5bbe5dc7560a4e88967e1d54b5a4',
  '0.8.0': '8f46c1a1971cf8334b336d41ef2c45bf51f020c0',
  '0.9.0': 'b2e21dd1c78f1c65df0976e9981722fc39144320',
  '0.10.0': '77bad9078e35929e75e6e319f92dc4c2d35243ff',
  '0.11.0': 'b87e974248cfab7230173c419c56bf2e16c639ee',
  '0.12.0': '3621dfada52917727ccabee3ee844338bf06dc77',
  '0.13.0': '13395245a6defb91ac50ec30cdd5d24a2fa11157',
  '0.14.0': '978cf2cf9632b2b31526bed57cd2e5413454c5e5',
} as const;
export type Release = keyof typeof commits;

/** The releases, oldest first, with the level that each of them works at. */
const allReleases: readonly (readonly [Release, level: number])[] = [
  ['0.1.0', 1],
  ['0.2.0', 3],
  ['0.3.0', 4],
  ['0.4.0', 5],
  ['0.5.0', 6],
  ['0.6.0', 7],
  ['0.7.0', 8],
  ['0.8.0', 9],
  ['0.9.0', 10],
  ['0.10.0', 11],
  ['0.11.0', 12],
  ['0.12.0', 12],
  ['0.13.0', 13],
  ['0.14.0', 14],
];

/** The releases to compare with. The gate builds only the last one. */
export const releases = process.env.TESTS === 'system' ? allReleases.slice(-1) : allReleases;

export const lastRelease = { release: '0.14.0', level: 14 } as const;

const root = compiled('..');
const compiler = path.join(root, 'node_modules/@typescript/native/bin/tsc');
const cache = path.join(root, 'node_modules', '.cache', 'tgcache');

/** Returns the folder that holds `dist`. */
export function releaseFolder(release: Release): string {
  const commit = commits[release];
  const made = path.join(cache, commit);
  if (existsSync(made)) return made;
  const archive = archiveOf(release, commit, ['src', 'cmd', 'package.json']);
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

/** Loads a release's client library. It is compiled to CommonJS, as in the published package. */
export function loadReleasedLibrary<Library>(release: Release): Library {
  const folder = releaseFolder(release);
  const made = path.join(folder, 'library');
  if (!existsSync(made)) {
    const dir = mkdtempSync(path.join(folder, 'making-'));
    writeFileSync(path.join(dir, 'package.json'), '{ "type": "commonjs" }');
    extractReleased(release, 'src/client', dir);
    transpile(dir, ['src'], { module: 'commonjs', rootDir: 'src/client' });
    renameSync(dir, made);
  }
  return createRequire(import.meta.url)(path.join(made, 'dist/index.js'));
}

/** Returns the text that a file of the repository had in a release. */
export function releasedFile(release: Release, name: string): string {
  const input = archiveOf(release, commits[release], [name]);
  return execFileSync('tar', ['-xO'], { input, encoding: 'utf8' });
}

/** Writes a folder of the repository as it was in a release, below `dir`. */
export function extractReleased(release: Release, name: string, dir: string): void {
  mkdirSync(dir, { recursive: true });
  execFileSync('tar', ['-x', '-C', dir], { input: archiveOf(release, commits[release], [name]) });
}

/** An installed package has no history, a shallow clone only the end of it. */
function archiveOf(release: Release, commit: string, names: readonly string[]): Buffer {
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
