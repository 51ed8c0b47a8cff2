/**
 * `npm run bench -- queues`: job queues on a cluster of three nodes and on redis-server. Measures
 * how long a job takes from the push to its worker compared with a SET, what idle workers cost, the
 * memory of stream entries, and the jobs per second of BullMQ if it is installed.
 */

import { createRequire } from 'node:module';
import path from 'node:path';
import { setTimeout as rest } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { Redis } from 'ioredis';
import { cpuSeconds, median } from '../lib/load/load-result.js';
import { infoField, startCluster } from '../lib/peers/cluster.js';
import { type Peer, until } from '../lib/peers/peer.js';
import { appendfsyncAlways, isInstalled, startRedis } from '../lib/peers/redis.js';

export interface QueuesOptions {
  /** Number of jobs whose way is measured. */
  readonly jobs: number;
  readonly idleWorkers: number;
  readonly seconds: number;
  readonly entries: number;
  /** A folder with BullMQ in its node_modules, or undefined. */
  readonly bullmq: string | undefined;
  readonly bullJobs: number;
}

/** What the benchmark uses of BullMQ. */
interface BullMq {
  readonly Queue: new (
    name: string,
    options: object,
  ) => { add(name: string, data: object): Promise<unknown>; close(): Promise<void> };
  readonly Worker: new (
    name: string,
    run: () => Promise<void>,
    options: object,
  ) => { close(): Promise<void> };
}

const settleMs = 2000;
const connectAtOnce = 100;
const addedAtOnce = 5000;
/** Number of jobs that BullMQ adds or runs at the same time. */
const jobsAtOnce = 50;

/** `ports` are those of all nodes, the leader first. */
type QueuePeer = Pick<Peer, 'name' | 'ports' | 'pids' | 'stop'>;

export async function benchQueues(options: QueuesOptions): Promise<void> {
  const cluster = await startCluster({ name: 'tgcache, 3 nodes' });
  const [leader] = cluster.ports;
  const others = cluster.nodes.map(({ port }) => port).filter((port) => port !== leader);
  const peers: QueuePeer[] = [{ ...cluster, ports: [leader!, ...others] }];
  if (isInstalled('redis-server')) {
    peers.push(await startRedis('redis-server, appendfsync always', appendfsyncAlways));
  } else console.log('redis-server is not installed: no comparison with it');
  try {
    for (const peer of peers) {
      console.log(peer.name);
      await measureWay(peer, options);
      await measureIdle(peer, options, 0);
      await measureIdle(peer, options, 5);
      await measureEntries(peer, options);
      if (options.bullmq !== undefined) await measureBullMq(peer, options.bullmq, options.bullJobs);
    }
  } finally {
    await Promise.all(peers.map((peer) => peer.stop()));
  }
}

/** Measures each push right after a SET, with the worker at each node in turn. */
async function measureWay({ ports }: QueuePeer, { jobs }: QueuesOptions): Promise<void> {
  const client = new Redis(ports[0]!);
  for (const [at, port] of ports.entries()) {
    const worker = new Redis(port);
    const [sets, ways]: [number[], number[]] = [[], []];
    for (let nth = 0; nth < jobs; nth++) {
      const received = worker.blpop('jobs', 0).then(() => performance.now());
      await until('the worker', async () =>
        (await infoField(port, 'clients', 'blocked_clients')) > 0 ? true : null,
      );
      const startMs = performance.now();
      await client.set('key', nth);
      const pushedMs = performance.now();
      sets.push(pushedMs - startMs);
      await client.rpush('jobs', nth);
      ways.push((await received) - pushedMs);
    }
    worker.disconnect();
    const [set, way] = [median(sets), median(ways)];
    const place = at === 0 ? 'worker at the leader' : `worker at follower ${at}`;
    console.log(
      `  ${ports.length === 1 ? 'one worker' : place}: ${way.toFixed(2)} ms from push to worker, ` +
        `${set.toFixed(2)} ms for a SET, ${(way / set).toFixed(2)} SETs`,
    );
  }
  client.disconnect();
}

async function measureIdle(
  peer: QueuePeer,
  { idleWorkers, seconds }: QueuesOptions,
  timeout: number,
): Promise<void> {
  const workers: Redis[] = [];
  while (workers.length < idleWorkers) {
    const next = Array.from(
      { length: Math.min(connectAtOnce, idleWorkers - workers.length) },
      () => {
        const port = peer.ports[workers.length % peer.ports.length]!;
        const worker = new Redis(port, { lazyConnect: true });
        workers.push(worker);
        return worker.connect();
      },
    );
    await Promise.all(next);
  }
  const share = async () => {
    await rest(settleMs);
    const before = cpuSeconds(peer.pids());
    await rest(seconds * 1000);
    return (100 * (cpuSeconds(peer.pids()) - before)) / seconds;
  };
  const connected = await share();
  let isOver = false;
  const wait = async (worker: Redis) => {
    while (!isOver) await worker.blpop('idle', timeout);
  };
  const all = workers.map((worker) => wait(worker).catch(() => {}));
  const waiting = await share();
  isOver = true;
  for (const worker of workers) worker.disconnect();
  await Promise.all(all);
  const kind = timeout === 0 ? 'without time-outs' : `with time-outs of ${timeout} s`;
  console.log(
    `  ${idleWorkers} idle workers ${kind}: ${waiting.toFixed(1)} % of a core over all nodes, ` +
      `${connected.toFixed(1)} % before they wait`,
  );
}

/** Adds the events that BullMQ writes for each job. */
async function measureEntries({ ports }: QueuePeer, { entries }: QueuesOptions): Promise<void> {
  const client = new Redis(ports[0]!);
  const used = () => infoField(ports[0]!, 'memory', 'used_memory');
  const before = await used();
  for (let from = 0; from < entries; from += addedAtOnce) {
    const pipeline = client.pipeline();
    for (let job = from; job < Math.min(entries, from + addedAtOnce); job++) {
      pipeline.xadd('events', '*', 'event', 'waiting', 'jobId', job);
    }
    await pipeline.exec();
  }
  await rest(settleMs);
  const bytes = ((await used()) - before) / entries;
  console.log(`  ${entries} stream entries: ${bytes.toFixed(1)} bytes of used_memory each`);
  await client.del('events');
  client.disconnect();
}

/** Adds jobs one by one, as applications do, and then runs them with one worker. */
async function measureBullMq({ ports }: QueuePeer, folder: string, jobs: number): Promise<void> {
  const { resolve } = createRequire(path.resolve(folder, 'package.json'));
  const { Queue, Worker } = (await import(pathToFileURL(resolve('bullmq')).href)) as BullMq;
  const connection = { port: ports[0], maxRetriesPerRequest: null };
  const queue = new Queue('bench', { connection });
  const perSecond = (startMs: number) => Math.round((1000 * jobs) / (performance.now() - startMs));
  let left = jobs;
  const add = async () => {
    while (left-- > 0) await queue.add('job', {});
  };
  const addMs = performance.now();
  await Promise.all(Array.from({ length: jobsAtOnce }, add));
  const added = perSecond(addMs);
  const runMs = performance.now();
  let done = 0;
  const run = async () => {
    done++;
  };
  const worker = new Worker('bench', run, { connection, concurrency: jobsAtOnce });
  await until('the jobs', async () => (done >= jobs ? true : null));
  console.log(`  BullMQ: ${added} jobs per second added, ${perSecond(runMs)} run`);
  await worker.close();
  await queue.close();
}
