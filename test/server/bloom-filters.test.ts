/** Bloom filters as clients see them: node-redis, `connect`, rights, events, scripts and HTTP. */
import { createClient, type RedisClientType } from 'redis';
import { connect } from 'tgcache';
import { expect, it, onTestFinished } from 'vitest';
import { hostApplications } from '../harness/scenario/applications.js';
import { startCluster, startNode } from '../harness/scenario/index.js';

it.each([2, 3] as const)('node-redis uses them with RESP%i', async (RESP) => {
  const node = await startNode();
  hostApplications();
  const client = await createClient({ url: node.url, RESP }).connect();
  onTestFinished(() => client.destroy());
  expect(await client.bf.reserve('f', 0.01, 2, { EXPANSION: 3 })).toBe('OK');
  expect(await client.bf.mAdd('f', ['a', 'b', 'c', 'a'])).toEqual([true, true, true, false]);
  expect(await client.bf.mExists('f', ['c', 'd'])).toEqual([true, false]);
  expect(await client.bf.info('f')).toMatchObject({ Capacity: 8, 'Number of filters': 2 });
  const items = await client.sendCommand(['BF.INFO', 'f', 'ITEMS']);
  expect(items).toEqual(RESP === 2 ? [3] : { 'Number of items inserted': 3 });
  expect(await client.moduleList()).toContainEqual(expect.objectContaining({ name: 'bf' }));
});

it('`connect` adds each item once, although the leader dies', { tags: 'release' }, async () => {
  const cluster = await startCluster();
  hostApplications();
  const client = (await connect({ servers: cluster.urls })) as unknown as RedisClientType;
  onTestFinished(() => client.destroy());
  await client.bf.reserve('f', 1e-9, 5);
  const items = Array.from({ length: 50 }, (_, at) => `item${at}`);
  const added = Promise.all(items.map((item) => client.bf.add('f', item)));
  await client.ping();
  cluster.leader.crash();
  expect(await added).toEqual(items.map(() => true));
  expect(await client.bf.card('f')).toBe(items.length);
});

it('have a category of rights, events, and work in scripts and transactions', async () => {
  const node = await startNode({ 'notify-keyspace-events': 'Ed' });
  await node.command('ACL', 'SETUSER', 'app', 'on', 'nopass', '~f*', '+@bloom', '-@write');
  expect(await node.command('ACL', 'DRYRUN', 'app', 'BF.EXISTS', 'f', 'a')).toBe('OK');
  expect(await node.command('ACL', 'DRYRUN', 'app', 'BF.ADD', 'f', 'a')).toMatch(/no permissions/);
  const [listener, client] = [await node.connect(), await node.connect()];
  await listener.call('SUBSCRIBE', '__keyevent@0__:bf.add');
  await client.call('MULTI');
  await client.call('BF.ADD', 'f', 'a');
  await client.call('EVAL', "return redis.call('BF.MEXISTS', KEYS[1], 'a', 'b')", 1, 'f');
  expect(await client.call('EXEC')).toEqual([1, [1, 0]]);
  await listener.until(() => listener.received.includes('bf.add\r\n$1\r\nf\r\n'));
});

it('are described, exported and imported by HTTP', async () => {
  const node = await startNode();
  const run = async (...words: string[]) =>
    JSON.parse((await node.http('POST', '/', { body: JSON.stringify(words) })).body.toString());
  expect(await run('BF.MADD', 'f', 'a', 'b')).toEqual({ result: [1, 1] });
  expect(JSON.parse((await node.http('GET', '/v1/keys/f')).body.toString())).toMatchObject({
    type: 'MBbloom--',
    members: [{ capacity: 100, members: 2, errorRate: 0.005 }],
  });
  const { body } = await node.http('GET', '/v1/export');
  await run('FLUSHALL');
  expect((await node.http('POST', '/v1/import', { body })).status).toBe(200);
  expect(await run('BF.MEXISTS', 'f', 'a', 'c')).toEqual({ result: [1, 0] });
});
