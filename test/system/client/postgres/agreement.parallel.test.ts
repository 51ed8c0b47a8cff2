/** Near caches on real nodes follow a real PostgreSQL. */
import { expect, it, onTestFinished } from 'vitest';
import { postgres } from '../../../../src/client/index.js';
import { waitFor } from '../../../harness/processes/clusters.js';
import { startBouncer } from '../../../harness/processes/shared/postgres.js';
import { needs } from '../../../harness/processes/tools.js';
import { startRealShards } from '../../../harness/scenario/real-shards.js';
import { caughtUp, lapse, prefix, products, Shop, sharedServer, startNode } from './shop.js';

const server = sharedServer();
const ids = Array.from({ length: 20 }, (_, at) => at + 1);

it('a commit reaches all processes, also one that comes after later ones', async () => {
  const [shop, node] = [await Shop.create(server()), await startNode()];
  const caches = [await shop.cacheAt(node), await shop.cacheAt(node)];
  for (const cache of caches) await shop.warm(cache, 1, 2, 3);
  const late = await shop.begin('UPDATE products SET price = 5 WHERE id = 1');
  await shop.sql('UPDATE products SET price = 6 WHERE id = 2');
  await shop.drained();
  await late.query('COMMIT');
  for (const cache of caches) {
    await caughtUp(cache);
    expect(await cache.get('product:3')).toBe(0);
    expect([await shop.price(cache, 1), await shop.price(cache, 2)]).toEqual([5, 6]);
  }
  await shop.drained();
});

it('two prefixes work behind PgBouncer in transaction mode', async () => {
  needs('pgbouncer');
  const bouncer = await startBouncer(server());
  onTestFinished(() => bouncer.remove());
  const [shop, node] = [await Shop.create(bouncer), await startNode()];
  await shop.source.watch('products', { ...products, prefix: 'admin:' });
  const caches = [await shop.cacheAt(node), await shop.cacheAt(node, { prefix: 'admin:' })];
  for (const price of [1, 2, 3]) {
    for (const cache of caches) await shop.warm(cache, 1);
    await shop.sql('UPDATE products SET price = $1', price);
    await Promise.all(caches.map(caughtUp));
    for (const cache of caches) expect(await shop.price(cache, 1)).toBe(price);
  }
  await shop.drained();
});

it('the relay does not wait for the pool, and replaces a connection that has ended', async () => {
  const [shop, node] = [await Shop.create(server()), await startNode()];
  const pool = shop.newPool({ max: 1, application_name: 'blocked' });
  const taken = (await pool.connect()).on('error', () => {});
  onTestFinished(() => taken.release());
  const cache = await shop.cacheAt(node, { source: postgres(pool) });
  await shop.warm(cache, 1);
  const ended = await shop.sql(`UPDATE products SET price = 1;
    SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'blocked'`);
  expect(ended).toEqual([true, true]);
  await caughtUp(cache);
  expect(await shop.price(cache, 1)).toBe(1);
});

it('a disabled trigger ends the proof, and its repair clears the prefix', async () => {
  const [shop, node] = [await Shop.create(server()), await startNode()];
  const cache = await shop.cacheAt(node, { maxLag: '1s' });
  await shop.warm(cache, 1);
  await shop.sql('ALTER TABLE products DISABLE TRIGGER ALL; UPDATE products SET price = 1');
  await lapse(cache, /a trigger of public.products is missing/);
  expect(await shop.price(cache, 1)).toBe(1);
  await shop.source.watch('products', products);
  await caughtUp(cache);
  expect(await shop.price(cache, 1)).toBe(1);
});

it('a process has no proof while another has removed a template that it asked for', async () => {
  const [shop, node] = [await Shop.create(server()), await startNode()];
  const other = postgres(shop.newPool());
  await shop.sql('CREATE TABLE dropped (); CREATE TABLE retired ()');
  for (const table of ['dropped', 'retired'])
    await shop.source.watch(table, { prefix, tags: ['a'] });
  const cache = await shop.cacheAt(node, { maxLag: '1s', source: postgres(shop.pool) });
  await shop.warm(cache, 1);
  await other.watch('products', { prefix, tags: products.keys });
  await lapse(cache, /asked for .*product:\{id\}.* on the table public.products/);
  await other.watch('products', { ...products, tags: ['lists'] });
  await shop.source.unwatch('retired', { prefix });
  await shop.sql("DROP TABLE dropped; SELECT tgcache.unwatch('dropped', 'shop:')");
  await shop.warm(cache, 1);
});

it('a full cache keeps its proof', async () => {
  const [shop, node] = [
    await Shop.create(server()),
    await startNode({ maxkeys: '10', 'maxmemory-policy': 'allkeys-tlru' }),
  ];
  const cache = await shop.cacheAt(node);
  await caughtUp(cache);
  // A new claim would replace this.
  await shop.sql("UPDATE tgcache.prefixes SET holder = 'first'");
  for (const price of [1, 2, 3]) {
    await shop.sql('UPDATE products SET price = $1', price);
    await caughtUp(cache);
    for (const id of ids) expect(await shop.price(cache, id)).toBe(price);
  }
  expect(Number((await node.info('stats')).get('evicted_keys'))).toBeGreaterThan(20);
  expect(await shop.sql('SELECT holder FROM tgcache.prefixes')).toEqual(['first']);
});

it('two shards agree with the database while slots move', async () => {
  const [shop, shards] = [await Shop.create(server()), await startRealShards(2, false)];
  onTestFinished(async () => void (await Promise.all(shards.map((node) => node.stop()))));
  const [a, b] = [shards[0]!, shards[1]!];
  const cache = await shop.cacheAt(a);
  await shop.warm(cache, ...ids);
  const target = String(await b.command('CLUSTER', 'MYID'));
  await a.command('CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', 0, 5000, 'NODE', target);
  const move = () => a.machine.shards.state!.moves[1];
  for (let price = 1; price <= 5; price++) {
    if (price === 5) await waitFor('the move', () => move()?.outcome === 'success' || null);
    await shop.sql('UPDATE products SET price = $1', price);
    await caughtUp(cache);
    for (const id of ids) expect(await shop.price(cache, id)).toBe(price);
  }
  await shop.warm(cache, ...ids);
});
