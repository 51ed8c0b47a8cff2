/**
 * `npm run bench -- full-cache`: one node is filled twice over, killed and started again, beside a
 * Redis that syncs each write (Linux).
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Runner } from '../../test/harness/processes/shared/runner.js';
import { inBatches } from '../lib/load/fill.js';
import { cpuSeconds, median, writtenBytes } from '../lib/load/load-result.js';
import { encodeCommand, keyName } from '../lib/load/loads.js';
import { type ClusterOptions, startCluster } from '../lib/peers/cluster.js';
import { ask } from '../lib/peers/peer.js';
import { appendfsyncAlways, preferRedis8, startServer } from '../lib/peers/redis.js';
import { takeTurns } from '../lib/results/turns.js';

export interface FullCacheOptions {
  readonly megabytes: number;
  readonly bytes: number;
  readonly rounds: number;
  readonly redis: boolean;
  readonly baseline?: string;
}

interface Server {
  readonly runner: Runner;
  readonly port: number;
  readonly httpPort?: number;
  stop(): Promise<void>;
}

const connections = 8;
const pipeline = 32;
const keyOverheadBytes = 72;
/** Number of starts after the snapshot. The one after the load cannot be repeated. */
const restarts = 3;
const waitSecondsMax = 1800;

async function startNode(options: ClusterOptions): Promise<Server> {
  const { nodes, stop } = await startCluster(options);
  return { ...nodes[0]!, stop };
}

export async function benchFullCache(options: FullCacheOptions): Promise<void> {
  const { megabytes, baseline, redis, rounds } = options;
  preferRedis8();
  const node = {
    name: 'tgcache',
    size: 1,
    http: true,
    set: [`maxmemory=${megabytes}mb`, 'maxmemory-policy=allkeys-tlru'],
  } as const;
  const limit = ['--maxmemory', `${megabytes}mb`, '--maxmemory-policy', 'allkeys-lru'];
  const starters: Record<string, () => Promise<Server>> = {
    tgcache: () => startNode(node),
    ...(baseline && {
      baseline: () => startNode({ ...node, dist: baseline }),
    }),
    ...(redis && { Redis: () => startServer([...appendfsyncAlways, ...limit]) }),
  };
  const turns = await takeTurns(Object.keys(starters), rounds, async (name) => {
    const server = await starters[name]!();
    return measure(server, options).finally(() => server.stop());
  });
  const table: Record<string, Record<string, number>> = {};
  for (const [name, results] of turns) {
    for (const figure of Object.keys(results[0]!)) {
      const value = median(results.map((result) => result[figure]!));
      table[figure] = { ...table[figure], [name]: Number(value.toFixed(1)) };
    }
  }
  console.table(table);
}

async function measure(
  server: Server,
  { megabytes, bytes }: FullCacheOptions,
): Promise<Record<string, number>> {
  const { runner, port, httpPort } = server;
  const each = Math.floor((2 * megabytes * 2 ** 20) / (bytes + keyOverheadBytes) / connections);
  const value = 'x'.repeat(bytes);
  const peer = { name: '', ports: [port], pids: () => [runner.pid], stop: server.stop };
  const fill = (_: unknown, nth: number) =>
    inBatches(
      peer,
      each,
      (key) => encodeCommand('SET', keyName(nth * each + key), value),
      pipeline,
    );
  await Promise.all(Array.from({ length: connections }, fill));
  const isSaved = async () =>
    !/in_progress:1|scheduled:1/.test(await ask(port, 'INFO persistence'));
  await secondsUntil(isSaved);
  const sets = each * connections;
  const figures = {
    'CPU for a SET, µs': (1e6 * cpuSeconds([runner.pid], true)) / sets,
    'bytes written for each byte': writtenBytes([runner.pid]) / sets / bytes,
  };
  const [afterLoad, live] = await restart(server);
  await secondsUntil(isSaved);
  // Redis starts from its append-only file, which begins with a snapshot once it is rewritten.
  await ask(port, httpPort === undefined ? 'BGREWRITEAOF' : 'BGSAVE', 1, 60_000);
  const snapshot = await secondsUntil(isSaved);
  const afterSnapshot = [];
  for (let each = 0; each < restarts; each++) afterSnapshot.push((await restart(server))[0]);
  return {
    ...figures,
    'start after the load, s': afterLoad,
    'start after a snapshot, s': median(afterSnapshot),
    'a snapshot, s': snapshot,
    ...(live !== null && { 'no answer at /livez, s': live }),
  };
}

/** Returns the seconds from a kill until the first write, and until `/livez` answers. */
async function restart({ runner, port, httpPort }: Server): Promise<[number, number | null]> {
  await runner.kill();
  runner.start();
  const isLive = async () => (await fetch(`http://127.0.0.1:${httpPort}/livez`)).ok;
  return Promise.all([
    secondsUntil(async () => (await ask(port, 'SET started 1')).startsWith('+OK')),
    httpPort === undefined ? null : secondsUntil(isLive),
  ]);
}

/** Asks seldom, because the answers take CPU time of the server. */
async function secondsUntil(isReached: () => Promise<boolean>): Promise<number> {
  const fromMs = performance.now();
  const seconds = () => (performance.now() - fromMs) / 1000;
  while (!(await isReached().catch(() => false))) {
    if (seconds() > waitSecondsMax) throw new Error(`the server took over ${waitSecondsMax} s`);
    await sleep(100);
  }
  return seconds();
}
