/**
 * Follows docs/operate/production.md on fresh directories, which stand for three machines, and
 * loses one of them. Addresses become ports of this machine, and `systemctl` starts what the unit
 * names.
 */

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { blocksOf, commandsOf, TypedPage } from '../../docs/typed-page.js';
import { freeBasePort, freePorts, program, waitFor } from '../../harness/processes/clusters.js';
import { needs } from '../../harness/processes/tools.js';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const page = readFileSync(path.join(root, 'docs/operate/production.md'), 'utf8');
const run = promisify(execFile);

let home: string;
let basePort: number;
let prometheusPort: number;
const services = new Map<string, ChildProcess>();
/** Takes the place of Alertmanager. */
const alertmanager = createServer((request, response) => {
  text(request).then((body) => {
    alerts.push(...(JSON.parse(body) as Alert[]));
    response.end();
  });
});
const alerts: Alert[] = [];

beforeAll(async () => {
  home = mkdtempSync(path.join(tmpdir(), 'tgcache-production-'));
  basePort = await freeBasePort(4);
  [prometheusPort] = (await freePorts(1)) as [number];
  alertmanager.listen(0, '127.0.0.1');
  await once(alertmanager, 'listening');
  const own = path.join(home, 'tgcache-node');
  writeFileSync(own, `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`);
  chmodSync(own, 0o755);
});
afterAll(async () => {
  alertmanager.close();
  for (const child of services.values()) {
    if (child.exitCode !== null || child.signalCode !== null) continue;
    child.kill('SIGKILL');
    await once(child, 'exit');
  }
  rmSync(home, { recursive: true, force: true });
});

/** Replaces the example's password and secret, as the page says. */
const withOwnSecrets = (text: string) => text.replaceAll('=change-this-', '=our-very-own-');

