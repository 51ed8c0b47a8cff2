/**
 * Prepares a fresh clone: installs the packages of package-lock.json if they are missing from
 * node_modules, and builds. `npm start` and `npm test` begin with it. If everything is up to date,
 * it takes about a second. It is plain JavaScript without dependencies, because nothing may be
 * installed yet.
 *
 *   node cmd/prepare.mjs                  install and build everything
 *   node cmd/prepare.mjs test             the same, but first check that the tests can run here
 *   node cmd/prepare.mjs start [FLAGS]    install, build the program, and run `cluster start`
 *   node cmd/prepare.mjs package          the script `prepare`: build the program for `npm pack`
 *   node cmd/prepare.mjs client           install, and build only the client library
 *
 * npm also runs `prepare` after `npm ci` and `npm install` in a clone, and when a git URL is
 * installed. package.json calls this file only if it exists, because a Dockerfile may run `npm ci`
 * before it copies the source.
 *
 * The `start` script in package.json has to work in two shells. A POSIX shell must replace itself
 * with Node.js, or else the signals that npm forwards would stop at the shell. cmd.exe has no
 * `exec`, so the script hides it in a shell function, which cmd.exe reads as a variable's value.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { buildBundle } from './build-bundle.mjs';
import { npmCommand } from './npm-command.mjs';
import { deleteStaleOutput } from './stale-output.mjs';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
/**
 * npm writes this file at the end of an installation. It does not list packages for other
 * platforms.
 */
const installedFile = path.join(root, 'node_modules', '.package-lock.json');

/** The feature directories. Each is a TypeScript project that only checks the feature's imports. */
const features = readdirSync(path.join(root, 'src', 'features'), { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => `src/features/${name}`);

function checkNode() {
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
  if (major > 20 || (major === 20 && minor >= 19)) return;
  console.error(
    'tgcache needs Node.js 20.19 or newer (24 is recommended), but this is ' +
      `${process.versions.node}`,
  );
  process.exit(1);
}

function checkTestsCanRun() {
  if (process.platform !== 'win32') return checkPath(/[#%:]/, 'The test tools');
  console.error(
    "tgcache's tests don't run on Windows. Clone the repository in WSL and run them there.",
  );
  process.exit(1);
}

/** Refuses a path with one of these characters, which make `tools` fail with obscure errors. */
function checkPath(characters, tools) {
  const names = root.slice(path.parse(root).root.length).split(path.sep);
  const name = names.find((each) => characters.test(each));
  if (name === undefined) return;
  console.error(
    `${tools} can't handle the "${characters.exec(name)[0]}" in the path of this clone. ` +
      `Rename the directory "${name}", or move the clone.`,
  );
  process.exit(1);
}

function readPackages(file) {
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')).packages : null;
}

function isInstalled() {
  const wanted = readPackages(path.join(root, 'package-lock.json'));
  const present = readPackages(installedFile);
  if (wanted === null || present === null) return false;
  return Object.entries(wanted).every(([name, { version, optional, peer }]) => {
    if (name === '') return true;
    const found = present[name];
    return found === undefined ? optional === true || peer === true : found.version === version;
  });
}

/**
 * Uses Vite to build the web console and the API's response schemas, unless they are up to date.
 * The inputs are `web` and the types that it shares with the server.
 */
function buildConsole() {
  const changedMs = (name) => statSync(path.join(root, name)).mtimeMs;
  const page = path.join('dist', 'web', 'index.html');
  const builtMs = existsSync(path.join(root, page)) ? changedMs(page) : 0;
  const shapes = features
    .map((directory) => `${directory}/shapes`)
    .filter((directory) => existsSync(path.join(root, directory)));
  const sources = ['web', ...shapes].flatMap((directory) =>
    readdirSync(path.join(root, directory), { recursive: true }).map((name) =>
      path.join(directory, name),
    ),
  );
  const others = ['src/group/node-reports.ts', 'package-lock.json'];
  if ([...sources, ...others].every((name) => changedMs(name) < builtMs)) return;
  run(process.execPath, path.join(root, 'node_modules', 'vite', 'bin', 'vite.js'), 'build', 'web');
}

function run(program, ...words) {
  const result = spawnSync(program, words, { cwd: root, stdio: 'inherit' });
  if (result.error !== undefined) console.error(result.error.message);
  if (result.status !== 0) process.exit(result.status ?? 1);
}

checkNode();
const [mode, ...flags] = process.argv.slice(2);
if (mode === 'test') checkTestsCanRun();
if (mode !== 'client') checkPath(/[?\\]/, 'The bundler');
if (process.env._PACOTE_NO_PREPARE_ && process.env.npm_config_global) {
  // npm would create a link to its temporary clone and then delete the clone.
  console.error('npm cannot install a git URL globally: clone it, and run npm install -g there');
  process.exit(1);
}
/**
 * True if npm is running this script at the end of `npm ci` or `npm install`, either in this
 * directory or while it links a fresh clone.
 */
const isFollowing = mode === 'package' && /^(ci|install)$/.test(process.env.npm_command ?? '');
if (isFollowing ? !existsSync(installedFile) : !isInstalled()) {
  console.log('Installing the packages in package-lock.json ...');
  run(...npmCommand(), 'ci', '--include=dev', '--no-global');
}
/** We compile with TypeScript 7, which is several times faster. The tests still use 6's API. */
const compiler = path.join(root, 'node_modules', '@typescript', 'native', 'bin', 'tsc');
if (isFollowing && !existsSync(compiler)) {
  console.log('Skipping the build, because the development dependencies were not installed');
  process.exit(0);
}
/** The TypeScript projects that this mode needs. If undefined, all of them are built. */
const projects = {
  package: ['cmd', 'src/client', 'src/testing'],
  start: ['cmd'],
  client: ['src/client'],
}[mode];
run(process.execPath, compiler, '-b', ...(projects ?? ['.', ...features]));
if (mode === 'package' || mode === 'client') deleteStaleOutput(root);
if (mode === 'client') process.exit(0);
await buildBundle();
buildConsole();
if (mode === 'start') {
  // The cluster runs in this process, because it must receive the signals of the terminal and of
  // npm.
  const program = path.join(root, 'dist', 'cmd', 'tgcache-node.js');
  process.argv = [process.execPath, program, 'cluster', 'start', ...flags];
  await import(pathToFileURL(program).href);
}
