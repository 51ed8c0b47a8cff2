/** The options of node-redis keep their meaning or warn, and a client can start without nodes. */
import { createClient, createClientPool, createCluster } from 'redis';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  connect,
  keyvStore,
  locks,
  nearCache,
  rateLimit,
  replica,
} from '../../../src/client/index.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import {
  now,
  pass,
  type ScenarioNode,
  scenario,
  startNode,
  until,
} from '../../harness/scenario/index.js';
import { outcomeOf, takeWarnings } from '../application.js';

function started(): Promise<ScenarioNode> {
  hostApplications();
  return startNode();
}

async function open({ url }: { readonly url: string }, options: object) {
  const client = await connect({ servers: [url], ...options });
  onTestFinished(() => client.destroy());
  return client;
}

describe('with waitForCluster: false', () => {
  it('an application serves from its loader, and uses the cluster when that comes', async () => {
    const [node, warnings] = [await started(), takeWarnings()];
    node.crash();
    const beganMs = now();
    const client = await open(node, { waitForCluster: false });
    expect([client.isOpen, client.isReady]).toEqual([true, false]);
    await using cache = nearCache(client, { prefix: 'p:', ttl: '1m' });
    expect(await cache.getOrLoad('a', () => 'row')).toBe('row');
    expect(now() - beganMs).toBeLessThan(2500);
    expect(await outcomeOf(client.incr('n'))).toBe('TIMEOUT');
    expect(warnings).toEqual([expect.stringContaining('still trying')]);

    // Only the nodes know that SLOWLOG is no write.
    const early = [client.incr('n'), client.sendCommand(['SLOWLOG', 'LEN']), client.get('n')];
    await node.start();
    expect(await Promise.all(early)).toEqual([1, 0, '1']);
    await until(() => cache.stats.connected);
    await cache.getOrLoad('b', () => 'row');
    expect(await client.exists('p:b')).toBe(1);
  });

  it('the warning and the commands name a wrong password, and close() works', async () => {
    const [node, warnings] = [await started(), takeWarnings()];
    const client = await open(node, { waitForCluster: false, username: 'u', password: 'wrong' });
    await expect(client.get('k')).rejects.toThrow('WRONGPASS');
    expect(warnings).toEqual([expect.stringContaining('WRONGPASS')]);
    await client.close();
  });
});

it('0 means no limit for the time and the queue', async () => {
  const node = await started();
  const client = await open(node, { commandOptions: { timeout: 0 }, commandsQueueMaxLength: 0 });
  await client.subscribe('channel', () => {});
  node.crash();
  const calls = Promise.all([client.incr('n'), client.blPop('jobs', 1)]);
  await pass(25_000);
  await node.start();
  expect(await calls).toEqual([1, null]);
});

it.each([5000, 0])('connectTimeout %i allows a slow connection', async (connectTimeout) => {
  const node = await started();
  scenario().setDistance('test', node.region, 450);
  const client = await open(node, { socket: { connectTimeout } });
  expect(await client.incr('n')).toBe(1);
  // The node is probed meanwhile, on a connection that is as slow.
  expect(await client.xRead({ key: 's', id: '$' }, { BLOCK: 5000 })).toBeNull();
});

it('with connectTimeout 0, a hung node does not keep a client from the others', async () => {
  const [node, hung] = [await started(), await startNode()];
  hung.pause();
  const client = await open(node, { servers: [node.url, hung.url], socket: { connectTimeout: 0 } });
  node.crash();
  await pass(10_000);
  await node.start();
  await pass(1500);
  expect(client.isReady).toBe(true);

  node.wipe();
  await node.start();
  expect(await client.get('k')).toBeNull();
});

it('each ignored option warns by its name, once, and has no effect', async () => {
  const [node, warnings] = [await started(), takeWarnings()];
  await open(node, {
    disableOfflineQueue: false,
    maintNotifications: 'disabled',
    pingInterval: 50,
  });
  expect(warnings).toEqual([]);
  const options = {
    url: 'redis://127.0.0.1:6001',
    commandOptions: { asap: true },
    socket: { reconnectStrategy: false },
    clientSideCache: { maxEntries: 10 },
    disableOfflineQueue: true,
  };
  const [client, other] = [await open(node, options), await open(node, options)];
  const names = warnings.map((text) => /(\S+):/.exec(text)![1]).join(' ');
  expect(names).toBe('url asap socket.reconnectStrategy clientSideCache disableOfflineQueue');
  expect([await client.get('n'), await other.incr('n'), await client.get('n')]).toEqual([
    null,
    1,
    '1',
  ]);
});

describe('keyPrefix', () => {
  const keyPrefix = 'shop:';
  const clients = Object.entries({
    connect: (url: string) => connect({ servers: [url], keyPrefix }),
    createClient: (url: string) =>
      createClient({ url, keyPrefix: Buffer.from(keyPrefix) }).connect(),
    createClientPool: (url: string) => createClientPool({ url, keyPrefix }).connect(),
    createCluster: (url: string) => createCluster({ rootNodes: [{ url }], keyPrefix }).connect(),
  });

  it.each(clients)('of %s begins each key with useClientPrefix', async (_, create) => {
    const node = await started();
    const client = (await create(node.url))!;
    onTestFinished(() => client.destroy());
    const options = { useClientPrefix: true };
    await using cache = nearCache(client, options);
    await using copy = replica(client, options);
    await using manager = locks(client, options);
    await using limit = rateLimit(client, { ...options, limit: 1, window: '1m' });
    const store = keyvStore(client, { ...options, throwOnErrors: true });
    await Promise.all([
      cache.getOrLoad('a', () => 1),
      copy.set('b', 2),
      manager.acquire('c'),
      limit.request('d'),
      store.set('e', ''),
    ]);
    await store.disconnect();
    expect(await client.exists(['a', 'b', 'lock:c', 'rate:d', 'keyv:/e'])).toBe(5);

    await node.command('SET', 'blog:session', 1);
    await expect(cache.clear()).rejects.toThrow('give the cache a prefix');
    await cache.clear('b');
    expect(await node.command('MGET', 'shop:b', 'blog:session')).toEqual([null, '1']);
  });

  it.each(clients)('of %s must be applied or ignored explicitly', async (_, create) => {
    const node = await started();
    const client = (await create(node.url))!;
    onTestFinished(() => client.destroy());
    for (const use of [
      () => nearCache(client, { prefix: 'user:' }),
      () => replica(client),
      () => locks(client),
      () => rateLimit(client, { limit: 1, window: '1m' }),
      () => keyvStore(client, { guardFills: true }),
    ]) {
      expect(use).toThrow(/keyPrefix 'shop:'.*useClientPrefix: true.*useClientPrefix: false/);
    }

    await using users = nearCache(client, { prefix: 'user:', useClientPrefix: false });
    await users.set('7', 1);
    expect(await node.command('EXISTS', 'user:7')).toBe(1);
    await users.clear();
    expect(await node.command('EXISTS', 'user:7')).toBe(0);
  });
});
