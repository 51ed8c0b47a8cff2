/**
 * Types each command of docs/operate/migration.md, with the ports of this test, and checks its
 * effect.
 */

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { TypedPage } from '../../docs/typed-page.js';
import { freePorts, program, TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { startRedisServer } from '../../harness/processes/shared/redis-server.js';
import { needs } from '../../harness/processes/tools.js';
import { RunningCommand } from '../move/running-command.js';
import { Side, startServer } from '../move/servers.js';

const page = TypedPage.read('docs/operate/migration.md');
/** Maps each port that the page names to the one of this test. */
const ports = new Map<string, number>();
let dir: string;
let cluster: TestCluster;
let own: Side;
let old: Side;

beforeAll(async () => {
  needs('redis-cli', 'redis-server');
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-moving-'));
  [cluster, old] = await Promise.all([
    TestCluster.start({ nodes: 1 }),
    startServer('Redis 7.0', dir),
  ]);
  own = await Side.at([cluster.port(await cluster.leader())]);
  ports.set('7001', own.ports[0]!).set('6379', old.ports[0]!);
});
afterAll(async () => {
  await RunningCommand.killAll();
  await Promise.all([own?.stop(), old?.stop(), cluster?.destroy()]);
  rmSync(dir, { recursive: true, force: true });
});

/** Takes a command from the page, and fits it to the servers of this test. */
function fitted(part: string): string {
  const command = page.take(part).replace(/(?<=-p |--port |127\.0\.0\.1[: ])\d+/g, (port) => {
    if (!ports.has(port)) throw new Error(`this test has no server for port ${port}`);
    return String(ports.get(port));
  });
  const needsCluster = /tgcache-node (?!import check)/.test(command);
  return needsCluster ? `${command} --connect 127.0.0.1:${own.ports[0]}` : command;
}

async function run(command: string): Promise<string> {
  const line = command
    .replace('tgcache-node', `'${process.execPath}' '${program}'`)
    // Otherwise it succeeds whatever the reply is.
    .replace('redis-cli', 'redis-cli -e');
  const words = ['-o', 'pipefail', '-c', line];
  return (await promisify(execFile)('bash', words, { cwd: dir })).stdout;
}

const type = (part: string) => run(fitted(part));
const leaveRunning = (part: string) => new RunningCommand(dir, fitted(part).split(' ').slice(1));

/** Starts a redis-server until the end of the test, and connects to it. */
async function serve(words: readonly string[], port: number): Promise<Side> {
  const server = await startRedisServer([...words, '--dir', dir], { port });
  onTestFinished(() => server.stop());
  const side = await waitFor('redis-server', () => Side.at([port]));
  onTestFinished(() => side.stop());
  return side;
}

/** Waits until the old server has everything, makes it a master, and returns its value of a key. */
async function returnToOldServer(key: string) {
  const wait = fitted(' wait 1 ');
  await waitFor('the old server', async () => (await run(wait)) === '1\n' || null);
  await type('replicaof no one');
  return (await old.run('SET writable 1', `GET ${key}`))[1];
}

it('follows a running server, switches, and returns', async () => {
  await old.run('SET before 1');
  const importer = leaveRunning('import follow');
  const [printed, port] = await importer.prints(/redis-cli .* failover to \S+ (\d+) .*(?=\n)/);
  expect(importer.text).toContain('Complete');
  await type('import compare');

  ports.set('41567', Number(port));
  const failover = fitted(' failover to ');
  expect(failover).toBe(printed);
  await run(failover);
  await importer.prints(/Switched/);
  await expect(old.run('SET late 1')).rejects.toThrow('READONLY');
  expect(await own.run('GET before', 'SET after 2')).toEqual(['1', 'OK']);

  expect(await returnToOldServer('after')).toBe('2');
  await importer.end('SIGINT');
});

it('makes a Sentinel forget the master', async () => {
  const [port] = (await freePorts(1)) as [number];
  ports.set('26379', port);
  const settings = `port ${port}\nsentinel monitor mymaster 127.0.0.1 ${old.ports[0]} 1\n`;
  writeFileSync(path.join(dir, 'sentinel.conf'), settings);
  const sentinel = await serve([path.join(dir, 'sentinel.conf'), '--sentinel'], port);
  expect(await type('get-master-addr-by-name')).toBe(`127.0.0.1\n${old.ports[0]}\n`);
  await type('sentinel remove');
  expect(await sentinel.run('SENTINEL MASTERS')).toEqual([[]]);
});

it('imports a file and a pipe', async () => {
  await Promise.all([own.empty(), old.empty()]);
  await old.run('SET moved file');
  for (const part of ['--rdb dump.rdb', 'import check', 'import file dump.rdb']) await type(part);
  expect(await own.run('GET moved')).toEqual(['file']);
  await old.run('SET moved pipe');
  await type('import file -');
  expect(await own.run('GET moved')).toEqual(['pipe']);
});

it('exports files, one of which a new server loads', async () => {
  await own.run('SET exported 1');
  await type('--rdb all.rdb');
  await run('tgcache-node import check all.rdb');
  await type('export file');
  const [port] = (await freePorts(1)) as [number];
  const words = fitted('redis-server').replace(/(?<=--port )\d+/, String(port));
  const server = await serve(words.split(' ').slice(1), port);
  expect(await waitFor('the loaded file', () => server.run('GET exported'))).toEqual(['1']);
});

it('lets a server follow the cluster', async () => {
  const [port] = (await freePorts(1)) as [number];
  ports.set('7379', port);
  const exporter = leaveRunning('export serve');
  await exporter.prints(/REPLICAOF/i);
  await type('replicaof 127.0.0.1');
  await own.run('SET followed 1');
  expect(await returnToOldServer('followed')).toBe('1');
  expect(await exporter.end('SIGINT')).toBe(0);
});

it('has typed every command of the page', () => {
  expect(page.untaken).toEqual([]);
});
