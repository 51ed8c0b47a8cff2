/**
 * Real libraries keep jobs, sessions and rate limits in a cluster while guarded fills replace its
 * cached rows ten times over and its leader is killed.
 */
import { createRequire } from 'node:module';
import path from 'node:path';
import { Redis } from 'ioredis';
import { RateLimiterRedis } from 'rate-limiter-flexible';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { connect, nearCache } from '../../../../src/client/index.js';
import { connectRedis } from '../../../harness/clients/cache-kinds.js';
import { startClient } from '../../../harness/clients/process-client.js';
import { install } from '../../../harness/clients/queues/install.js';
import { libraries } from '../../../harness/clients/queues/libraries.js';
import { TestCluster, waitFor } from '../../../harness/processes/clusters.js';
import { djangoPython, needs } from '../../../harness/processes/tools.js';

const limitBytes = 2 ** 20;
const rowBytes = 2048;
const rowsThatFit = limitBytes / rowBytes;
const rowsPerBatch = 64;
const turnovers = 10;

const users = Array.from({ length: 30 }, (_, nth) => `user-${nth}`);
const dataOf = (user: string) => user.padEnd(600, '.');

/** Starts a cluster, and returns a follower for the applications, which the tests don't kill. */
async function start(settings: readonly string[]) {
  const cluster = await TestCluster.start({ set: [`maxmemory=${limitBytes}`, ...settings] });
  onTestFinished(() => cluster.destroy());
  return { cluster, node: (await cluster.followers())[0]! };
}

/** Loads rows until the cache has been replaced ten times, and kills the leader halfway through. */
async function turnOver(
  cluster: TestCluster,
  node: string,
  load: (rows: string[]) => Promise<unknown>,
): Promise<void> {
  const evicted = async () => Number((await cluster.info(node, 'stats')).get('evicted_keys'));
  const batch = (first: number) => Array.from({ length: rowsPerBatch }, (_, at) => first + at);
  let next = rowsThatFit;
  const loadUntil = async (evictions: number) => {
    for (; (await evicted()) < evictions; next += rowsPerBatch) {
      expect(next, 'the rows must be stored and evicted').toBeLessThan(3 * turnovers * rowsThatFit);
      // Rows that return soon after their eviction displace the main queue, not just probation.
      await load([...batch(next), ...batch(next - rowsThatFit / 2)].map((row) => `row:${row}`));
    }
  };
  await loadUntil((turnovers / 2) * rowsThatFit);
  const killed = await cluster.leader();
  expect(killed).not.toBe(node);
  await cluster.kill(killed);
  await cluster.leader();
  cluster.restart(killed);
  await loadUntil(turnovers * rowsThatFit);
  await cluster.ready(180_000);
  await cluster.equalDigest();
}

/** Returns the users for whom `read` no longer returns their data. */
async function lostBy(read: (user: string) => Promise<unknown>): Promise<string[]> {
  const values = await Promise.all(users.map(read));
  return users.filter((user, at) => values[at] !== dataOf(user));
}

describe('BullMQ, connect-redis and rate-limiter-flexible alongside getOrLoad', () => {
  async function run(...settings: string[]) {
    const home = install(libraries.find(({ name }) => name === 'bullmq')!);
    const { Queue, Worker } = createRequire(`${home}/`)('bullmq');
    const { cluster, node } = await start(settings);
    const connection = { ...cluster.address(node), maxRetriesPerRequest: null };

    // BullMQ complains unless INFO reports noeviction, as it does for the default policy.
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    const queue = new Queue('mail', { connection });
    const kinds = [{}, { delay: 500 }, { priority: 2 }];
    for (const [at, user] of users.entries()) {
      await queue.add('mail', dataOf(user), { jobId: user, ...kinds[at % kinds.length] });
    }
    const hasWarned = warn.mock.calls.some(([text]) => String(text).includes('noeviction'));
    expect(hasWarned).toBe(settings.includes('maxmemory-policy=allkeys-tlru'));
    const shop = await connectRedis.connect(cluster, cluster.port(node));
    const storeClient = new Redis(connection);
    const limiter = new RateLimiterRedis({ storeClient, points: 5, duration: 3600 });
    for (const user of users) {
      await shop.set(user, dataOf(user));
      await limiter.consume(user, 5);
    }
    const client = await connect({ servers: [`redis://127.0.0.1:${cluster.port(node)}`] });
    const cache = nearCache<string>(client, { prefix: 'shop:', ttl: '1h' });
    onTestFinished(async () => {
      storeClient.disconnect();
      await Promise.all([queue.close(), shop.close(), cache.close()]);
      await client.close();
    });

    await turnOver(cluster, node, (rows) =>
      Promise.all(rows.map((row) => cache.getOrLoad(row, () => row.padEnd(rowBytes, '.')))),
    );

    const limits = await Promise.all(users.map((user) => limiter.get(user)));
    const lost = {
      jobs: await lostBy(async (user) => (await queue.getJob(user))?.data),
      sessions: await lostBy(async (user) => shop.get(user)),
      limits: users.filter((_, at) => limits[at]?.consumedPoints !== 5),
    };
    /** Starts a worker in the full cache, and returns the data of the jobs that it completed. */
    const work = async () => {
      const done: string[] = [];
      const worker = new Worker('mail', async () => {}, { connection });
      worker.on('completed', ({ data }: { data: string }) => done.push(data));
      onTestFinished(() => worker.close());
      await waitFor('all jobs', async () => done.length >= users.length || null);
      return done;
    };
    return { lost, work };
  }

  it('lose nothing if only maxmemory is set', async () => {
    const { lost, work } = await run();
    expect(lost).toEqual({ jobs: [], sessions: [], limits: [] });
    expect((await work()).sort()).toEqual(users.map(dataOf).sort());
  });

  it('each lose data under allkeys-tlru', async () => {
    const { lost } = await run('maxmemory-policy=allkeys-tlru');
    for (const [kind, losers] of Object.entries(lost)) expect.soft(losers, kind).not.toEqual([]);
  });
});

describe("Django's sessions in the same cache as the recipe's get_or_set", () => {
  async function loggedOutWith(...settings: string[]): Promise<string[]> {
    needs('django-5');
    const { cluster, node } = await start(settings);
    const site = startClient(djangoPython, 'recipes/django_site.py', '', [cluster.address(node)], {
      PYTHONPATH: path.join(import.meta.dirname, '../../../../examples/django'),
      PYTHONDONTWRITEBYTECODE: '1',
    });
    onTestFinished(() => void site.close());
    for (const user of users) await site.ask('log_in', user, dataOf(user));
    await turnOver(cluster, node, (rows) => site.ask('load', String(rowBytes), ...rows));
    return lostBy((user) => site.ask('read_session', user));
  }

  it('all survive if only maxmemory is set', async () => {
    expect(await loggedOutWith()).toEqual([]);
  });

  it('are evicted under allkeys-tlru', async () => {
    expect(await loggedOutWith('maxmemory-policy=allkeys-tlru')).not.toEqual([]);
  });
});
