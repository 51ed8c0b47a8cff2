/**
 * Runs all commands of the README and the manual, as a new user would. A command to run is in a
 * block of the language `sh`, so a new page needs no change here. Ports and addresses are replaced
 * by free ones of this machine.
 */

import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freeBasePort, waitFor } from '../../harness/processes/clusters.js';
import { readHaproxyConfig } from '../../harness/processes/haproxy.js';
import { needs } from '../../harness/processes/tools.js';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const readPage = (name: string) => readFileSync(path.join(root, name), 'utf8');
const manual = readdirSync(path.join(root, 'docs'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.md'))
  .sort();
/** The first two start the clusters that the other pages use. */
const pages = [
  ...new Set(['README.md', 'docs/install.md', ...manual.map((name) => `docs/${name}`)]),
];
const blocksOf = (page: string) =>
  [...readPage(page).matchAll(/^```sh\n([\s\S]*?)^```$/gm)].map(([, block]) => block!.trimEnd());

/** A rolling restart takes some seconds for each node, on a busy machine more. */
const blockMsMax = 120_000;

it('commands are in blocks that are run below', () => {
  const wrong = pages.flatMap((page) =>
    [...readPage(page).matchAll(/^```\n((?:npm|tgcache-node|redis-cli|curl) .*)$/gm)].map(
      ([, command]) => `${page}: ${command}`,
    ),
  );
  expect(wrong).toEqual([]);
});

it('HAProxy accepts its configuration', () => {
  needs('haproxy');
  const whole = readHaproxyConfig();
  for (const text of [whole, whole.replace('/readyz', '/readyz?role=leader')]) {
    const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-haproxy-'));
    const file = path.join(dir, 'haproxy.cfg');
    writeFileSync(file, text);
    const { status, stderr } = spawnSync('haproxy', ['-c', '-f', file], { encoding: 'utf8' });
    rmSync(dir, { recursive: true });
    expect([status, stderr]).toEqual([0, expect.not.stringContaining('WARNING')]);
  }
});

describe('the manual', () => {
  let home: string;
  /** What `npm start` runs, the second cluster of the page on installing, and single machines. */
  const bases = { first: 0, second: 0, machines: 0 };
  const servers: ChildProcess[] = [];

  beforeAll(async () => {
    needs('curl', 'redis-cli');
    bases.first = await freeBasePort(3);
    bases.second = await freeBasePort(3);
    bases.machines = await freeBasePort(4);
    home = mkdtempSync(path.join(tmpdir(), 'tgcache-manual-'));
    mkdirSync(path.join(home, 'clone'));
    // npm must not find packages here that it could change.
    const files = readdirSync(root).filter(
      (name) => !/^(\..*|node_modules|tgcache-.*)$/.test(name),
    );
    for (const name of files) symlinkSync(path.join(root, name), path.join(home, 'clone', name));
    // Otherwise curl succeeds whatever the status of the response is.
    writeFileSync(path.join(home, '.curlrc'), 'fail\nsilent\nshow-error\n');
    writeFileSync(path.join(home, 'variables'), '');
  });
  afterAll(async () => {
    for (const dir of ['tgcache-data', 'second-cluster']) {
      await run(`tgcache-node cluster stop --dir ${dir}`).catch(() => null);
    }
    for (const { pid, exitCode } of servers) {
      if (exitCode === null) process.kill(-pid!, 'SIGKILL');
    }
    rmSync(home, { recursive: true, force: true });
  });

  function options() {
    const npm = { npm_config_prefix: path.join(home, 'global'), npm_config_offline: 'true' };
    const PATH = `${path.join(home, 'global', 'bin')}:${process.env.PATH}`;
    return { cwd: path.join(home, 'clone'), env: { ...process.env, ...npm, PATH, HOME: home } };
  }

  function withFreePorts(text: string): string {
    return text
      .replace(/^npm start$/m, 'npm start -- --base-port 7001')
      .replace(/\b10\.0\.0\.(\d):(1?)7001\b/g, (_, machine, peer) => {
        return `127.0.0.1:${bases.machines + Number(machine) - 1 + (peer ? 10_000 : 0)}`;
      })
      .replace(/\b([78])00([1-3])\b/g, (_, kind, node) =>
        String(bases.first + Number(node) - 1 + (kind === '8' ? 1000 : 0)),
      )
      .replace(/\b7101\b/g, String(bases.second));
  }

  /** Runs a block in the same terminal as the blocks before: variables stay. */
  async function run(block: string): Promise<void> {
    const commands = withFreePorts(block)
      // Otherwise it succeeds whatever the reply is.
      .replace(/^redis-cli /gm, 'redis-cli -e ')
      // Right after a kill there is no leader.
      .replace(/^(.* cluster status)$/gm, 'until $1; do sleep 0.2; done');
    const variables = path.join(home, 'variables');
    const script = `. ${variables}\nset -ex\n${commands}\nexport -p > ${variables}`;
    await promisify(execFile)('sh', ['-c', script], { ...options(), timeout: blockMsMax });
  }

  /** Starts a program that keeps its terminal, and waits until its node is ready. */
  async function serve(block: string, httpPort: number): Promise<void> {
    const command = `exec ${withFreePorts(block)}`;
    const child = spawn('sh', ['-c', command], { ...options(), detached: true, stdio: 'ignore' });
    servers.push(child);
    await waitFor(block, async () => {
      if (child.exitCode !== null) throw new Error(`${block}: exit code ${child.exitCode}`);
      const response = await fetch(`http://127.0.0.1:${httpPort}/readyz`).catch(() => null);
      return response?.ok || null;
    });
  }

  /** The page shows the command of one machine, and says that the others have their own. */
  async function serveOnMachines(block: string): Promise<void> {
    const first = Number(/--id n(\d)/.exec(block)![1]);
    const machines = block.includes('--initial-cluster') ? [1, 2, 3] : [first];
    await Promise.all(
      machines.map((machine) => {
        const own = block
          .replace(/--id n\d/, `--id n${machine}`)
          .replace(/(-listen 10\.0\.0\.)\d/g, `$1${machine}`)
          .replace('/var/lib/tgcache', path.join(home, `machine-${machine}`));
        return serve(own, bases.machines + machine - 1 + 1000);
      }),
    );
  }

  it.each(pages.filter((page) => blocksOf(page).length > 0))('%s', async (page) => {
    for (const block of blocksOf(page)) {
      if (block.startsWith('tgcache-node start')) await serveOnMachines(block);
      else if (!block.startsWith('npm start')) await run(block);
      else await serve(block, (block.includes('7101') ? bases.second : bases.first) + 1000);
    }
  });
});
