/**
 * Single stories of `getOrLoad`. seeds.slow.test.ts checks the same rules with drawn calls and
 * options.
 */

import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { agreedLimits } from '../../../src/agreed-limits.js';
import { CommandSender } from '../../../src/client/command-sender.js';
import { codecs, type NearCache, nearCache } from '../../../src/client/index.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { now, pass, startNode } from '../../harness/scenario/index.js';
import { ownerOf, startShards } from '../../harness/scenario/shards.js';
import { cacheAt, clientKinds, clientOf, connectTo, outcomeOf } from '../application.js';

beforeEach(hostApplications);

const slowly = (ms: number, value?: unknown) => () => pass(ms).then(() => value);
const never = () => new Promise(() => {});

it('a fill is not kept if its own entry of the log deletes the key again', async () => {
  const client = await connectTo(await startNode());
  const cache = nearCache(client);
  await pass(100);
  const { write } = CommandSender.prototype;
  const spy = vi.spyOn(CommandSender.prototype, 'write').mockImplementation(function (
    this: CommandSender,
    command,
  ) {
    const reply = write.call(this, command);
    if (command.includes('IFUNCHANGED')) void client.del('k');
    return reply;
  });
  onTestFinished(() => spy.mockRestore());
  expect(await cache.getOrLoad('k', () => 'old')).toBe('old');
  await pass(100);
  expect(cache.peek('k')).toBeUndefined();
  await cache.close();
});

describe.each([{}, { singleFlight: 'cluster' }] as const)('with %j', (options) => {
  type Way = (
    cache: NearCache<unknown>,
    client: Awaited<ReturnType<typeof connectTo>>,
  ) => Promise<unknown>;
  const ways: Record<string, Way> = {
    delete: (cache) => cache.delete('k'),
    update: (cache) => cache.update('k', () => undefined),
    invalidateTags: (cache) => cache.invalidateTags('t'),
    'clear()': (cache) => cache.clear(),
    'clear(start)': (cache) => cache.clear('k'),
    DEL: (_, client) => client.del('p:k'),
    'a deletion by pattern': async (_, client) => client.del(await client.keys('p:*')),
  };

  it.each(Object.keys(ways))('%s stops a running load, also for late callers', async (way) => {
    const node = await startNode();
    const reader = await cacheAt(node, {
      ...options,
      maxStaleness: 100,
      tags: way === 'invalidateTags' ? ['t'] : [],
    });
    const [writer, client] = [await cacheAt(node), await connectTo(node)];
    expect(await reader.getOrLoad('k', () => ways[way]!(writer, client).then(() => 'old'))).toBe(
      'old',
    );
    await pass(100);
    const first = reader.getOrLoad('k', slowly(500, 'older'));
    await pass(50);
    await ways[way]!(writer, client);
    await pass(100);
    expect(await reader.getOrLoad('k', () => 'new')).toBe('new');
    expect([await first, await reader.get('k')]).toEqual(['older', 'new']);
  });

  it('callers share a slow load after its tag was invalidated', async () => {
    const cache = await cacheAt(await startNode(), {
      ...options,
      tags: ['t'],
      maxStaleness: 100,
    });
    await cache.getOrLoad('k', () => 'row');
    await cache.invalidateTags('t');
    await Promise.all(
      [0, 50, 500, 1200].map((ms) => pass(ms).then(() => cache.getOrLoad('k', slowly(1500)))),
    );
    expect(cache.stats.loads).toBe(2);
  });

  it('a tag of the stale value ends a refresh that has other tags', async () => {
    const node = await startNode();
    const all = { ...options, ttl: 100, staleFor: '1h', maxStaleness: 100 } as const;
    const [reader, writer] = [await cacheAt(node, all), await cacheAt(node, all)];
    await writer.set('k', 'old', { tags: ['t'] }).then(slowly(200));
    expect(await reader.getOrLoad('k', slowly(500, 'old'))).toBe('old');
    await pass(50);
    await writer.invalidateTags('t').then(slowly(150));
    expect(await reader.getOrLoad('k', () => 'new')).toBe('new');
    await pass(500);
    expect(await writer.get('k')).toBe('new');
  });

  it('a refresh that finds no row deletes the stale value', async () => {
    const cache = await cacheAt(await startNode(), { ...options, ttl: 100, staleFor: '1h' });
    await cache.getOrLoad('k', () => 'old');
    for (const expected of ['old', undefined]) {
      await pass(200);
      expect(await cache.getOrLoad('k', () => undefined)).toBe(expected);
    }
  });

  it('a cached miss ends with its tag or a write, and events name only its key', async () => {
    const cache = await cacheAt(await startNode(), options);
    const named = new Set<string>();
    cache.on('invalidate', (key) => named.add(key));
    const ends = [
      () => cache.invalidateTags('t'),
      () => cache.set('k', 1, { ttl: 10 }),
      () => cache.update('k', () => 1, { ttl: 10 }),
      () => pass(1000),
      () => {},
    ];
    for (const [nth, end] of ends.entries()) {
      for (const _ of [1, 2, 3])
        await cache.getOrLoad('k', () => undefined, { missTtl: 900, tags: ['t'] });
      expect(cache.stats.loads).toBe(nth + 1);
      await end();
      await pass(200);
    }
    expect([...named]).toEqual(['k']);
  });
});

