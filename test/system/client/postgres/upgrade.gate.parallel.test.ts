/** The SQL and the library of 0.10.0 work together with the current ones. */
import fc from 'fast-check';
import pg from 'pg';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import * as current from '../../../../src/client/index.js';
import { waitFor } from '../../../harness/processes/clusters.js';
import { releaseFolder } from '../../cluster/upgrade/releases.js';
import {
  captureWarnings,
  caughtUp,
  follow,
  installAndWatch,
  lapse,
  prefix,
  products,
  Shop,
  sharedServer,
  startNode,
  update,
} from './shop.js';

const server = sharedServer();
let released: typeof current;
beforeAll(async () => {
  released = await import(`${releaseFolder('0.10.0')}/dist/src/client/index.js`);
}, 180_000);

/** `boss` has installed the old SQL and allowed `app`. */
async function start() {
  const shop = await Shop.createUnwatched(server());
  await shop.sql(`DO $$ BEGIN IF to_regrole('app') IS NULL
    THEN CREATE USER app; CREATE USER boss; END IF; END $$;
    ALTER DATABASE ${shop.database} OWNER TO boss; ALTER TABLE products OWNER TO boss;
    ALTER DEFAULT PRIVILEGES FOR ROLE boss, postgres REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC`);
  const [boss, app] = [shop.newPool({ user: 'boss' }), shop.newPool({ user: 'app' })];
  await installAndWatch(released.postgres(boss));
  await boss.query("SELECT tgcache.allow('app')");
  return { shop, boss, app, warnings: captureWarnings() };
}

async function startProcess(library: typeof current, pool: pg.Pool, url: string, maxLag = 5000) {
  const [client, source] = [await current.connect({ servers: [url] }), library.postgres(pool)];
  await installAndWatch(source);
  const cache = library.nearCache(client, { prefix, ttl: '1h', source, maxLag });
  onTestFinished(() => cache.close().finally(() => client.destroy()));
  await caughtUp(cache);
  return cache;
}

const isUpgraded = async (shop: Shop) =>
  (await shop.sql("SELECT to_regproc('tgcache.version') IS NOT NULL"))[0];

it.each(['0.10.0', 'current'])(
  'an upgrade under load loses nothing with a %s relay',
  async (relay) => {
    const [{ shop, boss, app, warnings }, { url }] = [await start(), await startNode()];
    const caches: current.NearCache<unknown>[] = [];
    for (const library of relay === 'current' ? [current, released] : [released, current]) {
      caches.push(await startProcess(library, app, url));
    }
    for (const cache of caches) await shop.warm(cache, 1, 2, 3);
    let [isRunning, rounds] = [true, 0];
    const writeAndRead = async (cache: current.NearCache<unknown>, nth: number) => {
      for (; isRunning; rounds++) {
        const [price] = await shop.sql(`${update(nth + 1)} RETURNING price`);
        await caughtUp(cache);
        expect(await shop.price(cache, nth + 1)).toBe(price);
      }
    };
    const writeOnly = async () => {
      while (isRunning) await shop.sql(`${update(50)}; SELECT pg_sleep(0.005)`);
    };
    const upgrade = async () => {
      await waitFor('reads before the upgrade', () => rounds >= 4 || null);
      await shop.sql("SELECT tgcache_invalidate('unrelayed:' || generate_series(1, 1000))");
      // No relay can see this change before the upgrade has committed.
      await waitFor('the upgrade', async () => {
        await boss.query(
          `UPDATE products SET price = 7 WHERE id = 3; ${current.postgresSql.install}`,
        );
        return (await isUpgraded(shop)) || null;
      });
      for (const library of [released, current]) await installAndWatch(library.postgres(app));
      rounds = 0;
      await waitFor('reads after the upgrade', () => rounds >= 6 || null);
    };
    const stop = () => {
      isRunning = false;
    };
    await Promise.all([...caches.map(writeAndRead), writeOnly(), upgrade().finally(stop)]);
    for (const cache of caches) {
      await shop.warm(cache, 3);
      expect(cache.peek('product:3')).toBe(7);
    }
    const pending = await shop.sql(
      'SELECT invalidations FROM tgcache.backlog WHERE prefix IS NULL',
    );
    expect(pending).toEqual(['1000']);
    await expect(shop.newPool().query(`${update(1)}; SELECT lastval()`)).rejects.toThrow('not yet');
    const detail = expect.stringContaining('belongs to the role boss');
    expect(warnings()).toMatchObject([{ code: 'TGCACHE_UPGRADE_DUE', detail }]);
  },
);

