/** The database checks of a pool's caches need few connections, and don't disturb the pool. */
import { once } from 'node:events';
import net from 'node:net';
import pg from 'pg';
import { expect, it, onTestFinished, vi } from 'vitest';
import { postgres } from '../../../../src/client/index.js';
import { waitFor } from '../../../harness/processes/clusters.js';
import { startBouncer } from '../../../harness/processes/shared/postgres.js';
import { needs } from '../../../harness/processes/tools.js';
import { prefix, products, Shop, sharedServer, update } from './shop.js';

const server = sharedServer();

/** The pool has one connection, which is idle. `clients` counts the connections outside it. */
async function start(options: pg.PoolConfig = {}, at: { port: number } = server()) {
  const shop = await Shop.create(at);
  const clients = { opened: -1, open: -1, most: 0 };
  class Client extends pg.Client {
    constructor(config?: pg.ClientConfig) {
      super(config);
      clients.opened++;
      clients.most = Math.max(clients.most, ++clients.open);
      this.once('end', () => clients.open--);
    }
  }
  const pool = shop.newPool({ max: 1, idleTimeoutMillis: 0, Client, ...options });
  await postgres(pool).watch('products', products);
  const newCheck = (name = '') => postgres(pool).openOutbox(prefix + name).check!;
  const expected = await shop.source.openOutbox(prefix).check!.run();
  const checkAll = async () => {
    const findings = await Promise.all(['a', 'b', 'c'].map((name) => newCheck(name).run()));
    expect(findings).toEqual([expected, expected, expected]);
  };
  return { shop, pool, clients, newCheck, checkAll, expected };
}

const sessionOf = async (pool: pg.Pool) =>
  (
    await pool.query(`SELECT pg_backend_pid(), current_user, current_setting('lock_timeout') AS a,
      current_setting('enable_seqscan') AS b, current_setting('transaction_isolation') AS c`)
  ).rows;

it('checks share one connection, and leave the sessions of the pool as they were', async () => {
  const { pool, clients, checkAll } = await start();
  await pool.query("SET lock_timeout = '7s'; SET default_transaction_isolation = serializable");
  const before = await sessionOf(pool);
  await checkAll();
  expect([clients, await sessionOf(pool)]).toEqual([{ opened: 1, open: 0, most: 1 }, before]);
});

it.each([1, 2])('a program keeps its session among %d idle connections', async (count) => {
  const { pool, checkAll } = await start({ max: 10 });
  await Promise.all(Array.from({ length: count }, () => sessionOf(pool)));
  const before = await sessionOf(pool);
  const checking = checkAll();
  for (let query = 0; query < 20; query++) expect(await sessionOf(pool)).toEqual(before);
  await checking;
});

it.each(['acquire', 'release', 'query'] as const)('checks avoid a hook on %s', async (hook) => {
  const { pool, checkAll } = await start();
  const called = vi.fn();
  if (hook === 'query') {
    const client = await pool.connect();
    Object.assign(client, { query: called }).release();
  } else pool.on(hook as 'acquire', called);
  await checkAll();
  expect(called).not.toHaveBeenCalled();
});

it('checks work through PgBouncer', async () => {
  needs('pgbouncer');
  const bouncer = await startBouncer(server());
  onTestFinished(() => bouncer.remove());
  const { clients, checkAll } = await start({}, bouncer);
  await checkAll();
  expect(clients.opened).toBe(1);
});

it('the checks of an exhausted pool share one connection, and close it', async () => {
  const { pool, clients, checkAll } = await start();
  const taken = await pool.connect();
  onTestFinished(() => taken.release());
  await checkAll();
  expect(clients).toEqual({ opened: 1, open: 0, most: 1 });
});

it('a check does not take an idle connection that a query is about to get', async () => {
  const { pool, clients, checkAll } = await start();
  const [taken] = await Promise.all([pool.connect(), checkAll()]);
  expect([clients.opened, pool.waitingCount]).toEqual([1, 0]);
  taken.release();
});

it('checks stay out of a transaction on the idle connection', async () => {
  const { pool, checkAll } = await start();
  await pool.query(`BEGIN ISOLATION LEVEL REPEATABLE READ; ${update(1)}`);
  const before = await sessionOf(pool);
  await checkAll();
  expect(await sessionOf(pool)).toEqual(before);
  expect((await pool.query('COMMIT')).command).toBe('COMMIT');
});

it('a check keeps an idle connection whose role may not read the watches', async () => {
  const { pool, checkAll } = await start();
  await pool.query('CREATE ROLE tenant; SET ROLE tenant');
  const before = await sessionOf(pool);
  await checkAll();
  expect(await sessionOf(pool)).toEqual(before);
});

it('a check leaves the pool usable while it waits for a lock', async () => {
  const { shop, pool, clients, newCheck, expected } = await start();
  const before = await sessionOf(pool);
  const migration = await shop.begin('LOCK tgcache.watches');
  const finding = newCheck().run();
  await waitFor('another connection', () => clients.open === 1 || null);
  expect(await sessionOf(pool)).toEqual(before);
  await migration.query('COMMIT');
  expect(await finding).toEqual(expected);
});

it('checks succeed if the idle connection is silent', async () => {
  const sockets: net.Socket[] = [];
  const proxy = net.createServer((near) => {
    const far = net.connect(server().port, '127.0.0.1');
    for (const each of [near, far]) sockets.push(each.on('error', () => each.destroy()));
    near.pipe(far).pipe(near);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    proxy.close();
  });
  const { checkAll } = await start({ port: (proxy.address() as net.AddressInfo).port });
  sockets[0]!.unpipe();
  await checkAll();
});

it('closing a cache cancels only its own check', async () => {
  const { pool, newCheck, expected } = await start();
  const taken = await pool.connect();
  onTestFinished(() => taken.release());
  const checks = [newCheck(), newCheck(), newCheck()];
  const findings = Promise.all(checks.map((check) => check.run().catch(({ code }) => code)));
  checks[1]!.close();
  expect(await findings).toEqual([expected, 'CLOSED', expected]);
});
