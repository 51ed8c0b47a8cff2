/**
 * `npm run bench -- memory --only sizes`: how much a full cache grows while its values become
 * larger, and one key in fifty stays in use. Each such key can hold a page of its size.
 */

import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { infoField, startCluster } from '../lib/peers/cluster.js';
import { ask, type Peer } from '../lib/peers/peer.js';
import { isInstalled, noPersistence, startRedis } from '../lib/peers/redis.js';
import { mib, resident } from './memory.js';

const sizes = [60, 150, 400, 900, 2200, 5000, 12_000] as const;
const stepsPerSize = 8;
const usedEvery = 50;
const commandsAtOnce = 500;
/** Uses of a key count once a second, so the steps are further apart. */
const pauseMs = 1100;
const settleMs = 60_000;
/** A process may grow by this multiple of `maxmemory` (docs/reference/memory.md). */
const aim = 2;

export async function benchChangingSizes(megabytes: number): Promise<void> {
  console.log(
    `values grow from ${sizes[0]} to ${sizes.at(-1)} bytes with maxmemory ${megabytes}mb, ` +
      `and one key in ${usedEvery} stays in use; growth a minute later (aim ${aim} times)`,
  );
  // No time is measured, so both run at once.
  const rows = await Promise.all([ofRedis(megabytes), ofCluster(megabytes)]);
  for (const row of rows.flat()) console.log(`  ${row}`);
}

async function ofRedis(megabytes: number): Promise<readonly string[]> {
  if (!isInstalled('redis-server')) return ['redis-server is not installed: no comparison with it'];
  const redis = await startRedis('redis', noPersistence);
  try {
    const port = redis.ports[0]!;
    const version = /redis_version:(\S+)/.exec(await ask(port, 'INFO server'))?.[1];
    const defragments = (await ask(port, 'CONFIG SET activedefrag yes')).startsWith('+OK');
    const [grown] = await growth(redis, megabytes);
    const mode = defragments ? 'activedefrag yes' : 'WITHOUT activedefrag';
    const name = `redis-server ${version}, ${mode}`;
    const used = await infoField(port, 'memory', 'used_memory');
    const row = `${name}: ${describe(grown!, megabytes)}; used ${mib(used)}`;
    const hint =
      '  It lacks the jemalloc that comes with Redis. Put a build with it first in PATH.';
    return defragments ? [row] : [row, hint];
  } finally {
    await redis.stop();
  }
}

async function ofCluster(megabytes: number): Promise<readonly string[]> {
  const cluster = await startCluster({ name: 'tgcache' });
  try {
    const grown = await growth(cluster, megabytes);
    const rows = cluster.nodes.map(async ({ id, port }, at) => {
      const name = `${id}${port === cluster.ports[0] ? ', leader' : ''}`;
      const verdict = grown[at]! > aim * megabytes * 2 ** 20 ? ', missed' : '';
      const used = await infoField(port, 'memory', 'used_memory');
      const allocated = await infoField(port, 'memory', 'used_memory_allocated');
      const own = `used ${mib(used)}, allocated ${mib(allocated)}`;
      return `${name}: ${describe(grown[at]!, megabytes)}${verdict}; ${own}`;
    });
    return await Promise.all(rows);
  } finally {
    await cluster.stop();
  }
}

const describe = (grown: number, megabytes: number) =>
  `grew by ${mib(grown)}, ${(grown / 2 ** 20 / megabytes).toFixed(2)} times maxmemory`;

/** Runs the load. Returns by how many bytes the resident memory of each process has grown. */
async function growth(peer: Peer, megabytes: number): Promise<readonly number[]> {
  const client = new Redis(peer.ports[0]!, '127.0.0.1');
  await client.config('SET', 'maxmemory', `${megabytes}mb`, 'maxmemory-policy', 'allkeys-lfu');
  const empty = resident(peer);
  let used: readonly string[] = [];
  for (const size of sizes) {
    // The keys of each size need a tenth more than there is.
    const count = Math.floor((1.1 * megabytes * 2 ** 20) / (size + 70) / stepsPerSize);
    for (let step = 0; step < stepsPerSize; step++) {
      const keys = Array.from({ length: count }, (_, at) => `k:${size}:${step * count + at}`);
      await forAll(keys, (key) => client.set(key, randomBytes(size / 2).toString('hex')));
      const added = keys.filter((_, at) => at % usedEvery === 0);
      used = [...used, ...added];
      await forAll([...used, ...added], (key) => client.get(key));
      await sleep(pauseMs);
    }
  }
  client.disconnect();
  await sleep(settleMs);
  return resident(peer).map((bytes, at) => bytes - empty[at]!);
}

/** Sends a command for each key. Like an application, it continues if a full cache refuses one. */
async function forAll(
  keys: readonly string[],
  send: (key: string) => Promise<unknown>,
): Promise<void> {
  const unlessFull = (error: Error) => {
    if (!error.message.startsWith('OOM ')) throw error;
  };
  for (let from = 0; from < keys.length; from += commandsAtOnce) {
    const some = keys.slice(from, from + commandsAtOnce);
    await Promise.all(some.map((key) => send(key).catch(unlessFull)));
  }
}
