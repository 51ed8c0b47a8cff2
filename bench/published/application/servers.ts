/** Three servers of Redis or tgcache that hold the same number of rows, and their counters. */

import { createClient, type RedisClientType } from 'redis';
import { startCluster } from '../../lib/peers/cluster.js';
import type { Peer } from '../../lib/peers/peer.js';
import { noPersistence, startReplicated } from '../../lib/peers/redis.js';

export const cachedRows = 3000;
/** About what a row takes in Redis. Repeated calibration corrects the difference. */
const redisRowBytes = 2200;

export interface Counters {
  readonly commands: number;
  /** NaN for Redis, which has neither a log nor a feed. */
  readonly logEntries: number;
  readonly wakeUps: number;
}

export interface Servers extends Pick<Peer, 'pids' | 'stop'> {
  /** The leader or primary is first. */
  readonly urls: readonly string[];
  /** Returns the number of keys, and steers it to `cachedRows`. Call it several times a second. */
  calibrate(): Promise<number>;
  /** Returns the totals since the start, without the commands of `calibrate`. */
  counters(): Promise<Counters>;
}

export function connectStock(url: string): Promise<RedisClientType> {
  return createClient({ url, maintNotifications: 'disabled' })
    .on('error', (error) => console.error(`${url}: ${error}`))
    .connect();
}

/** Deletes the keys by name, because a flush would make tgcache keep a copy of them on its disk. */
export async function deleteKeys({ urls }: Servers): Promise<void> {
  const client = await connectStock(urls[0]!);
  const keys = await client.keys('*');
  if (keys.length > 0) await client.del(keys);
  await client.close();
}

const urlOf = (port: number) => `redis://127.0.0.1:${port}`;

/** Adds the numbers that follow this text at the start of a line of INFO. */
function sumOf(info: string, start: string): number {
  const found = [...info.matchAll(new RegExp(`^${start}(\\d+)`, 'gm'))];
  return found.reduce((sum, [, number]) => sum + Number(number), 0);
}

function commandsIn(info: string): number {
  const own = sumOf(info, 'cmdstat_(?:info|dbsize|config\\|set):calls=');
  return sumOf(info, 'total_commands_processed:') - own;
}

export async function startTgcacheServers(): Promise<Servers> {
  const cluster = await startCluster({
    name: 'tgcache',
    set: [`maxkeys=${cachedRows}`, 'maxmemory-policy=allkeys-tlru'],
  });
  const urls = [...new Set([...cluster.ports, ...cluster.nodes.map(({ port }) => port)])].map(
    urlOf,
  );
  const clients = await Promise.all(urls.map(connectStock));
  return {
    urls,
    pids: cluster.pids,
    calibrate: () => clients[0]!.dbSize(),
    counters: async () => {
      const infos = await Promise.all(clients.map((client) => client.info('everything')));
      return {
        commands: commandsIn(infos.join('\n')),
        logEntries: sumOf(infos[0]!, 'commit_index:'),
        wakeUps: sumOf(infos.join('\n'), 'cmdstat_xread:calls='),
      };
    },
    stop: () => {
      for (const client of clients) client.destroy();
      return cluster.stop();
    },
  };
}

export async function startRedisServers(): Promise<Servers> {
  const flags = ['--maxmemory-policy', 'allkeys-lru', '--repl-diskless-sync-delay', '0'];
  const redis = await startReplicated('Redis', [...noPersistence, ...flags]);
  const urls = redis.ports.map(urlOf);
  const client = await connectStock(urls[0]!);
  return {
    urls,
    pids: redis.pids,
    // Redis has no limit for keys, and its `maxmemory` includes buffers that grow and shrink.
    calibrate: async () => {
      const [rows, info] = await Promise.all([client.dbSize(), client.info('memory')]);
      const used = sumOf(info, 'used_memory:') - sumOf(info, 'mem_not_counted_for_evict:');
      await client.configSet('maxmemory', String(used + (cachedRows - rows) * redisRowBytes));
      return rows;
    },
    counters: async () => ({
      commands: commandsIn(await client.info('everything')),
      logEntries: Number.NaN,
      wakeUps: Number.NaN,
    }),
    stop: () => {
      client.destroy();
      return redis.stop();
    },
  };
}
