/**
 * `npm run bench -- fairness`: what a heavy client costs a cluster of three nodes, and how long it
 * makes other clients wait.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as rest } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { cpuSeconds } from '../../lib/load/load-result.js';
import { startCluster } from '../../lib/peers/cluster.js';
import { noPersistence, startRedis, versionOf } from '../../lib/peers/redis.js';
import { type Connection, Connections, times, type Words } from './connections.js';
import {
  type Place,
  prefixPatterns,
  startIdleWorkers,
  subscribe,
  toTenant,
  type Workload,
  wildcardPatterns,
  workloads,
} from './workloads.js';

interface Servers extends Place {
  readonly cpuMs: () => number;
  /** Returns how often the nodes have lost their connection to a peer. */
  readonly peersDropped: () => number;
}

type Measure<T> = (servers: Servers) => Promise<T>;

/** The time that another client's SET may take in addition to the longest single command. */
const allowedMs = 250;
/** Subscribers that receive nothing for this long won't get the remaining messages. */
const silenceMs = 5000;

async function onCluster<T>(dist: string | undefined, measure: Measure<T>): Promise<T> {
  const cluster = await startCluster({ name: 'tgcache', ...(dist && { dist }) });
  const connections = new Connections();
  const ports = [...new Set([...cluster.ports, ...cluster.nodes.map(({ port }) => port)])];
  const logs = () => cluster.nodes.map(({ logFile }) => readFileSync(logFile, 'utf8')).join();
  const peersDropped = () => logs().split('peer is down').length - 1;
  const cpuMs = () => 1000 * cpuSeconds(cluster.pids());
  try {
    return await measure({ connections, ports, cpuMs, peersDropped });
  } finally {
    connections.close();
    await cluster.stop();
  }
}

async function onRedis<T>(measure: Measure<T>): Promise<T> {
  const redis = await startRedis('redis-server', noPersistence);
  const connections = new Connections();
  const cpuMs = () => 1000 * cpuSeconds(redis.pids());
  try {
    return await measure({ connections, ports: redis.ports, cpuMs, peersDropped: () => 0 });
  } finally {
    connections.close();
    await redis.stop();
  }
}

const bytesOf = (subscribers: readonly Connection[]) =>
  subscribers.reduce((sum, { receivedBytes }) => sum + receivedBytes, 0);

/** Resolves to the share of `bytes` that the subscribers have received in the end. */
async function arrival(subscribers: readonly Connection[], bytes: number): Promise<number> {
  let [seen, seenMs] = [0, performance.now()];
  while (seen < bytes && performance.now() - seenMs < silenceMs) {
    await rest(20);
    if (bytesOf(subscribers) > seen) [seen, seenMs] = [bytesOf(subscribers), performance.now()];
  }
  return bytes === 0 ? 1 : seen / bytes;
}

/** Runs a command once. Returns its time, and what it made the subscribers receive. */
async function runOnce(client: Connection, command: Words, subscribers: readonly Connection[]) {
  const before = bytesOf(subscribers);
  const startMs = performance.now();
  await client.run([command]);
  const ms = performance.now() - startMs;
  if (subscribers.length > 0) await rest(500);
  const bytes = bytesOf(subscribers) - before;
  for (const subscriber of subscribers) subscriber.receivedBytes = 0;
  return { ms, bytes };
}

const percent = (share: number) => `${Math.floor(1000 * share) / 10}%`;

export async function benchPatterns(dist: string | undefined): Promise<void> {
  console.log(`CPU time per PUBLISH with 20,000 patterns, beside ${versionOf('redis-server')}`);
  for (const [name, patterns] of Object.entries({ prefixPatterns, wildcardPatterns })) {
    const measure: Measure<string> = async (servers) => {
      const subscribers = await subscribe(servers, 1, patterns);
      const client = await servers.connections.open(servers.ports[0]!);
      const { bytes } = await runOnce(client, toTenant, subscribers);
      const [beforeMs, endMs] = [servers.cpuMs(), performance.now() + 3000];
      let count = 0;
      for (; performance.now() < endMs; count += 50) await client.run(times(50, () => toTenant));
      const share = await arrival(subscribers, count * bytes);
      const us = (1000 * (servers.cpuMs() - beforeMs)) / count;
      return `${us.toFixed(0)} µs (${percent(share)} arrived)`;
    };
    const own = await onCluster(dist, measure);
    console.log(
      `  ${name.replace('Patterns', '')}: all nodes ${own}, Redis ${await onRedis(measure)}`,
    );
  }
}

