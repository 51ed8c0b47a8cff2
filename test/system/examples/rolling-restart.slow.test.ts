/** PHP renders pages through both documented proxies while every node is restarted. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { ask } from '../../../src/admin/client/ask.js';
import { type NodeStatus, statusOfMembers } from '../../../src/admin/client/status.js';
import { waitFor } from '../../harness/processes/clusters.js';
import { type HttpCluster, startHttpCluster } from '../../harness/processes/http-cluster.js';
import { needs } from '../../harness/processes/tools.js';
import { type DrainableProxy, startHaproxy, startNginx } from './proxies.js';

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

async function openConnection(id: string) {
  const socket = connect(world.cluster.port(id), '127.0.0.1');
  await once(socket, 'connect');
  return socket;
}

/** Ends the drain as early as the manual allows, so the proxies have to skip a closed port. */
async function drainAndStop(id: string, proxies: readonly DrainableProxy[]): Promise<void> {
  for (const proxy of proxies) await proxy.drain(id);
  const exited = world.cluster.terminate(id);
  await waitFor(`the port of ${id} to close`, () =>
    openConnection(id).then(
      (socket) => socket.destroy() && null,
      (error) => error.code === 'ECONNREFUSED' || null,
    ),
  );
  for (const proxy of proxies) await proxy.putBack(id);
  expect(await exited).toBe(0);
}

/** Returns what `cluster status --connect` has shown for the node until it was ready. */
async function startAgain(id: string): Promise<NodeStatus[]> {
  const { cluster } = world;
  const other = cluster.address(cluster.ids.find((each) => each !== id)!);
  const shown: NodeStatus[] = [];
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
  const proxies = [await startHaproxy(world), await startNginx(world)];
  const ports = proxies.map(({ port }) => port);
  for (const id of cluster.ids) await waitUntilProxied(ports, id);
  const pausesMs = [20, 100, 130, 160, 190];
  const workers = ports.flatMap((port) => pausesMs.map((ms) => renderPages(port, ms)));

  for (const id of [...(await cluster.followers()), leader]) {
    await drainAndStop(id, proxies);
    const starting = (await startAgain(id)).filter(({ role }) => role === 'starting');
    expect(starting.some(({ loading }) => loading !== null && loading > 0)).toBe(true);
    await waitUntilProxied(ports, id);
  }

  const reports = await Promise.all(workers.map((stop) => stop()));
  expect(reports.flatMap(({ errors }) => errors)).toEqual([]);
  const pages = reports.reduce((sum, report) => sum + report.pages, 0);
  expect(await askAt(ports[0]!, ['SELECT', '1'], ['GET', 'pages'])).toEqual(['OK', String(pages)]);
});

it('serves the connections that are waiting to be accepted when it is told to stop', async () => {
  const { cluster } = world;
  const id = (await cluster.followers())[0]!;
  cluster.pause(id);
  const sockets = await Promise.all(Array.from({ length: 20 }, () => openConnection(id)));
  const replies = Promise.all(sockets.map((socket) => text(socket.end('PING\r\n'))));
  const exited = cluster.terminate(id);
  cluster.resume(id);
  expect(await replies).toEqual(sockets.map(() => '+PONG\r\n'));
  expect(await exited).toBe(0);
  await startAgain(id);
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