it('install succeeds without its lock, and upgrades at a later start', async () => {
  const { shop, boss, warnings } = await start();
  const dump = await shop.begin('LOCK tgcache.outbox IN ACCESS SHARE MODE');
  await Promise.all([installAndWatch(shop.source), shop.sql(update(1))]);
  expect(await isUpgraded(shop)).toBe(false);
  await dump.query('COMMIT');
  await shop.source.install();
  expect(await isUpgraded(shop)).toBe(true);
  const detail = expect.stringContaining('lock timeout');
  expect(warnings()).toMatchObject([{ code: 'TGCACHE_UPGRADE_DUE', detail }]);
  const owners = await shop.sql(`SELECT DISTINCT proowner::regrole::text FROM pg_proc
    WHERE pronamespace = 'tgcache'::regnamespace`);
  expect(owners).toEqual(['boss']);
  await released.postgres(boss).uninstall();
  expect(await shop.sql("SELECT to_regnamespace('tgcache')")).toEqual([null]);
});

it('a cache reports the old SQL even if nobody calls install', async () => {
  const [{ shop, warnings }, node] = [await start(), await startNode()];
  for (const _ of [1, 2]) await shop.warm(await shop.cacheAt(node), 1);
  expect(warnings()).toMatchObject([{ code: 'TGCACHE_UPGRADE_DUE' }]);
});

it('a process notices missing templates with the old SQL and an old relay', {
  tags: 'release',
}, async () => {
  const [{ shop, boss, app }, { url }] = [await start(), await startNode()];
  await startProcess(released, boss, url);
  const cache = await startProcess(current, app, url, 1000);
  await released.postgres(boss).watch('products', { prefix, tags: products.keys });
  await lapse(cache, /this process asked for/);
  await released.postgres(boss).watch('products', { prefix, keys: ['a', ...products.keys, 'z'] });
  await shop.warm(cache, 1);
});

it('the upgrade recovers any template from the old trigger code', async () => {
  const { shop, boss } = await start();
  const pieces = ["'", '"', '\\', 'E', 'NEW.a', 'concat', 'num_nulls', 'tags :=', '\n', '%s', 'é'];
  const text = (...more: string[]) =>
    fc.string({ unit: fc.constantFrom(...pieces, ...more), minLength: 1, maxLength: 4 });
  const cases = fc.sample(fc.tuple(text(), text('{{', '}}')), { seed: 1, numRuns: 21 });
  const watchAll = async (source: current.PostgresSource) => {
    for (const [nth, [column, words]] of cases.entries()) {
      await boss.query(`CREATE TABLE IF NOT EXISTS t${nth} (${pg.escapeIdentifier(column)} text)`);
      const keys = nth % 3 === 0 ? [] : [`${words}{${column}}`, words];
      const tags = nth % 3 === 1 ? [] : [`{${column}}{${column}}${words}`];
      await source.watch(`t${nth}`, { prefix: prefix + words, keys, tags });
    }
  };
  await watchAll(released.postgres(boss));
  await shop.source.install();
  expect(await isUpgraded(shop)).toBe(true);
  const pass = await follow(shop);
  await watchAll(shop.source);
  expect(await pass()).toEqual([]);
});
