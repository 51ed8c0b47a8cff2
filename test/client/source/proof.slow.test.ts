/** What a near cache with a source returns, with a proof and without one. */
import { expect, it, onTestFinished } from 'vitest';
import { nearCache } from '../../../src/client/index.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { now, pass, startNode, until } from '../../harness/scenario/index.js';
import { clientKinds, clientOf, connectTo, outcomeOf } from '../application.js';
import { Fleet, lapsed, proven } from './fleet.js';

async function start() {
  hostApplications();
  const node = await startNode();
  const fleet = new Fleet(node);
  return { node, fleet, outbox: fleet.outbox };
}

it.each(clientKinds)('the first load of a new process is cached, with %s', async (kind) => {
  const { node, fleet, outbox } = await start();
  for (const key of ['of the relay', 'of another process']) {
    const cache = nearCache(await clientOf(kind, node), { prefix: 'p:', source: outbox.source() });
    onTestFinished(() => cache.close());
    const startMs = now();
    await fleet.read(cache, key);
    expect(cache.peek(key)).toBe(0);
    expect(now() - startMs).toBeLessThan(200);
  }
});

it('all kinds of reads miss from maxLag on, and hit again with the next proof', async () => {
  const { fleet, outbox } = await start();
  const relay = await fleet.add();
  const cache = await fleet.add({ missTtl: '1h' });
  const events: string[] = [];
  cache.on('proven', () => events.push('proven'));
  cache.on('unproven', ({ message }) => events.push(message));
  cache.on('error', (error) => 'code' in error && events.push(String(error.code)));
  const old = { ttl: 100, staleFor: '1h' } as const;
  await Promise.all([fleet.read(cache, 'near'), fleet.read(relay, 'far')]);
  await cache.getOrLoad('missing', () => undefined);
  await cache.getOrLoad('old', () => 0, old);
  await cache.caughtUp();
  outbox.isDown = true;
  await pass(4999 - cache.stats.source!.lagMs);
  expect(cache.peek('near')).toBe(0);
  await pass(2);
  expect(cache.peek('near')).toBeUndefined();
  expect(await cache.getMany(['near', 'far'])).toEqual(new Map());
  expect(await cache.getOrLoad('old', () => 1, old)).toBe(1);
  for (const key of ['near', 'far', 'missing']) expect(await cache.getOrLoad(key, () => 1)).toBe(1);
  expect(cache.stats.source).toMatchObject({ proven: false, cause: 'the database is down' });
  expect(await outcomeOf(cache.caughtUp())).toBe('UNPROVEN');
  outbox.isDown = false;
  await proven(cache);
  expect([cache.peek('near'), await cache.get('far')]).toEqual([0, 0]);
  const message = "'p:' may be missing changes from its database: the database is down";
  expect(events).toEqual([message, 'UNPROVEN', 'proven']);
});

it('whenDisconnected allows values up to its age', async () => {
  const { fleet, outbox } = await start();
  const cache = await fleet.add({ maxLag: '1s', whenDisconnected: { staleFor: '3s' } });
  await fleet.read(cache, 'k');
  outbox.isDown = true;
  fleet.change('k');
  await lapsed(cache);
  await pass(2999 - cache.stats.source!.lagMs);
  expect([await cache.get('k'), await fleet.read(cache, 'k')]).toEqual([0, 0]);
  await pass(2);
  expect([await cache.get('k'), await fleet.read(cache, 'k')]).toEqual([undefined, 1]);
});

it('a slow query proves only the time before it', async () => {
  const { fleet } = await start();
  const cache = await fleet.add({ maxLag: '1s' });
  await fleet.read(cache, 'k');
  const resume = await fleet.holdAt('after read');
  fleet.change('k');
  await pass(1001);
  const next = fleet.holdAt('after settle');
  resume();
  await next;
  expect(await cache.get('k')).toBeUndefined();
});

it('without a proof, calls share only loads that began within maxLag', async () => {
  const { fleet, outbox } = await start();
  const cache = await fleet.add({ maxLag: '2s', maxStaleness: 100 });
  let loads = 0;
  const read = () =>
    cache.getOrLoad('k', () => Promise.all([++loads, pass(6000)]).then(([n]) => n));
  const reads = [read()];
  outbox.isDown = true;
  for (const ms of [2101, 1990, 20]) {
    await pass(ms);
    reads.push(read());
  }
  expect(await Promise.all(reads)).toEqual([1, 2, 2, 3]);
});

it('caughtUp waits for a pass that began after the call', async () => {
  const { fleet } = await start();
  const caches = [await fleet.add(), await fleet.add()];
  for (const [nth, cache] of caches.entries()) {
    await fleet.read(cache, 'k');
    const resume = await fleet.holdAt('after read');
    fleet.change('k');
    const [waiting, startMs] = [cache.caughtUp(), now()];
    await pass(5);
    resume();
    await waiting;
    expect(await fleet.read(cache, 'k')).toBe(nth + 1);
    expect(now() - startMs).toBeLessThan(150);
  }
  const waiting = outcomeOf(caches[0]!.caughtUp());
  await caches[0]!.close();
  expect(await waiting).toBe('CLOSED');
});

it('a process keeps its proof if the relay has a longer maxLag', async () => {
  const { fleet } = await start();
  await fleet.add({ maxLag: '1h' });
  const strict = await fleet.add({ maxLag: '1s', maxStaleness: '2s' });
  const endMs = now() + 20_000;
  await until(() => now() >= endMs || !strict.stats.source!.proven);
  expect(strict.stats.source!.proven).toBe(true);
});

it('refuses set, update, and options that cannot work', async () => {
  const { node, fleet, outbox } = await start();
  const cache = await fleet.add();
  await expect(cache.set('k', 1)).rejects.toThrow('set() does not work in a cache with a source');
  await expect(cache.update('k', () => 1)).rejects.toThrow('update() does not work');
  const [client, source] = [await connectTo(node), outbox.source()];
  expect(() => nearCache(client, { source })).toThrow('needs a prefix');
  expect(() => nearCache(client, { prefix: 'p:', maxLag: '1s' })).toThrow('needs a source');
  expect(() => nearCache(client, { prefix: 'p:', source, maxLag: 999 })).toThrow('at least 1000');
  expect(() => nearCache(client, { prefix: 'p:', source: {} as never })).toThrow('postgres(pool)');
});
