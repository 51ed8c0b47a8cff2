/** What the cache adds to a page that opens its own connection, on Redis and on a follower. */

import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../../lib/load/load-result.js';
import { startCluster } from '../../lib/peers/cluster.js';
import { ask, type Peer, until } from '../../lib/peers/peer.js';
import { noPersistence, preferRedis8, startRedis, versionOf } from '../../lib/peers/redis.js';
import { takeTurns } from '../../lib/results/turns.js';
import { dialPage, logIn, type PageTimes, pageKeys, password, renderPage } from './page-client.js';

interface PageOptions {
  readonly rounds: number;
  readonly idle: number;
  readonly dist?: string;
}

const warmUpPages = 1500;
const pagesPerRound = 60;
const pauseMs = 5;

async function startFollower(consistency: string, { dist }: PageOptions): Promise<Peer> {
  const name = `follower, ${consistency}`;
  const set = [`read-consistency=${consistency}`];
  const cluster = await startCluster({ name, set, ...(dist === undefined ? {} : { dist }) });
  const { port } = cluster.nodes.find((node) => node.port !== cluster.ports[0])!;
  await until('the follower', async () => (await ask(port, 'DBSIZE')).startsWith(':') || null);
  return { ...cluster, ports: [port] };
}

async function warmUp(port: number): Promise<void> {
  await ask(port, `CONFIG SET requirepass ${password}`);
  const client = await logIn(dialPage(port));
  for (const key of pageKeys) await client.send('SET', key, 'x'.repeat(500));
  client.close();
  for (let page = 0; page < warmUpPages; page++) await renderPage(() => dialPage(port));
}

async function runRound({ ports }: Peer): Promise<PageTimes[]> {
  const times: PageTimes[] = [];
  while (times.length < pagesPerRound) {
    times.push(await renderPage(() => dialPage(ports[0]!)));
    await sleep(pauseMs);
  }
  return times;
}

export async function benchPage(options: PageOptions): Promise<void> {
  preferRedis8();
  const redis = await startRedis(versionOf('redis-server'), noPersistence);
  const peers = [
    redis,
    await startFollower('linearizable', options),
    await startFollower('lease-all', options),
  ];
  const idle = [];
  for (const { ports } of peers) {
    await warmUp(ports[0]!);
    for (let count = 0; count < options.idle; count++) idle.push(await logIn(dialPage(ports[0]!)));
  }
  const results = await takeTurns(peers, options.rounds, runRound);
  for (const client of idle) client.close();
  await Promise.all(peers.map((peer) => peer.stop()));

  const medianOf = (peer: Peer, part: keyof PageTimes) =>
    median(results.get(peer)!.flatMap((round) => round.map((times) => times[part])));
  console.log(
    '| | connect and log in, ms | `INFO`, ms | 33 `GET`s, ms | page, relative to Redis |',
  );
  console.log('| --- | ---: | ---: | ---: | ---: |');
  for (const peer of peers) {
    const parts = (['connect', 'info', 'gets'] as const).map((part) => medianOf(peer, part));
    const cells = [...parts, medianOf(peer, 'page') / medianOf(redis, 'page')];
    console.log(`| ${peer.name} | ${cells.map((cell) => cell.toFixed(2)).join(' | ')} |`);
  }
}
