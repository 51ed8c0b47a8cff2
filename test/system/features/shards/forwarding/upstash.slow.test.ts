/** The SDK of Upstash and its rate limiter, with the address of one node of three shards. */
import { Ratelimit } from '@upstash/ratelimit';
import { Redis } from '@upstash/redis';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type RealShard, startRealShards } from '../../../../harness/scenario/real-shards.js';

let shards: RealShard[] = [];
let redis: Redis;
const users = Array.from({ length: 12 }, (_, nth) => `user${nth}`);
const sizes = () => shards.map(({ machine }) => machine.keyspace.size);

beforeAll(async () => {
  shards = await startRealShards(3, true);
  await shards[0]!.command('ACL', 'SETUSER', 'app', 'on', '~*', '+@all', '-@admin');
  const token = String(await shards[0]!.command('TGCACHE', 'TOKEN', 'CREATE', 'app'));
  const url = `http://127.0.0.1:${shards[1]!.httpPort}`;
  redis = new Redis({ url, token, enableTelemetry: false, retry: false });
});
afterAll(() => Promise.all(shards.map((node) => node.stop())));

it('runs commands, pipelines, transactions and scripts', async () => {
  // The SDK sends these as one pipeline.
  await Promise.all(users.map((name) => redis.set(name, { name, sign: 'é' })));
  expect(Math.min(...sizes())).toBeGreaterThan(0);
  const all = await Promise.all(users.map((name) => redis.get(name)));
  expect(all).toEqual(users.map((name) => ({ name, sign: 'é' })));
  expect(await redis.multi().incr('{a}n').hset('{a}h', { f: 1 }).exec()).toEqual([1, 1]);
  await expect(redis.mget('a', 'b')).rejects.toThrow('CROSSSLOT');
  const sha = await redis.scriptLoad("return redis.call('EXISTS', KEYS[1])");
  for (const name of users) expect(await redis.evalsha(sha, [name], [])).toBe(1);
});

it.each([
  ['fixedWindow', Ratelimit.fixedWindow(2, '3650 d'), (name: string) => name],
  ['tokenBucket', Ratelimit.tokenBucket(2, '3650 d', 2), (name: string) => name],
  // Its script uses two keys, which need one hash tag.
  ['slidingWindow', Ratelimit.slidingWindow(2, '3650 d'), (name: string) => `{${name}}`],
])('limits rates with %s', async (_, limiter, idOf) => {
  await redis.flushall();
  expect(sizes()).toEqual([0, 0, 0]);
  const limit = new Ratelimit({ redis, limiter, ephemeralCache: false, timeout: 0 });
  const ask = (name: string) => limit.limit(idOf(name)).then(({ success }) => success);
  for (const isAllowed of [true, true, false]) {
    expect(await Promise.all(users.map(ask))).toEqual(users.map(() => isAllowed));
  }
  expect(sizes().filter((size) => size > 0).length).toBeGreaterThan(1);
  // The reset scans the shard of its pattern, so it needs a hash tag with any limiter.
  for (let nth = 0; nth < 3; nth++) await limit.limit('{a}');
  await limit.resetUsedTokens('{a}');
  expect((await limit.limit('{a}')).success).toBe(true);
});