it.each(['-tgcache|unchanged', '-@scripting -touch'])(
  'a user with %s loads and clears',
  async (rules) => {
    const node = await startNode();
    await node.command(...`ACL SETUSER app on >pw ~p:* +@all ${rules}`.split(' '));
    const [limited, full] = [
      await cacheAt({ url: node.url.replace('//', '//app:pw@') }),
      await cacheAt(node),
    ];
    await full.getOrLoad('a', () => limited.clear('a').then(() => 'old'));
    await limited.getOrLoad('b', () => full.clear('b').then(() => 'old'));
    await limited.getOrLoad('c', () => 'row');
    expect(await node.command('MGET', 'p:a', 'p:b', 'p:c')).toEqual([null, null, '"row"']);
  },
);

it('clear() names the permission for a fence, and deletes nothing without it', async () => {
  const node = await startNode();
  await node.command('ACL', 'SETUSER', 'default', '-tgcache|fence');
  const cache = await cacheAt(node, { retryInvalidations: true });
  await cache.set('k', 1);
  const refusal = { code: 'UNSUPPORTED', message: expect.stringContaining('+tgcache|fence') };
  await expect(cache.clear()).rejects.toMatchObject(refusal);
  expect([await cache.get('k'), cache.stats.pendingInvalidations]).toEqual([1, 0]);
});

it('a slow load names the permission that it lacks, and stays guarded', async () => {
  const node = await startNode();
  await node.command('ACL', 'SETUSER', 'default', '-tgcache|unchanged');
  const errors: Error[] = [];
  const cache = (await cacheAt(node)).on('error', (error) => errors.push(error));
  await cache.getOrLoad('kept', slowly(2500, 'row'));
  await cache.getOrLoad('deleted', () =>
    node.command('DEL', 'p:deleted').then(slowly(2500, 'old')),
  );
  expect(await node.command('MGET', 'p:kept', 'p:deleted')).toEqual(['"row"', null]);
  expect(errors[0]!.message).toMatch(/^NOPERM .*tgcache\|unchanged/);
});

it('refuses leases: true, and says what to do instead', async () => {
  const node = await startNode();
  await expect(cacheAt(node, { leases: true })).rejects.toThrow(/remove it.*TGCACHE FENCE/);
  await cacheAt(node, { leases: false });
});

it('a load that has lost its lease still stores its value', async () => {
  const node = await startNode();
  const cache = await cacheAt(node, { singleFlight: 'cluster' });
  await cache.getOrLoad('k', () => node.command('DEL', 'p:\0load:k').then(slowly(1500, 'row')));
  expect(await node.command('GET', 'p:k')).toBe('"row"');
});

it('clear() survives a crash during its fence, also for a user without COMMAND', async () => {
  const node = await startNode();
  await node.command(...'ACL SETUSER app on >pw ~p:* +@read +@write'.split(' '));
  const cache = await cacheAt({ url: node.url.replace('//', '//app:pw@') });
  await cache.set('k', 'old');
  const { write } = CommandSender.prototype;
  const spy = vi.spyOn(CommandSender.prototype, 'write').mockImplementation(function (
    this: CommandSender,
    command,
  ) {
    if (command[1] === 'FENCE') node.pause();
    return write.call(this, command);
  });
  onTestFinished(() => spy.mockRestore());
  const cleared = outcomeOf(cache.clear());
  await pass(100);
  node.crash();
  await node.start();
  expect([await cleared, await node.command('GET', 'p:k')]).toEqual([undefined, null]);
});

