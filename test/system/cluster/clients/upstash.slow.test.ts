/** The SDK of Upstash as it is on npm, at nodes that lead and at others. */
import { Redis, type RedisConfigNodejs } from '@upstash/redis';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { waitFor } from '../../../harness/processes/clusters.js';
import { type HttpCluster, startHttpCluster } from '../../../harness/processes/http-cluster.js';

let world: HttpCluster;
let others: readonly Redis[];
const at = (id: string, options: Partial<RedisConfigNodejs> = {}) =>
  new Redis({ url: world.urlOf(id), token: 'any', enableTelemetry: false, ...options });

beforeAll(async () => {
  world = await startHttpCluster();
  const leader = await world.cluster.leader();
  others = world.cluster.ids.filter((id) => id !== leader).map((id) => at(id));
});
afterAll(() => world.cluster.destroy());

it('runs common commands through any node', async () => {
  const [redis] = others as [Redis];
  expect(await redis.set('a', { deep: ['é', 1] }, { ex: 100 })).toBe('OK');
  expect(await redis.get('a')).toEqual({ deep: ['é', 1] });
  expect(await redis.get('none')).toBeNull();
  expect(await redis.set('a', 'x', { nx: true })).toBeNull();
  expect(await redis.incrby('n', 5)).toBe(5);
  expect(await redis.mget('n', 'none')).toEqual([5, null]);
  expect(await redis.expire('n', 100)).toBe(1);
  expect(await redis.ttl('n')).toBeGreaterThan(90);
  await expect(redis.scan(0, { withType: true })).rejects.toThrow('ERR syntax error');
  const [cursor, keys] = await redis.scan(0, { match: 'n*', count: 100 });
  expect([String(cursor), keys]).toEqual(['0', ['n']]);
  await expect(redis.incr('a')).rejects.toThrow(/not an integer/);
  expect(await redis.del('a', 'n')).toBe(2);
});

it('pipelines, and runs transactions', async () => {
  const [redis] = others as [Redis];
  const pipeline = redis.pipeline().set('p', 1).incr('p').get('p');
  expect(await pipeline.exec()).toEqual(['OK', 2, 2]);
  expect(await redis.multi().incr('p').incr('p').exec()).toEqual([3, 4]);
  const many = await Promise.all(['p', 'q', 'p'].map((key) => redis.get(key)));
  expect(many).toEqual([4, null, 4]);
});

it('decodes every text, as older versions need it by default', async () => {
  const redis = at(world.cluster.ids[0]!, { responseEncoding: 'base64' });
  expect(await redis.mset({ name: 'Ann', state: 'OK' })).toBe('OK');
  expect(await redis.get('state')).toBe('OK');
  expect(await redis.mget('name', 'state')).toEqual(['Ann', 'OK']);
  const nested = "return {{'OK', {'OK'}}, {ok = 'OK'}, {err = 'none'}}";
  expect(await redis.eval(nested, [], [])).toEqual([['OK', ['OK']], 'OK', 'none']);
  for (const several of [redis.pipeline(), redis.multi()]) {
    const asked = several.get('state').mget('name', 'state').ping();
    expect(await asked.exec()).toEqual(['OK', ['Ann', 'OK'], 'PONG']);
  }
});

it('keeps objects, sets, scores and lists', async () => {
  const [redis, other] = others as [Redis, Redis];
  const user = { name: 'Zoë', address: { city: 'Köln' }, age: 30 };
  expect(await redis.hset('user', user)).toBe(3);
  expect(await other.hgetall('user')).toEqual(user);
  expect(await redis.hincrby('user', 'age', 1)).toBe(31);
  expect(await redis.sadd('tags', 'new', 'red', 'new')).toBe(2);
  expect((await other.smembers('tags')).sort()).toEqual(['new', 'red']);
  await redis.zadd('scores', { score: 2, member: 'b' }, { score: 1.5, member: 'a' });
  const ranked = await other.zrange('scores', 0, -1, { withScores: true });
  expect(ranked).toEqual(['a', 1.5, 'b', 2]);
  expect(await redis.rpush('queue', { id: 1 }, { id: 2 })).toBe(2);
  expect(await other.lpop('queue')).toEqual({ id: 1 });
  expect(await redis.del('user', 'tags', 'scores', 'queue')).toBe(4);
});

it('keeps JSON documents', async () => {
  const [{ json }, other] = others as [Redis, Redis];
  expect(await json.set('doc', '$', { name: 'Zoë', visits: 1, tags: ['a'] })).toBe('OK');
  expect(await json.numincrby('doc', '$.visits', 2)).toEqual([3]);
  expect(await json.arrappend('doc', '$.tags', '"b"')).toEqual([2]);
  expect(await json.type('doc', '$.name')).toEqual(['string']);
  expect(await other.json.get('doc')).toEqual({ name: 'Zoë', visits: 3, tags: ['a', 'b'] });
  expect(await other.json.mget(['doc', 'none'], '$.name')).toEqual([['Zoë'], null]);
  expect(await json.del('doc')).toBe(1);
});

it('reads its own writes at another node', async () => {
  const [first, second] = others as [Redis, Redis];
  for (let round = 0; round < 50; round++) {
    await first.set('r', round);
    expect(await second.get('r')).toBe(round);
  }
});

it('receives published messages', async () => {
  const [first, second] = others as [Redis, Redis];
  const heard: unknown[] = [];
  const subscription = first.subscribe<string>('news');
  subscription.on('message', ({ message }) => heard.push(message));
  await waitFor('a subscriber', async () =>
    (await second.publish('news', 'x')) > 0 ? true : null,
  );
  const sent = ['a\nb\r\nc\rd', '{\n  "deep": ["a,b", 1, 2]\n}', ' "a\tb"\n', '\n'];
  for (const message of sent) await second.publish('news', message);
  // The first message may have been sent several times, until there was a subscriber.
  await waitFor('the last message', () => (heard.includes(sent.at(-1)) ? true : null));
  expect(new Set(heard)).toEqual(
    new Set(['x', 'a\nb\r\nc\rd', { deep: ['a,b', 1, 2] }, ' "a\tb"\n', '\n']),
  );
  await subscription.unsubscribe();
});
