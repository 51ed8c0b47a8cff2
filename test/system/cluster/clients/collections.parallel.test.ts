/**
 * Packages as people install them that need hashes, sets, sorted sets or lists, while the leader of
 * the cluster is killed and changed: no limit lets more pass, and no acknowledged write is lost.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Ratelimit } from '@upstash/ratelimit';
import { Redis as Upstash } from '@upstash/redis';
import { Cluster } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PackageLoad, packageKinds } from '../../../harness/clients/package-loads.js';
import { waitFor } from '../../../harness/processes/clusters.js';
import { throughElections } from '../../../harness/processes/elections.js';
import { type HttpCluster, startHttpCluster } from '../../../harness/processes/http-cluster.js';
import { needs } from '../../../harness/processes/tools.js';

const points = 60;
const togetherMax = 4;
const patienceMs = 60_000;
const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

describe('collections while the leader is killed and changed', () => {
  let world: HttpCluster;
  let client: Cluster;
  let letIn = 0;
  let answered = 0;
  /** Acknowledged writes: fields of a session, and elements of a queue by their writer. */
  const sessions = new Map<string, number>();
  const sent: number[][] = Array.from({ length: togetherMax }, () => []);
  const loads: PackageLoad[] = [];

  beforeAll(async () => {
    world = await startHttpCluster();
    client = new Cluster(world.cluster.addresses, { retryDelayOnFailover: 0 });
    client.on('error', () => {});
    let isRunning = true;
    const loop = async (step: () => Promise<void>) => {
      while (isRunning) await step().catch(() => pause(20));
    };
    const url = world.urlOf(world.cluster.ids.at(-1)!);
    const limiter = new Ratelimit({
      redis: new Upstash({ url, token: 'any', enableTelemetry: false, retry: false }),
      // It refills once in an hour.
      limiter: Ratelimit.tokenBucket(1, '1 h', points),
      ephemeralCache: false,
      timeout: 0,
    });
    const limit = async () => {
      if ((await limiter.limit('user')).success) letIn++;
      answered++;
    };
    // As Spring Session stores them: a hash with fields that change one by one.
    const session = (at: number) => async () => {
      const key = `session:${at}`;
      const next = (sessions.get(key) ?? 0) + 1;
      await client
        .multi()
        .hset(key, 'lastAccess', next, `attr:${next % 5}`, next)
        .expire(key, 600)
        .exec();
      sessions.set(key, next);
    };
    const queue = (at: number) => async () => {
      const next = (sent[at]!.at(-1) ?? 0) + 1;
      // A number without an answer may be in the queue or not, so it is never sent again.
      sent[at]!.push(next);
      await client.rpush('queue', `${at}:${next}`);
      answeredElements.add(`${at}:${next}`);
    };
    for (const kind of packageKinds) loads.push(new PackageLoad(kind, world.cluster.addresses));
    const loops = Array.from({ length: togetherMax }, (_, at) => [
      loop(limit),
      loop(session(at)),
      loop(queue(at)),
    ]).flat();
    loops.push(...loads.flatMap(({ steps }) => steps.map(loop)));
    const progress = async () => {
      const goals = [answered + 30, answeredElements.size + 30];
      const isBehind = loads.map((load) => ({ load, goal: load.done + 5 }));
      await waitFor(
        'all packages to go on',
        () => {
          const behind = isBehind.filter(({ load, goal }) => load.done < goal);
          if (answered >= goals[0]! && answeredElements.size >= goals[1]! && behind.length === 0) {
            return true;
          }
          const errors = behind.map(({ load }) => `${load.kind.name}: ${load.lastError}`);
          return Promise.reject(new Error(errors.join('; ')));
        },
        patienceMs,
      );
    };
    await throughElections(world.cluster, progress);
    isRunning = false;
    await Promise.all(loops);
  }, 240_000);
  const answeredElements = new Set<string>();
  afterAll(async () => {
    for (const load of loads) load.close();
    client?.disconnect();
    await world?.cluster.destroy();
  });

  it('the token bucket of @upstash/ratelimit never exceeds its limit', () => {
    expect(letIn).toBeLessThanOrEqual(points);
    expect(letIn).toBeGreaterThan(points / 2);
  });

  it.each(packageKinds)('$name never gives a wrong answer', ({ name }) => {
    const load = loads.find(({ kind }) => kind.name === name);
    expect(load!.wrong).toEqual([]);
  });

  it('sessions in hashes have each acknowledged field', async () => {
    for (const [key, last] of sessions) {
      const fields = await client.hgetall(key);
      // One more may have taken effect without an answer.
      expect(Number(fields.lastAccess)).toBeGreaterThanOrEqual(last);
      expect(Number(fields[`attr:${Number(fields.lastAccess) % 5}`])).toBe(
        Number(fields.lastAccess),
      );
      expect(await client.ttl(key)).toBeGreaterThan(300);
    }
  });

  it('a queue has each acknowledged element once, in the order of its writer', async () => {
    const elements = await client.lrange('queue', 0, -1);
    expect(new Set(elements).size).toBe(elements.length);
    expect([...answeredElements].filter((element) => !elements.includes(element))).toEqual([]);
    for (const at of sent.keys()) {
      const own = elements.filter((element) => element.startsWith(`${at}:`));
      const numbers = own.map((element) => Number(element.split(':')[1]));
      expect(numbers).toEqual([...numbers].sort((one, other) => one - other));
    }
  });

  it('redis-cli finds the biggest keys of each type', async () => {
    needs('redis-cli');
    // More than the packages have.
    const members = Array.from({ length: 50 }, (_, at) => at);
    await client.sadd('tags', ...members);
    await client.zadd('scores', ...members.flatMap((member) => [member, member]));
    const port = String(client.nodes('master')[0]!.options.port);
    const ask = async (flag: string) =>
      (await promisify(execFile)('redis-cli', ['-p', port, flag])).stdout.replace(/\\?"/g, '');
    const biggest = await ask('--bigkeys');
    expect(biggest).toMatch(/Biggest +list found 'queue' has \d+ items/);
    expect(biggest).toMatch(/Biggest +set found 'tags' has 50 members/);
    expect(biggest).toMatch(/Biggest +zset found 'scores' has 50 members/);
    expect(biggest).toMatch(/Biggest +hash found 'session:\d' has 6 fields/);
    expect(await ask('--memkeys')).toMatch(/Biggest +list found 'queue' has \d+ bytes/);
  });
});
