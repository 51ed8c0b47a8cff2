/** What popular libraries and patterns send: jobs, two kinds of rate limits, and sessions. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Redis } from 'ioredis';
import { RateLimiterRedis } from 'rate-limiter-flexible';

/** A workload that is connected to a server. */
export interface Running {
  /** Does one unit of work. */
  work(): Promise<unknown>;
  close(): Promise<void>;
}

export interface Workload {
  readonly name: string;
  /** What one unit of work is called. */
  readonly unit: string;
  /** How many units a recording has, and how often a replay repeats it. */
  readonly recordedUnits: number;
  readonly passes: number;
  start(port: number): Promise<Running>;
}

/** The part of BullMQ's interface that the workload uses. */
interface BullMq {
  readonly Queue: new (
    name: string,
    options: object,
  ) => {
    add(name: string, data: object, options: object): Promise<unknown>;
    close(): Promise<void>;
  };
  readonly Worker: new (
    name: string,
    run: () => Promise<string>,
    options: object,
  ) => {
    on(event: 'completed', listener: (job: { data: { id: number } }) => void): void;
    close(): Promise<void>;
  };
}

const bullMqPackages = ['bullmq@6.7.12', 'ioredis@6.2.0'];
const concurrency = 50;
const sessionCount = 5000;

const pick = (count: number): number => Math.floor(Math.random() * count);

/** BullMQ isn't a dependency of this project, so the first run installs it. */
function loadBullMq(): BullMq {
  const home = path.join(tmpdir(), `tgcache-bench-${bullMqPackages[0]}`);
  if (!existsSync(path.join(home, 'package-lock.json'))) {
    const args = ['install', '--no-audit', '--no-fund', '--prefix', home, ...bullMqPackages];
    execFileSync('npm', args, { stdio: ['ignore', 'ignore', 'inherit'] });
  }
  return createRequire(path.join(home, 'package.json'))('bullmq');
}

async function startBullMq(port: number): Promise<Running> {
  const { Queue, Worker } = loadBullMq();
  const connection = { host: '127.0.0.1', port, maxRetriesPerRequest: null };
  const queue = new Queue('mail', { connection });
  const worker = new Worker('mail', async () => 'sent', { connection, concurrency });
  const waiting = new Map<number, () => void>();
  worker.on('completed', ({ data }) => {
    waiting.get(data.id)!();
    waiting.delete(data.id);
  });
  let nextId = 0;
  return {
    work() {
      const id = nextId++;
      const completed = new Promise<void>((resolve) => waiting.set(id, resolve));
      const data = { id, text: 'x'.repeat(200) };
      return Promise.all([queue.add('welcome', data, { removeOnComplete: 1000 }), completed]);
    },
    async close() {
      await worker.close();
      await queue.close();
    },
  };
}

function withClient(prepare: (client: Redis) => Promise<Running['work']>): Workload['start'] {
  return async (port) => {
    const client = new Redis(port, '127.0.0.1');
    return { work: await prepare(client), close: async () => client.disconnect() };
  };
}

const startRateLimit = withClient(async (storeClient) => {
  const limiter = new RateLimiterRedis({ storeClient, points: 1e9, duration: 60 });
  return () => limiter.consume(pick(10_000));
});

const startSlidingWindow = withClient(async (client) => () => {
  const [key, nowMs] = [`window:${pick(2000)}`, Date.now()];
  return client
    .multi()
    .zremrangebyscore(key, 0, nowMs - 2000)
    .zadd(key, nowMs, `${nowMs}-${pick(1e6)}`)
    .zcard(key)
    .expire(key, 60)
    .exec();
});

const startSessions = withClient(async (client) => {
  const fields = Array.from({ length: 12 }, (_, at) => [`field${at}`, 'x'.repeat(40)]).flat();
  const keys = Array.from({ length: sessionCount }, (_, at) => `session:${at}`);
  for (let at = 0; at < sessionCount; at += concurrency) {
    await Promise.all(keys.slice(at, at + concurrency).map((key) => client.hset(key, ...fields)));
  }
  return async () => {
    const key = keys[pick(sessionCount)]!;
    await client.hgetall(key);
    await Promise.all([client.hset(key, 'seen', Date.now()), client.expire(key, 1800)]);
  };
});

export const workloads: readonly Workload[] = [
  { name: 'bullmq', unit: 'job', recordedUnits: 7500, passes: 4, start: startBullMq },
  { name: 'rate-limit', unit: 'call', recordedUnits: 75_000, passes: 6, start: startRateLimit },
  {
    name: 'sliding-window',
    unit: 'call',
    recordedUnits: 50_000,
    passes: 8,
    start: startSlidingWindow,
  },
  { name: 'hash-session', unit: 'request', recordedUnits: 75_000, passes: 8, start: startSessions },
];

/** Keeps 50 units of work in flight while `hasMore` returns true. Returns how many it has done. */
export async function drive(running: Running, hasMore: () => boolean): Promise<number> {
  let units = 0;
  const loop = async (): Promise<void> => {
    for (; hasMore(); units++) await running.work();
  };
  await Promise.all(Array.from({ length: concurrency }, loop));
  return units;
}
