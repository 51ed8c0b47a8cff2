/** JSON documents as clients see them: node-redis, `connect`, rights, events, tracking and HTTP. */
import { createClient, type RedisClientType } from 'redis';
import { connect } from 'tgcache';
import { expect, it, onTestFinished } from 'vitest';
import { hostApplications } from '../harness/scenario/applications.js';
import { pass, startCluster, startNode } from '../harness/scenario/index.js';

it.each([2, 3] as const)('node-redis uses them with RESP%i', async (RESP) => {
  const node = await startNode();
  hostApplications();
  const client = await createClient({ url: node.url, RESP }).connect();
  onTestFinished(() => client.destroy());
  const { json } = client;
  expect(await json.set('cart', '$', { who: 'Zoë', items: [{ id: 1, n: 2 }] })).toBe('OK');
  expect(await json.arrAppend('cart', '$.items', { id: 2, n: 1 })).toEqual([2]);
  expect(await json.numIncrBy('cart', '$.items[?(@.id==2)].n', 1.5)).toEqual([2.5]);
  expect(await json.merge('cart', '$', { who: null, paid: false })).toBe('OK');
  expect(await json.type('cart', { path: '$.paid' })).toEqual(['boolean']);
  expect(await json.arrPop('cart', { path: '$.items', index: 0 })).toEqual([{ id: 1, n: 2 }]);
  expect(await json.get('cart')).toEqual({ items: [{ id: 2, n: 2.5 }], paid: false });
  expect(await json.mGet(['cart', 'none'], '$..id')).toEqual([[2], null]);
  expect(await client.moduleList()).toContainEqual(expect.objectContaining({ name: 'ReJSON' }));
});

it('`connect` adds each number once, although the leader dies', async () => {
  const cluster = await startCluster();
  hostApplications();
  const client = (await connect({ servers: cluster.urls })) as unknown as RedisClientType;
  onTestFinished(() => client.destroy());
  await client.json.set('k', '$', { n: 0 });
  const sums = Promise.all(Array.from({ length: 50 }, () => client.json.numIncrBy('k', '$.n', 1)));
  await client.ping();
  cluster.leader.crash();
  expect(await sums).toEqual(Array.from({ length: 50 }, (_, at) => [at + 1]));
  expect(await client.json.get('k')).toEqual({ n: 50 });
});

it('have a category of rights, events, and work in scripts and transactions', async () => {
  const node = await startNode({ 'notify-keyspace-events': 'Ed' });
  await node.command('ACL', 'SETUSER', 'app', 'on', 'nopass', '~d*', '+@json', '-@write');
  const dryRun = (...words: string[]) => node.command('ACL', 'DRYRUN', 'app', ...words);
  expect(await dryRun('JSON.MGET', 'd1', 'd2', '$')).toBe('OK');
  expect(await dryRun('JSON.MGET', 'd1', 'other', '$')).toMatch(/no permissions/);
  expect(await dryRun('JSON.DEBUG', 'MEMORY', 'other')).toMatch(/no permissions/);
  expect(await dryRun('JSON.DEL', 'd1')).toMatch(/no permissions/);
  const [listener, client] = [await node.connect(), await node.connect()];
  await listener.call('SUBSCRIBE', '__keyevent@0__:json.toggle');
  await client.call('MULTI');
  await client.call('JSON.SET', 'd', '$', '{"on":false}');
  await client.call('EVAL', "return redis.call('JSON.TOGGLE', KEYS[1], '$.on')", 1, 'd');
  await client.call('JSON.GET', 'd');
  expect(await client.call('EXEC')).toEqual(['OK', [1], '{"on":true}']);
  await listener.until(() => listener.received.includes('json.toggle\r\n$1\r\nd\r\n'));
});

it('are tracked, keep their TTL through changes, and expire', async () => {
  const node = await startNode();
  const reader = await node.connect();
  await node.command('JSON.SET', 'd', '$', '{"n":1}');
  await node.command('EXPIRE', 'd', 10);
  await reader.call('HELLO', 3);
  await reader.call('CLIENT', 'TRACKING', 'ON');
  await reader.call('JSON.GET', 'd', '$.n');
  await node.command('JSON.SET', 'd', '$', '{"n":2}');
  await reader.until(() => reader.pushes.length > 0);
  expect(reader.pushes).toEqual([['invalidate', ['d']]]);
  await pass(11_000);
  expect(await node.command('JSON.GET', 'd')).toBeNull();
});

it('are read, exported and imported by HTTP with all digits', async () => {
  const node = await startNode();
  const value = '{"2":1.0,"1":9007199254740993,"who":"Zoë"}';
  const textOf = async (path: string) => (await node.http('GET', path)).body.toString();
  const imported = (record: object) =>
    node.http('POST', '/v1/import', { body: `${JSON.stringify(record)}\n` });
  await imported({ key: 'd', type: 'ReJSON-RL', value });
  expect(JSON.parse(await textOf('/v1/keys/d'))).toEqual({ type: 'ReJSON-RL', value });
  const body = await textOf('/v1/export');
  await node.command('FLUSHALL');
  expect((await node.http('POST', '/v1/import', { body })).status).toBe(200);
  expect(JSON.parse(await textOf('/v1/keys/d')).value).toBe(value);
  await imported({ key: 'e', type: 'rejson-rl', value: { a: [1, null] } });
  expect(await node.command('JSON.GET', 'e')).toBe('{"a":[1,null]}');
  const rounded = await imported({ key: 'f', type: 'ReJSON-RL', value: { id: 2 ** 60 } });
  expect(rounded.body.toString()).toContain('give the document as a text');
  const wrong = await imported({ key: 'f', type: 'ReJSON-RL', value: '{"a":}' });
  expect(wrong.body.toString()).toContain('expected value at line 1 column 6');
});