async function measureDelay(servers: Servers, workload: Workload): Promise<string> {
  const { command, count, first } = workload;
  const { connections, ports, peersDropped } = servers;
  const subscribers = await workload.prepare(servers);
  const single = await runOnce(await connections.open(ports[0]!), command, subscribers);
  // The time that a command blocks doesn't keep the node busy.
  const singleMs = command[0] === 'BRPOP' ? 0 : single.ms;
  const droppedBefore = peersDropped();
  const prober = new Worker(new URL('set-prober.js', import.meta.url), { workerData: ports });
  const failure = once(prober, 'error').then(([error]) => `a SET failed: ${error}`);
  await once(prober, 'message');
  const client = await connections.open(ports[0]!);
  const outcome = await client
    .run([...(first === undefined ? [] : [first]), ...times(count, () => command)])
    .then(() => '', String);
  const share = await arrival(subscribers, count * single.bytes);
  prober.postMessage('stop');
  const longestMs = await Promise.race([
    failure,
    once(prober, 'message').then(
      ([ms]) => ms as number,
      () => failure,
    ),
  ]);
  if (typeof longestMs === 'string') return `MISSED, ${longestMs}`;
  const dropped = peersDropped() - droppedBefore;
  const isMet = longestMs <= allowedMs + singleMs && dropped === 0 && share === 1 && outcome === '';
  return [
    `${isMet ? 'ok' : 'MISSED'}, SET ${longestMs.toFixed(0)} ms`,
    `one command ${singleMs.toFixed(0)} ms`,
    `${dropped} peers dropped`,
    ...(subscribers.length > 0 ? [`${percent(share)} arrived`] : []),
    ...(outcome === '' ? [] : [outcome]),
  ].join(', ');
}

export async function benchDelays(dist: string | undefined, only: string): Promise<void> {
  console.log(`The slowest SET on any node during a pipeline (aim: ${allowedMs} ms + one command)`);
  for (const [name, workload] of Object.entries(workloads)) {
    if (!name.includes(only)) continue;
    console.log(
      `  ${name}: ${await onCluster(dist, (servers) => measureDelay(servers, workload))}`,
    );
  }
}

/** A follower with ten subscribers can't deliver as fast as the leader accepts messages. */
export async function benchBurst(dist: string | undefined): Promise<void> {
  const [count, command] = [3000, ['PUBLISH', 'news', 'x'.repeat(100_000)]];
  await onCluster(dist, async (servers) => {
    const subscribers = await subscribe(servers, 10, [['SUBSCRIBE', 'news']]);
    const client = await servers.connections.open(servers.ports[0]!);
    const { bytes } = await runOnce(client, command, subscribers);
    const startMs = performance.now();
    for (let sent = 0; sent < count; sent += 100) await client.run(times(100, () => command));
    const share = await arrival(subscribers, count * bytes);
    const seconds = (performance.now() - startMs) / 1000;
    const closed = subscribers.filter(({ socket }) => socket.destroyed).length;
    console.log(
      `A burst of 300 MB for ten subscribers of a follower: ${percent(share)} arrived in ` +
        `${seconds.toFixed(1)} s, ${closed} subscribers closed, ` +
        `${servers.peersDropped()} peers dropped`,
    );
  });
}

export async function benchIdleWorkers(dist: string | undefined): Promise<void> {
  const measuredMs = 10_000;
  const measure: Measure<string> = async (servers) => {
    await startIdleWorkers(servers);
    await rest(measuredMs);
    const beforeMs = servers.cpuMs();
    await rest(measuredMs);
    return percent((servers.cpuMs() - beforeMs) / measuredMs);
  };
  const own = await onCluster(dist, measure);
  console.log(
    `2,000 idle workers, share of a core: all nodes ${own}, Redis ${await onRedis(measure)}`,
  );
}
