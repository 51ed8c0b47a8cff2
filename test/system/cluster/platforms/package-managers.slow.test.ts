/** An application installs the package and runs its tests with pnpm, Yarn 4 or Bun. */
import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { version } from '../../../../src/version.js';
import { waitFor } from '../../../harness/processes/clusters.js';
import { compiled } from '../../../harness/processes/shared/compiled.js';
import { ClientProject } from '../../client/client-project.js';
import { applicationTest } from './application.js';

const tools = new ClientProject();
const binaries = path.join(tools.dir, 'node_modules', '.bin');
let archive: string;
let env: NodeJS.ProcessEnv;

beforeAll(async () => {
  await tools.install('pnpm@12', '@yarnpkg/cli-dist@4', 'bun@1');
  archive = await tools.packProgram();
  const registry = await tools.run('npm', 'config', 'get', 'registry');
  env = {
    ...process.env,
    PATH: `${binaries}:${process.env.PATH}`,
    YARN_NPM_REGISTRY_SERVER: registry,
    YARN_ENABLE_TELEMETRY: '0',
    YARN_ENABLE_IMMUTABLE_INSTALLS: 'false',
    // Yarn loads packages from archives in this directory, so their paths have a space too.
    YARN_GLOBAL_FOLDER: path.join(tools.dir, 'yarn cache'),
  };
}, 600_000);
afterAll(() => tools.remove());

async function type(cwd: string, command: string): Promise<string> {
  const { stdout } = await promisify(execFile)('sh', ['-c', command], { cwd, env }).catch((error) =>
    Promise.reject(new Error(`${error.message}\n${error.stdout}`)),
  );
  return stdout.trim();
}

const isGone = (url: string) =>
  fetch(`${url}/livez`).then(
    () => null,
    () => true,
  );

const manual = readFileSync(path.join(compiled('..'), 'docs/install.md'), 'utf8');
const pnpmAdd = /`(pnpm add [^`]+)`/.exec(manual)![1]!.replace('tgcache-*.tgz', 'tgcache.tgz');

describe.each([
  { name: 'pnpm', add: pnpmAdd, run: 'pnpm exec node', program: 'pnpm exec' },
  { name: 'Yarn', add: 'yarn add tgcache@./tgcache.tgz', run: 'yarn node', program: 'yarn run' },
  // With --bun, `node` on the PATH is Bun too.
  { name: 'Bun', add: 'bun add ./tgcache.tgz', run: 'bun --bun run', program: 'bun run' },
])('$name', ({ name, add, run, program }) => {
  const project = path.join(tools.dir, 'My Projects', `${name} c++`);

  beforeAll(async () => {
    mkdirSync(project, { recursive: true });
    copyFileSync(archive, path.join(project, 'tgcache.tgz'));
    writeFileSync(path.join(project, 'package.json'), '{}');
    // Without it, Yarn would take the directory above for the project.
    if (name === 'Yarn') writeFileSync(path.join(project, 'yarn.lock'), '');
    await type(project, `${add} redis@6`);
  }, 600_000);

  it('runs tgcache-node', async () => {
    expect(await type(project, `${program} tgcache-node --version`)).toContain(version);
  });

  it('runs a test that uses startLocal and the client', async () => {
    writeFileSync(path.join(project, 'test.cjs'), applicationTest('tgcache', 'tgcache/testing'));
    expect(await type(project, `${run} test.cjs`)).toBe('1 1 OK');
  });

  it('a test that forgets its node exits, and the node is stopped', async () => {
    const code = `require('tgcache/testing').startLocal().then(async ({ httpUrls: [url] }) => {
      const options = { headers: { authorization: 'Bearer any' } };
      const { result } = await (await fetch(url + '/info/server', options)).json();
      const [, pid] = /process_id:(\\d+)/.exec(result);
      console.log(require('fs').readlinkSync('/proc/' + pid + '/exe'));
      console.log(url);
    });`;
    writeFileSync(path.join(project, 'forgets.cjs'), code);
    const [runtime, url] = (await type(project, `${run} forgets.cjs`)).split('\n');
    expect(path.basename(runtime!)).toBe('node');
    await waitFor('the node to exit', () => isGone(url!));
  });
});

it.each([
  ['replaces itself', 'exec manager "$@"'],
  ['starts a child', 'manager "$@"; exit $?'],
  ['prints a message', 'manager "$@"; echo "A new version is available"'],
])('under Bun, a killed run stops its node if the node shim %s', async (name, script) => {
  const shims = path.join(tools.dir, `shim that ${name}`);
  mkdirSync(shims);
  writeFileSync(path.join(shims, 'node'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  symlinkSync(process.execPath, path.join(shims, 'manager'));
  const code = `require(${JSON.stringify(compiled('src/testing/index.js'))}).startLocal().then(
    ({ httpUrls: [url] }) => {
      console.log(url);
      process.kill(process.pid, 'SIGKILL');
    });`;
  writeFileSync(path.join(shims, 'killed.cjs'), code);
  const url = await type(shims, 'PATH="$PWD:$PATH" bun killed.cjs || true');
  expect(url).toMatch(/^http:/);
  await waitFor('the node to exit', () => isGone(url));
});
