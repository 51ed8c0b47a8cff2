/** The client library with a redis-server, which lacks what the library needs. */

import { createClient } from 'redis';
import { connect, nearCache, replica } from 'tgcache';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { RedisProcess } from '../../harness/processes/redis-process.js';

let redis: RedisProcess;
let url: string;
beforeAll(async () => {
  redis = await RedisProcess.start();
  url = `redis://127.0.0.1:${redis.port}`;
});
afterAll(() => redis?.stop());

it('connect() reports nodes that do not support numbered writes', async () => {
  await expect(connect({ servers: [url] })).rejects.toThrow('do not support exactly-once writes');
  const client = await connect({ servers: [url], exactlyOnce: false });
  onTestFinished(() => client.destroy());
  expect(await client.incr('n')).toBe(1);
  expect(await client.multi().incr('n').get('n').exec()).toEqual([2, '2']);
});

it('replicas and near caches do not let callers wait for a server of another kind', async () => {
  const client = await createClient({ url }).connect();
  onTestFinished(() => client.destroy());
  const copy = replica(client);
  onTestFinished(() => copy.close());
  await expect(copy.ready).rejects.toMatchObject({ code: 'UNSUPPORTED' });
  const cache = nearCache(client);
  onTestFinished(() => cache.close());
  await expect(cache.get('k')).rejects.toMatchObject({ code: 'UNSUPPORTED' });
});