describe('clear(start) with shards', () => {
  it.each(clientKinds)('stops the loads in each of three, with %s', async (kind) => {
    const shards = await startShards(3, { nodes: 1, isSpread: true });
    const reader = await cacheAt(shards[0].leader);
    const writer = nearCache(await clientOf(kind, shards[1].leader), { prefix: 'p:' });
    onTestFinished(() => writer.close());
    const keys = Array.from({ length: 12 }, (_, nth) => `k${nth}`);
    expect(new Set(keys.map((key) => ownerOf(shards, `p:${key}`))).size).toBe(3);
    const all = [...keys, 'other'];
    const loads = Promise.all(all.map((key) => reader.getOrLoad(key, slowly(700, 'old'))));
    await pass(200);
    await writer.clear('k');
    await loads;
    expect([...(await writer.getMany(all)).keys()]).toEqual(['other']);
  });
});

it('a load may outlast the history of the cluster and the first TTL of its tags', async () => {
  const node = await startNode();
  const cache = await cacheAt(node, { ttl: 5000, tags: ['t'] });
  const others = Array.from({ length: agreedLimits.historyRemovalsMax / 4 }, (_, nth) => nth);
  await cache.getOrLoad('k', async () => {
    for (let round = 0; round < 7; round++)
      await node.command('DEL', ...others).then(slowly(10_000));
    return 'row';
  });
  expect(await (await cacheAt(node)).get('k')).toBe('row');
  await pass(61_000);
  expect(await node.command('DBSIZE')).toBe(0);
});

it('near hits keep a key in the cluster', async () => {
  const node = await startNode({ maxkeys: '500', 'maxmemory-policy': 'allkeys-tlru' });
  const cache = await cacheAt(node);
  for (let round = 0; round < 300; round++) {
    await cache.getOrLoad('hot', () => 1);
    await node.command(
      'MSET',
      ...Array.from({ length: 30 }, (_, nth) => [`${round}:${nth % 10}`, 1]).flat(),
    );
    await pass(100);
  }
  expect(cache.stats.loads).toBeLessThanOrEqual(2);
});

it('a failing loader is called once a second while there is a stale value', async () => {
  const cache = await cacheAt(await startNode(), { ttl: 10, staleFor: '1h' });
  const errors: Error[] = [];
  cache.on('error', (error) => errors.push(error));
  await cache.set('k', 'old');
  for (let call = 0; call < 25; call++) {
    await pass(100);
    expect(await cache.getOrLoad('k', () => Promise.reject(new Error('down')))).toBe('old');
  }
  expect([cache.stats.loads, errors.length]).toEqual([3, 3]);
  await cache.delete('k');
  expect(await cache.getOrLoad('k', () => 'new')).toBe('new');
});

it('`timeout` and `signal` end the wait for a refresh, which continues', async () => {
  const cache = await cacheAt(await startNode(), { ttl: 10, staleFor: '1h', timeout: 100 });
  await cache.set('k', 'old').then(slowly(50));
  const signal = AbortSignal.timeout(10);
  expect(await outcomeOf(cache.getOrLoad('k', slowly(150, 'new'), { signal }))).toBe(
    'TimeoutError',
  );
  expect([await cache.getOrLoad('k', never), await cache.getOrLoad('k', never)]).toEqual([
    'old',
    'new',
  ]);
});

it('`hardTimeout` includes the wait for other processes', async () => {
  const node = await startNode();
  const caches = await Promise.all(
    [1, 2, 3].map(() => cacheAt(node, { singleFlight: 'cluster', hardTimeout: 500 })),
  );
  const beganMs = now();
  const codes = await Promise.all(caches.map((cache) => outcomeOf(cache.getOrLoad('k', never))));
  expect(new Set(codes)).toEqual(new Set(['LOAD_TIMEOUT']));
  expect(now() - beganMs).toBeLessThan(550);
});

