/** A real PostgreSQL, or a real cluster, fails under a near cache. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import net from 'node:net';
import { startLocal } from 'tgcache/testing';
import { expect, it, onTestFinished } from 'vitest';
import { postgres } from '../../../../src/client/index.js';
import { waitFor } from '../../../harness/processes/clusters.js';
import { freePort } from '../../../harness/processes/shared/free-port.js';
import { PostgresServer } from '../../../harness/processes/shared/postgres.js';
import { needs } from '../../../harness/processes/tools.js';
import { caughtUp, lapse, Shop, startNode } from './shop.js';

async function startShop() {
  needs('postgresql');
  const server = await PostgresServer.create();
  onTestFinished(() => server.remove());
  return { server, shop: await Shop.create(server) };
}

async function start() {
  const [{ server, shop }, node] = [await startShop(), await startNode()];
  const source = postgres(shop.newPool({ application_name: 'relay' }));
  const cache = await shop.cacheAt(node, { maxLag: '1s', source });
  await shop.warm(cache, 1);
  return { server, shop, node, cache };
}

async function relayBackend(shop: Shop): Promise<number> {
  const text = "SELECT pid FROM pg_stat_activity WHERE application_name = 'relay'";
  return Number(await waitFor('the relay', async () => (await shop.sql(text))[0] ?? null));
}

it('reads miss while the database is stopped, and hit again after its start', async () => {
  const { server, shop, cache } = await start();
  await server.crash();
  await lapse(cache, /PostgreSQL: connect ECONNREFUSED/);
  expect(await cache.get('product:1')).toBeUndefined();
  await server.start();
  await shop.warm(cache, 1);
});

it('a standby gives no proof, and its promotion removes a commit that it has lost', async () => {
  const { server, shop, cache } = await start();
  const standby = await server.standby();
  onTestFinished(() => standby.remove());
  await shop.sql('UPDATE products SET price = 9');
  await shop.warm(cache, 1);
  expect(await shop.price(cache, 1)).toBe(9);
  await server.crash();
  await standby.start();
  await lapse(cache, /this server is a standby/);
  await shop.sql('SELECT pg_promote()');
  await caughtUp(cache);
  expect(await shop.price(cache, 1)).toBe(0);
});

it.each(['TEMPLATE copy', 'physical clone'])(
  'a %s gives no proof for the original',
  async (kind) => {
    const [{ server, shop }, node] = [await startShop(), await startNode()];
    const first = await shop.cacheAt(node);
    await shop.warm(first, 1);
    await first.close();
    let copy = shop.pool;
    if (kind === 'TEMPLATE copy') {
      await server.run(
        'psql',
        ...server.flags,
        '-Xc',
        `SELECT pg_terminate_backend(pid)
      FROM pg_stat_activity WHERE datname = '${shop.database}'`,
      );
      copy = (await Shop.createEmpty(server, shop.database)).pool;
    } else {
      const clone = await server.standby(await freePort());
      onTestFinished(() => clone.remove());
      await clone.start();
      copy = shop.newPool({ port: clone.port });
      await copy.query('SELECT pg_promote()');
    }
    const staging = await shop.cacheAt(node, { source: postgres(copy) });
    await shop.warm(staging, 1);
    await shop.sql('UPDATE products SET price = 1');
    const production = await shop.cacheAt(node);
    await lapse(production, /the relay and this process use different databases/);
    expect(await shop.price(production, 1)).toBe(1);
    await staging.close();
    await shop.warm(production, 1);
    expect(await shop.price(production, 1)).toBe(1);
  },
);

it('a process gets a proof although its role may neither relay nor connect again', async () => {
  const { shop, node } = await start();
  await shop.sql('CREATE USER reader CONNECTION LIMIT 1');
  const pool = shop.newPool({ user: 'reader', max: 1, idleTimeoutMillis: 0 });
  await pool.query('SELECT');
  await shop.warm(await shop.cacheAt(node, { source: postgres(pool) }), 1);
});

it('the crash of a backend changes the identity, although the server keeps running', async () => {
  const { shop } = await start();
  const state = async () => [
    ...(await shop.sql('SELECT pg_postmaster_start_time()::text')),
    ...(await shop.sql("SELECT tgcache.identity_of('shop:')")),
  ];
  const before = await state();
  process.kill(await relayBackend(shop), 'SIGKILL');
  await waitFor('another identity', async () => (await state())[1] !== before[1] || null);
  expect((await state())[0]).toBe(before[0]);
});

it('a dump that is restored in the running server clears the prefix', async () => {
  const { server, shop, cache } = await start();
  const database = [...server.flags, '-d', shop.database];
  await server.run('pg_dump', ...database, '-Fc', '-f', 'dump');
  await shop.sql('UPDATE products SET price = 9');
  await shop.warm(cache, 1);
  await server.run('pg_restore', ...database, '--clean', 'dump');
  await shop.warm(cache, 1);
  expect(await shop.price(cache, 1)).toBe(0);
  await shop.sql('UPDATE products SET price = 1');
  await caughtUp(cache);
  expect(await shop.price(cache, 1)).toBe(1);
});

it('the relay leaves a connection that is silent', async () => {
  const [{ server, shop }, node] = [await startShop(), await startNode()];
  const sockets: net.Socket[] = [];
  const proxy = net.createServer((near) => {
    const far = net.connect(server.port, '127.0.0.1');
    for (const each of [near, far]) sockets.push(each.on('error', () => each.destroy()));
    near.pipe(far).pipe(near);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    proxy.close();
  });
  const { port } = proxy.address() as net.AddressInfo;
  const cache = await shop.cacheAt(node, { source: postgres(shop.newPool({ port })) });
  await shop.warm(cache, 1);
  for (const socket of sockets) socket.unpipe();
  await shop.sql('UPDATE products SET price = 1');
  await caughtUp(cache);
  expect(await shop.price(cache, 1)).toBe(1);
});

it('no commit is lost when the leader of the cluster is killed', async () => {
  const [{ shop }, cluster] = [await startShop(), await startLocal({ nodes: 3 })];
  onTestFinished(() => cluster.stop());
  const cache = await shop.cacheAt(cluster);
  await shop.warm(cache, 1, 2);
  await cluster.kill(await cluster.leader());
  await shop.sql('UPDATE products SET price = 1 WHERE id = 1');
  await caughtUp(cache);
  expect([await shop.price(cache, 1), await cache.get('product:2')]).toEqual([1, 0]);
});

it('a second cluster is refused while the first has its relay', async () => {
  const { shop, node, cache } = await start();
  const second = await shop.cacheAt(await startNode());
  await lapse(second, new RegExp(`'shop:' go to another cache .cluster at 127.0.0.1:${node.port}`));
  await cache.close();
  await shop.warm(second, 1);
});

it('hits come back after a lapse under twice the load that the database can take', async () => {
  const [{ shop }, node] = [await startShop(), await startNode()];
  // The pool answers 40 queries a second, and gets 80 reads.
  const pool = shop.newPool({ max: 2 });
  const cache = await shop.cacheAt(node, { source: postgres(pool) });
  await caughtUp(cache);
  const load = () => pool.query('SELECT pg_sleep(0.05)').then(() => 0);
  const reads: Promise<unknown>[] = [];
  const readOne = () => reads.push(cache.getOrLoad(`row:${reads.length % 400}`, load));
  const blocker = await shop.begin('LOCK tgcache.prefixes');
  await lapse(cache, /PostgreSQL/);
  const timer = setInterval(readOne, 12);
  onTestFinished(() => clearInterval(timer));
  await waitFor('a queue of five seconds', () => pool.waitingCount >= 200 || null);
  await blocker.query('COMMIT');
  let last = cache.stats;
  const hasOnlyHits = () => {
    if (cache.stats.misses > last.misses) last = cache.stats;
    return cache.stats.hits >= last.hits + 400 || null;
  };
  await waitFor('a hit for each row', hasOnlyHits, 180_000);
  clearInterval(timer);
  await Promise.all(reads);
});

it('the relay does not keep a process alive', async () => {
  const [{ server, shop }, node] = [await startShop(), await startNode()];
  const script = `import pg from 'pg';
    import { connect, nearCache, postgres } from 'tgcache';
    const [url, connectionString] = process.argv.slice(1);
    const client = await connect({ servers: [url] });
    const source = postgres(new pg.Pool({ connectionString }));
    await nearCache(client, { prefix: 'shop:', source, maxLag: '1m' }).caughtUp();
    await client.close();`;
  const database = `postgres://postgres@127.0.0.1:${server.port}/${shop.database}`;
  const words = ['--input-type=module', '-e', script, node.url, database];
  const child = spawn(process.execPath, words, { stdio: 'inherit' });
  onTestFinished(() => void child.kill());
  expect(await once(child, 'exit')).toEqual([0, null]);
});
