/** PHP renders pages through both documented proxies while every node is restarted. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { ask } from '../../../src/admin/client/ask.js';
import { type NodeStatus, statusOfMembers } from '../../../src/admin/client/status.js';
import { freePorts, waitFor } from '../../harness/processes/clusters.js';
import { type HttpCluster, startHttpCluster } from '../../harness/processes/http-cluster.js';
import { needs } from '../../harness/processes/tools.js';

const root = path.join(import.meta.dirname, '../../..');
/** A node takes several seconds to load this many rows. */
const rows = 2_000_000;
const rowsPerCommand = 5000;
const login = { password: '' };
let world: HttpCluster;

beforeAll(async () => {
  needs('nginx', 'haproxy', 'predis');
  const settings = ['maint-notifications=no', 'listen-when-ready=yes', 'shutdown-grace-ms=2000'];
  world = await startHttpCluster(settings);
});
afterAll(() => world.cluster.destroy());

const askAt = (port: number, ...commands: string[][]) =>
  ask({ ...login, address: { host: '127.0.0.1', port }, commands, timeoutMs: 30_000 });

/** Returns a file from the repository, with this cluster's ports in place of the usual ones. */
function readWithPorts(file: string, proxyPort: number): string {
  const text = readFileSync(path.join(root, file), 'utf8');
  return text.replace(/\b(?:6379|([78])00(\d))\b/g, (_, kind, n) => {
    if (kind === undefined) return String(proxyPort);
    return String(kind === '7' ? world.cluster.port(`n${n}`) : world.ports.get(`n${n}`));
  });
}

async function startProxies(): Promise<number[]> {
  const ports = await freePorts(2);
  const { dir } = world.cluster;
  const page = readWithPorts('docs/operate/proxies.md', ports[0]!);
  writeFileSync(`${dir}/haproxy.cfg`, /```haproxy\n(.*?)```/s.exec(page)![1]!);
  const nginx = [
    'load_module /usr/lib/nginx/modules/ngx_stream_module.so;',
    `daemon off; master_process off; pid ${dir}/nginx.pid; events {}`,
    `stream {\n${readWithPorts('examples/nginx/redis.conf', ports[1]!)}}`,
  ];
  writeFileSync(`${dir}/nginx.conf`, nginx.join('\n'));
  for (const [program, ...args] of [
    ['haproxy', '-db', '-q', '-f', `${dir}/haproxy.cfg`],
    ['nginx', '-p', dir, '-e', `${dir}/nginx.log`, '-c', `${dir}/nginx.conf`],
  ]) {
    const child = spawn(program!, args, { stdio: 'ignore' });
    onTestFinished(() => void child.kill('SIGKILL'));
  }
  return ports;
}

async function waitUntilProxied(ports: readonly number[], id: string): Promise<void> {
  for (const port of ports) {
    const reaches = async () =>
      String(await askAt(port, ['INFO', 'raft'])).includes(`node_id:${id}`);
    await waitFor(`a connection to ${id} through the proxy`, async () => (await reaches()) || null);
  }
}

/** Starts a PHP worker. The result stops it, and returns its report. */
function renderPages(port: number, pauseMs: number) {
  const script = path.join(root, 'test/harness/clients/php_pages.php');
  const run = promisify(execFile)('php', [script, String(port), String(pauseMs)]);
  onTestFinished(() => void run.child.stdin!.destroy());
  return async (): Promise<{ pages: number; errors: string[] }> => {
    run.child.stdin!.end();
    return JSON.parse((await run).stdout);
  };
}

/** Returns what `cluster status --connect` has shown for the node until it was ready. */
async function restart(id: string): Promise<NodeStatus[]> {
  const { cluster } = world;
  const other = cluster.address(cluster.ids.find((each) => each !== id)!);
  const shown: NodeStatus[] = [];
  expect(await cluster.terminate(id)).toBe(0);
  cluster.restart(id);
  await waitFor(`${id} to be ready`, async () => {
    shown.push(...(await statusOfMembers([other], login)).filter(({ node }) => node === id));
    return (await fetch(`${world.urlOf(id)}/readyz`)).ok || null;
  });
  return shown;
}

it('fails no page, and shows the loading progress', { timeout: 300_000 }, async () => {
  const { cluster } = world;
  const leader = await cluster.leader();
  for (let first = 0; first < rows; first += rowsPerCommand) {
    const keys = Array.from({ length: rowsPerCommand }, (_, at) => `row:${first + at}`);
    await cluster.command(leader, 'MSET', ...keys.flatMap((key) => [key, key.padEnd(100)]));
  }
  const ports = await startProxies();
  for (const id of cluster.ids) await waitUntilProxied(ports, id);
  const pausesMs = [20, 100, 130, 160, 190];
  const workers = ports.flatMap((port) => pausesMs.map((ms) => renderPages(port, ms)));

  for (const id of [...(await cluster.followers()), leader]) {
    const starting = (await restart(id)).filter(({ role }) => role === 'starting');
    expect(starting.some(({ loading }) => loading !== null && loading > 0)).toBe(true);
    await waitUntilProxied(ports, id);
  }

  const reports = await Promise.all(workers.map((stop) => stop()));
  expect(reports.flatMap(({ errors }) => errors)).toEqual([]);
  const pages = reports.reduce((sum, report) => sum + report.pages, 0);
  expect(await askAt(ports[0]!, ['SELECT', '1'], ['GET', 'pages'])).toEqual(['OK', String(pages)]);
});

it('exits with an error if the client port is in use once the node is ready', async () => {
  const { cluster } = world;
  await cluster.terminate('n3');
  const other = createServer().listen(cluster.port('n3'), '127.0.0.1');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  cluster.restart('n3');
  expect(await cluster.ending('n3')).toBe(2);
  expect(cluster.log('n3')).toContain('address already in use');
});
