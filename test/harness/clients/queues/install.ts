/** Installs the packages of a queue library into a folder, which later runs use again. */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { needs } from '../../processes/tools.js';
import type { QueueLibrary } from './libraries.js';

export const usualFolder = path.join(tmpdir(), 'tgcache-queues');

/** The programs are next to the source, also for the compiled form of this file. */
const programs = path
  .join(path.dirname(fileURLToPath(import.meta.url)), 'programs')
  .replace(`${path.sep}dist${path.sep}`, path.sep);

/** Returns the folder with the programs and the packages of a library. */
export function install(
  { name, tools, npm = [], pip = [] }: QueueLibrary,
  packages = usualFolder,
): string {
  needs(...tools);
  const home = path.join(packages, name);
  mkdirSync(home, { recursive: true });
  cpSync(programs, home, { recursive: true });
  const list = path.join(home, 'installed');
  const wanted = [...npm, ...pip].join(' ');
  if (existsSync(list) && readFileSync(list, 'utf8') === wanted) return home;
  const run = (program: string, ...words: string[]) =>
    spawnSync(program, words, { stdio: ['ignore', 'ignore', 'inherit'] }).status === 0;
  const isReady =
    (npm.length === 0 ||
      run('npm', 'install', '--no-audit', '--no-fund', '--prefix', home, ...npm)) &&
    (pip.length === 0 || run('python3', '-m', 'pip', 'install', '-q', '--target', home, ...pip));
  if (!isReady) throw new Error(`${wanted} could not be installed`);
  writeFileSync(list, wanted);
  return home;
}
