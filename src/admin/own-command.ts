/** Formats commands of this program so that the operator can paste them into the current shell. */
import path from 'node:path';
import { fileURLToPath } from 'node:url';

/** The path of this program's entry script. Local clusters start their nodes with it by default. */
export const ownScript = fileURLToPath(new URL('../../cmd/tgcache-node.js', import.meta.url));

export const defaultDir = './tgcache-data';

/** Returns the command with which the operator runs this program. */
export function ownCommand(): string {
  const called = process.argv[1] ?? '';
  if (path.basename(called) === 'tgcache-node') {
    // When tgcache is a project's dependency, the program is only available through npx.
    return called.includes('/node_modules/.bin/') ? 'npx tgcache-node' : 'tgcache-node';
  }
  return `node ${quoted(path.relative(process.cwd(), ownScript))}`;
}

/** Returns a `cluster ...` command for the cluster in `dir`. */
export function clusterCommand(dir: string, ...words: readonly string[]): string {
  return commandFor(dir, 'cluster', ...words);
}

/** Returns a `member ...` command for the cluster in `dir`. */
export function memberCommand(dir: string, ...words: readonly string[]): string {
  return commandFor(dir, 'member', ...words);
}

function commandFor(dir: string, ...words: readonly string[]): string {
  const here = path.relative(process.cwd(), dir);
  const shown = here.startsWith('..') ? dir : here || '.';
  const where = dir === path.resolve(defaultDir) ? [] : ['--dir', shown];
  return [ownCommand(), ...[...words, ...where].map(quoted)].join(' ');
}

/** Quotes a word for the shell if necessary. */
export function quoted(word: string): string {
  // cmd.exe doesn't know single quotes, and a Windows path can't contain double quotes.
  if (process.platform === 'win32') return /^[\w+:./\\-]+$/.test(word) ? word : `"${word}"`;
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
