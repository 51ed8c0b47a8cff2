/**
 * The package as users get it: packed in a fresh clone, and installed from that file outside the
 * clone and without a C compiler. With --all it is also installed from a git URL and globally. A
 * cluster of each keeps a key. The commands are those of docs/install.md.
 */
import { execFile, execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Cluster } from 'ioredis';
import { freeBasePort } from '../dist/src/testing/ports.js';
import { TypedPage } from '../dist/test/docs/typed-page.js';
import { complaintsAbout, loaded } from '../dist/test/system/client/installed.js';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-install-'));
const page = new TypedPage(readFileSync(path.join(root, 'docs/install.md'), 'utf8'));
const npx = page.take('npx ');
const inDir = (...names) => path.join(dir, ...names);
/** In the place of these stands a program that fails. */
const compilers = ['cc', 'c++', 'gcc', 'g++', 'clang', 'clang++', 'make', 'python', 'python3'];
const stepMsMax = 600_000;

async function run(cwd, program, ...words) {
  const env = { ...process.env, PATH: `${inDir('compilers')}:${process.env.PATH}` };
  const options = { cwd, env, timeout: stepMsMax, maxBuffer: 1 << 26 };
  const { stdout } = await promisify(execFile)(program, words, options);
  return stdout.trim();
}

function emptyFolder(name) {
  mkdirSync(inDir(name));
  return inDir(name);
}

/** Runs a command of the manual in a shell. `variables` are assignments for its environment. */
function type(cwd, command, variables = '') {
  return run(cwd, 'sh', '-c', `npm_config_prefer_offline=true ${variables} ${command}`);
}

/** Compiled files of the program and what a reader needs, nothing else. */
function checkContent(folder) {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.relative(folder, path.join(entry.parentPath, entry.name)))
    .filter((name) => !name.startsWith('node_modules'));
  const wanted = [
    /^dist\/((cmd|src)\/.+\.js|bundle\/.+\.(js|license|map)|web\/.+)$/,
    /^dist\/src\/(client|testing)\/(.+\.d\.ts|package\.json)$/,
    /^(docs\/.+\.(md|png|svg)|examples\/.+|package\.json|README\.md|LICENSE)$/,
  ];
  const strange = files.filter((name) => !wanted.some((each) => each.test(name)));
  if (strange.length > 0) throw new Error(`not for users: ${strange.join(', ')}`);
  for (const name of ['LICENSE', 'dist/web/index.html', 'dist/bundle/program.js']) {
    if (!files.includes(name)) throw new Error(`${name} is missing`);
  }
  createRequire(path.join(folder, 'index.js')).resolve('tgcache/package.json');
}

/** As an application that has the package redis, and the compiler's types of Node. */
async function checkLibrary(project) {
  await run(project, 'npm', 'install', '--prefer-offline', 'redis@6', '@types/node@20');
  for (const way of ['import', 'require']) {
    const { names } = await loaded(project, way, 'tgcache');
    if (!names.includes('connect')) throw new Error(`${way} gives only ${names}`);
  }
  const program = "import { connect } from 'tgcache';\nconnect({ servers: [] }).catch(() => {});\n";
  const compilation = { module: 'nodenext', moduleResolution: 'nodenext' };
  const complaints = await complaintsAbout(project, program, compilation);
  if (complaints !== '') throw new Error(complaints);
}

async function checkCluster(name, command) {
  const port = await freeBasePort(3);
  const place = ['--dir', inDir(`${name}-data`)];
  await run(dir, command, 'cluster', 'start', '--detach', '--base-port', String(port), ...place);
  try {
    const client = new Cluster([{ host: '127.0.0.1', port }]);
    await client.set('installed', name);
    const found = await client.get('installed');
    client.disconnect();
    if (found !== name) throw new Error(`a key was set to ${name} and is ${found}`);
  } finally {
    await run(dir, command, 'cluster', 'stop', '--wipe', ...place);
  }
  console.log(`installed ${name}: passed`);
}

async function checkProject(name) {
  await type(inDir(name), npx, 'npm_config_yes=false');
  checkContent(inDir(name, 'node_modules', 'tgcache'));
  await checkLibrary(inDir(name));
  await checkCluster(name, inDir(name, 'node_modules', '.bin', 'tgcache-node'));
}

async function checkOtherWays() {
  await run(dir, 'git', 'clone', '--quiet', root, inDir('repository'));
  const fromGit = page.take('git+file').replace('/path/to/clone', inDir('repository'));
  const prefix = `npm_config_prefix='${emptyFolder('globally')}'`;
  await Promise.all([
    type(emptyFolder('from-git'), fromGit),
    type(inDir('clone'), page.take('npm install -g'), prefix),
  ]);
  if (page.untaken.length > 0) throw new Error(`no test runs: ${page.untaken.join('; ')}`);
  await checkProject('from-git');
  await checkCluster('globally', inDir('globally', 'bin', 'tgcache-node'));
}

try {
  const compilersDir = emptyFolder('compilers');
  const failing = execFileSync('which', ['false'], { encoding: 'utf8' }).trim();
  for (const name of compilers) symlinkSync(failing, path.join(compilersDir, name));
  await run(dir, 'git', 'clone', '--quiet', root, inDir('clone'));
  await type(inDir('clone'), page.take('npm pack'));
  const packed = readdirSync(inDir('clone')).find((name) => name.endsWith('.tgz'));
  copyFileSync(inDir('clone', packed), path.join(emptyFolder('from-file'), packed));
  await type(inDir('from-file'), page.take('npm install ./'));
  await checkProject('from-file');
  if (process.argv.includes('--all')) await checkOtherWays();
} finally {
  rmSync(dir, { recursive: true, force: true });
}
