/** How the test process runs `tgcache-node` and the keeper, whichever tool has started it. */
import { execFile, execFileSync } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';

export const program = path.join(__dirname, '..', '..', 'cmd', 'tgcache-node.js');

/** Matches an option that loads Yarn's Plug'n'Play files. A path with spaces is in quotes. */
const yarnLoader =
  /(?<!\S)(-r|--require|--(experimental-)?loader|--import)[ =]("[^"]*\.pnp\.[^"]*"|\S*\.pnp\.\S*)/g;

let nodeJs: string | undefined;

/** Returns the path of Node.js. The tests may run under Bun, but a node can't. */
export function findNodeJs(): string {
  if (process.versions.bun === undefined) return process.execPath;
  nodeJs ??= resolveShim(findOnPath());
  return nodeJs;
}

/** A version manager's shim may run Node.js as a child, which our signals wouldn't reach. */
function resolveShim(file: string): string {
  const options = { env: environment(), encoding: 'utf8', windowsHide: true } as const;
  const output = execFileSync(file, ['--print', "'execPath=' + process.execPath"], options);
  // The shim may print messages of its own.
  return /execPath=(.+)/.exec(output)?.[1] ?? file;
}

function findOnPath(): string {
  const name = process.platform === 'win32' ? 'node.exe' : 'node';
  const found = (process.env.PATH ?? '')
    .split(path.delimiter)
    // Bun adds a directory in which `node` is Bun itself.
    .filter((dir) => !path.basename(dir).startsWith('bun-node'))
    .map((dir) => path.resolve(dir, name))
    .find((file) => existsSync(file) && realpathSync(file) !== realpathSync(process.execPath));
  if (found !== undefined) return found;
  throw new Error('startLocal(): the nodes need Node.js 20.19 or newer; add it to your PATH');
}

/**
 * Returns the part of NODE_OPTIONS without which Node.js couldn't find this package. The other
 * options are meant for the test process only.
 */
function loaderEnvironment(): NodeJS.ProcessEnv {
  // If this package is a git checkout that the application links to, it has its own node_modules,
  // which we detect by one dependency, classic-level. Its nodes then don't need Yarn's loader,
  // which would only slow them down.
  if (existsSync(path.join(__dirname, '../../../node_modules/classic-level'))) return {};
  const loaders = process.env.NODE_OPTIONS?.match(yarnLoader);
  return loaders ? { NODE_OPTIONS: loaders.join(' ') } : {};
}

/**
 * Returns the environment of a node or the keeper. Variables that begin with TGCACHE_ are node
 * settings, and the application's values must not apply here.
 */
export function environment(): NodeJS.ProcessEnv {
  const foreign = /^(TGCACHE_|NODE_OPTIONS$|NODE_V8_COVERAGE$)/;
  const kept = Object.entries(process.env).filter(([name]) => !foreign.test(name));
  return { ...Object.fromEntries(kept), ...loaderEnvironment() };
}

/** Runs a `tgcache-node` command, and rejects if it fails. */
export async function runCommand(words: readonly string[]): Promise<void> {
  const options = { env: environment(), windowsHide: true };
  await promisify(execFile)(findNodeJs(), [program, ...words], options);
}
