/**
 * Runs the commands of docs/scale/shards.md with the files of examples/twemproxy, on free ports.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { freeBasePort, freePorts, program, waitFor } from '../../harness/processes/clusters.js';
import { PlainClient } from '../../harness/processes/plain-client.js';
import { needs } from '../../harness/processes/tools.js';
import { missingAt, Writers } from '../../harness/processes/writers.js';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const example = 'examples/twemproxy';
const page = readFileSync(path.join(root, 'docs/scale/shards.md'), 'utf8');
const [setUp = [], failover = []] = [...page.matchAll(/^```bash\n([\s\S]*?)\n```$/gm)]
  .slice(-2)
  .map(([, block]) => block!.split('\n'));

const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-scaling-'));
/** Maps each port of the page and the files to a free one. */
const ports = new Map<number, number>();
const proxies: ChildProcess[] = [];

function withFreePorts(text: string): string {
  return text.replace(/\b[678]\d{3}\b/g, (port) => String(ports.get(Number(port))));
}

/** Runs a line of the page, and returns its output. */
async function run(line: string): Promise<string> {
  const command = withFreePorts(line).replace(
    /^tgcache-node/,
    `'${process.execPath}' '${program}'`,
  );
  if (!command.endsWith(' &')) {
    return (await promisify(execFile)('sh', ['-c', command], { cwd: dir })).stdout.trim();
  }
  proxies.push(spawn('sh', ['-c', `exec ${command.slice(0, -2)}`], { cwd: dir, stdio: 'ignore' }));
  return '';
}

function connect(port: number): PlainClient {
  const client = new PlainClient([ports.get(port)!], ports.get(port)!);
  onTestFinished(() => client.close());
  return client;
}

beforeAll(async () => {
  needs('haproxy', 'nutcracker', 'redis-cli');
  for (const port of [6400, 6401, 6402, 6410]) ports.set(port, (await freePorts(1))[0]!);
  for (const first of [7001, 7101]) {
    const base = await freeBasePort(3);
    for (const node of [0, 1, 2, 1000, 1001, 1002]) ports.set(first + node, base + node);
  }
  mkdirSync(path.join(dir, example), { recursive: true });
  for (const name of readdirSync(path.join(root, example))) {
    const text = readFileSync(path.join(root, example, name), 'utf8');
    writeFileSync(path.join(dir, example, name), withFreePorts(text));
  }
  for (const line of setUp) await run(line);
  for (const port of [6400, 6401, 6402]) {
    const ping = () => run(`redis-cli -p ${port} ping`).catch(() => null);
    await waitFor(`port ${port}`, async () => (await ping()) === 'PONG' || null);
  }
});

afterAll(async () => {
  for (const proxy of proxies) proxy.kill('SIGKILL');
  const clusters = readdirSync(dir).filter((name) => name.startsWith('cluster-'));
  await Promise.all(clusters.map((name) => run(`tgcache-node cluster stop --dir ${name}`)));
  rmSync(dir, { recursive: true });
});

it('splits MSET and MGET, and sends other commands to the cluster of their first key', async () => {
  const [proxy, a, b] = [connect(6400), connect(6401), connect(6402)];
  const keys = Array.from({ length: 40 }, (_, number) => `key:${number}`);
  expect(await proxy.command('MSET', ...keys.flatMap((key) => [key, key]))).toBe('OK');
  expect(await proxy.command('MGET', ...keys)).toEqual(keys);
  const inCluster = async (client: PlainClient) =>
    ((await client.command('MGET', ...keys)) as (string | null)[]).filter((key) => key !== null);
  const [inA, inB] = [await inCluster(a), await inCluster(b)];
  expect([...inA, ...inB].sort()).toEqual([...keys].sort());

  const sets = [`{${inA[0]}}:one`, `{${inA[0]}}:two`, `{${inB[0]}}:three`];
  for (const set of sets) await proxy.command('SADD', set, set);
  const union = (await proxy.command('SUNION', ...sets)) as string[];
  expect(union.sort()).toEqual(sets.slice(0, 2));
});

it.each([
  'MULTI',
  'SUBSCRIBE news',
  'BLPOP jobs 1',
  'XADD events * a 1',
  'JSON.GET document',
  'BF.ADD filter item',
  'SCAN 0',
  'SELECT 1',
  'HELLO 3',
  'TGCACHE SESSION',
])('the proxy closes the connection at %s', async (command) => {
  await expect(connect(6400).command(...command.split(' '))).rejects.toThrow('connection broke');
});

it('keeps every acknowledged write when the leader of each cluster is killed', async () => {
  const [set = '', kill = '', get = ''] = failover;
  expect(await run(set)).toBe('OK');
  const writers = new Writers(() => connect(6400), 8);
  const writeMore = async () => {
    const { size } = writers.acknowledged;
    await waitFor('more writes', () => writers.acknowledged.size > size + 500 || null);
  };
  await writeMore();
  for (const line of [kill, kill.replace('cluster-a', 'cluster-b')]) {
    expect(await run(line)).toContain('was killed');
    const port = line === kill ? 6401 : 6402;
    const write = () => run(`redis-cli -p ${port} set probe 1`).catch(() => null);
    await waitFor('a new leader', async () => (await write()) === 'OK' || null);
    await writeMore();
  }
  await writers.stop();
  expect(await run(get)).toBe('hello');
  expect(await missingAt(connect(6400), writers.acknowledged)).toEqual([]);
});
