/**
 * Writes that were done and whose answer was lost, when the next try is refused or cannot be made:
 * nobody hears "not done" then, and nothing is done twice.
 */

import { createClient, RESP_TYPES, type RedisClientType } from 'redis';
import { connect, nearCache, UncertainError } from 'tgcache';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { agreedLimits } from '../../src/agreed-limits.js';
import { hostApplications } from '../harness/scenario/applications.js';
import { type ScenarioNode, startNode, until, waitFor } from '../harness/scenario/index.js';
import { Cut } from './cut.js';

let node: ScenarioNode;
let cut: Cut;
let admin: RedisClientType;
const open: { destroy(): void }[] = [];

beforeAll(hostApplications);
beforeAll(async () => {
  const memory = { maxmemory: '8mb', 'maxmemory-policy': 'noeviction' };
  node = await startNode({ ...memory, 'client-query-buffer-limit': '1mb' });
  cut = new Cut(node);
  admin = createClient({ url: node.url }) as unknown as RedisClientType;
  await admin.connect();
});
afterAll(async () => {
  admin.destroy();
});
beforeEach(async () => {
  await admin.flushAll();
  await admin.sendCommand(['ACL', 'SETUSER', 'ann', 'reset', 'on', '>pw', '~*', '&*', '+@all']);
});
afterEach(() => {
  for (const client of open.splice(0)) client.destroy();
});

const ann = { username: 'ann', password: 'pw' };

async function newClient(): Promise<RedisClientType> {
  const servers = [`redis://${cut.address}`];
  const client = await connect({ servers, preferred: cut.address, ...ann });
  open.push(client);
  // Opens the session.
  await client.set('first', 'v');
  return client as unknown as RedisClientType;
}

/** Sends it, loses its answer once `key` is there, and cuts the connection after `meanwhile`. */
async function loseAnswer<T>(
  key: string,
  send: () => Promise<T>,
  meanwhile: () => Promise<unknown> = async () => {},
): Promise<PromiseSettledResult<T>> {
  cut.loseAnswers();
  const settled = Promise.allSettled([send()]);
  await waitFor(key, async () => (await admin.exists(key)) === 1 || null);
  await meanwhile();
  cut.end();
  return (await settled)[0];
}

const forbid = (rule: string) => () => admin.sendCommand(['ACL', 'SETUSER', 'ann', rule]);
const uncertain = { reason: expect.any(UncertainError) };

async function fillMemory(): Promise<void> {
  for (const bytes of [100_000, 100]) {
    const value = 'v'.repeat(bytes);
    const fill = async () => {
      for (let at = 0; ; at++) await admin.set(`${bytes}:${at}`, value);
    };
    await expect(fill()).rejects.toThrow(/^OOM /);
  }
}

it('a write that was forbidden meanwhile may have run', async () => {
  const client = await newClient();
  const lost = await loseAnswer('n', () => client.incr('n'), forbid('-incr'));
  expect(lost).toMatchObject(uncertain);
  await expect(client.incr('n')).rejects.toThrow(/^NOPERM /);
});

it('a worker gets its job although the answer was lost', async () => {
  const client = await newClient();
  cut.loseAnswers();
  const job = client.blPop('jobs', 0);
  await waitFor('the worker', async () => {
    return (await admin.info('clients')).includes('blocked_clients:1') || null;
  });
  await admin.rPush('jobs', ['first', 'second']);
  await waitFor('the job', async () => (await admin.lLen('jobs')) === 1 || null);
  cut.end();
  expect(await job).toEqual({ key: 'jobs', element: 'first' });
  expect(await admin.lRange('jobs', 0, -1)).toEqual(['second']);
});

it('so may a write of a near cache', async () => {
  const client = createClient({ url: `redis://${cut.address}`, ...ann });
  client.on('error', () => {});
  open.push(client);
  await client.connect();
  const cache = nearCache(client as never, { prefix: 'near:' });
  await cache.set('other', 1);
  const lost = await loseAnswer('near:k', () => cache.set('k', 1), forbid('-set'));
  expect(lost).toMatchObject(uncertain);
  await cache.close();
});

it('a command that ends each connection does not delay the others', async () => {
  const client = await newClient();
  const tooLarge = client.set('k', 'v'.repeat(2 << 20));
  const all = await Promise.allSettled([client.incr('n'), tooLarge, client.incr('n')]);
  expect(all).toMatchObject([{ value: 1 }, uncertain, { value: 2 }]);
});

it('a transaction returns its answer although memory is full', async () => {
  const client = await newClient();
  const send = () => client.multi().set('k', 'v').incr('n').exec();
  expect(await loseAnswer('n', send, fillMemory)).toMatchObject({ value: ['OK', 1] });
  await expect(send()).rejects.toThrow(/^OOM /);
  expect(await admin.get('n')).toBe('1');
});

it('a transaction does not publish twice', async () => {
  const client = await newClient();
  const heard: string[] = [];
  const listener = admin.duplicate();
  await listener.connect();
  await listener.subscribe('channel', (message) => heard.push(message));
  const known = () => client.multi().incr('n').publish('channel', 'known').exec();
  expect(await loseAnswer('n', known)).toMatchObject({ value: [1, 1] });
  // No log has this one.
  cut.loseAnswers();
  const alone = Promise.allSettled([client.multi().publish('channel', 'alone').exec()]);
  await until(() => heard.includes('alone'));
  cut.end();
  expect(await alone).toMatchObject([uncertain]);
  expect(heard).toEqual(['known', 'alone']);
  await listener.close();
});

it('a transaction with watched keys returns its answer in the requested form', async () => {
  const client = await newClient();
  const bytes = client.withTypeMapping({ [RESP_TYPES.BLOB_STRING]: Buffer });
  await admin.set('bytes', Buffer.from([255, 0]));
  await client.watch('bytes');
  const send = () => bytes.multi().set('a', 'v').get('bytes').exec();
  expect(await loseAnswer('a', send)).toMatchObject({ value: ['OK', Buffer.from([255, 0])] });
  await admin.set('long', 'v'.repeat(agreedLimits.onceHeldAnswerBytesMax / 32));
  await client.watch('bytes');
  const keys = Array.from({ length: 32 }, () => 'long');
  const long = await loseAnswer('b', () => client.multi().set('b', 'v').mGet(keys).exec());
  expect(long).toMatchObject({ reason: { message: expect.stringMatching(/^DONE /) } });
});

it('a transaction runs completely or not at all', async () => {
  const client = await newClient();
  const send = () =>
    client
      .multi()
      .set('k', 'v')
      .sAdd('s', 5 as never)
      .exec();
  await expect(send()).rejects.toThrow('arguments must be strings or Buffers');
  await forbid('-multi')();
  // This connection was opened when it was allowed; the next ones know.
  cut.end();
  await waitFor('the next connection', async () => (await client.get('k')) === null || null);
  await expect(client.multi().set('k', 'v').exec()).rejects.toThrow(/^NOPERM /);
  expect(await admin.exists('k')).toBe(0);
});