/** Files of the machine are in a folder of its own. */
function fitted(text: string, machine: string): string {
  const port = (node: string, known: string) => basePort + Number(node) - 1 + Number(known) - 7001;
  return withOwnSecrets(text)
    .replace(/\b10\.0\.0\.(\d):(\d+)/g, (_, node, known) => `127.0.0.1:${port(node, known)}`)
    .replace(/-h 10\.0\.0\.(\d) -p (\d+)/g, (_, node, known) => `-p ${port(node, known)}`)
    .replace(/(?<=^|[\s"'=])\/(etc|var\/lib)\//gm, `${home}/${machine}/$1/`);
}

const blocks = blocksOf(page, 'bash');
const followed = new Set<string>();
/** These change the system, so they are left out. `systemctl` is imitated. */
const leftOut = ['sudo useradd --system tgcache'];
/** .ci/install.mjs types these, which take minutes, and fails if it has left one out. */
const installing = TypedPage.read('docs/install.md').untaken;

/** Follows the block that contains this text. */
async function follow(text: string, machine: string): Promise<string> {
  const found = blocks.filter((block) => block.includes(text));
  expect(found, text).toHaveLength(1);
  followed.add(found[0]!);
  const said: string[] = [];
  const variables: string[] = [];
  for (const command of commandsOf(found[0]!)) {
    if (leftOut.includes(command) || installing.includes(command.replace('sudo ', ''))) continue;
    // Any other of these would change this machine.
    expect(command).not.toMatch(/\b(npm|useradd) /);
    const [, action] = /^sudo systemctl (.*)$/.exec(command) ?? [];
    if (action !== undefined) await systemctl(action, machine);
    else if (command.startsWith('export ')) variables.push(withOwnSecrets(command));
    else {
      const line = fitted(command.replaceAll('sudo ', ''), machine);
      const PATH = `${home}:${process.env.PATH}`;
      const options = { cwd: root, env: { ...process.env, PATH } };
      const { stdout } = await run('sh', ['-ec', [...variables, line].join('\n')], options);
      said.push(stdout);
    }
  }
  return said.join('');
}

async function systemctl(action: string, machine: string): Promise<void> {
  const name = `${machine} ${action.split(' ').at(-1)}`;
  if (action === 'stop tgcache') {
    const child = services.get(name)!;
    child.kill('SIGTERM');
    expect(await once(child, 'exit')).toEqual([0, null]);
  } else if (action === 'enable --now tgcache') startUnit(name, machine);
  else if (action === 'restart prometheus') startPrometheus(name, machine);
  else expect(action).toBe('daemon-reload');
}

function startUnit(name: string, machine: string): void {
  const etc = path.join(home, machine, 'etc');
  const unit = readFileSync(path.join(etc, 'systemd/system/tgcache.service'), 'utf8');
  const [, command = ''] = /^ExecStart=(.*)$/m.exec(unit) ?? [];
  const secrets = readFileSync(path.join(etc, 'tgcache/secrets'), 'utf8').trim().split('\n');
  const words = fitted(command, machine).split(' ');
  expect(words.slice(0, 2)).toEqual(['/usr/bin/env', 'tgcache-node']);
  const env = { ...process.env, ...Object.fromEntries(secrets.map((line) => line.split('='))) };
  start(name, [process.execPath, program, ...words.slice(2)], env);
}

/** Shortens the times, and nothing else. */
function startPrometheus(name: string, machine: string): void {
  const folder = path.join(home, machine, 'etc/prometheus');
  for (const file of readdirSync(folder).filter((each) => each.endsWith('.yml'))) {
    const text = readFileSync(path.join(folder, file), 'utf8');
    const quick = text.replace(/_interval: 10s/g, '_interval: 1s').replace(/for: 1m/g, 'for: 1s');
    const { port } = alertmanager.address() as AddressInfo;
    writeFileSync(path.join(folder, file), fitted(quick.replace(/:9093\b/, `:${port}`), machine));
  }
  start(name, [
    'prometheus',
    `--config.file=${folder}/prometheus.yml`,
    `--storage.tsdb.path=${home}/${machine}/metrics`,
    `--web.listen-address=127.0.0.1:${prometheusPort}`,
  ]);
}

function start(name: string, [file, ...words]: readonly string[], env = process.env): void {
  const log = openSync(path.join(home, `${name}.log`), 'a');
  services.set(name, spawn(file!, words, { env, stdio: ['ignore', log, log] }));
}

/** Sets up a machine as the page says. */
async function setUp(machine: string, change = (settings: string) => settings): Promise<void> {
  mkdirSync(path.join(home, machine, 'var/lib'), { recursive: true });
  await follow('examples/systemd/node.yaml', machine);
  const file = path.join(home, machine, 'etc/tgcache/node.yaml');
  const number = machine.slice(1);
  const text = readFileSync(file, 'utf8')
    .replace(/^id: n1$/m, `id: ${machine}`)
    .replace(/^(\w+-listen: 10\.0\.0\.)1:/gm, `$1${number}:`);
  writeFileSync(file, fitted(change(text), machine));
  const secrets = path.join(home, machine, 'etc/tgcache/secrets');
  writeFileSync(secrets, withOwnSecrets(readFileSync(secrets, 'utf8')));
  await follow('systemctl enable', machine);
}

async function ask(question: string): Promise<unknown> {
  const response = await fetch(`http://127.0.0.1:${prometheusPort}/api/v1/${question}`);
  return ((await response.json()) as { data: unknown }).data;
}

it('leads to a cluster that survives the loss of a machine, and to an alert', async () => {
  needs('prometheus', 'redis-cli');
  for (const machine of ['n1', 'n2', 'n3']) await setUp(machine);
  const status = await waitFor('the cluster', () => follow('cluster status', 'n1'));
  expect(status).toMatch(/leader/);
  await waitFor('the user', () => follow('acl setuser monitoring', 'n1'));
  await follow('restart prometheus', 'monitor');
  await waitFor('the metrics', async () => {
    const { result } = (await ask('query?query=sum(up)')) as { result: { value: string[] }[] };
    return result[0]?.value[1] === '3' || null;
  });

  await follow('systemctl stop', 'n3');
  await waitFor('the alert', async () => {
    const isExpected = ({ labels }: Alert) =>
      labels.alertname === 'TgcacheNodeDown' && labels.instance === `127.0.0.1:${basePort + 1002}`;
    return alerts.some(isExpected) || null;
  });
  const [, variable] = /(REDISCLI_AUTH=\S+)/.exec(withOwnSecrets(page))!;
  const write = `${variable} redis-cli -e -p ${basePort + 1} set k v`;
  expect((await run('sh', ['-c', write])).stdout).toBe('OK\n');

  const [, joins = ''] = /^```yaml\n([\s\S]*?)^```$/m.exec(page) ?? [];
  await setUp('n4', (settings) => settings.replace(/^initial-cluster: .*\n/m, joins));
  await waitFor('the spare', async () =>
    /n4 +learner +spare +yes/.test(await members(variable!)) ? true : null,
  );
  expect(blocks.filter((block) => !followed.has(block))).toEqual([]);
});

interface Alert {
  readonly labels: { readonly alertname: string; readonly instance: string };
}

async function members(variable: string): Promise<string> {
  const env = { ...process.env, TGCACHE_REQUIREPASS: variable.split('=')[1] };
  const connect = ['--connect', `127.0.0.1:${basePort}`];
  return (await run(process.execPath, [program, 'member', 'list', ...connect], { env })).stdout;
}
