/**
 * Limiters and locks as people install them, whose scripts must hold while the leader of the
 * cluster is killed and changed: no limit lets more pass, no lock two at once.
 */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Ratelimit } from '@upstash/ratelimit';
import { Redis as Upstash } from '@upstash/redis';
import { Cluster } from 'ioredis';
import { RedisStore } from 'rate-limit-redis';
import { RateLimiterRedis } from 'rate-limiter-flexible';
import Redlock from 'redlock';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { waitFor } from '../../../harness/processes/clusters.js';
import { throughElections } from '../../../harness/processes/elections.js';
import { type HttpCluster, startHttpCluster } from '../../../harness/processes/http-cluster.js';
import { needs, python } from '../../../harness/processes/tools.js';

const points = 60;
const lifeMs = 600_000;
/** Upstash's windows are counted from 1970, so a shorter one could end during the test. */
const century = '36500 d';
const togetherMax = 4;

/** Resolves to whether it was let in; rejects when nobody knows. */
type Ask = () => Promise<boolean>;

interface Limiter {
  readonly name: string;
  readonly make: (world: HttpCluster, client: Cluster) => Ask;
}

const limiters: readonly Limiter[] = [
  {
    name: 'rate-limiter-flexible',
    make: (_world, storeClient) => {
      const limiter = new RateLimiterRedis({ storeClient, points, duration: lifeMs / 1000 });
      return () =>
        limiter.consume('user').then(
          () => true,
          (refused: unknown) => {
            if (refused instanceof Error) throw refused;
            return false;
          },
        );
    },
  },
  {
    name: 'rate-limit-redis',
    make: (_world, client) => {
      const store = new RedisStore({
        sendCommand: (command: string, ...given: string[]) =>
          client.call(command, ...given) as Promise<number>,
      });
      store.init({ windowMs: lifeMs } as Parameters<typeof store.init>[0]);
      return async () => (await store.increment('user')).totalHits <= points;
    },
  },
  ...(['fixedWindow', 'slidingWindow'] as const).map((kind) => ({
    name: `@upstash/ratelimit ${kind}`,
    make: (world: HttpCluster) => {
      // Any node will do; this one is never the first leader's.
      const url = world.urlOf(world.cluster.ids.at(-1)!);
      const redis = new Upstash({ url, token: 'any', enableTelemetry: false, retry: false });
      const limiter = new Ratelimit({
        redis,
        limiter: Ratelimit[kind](points, century),
        prefix: kind,
        ephemeralCache: false,
        timeout: 0,
      });
      return async () => (await limiter.limit('user')).success;
    },
  })),
];

describe('scripts while the leader is killed and changed', () => {
  let world: HttpCluster;
  let client: Cluster;
  const letIn = new Map<string, number>();
  const answered = new Map<string, number>();
  const added = { done: 0, locks: 0 };

  beforeAll(async () => {
    world = await startHttpCluster();
    client = new Cluster(world.cluster.addresses, { retryDelayOnFailover: 0 });
    client.on('error', () => {});
    let isRunning = true;
    const loops = limiters.flatMap(({ name, make }) => {
      const ask = make(world, client);
      return Array.from({ length: togetherMax }, () => limit(name, ask, () => isRunning));
    });
    loops.push(...Array.from({ length: togetherMax }, () => lock(() => isRunning)));
    const progress = async () => {
      const goals = new Map(limiters.map(({ name }) => [name, (answered.get(name) ?? 0) + 30]));
      const goal = added.done + 10;
      await waitFor('limiters and locks to go on', () => {
        const isBehind = [...goals].some(([name, wanted]) => (answered.get(name) ?? 0) < wanted);
        return isBehind || added.done < goal ? null : true;
      });
    };
    await throughElections(world.cluster, progress);
    isRunning = false;
    await Promise.all(loops);
  }, 240_000);
  afterAll(async () => {
    client?.disconnect();
    await world?.cluster.destroy();
  });

  async function limit(name: string, ask: Ask, goesOn: () => boolean): Promise<void> {
    while (goesOn()) {
      try {
        if (await ask()) letIn.set(name, (letIn.get(name) ?? 0) + 1);
        answered.set(name, (answered.get(name) ?? 0) + 1);
      } catch {
        // Nobody knows whether that one counted: it may only have used up a place.
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    }
  }

  /** Reads, waits and writes: without a lock most of it would be lost. */
  async function lock(goesOn: () => boolean): Promise<void> {
    const redlock = new Redlock([client], { retryCount: 200, retryDelay: 20 });
    redlock.on('error', () => {});
    while (goesOn()) {
      try {
        await redlock.using(['resource'], 10_000, async () => {
          const count = Number(await client.get('guarded'));
          await new Promise((resolve) => setTimeout(resolve, 2));
          added.locks++;
          // Once sent, it may be done without an answer.
          await client.set('guarded', count + 1);
          added.done++;
        });
      } catch {
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    }
  }

  it.each(limiters)('$name never exceeds its limit', ({ name }) => {
    expect(letIn.get(name)).toBeLessThanOrEqual(points);
    expect(letIn.get(name)).toBeGreaterThan(points / 2);
  });

  it('redlock gives the lock to one client at a time', async () => {
    const count = Number(await client.get('guarded'));
    expect(count).toBeGreaterThanOrEqual(added.done);
    expect(count).toBeLessThanOrEqual(added.locks);
  });

  it("redis-py's Lock lets one in at a time", async () => {
    needs('redis-py');
    const port = world.cluster.port(await world.cluster.leader());
    const file = fileURLToPath(
      new URL('../../../harness/clients/redis_py_lock.py', import.meta.url),
    );
    const { stdout } = await promisify(execFile)(python, [file, String(port)]);
    expect(stdout.trim()).toBe('200 of 200');
  });
});