it.each([
  [{ singleFlight: 'cluster' }, 5000],
  [{}, 0],
] as const)('a crashed load with %j makes others wait for %i ms', async (options, leaseMs) => {
  const node = await startNode();
  const client = await connectTo(node);
  const crashing = nearCache(client, { prefix: 'p:', ...options });
  onTestFinished(() => crashing.close());
  const waiter = await cacheAt(node, { singleFlight: 'cluster' });
  void outcomeOf(crashing.getOrLoad('k', never));
  await pass(50);
  client.destroy();
  const crashedMs = now();
  expect(await waiter.getOrLoad('k', () => 'own')).toBe('own');
  expect(Math.abs(now() - crashedMs - leaseMs)).toBeLessThan(600);
});

it('neither an abort at any moment nor an outage leaves a lease or a rejection', async () => {
  const node = await startNode();
  const [one, other] = await Promise.all(
    [1, 2].map(() => cacheAt(node, { singleFlight: 'cluster' })),
  );
  const loader = (signal: AbortSignal) => pass(10).then(() => signal.throwIfAborted());
  for (let ms = 0; ms < 4; ms += 0.2) {
    const caller = new AbortController();
    void pass(ms).then(() => caller.abort());
    expect(await outcomeOf(one!.getOrLoad(`${ms}`, loader, { signal: caller.signal }))).toBe(
      'AbortError',
    );
  }
  const calls = [one!, other!].map((cache) => cache.getOrLoad('k', slowly(500)));
  await pass(100);
  node.pause();
  await Promise.all(calls);
  node.resume();
  await pass(1000);
  expect(await node.command('KEYS', '*')).toEqual(['p:\0fills']);
});

it.each(clientKinds)(
  'close() ends loads and later calls, but not writes, with %s',
  async (kind) => {
    const node = await startNode();
    const cache = nearCache(await clientOf(kind, node), { singleFlight: 'cluster' });
    const loading = outcomeOf(cache.getOrLoad('k', never));
    await pass(100);
    await Promise.all([cache.set('written', 1), cache.close()]);
    const later = [
      cache.get('written'),
      cache.set('k', 1),
      cache.getOrLoad('k', never),
      cache.clear(),
    ];
    expect(new Set(await Promise.all([loading, ...later.map(outcomeOf)]))).toEqual(
      new Set(['CLOSED']),
    );
    expect(await node.command('KEYS', '[^\0]*')).toEqual(['written']);
    expect(await node.command('KEYS', '*load:*')).toEqual([]);
  },
);

describe('writes', () => {
  it('keep the order of their calls', async () => {
    const cache = await cacheAt(await startNode());
    await Promise.all([
      cache.set('a', 1),
      cache.delete('a'),
      cache.set('b', 1, { tags: ['b'] }),
      cache.set('b', 2),
      cache.update('b', (old) => [old]),
      cache.update('c', slowly(100, 1)),
      cache.clear('c'),
      cache.set('d', 1, { tags: ['d'] }),
      cache.invalidateTags('d'),
      cache.update('e', () => cache.delete('e').then(() => undefined)),
    ]);
    expect(await cache.getMany([...'abcde'])).toEqual(new Map([['b', [2]]]));
  });

  it('do not add up their time limits in an outage', async () => {
    const node = await startNode();
    const cache = nearCache(await connectTo(node, 1000));
    node.pause();
    const beganMs = now();
    const codes = await Promise.all(
      Array.from({ length: 20 }, () => outcomeOf(cache.update('k', () => 1))),
    );
    expect([codes.at(-1), now() - beganMs < 3000]).toEqual(['TIMEOUT', true]);
    await cache.close();
  });

  it('are fresh for their `ttl`, and do not share the bytes of the caller', async () => {
    const cache = await cacheAt(await startNode(), {
      ttl: '1m',
      staleFor: '1h',
      codec: codecs.bytes,
    });
    const bytes = Buffer.from('first');
    await Promise.all([cache.set('a', bytes), cache.update('b', () => bytes)]);
    bytes.write('other');
    for (const key of 'ab') expect(String(await cache.getOrLoad(key, never))).toBe('first');
    await pass(100);
    expect(cache.stats.loads).toBe(0);
  });
});
