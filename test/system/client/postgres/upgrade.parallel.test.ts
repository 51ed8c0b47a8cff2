/** `install` upgrades version 1 of the schema, which release 0.10.0 installed. */
import fc from 'fast-check';
import pg from 'pg';
import { expect, it } from 'vitest';
import * as current from '../../../../src/client/index.js';
import { waitFor } from '../../../harness/processes/clusters.js';
import { type Installer, installerOf } from './released.js';
import {
  captureWarnings,
  caughtUp,
  follow,
  installAndWatch,
  lapse,
  prefix,
  Shop,
  sharedServer,
  startNode,
  update,
} from './shop.js';

const server = sharedServer();

/** `boss` has installed the old SQL and allowed `app`. */
async function start() {
  const shop = await Shop.createUnwatched(server());
  await shop.sql(`DO $$ BEGIN IF to_regrole('app') IS NULL
    THEN CREATE USER app; CREATE USER boss; END IF; END $$;
    ALTER DATABASE ${shop.database} OWNER TO boss; ALTER TABLE products OWNER TO boss;
    ALTER DEFAULT PRIVILEGES FOR ROLE boss, postgres REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC`);
  const [boss, app] = [shop.newPool({ user: 'boss' }), shop.newPool({ user: 'app' })];
  await installAndWatch(installerOf('0.10.0', boss));
  await boss.query("SELECT tgcache.allow('app')");
  return { shop, boss, app, warnings: captureWarnings() };
}

const isUpgraded = async (shop: Shop) =>
  (await shop.sql("SELECT to_regproc('tgcache.version') IS NOT NULL"))[0];

it('a cache has no proof until the upgrade, which loses nothing under load', async () => {
  const [{ shop, boss, app, warnings }, node] = [await start(), await startNode()];
  const source = current.postgres(app);
  await installAndWatch(source);
  const detail = expect.stringContaining('belongs to the role boss');
  expect(warnings()).toMatchObject([{ code: 'TGCACHE_UPGRADE_DUE', detail }]);
  const caches = [await shop.cacheAt(node, { source }), await shop.cacheAt(node)];
  for (const cache of caches) await lapse(cache, /is outdated: run install\(\)/);
  let isRunning = true;
  const write = async () => {
    while (isRunning) await shop.sql(`${update(1)}; SELECT pg_sleep(0.005)`);
  };
  const upgrade = async () => {
    await shop.sql("SELECT tgcache_invalidate('unrelayed:' || generate_series(1, 1000))");
    await waitFor('the upgrade', async () => {
      await boss.query(current.postgresSql.install);
      return (await isUpgraded(shop)) || null;
    });
    for (const { stats } of caches) expect(stats.hits).toBe(0);
    for (const cache of caches) await waitFor('a proof', () => cache.stats.source!.proven || null);
    for (const cache of caches) await shop.price(cache, 1);
  };
  const stop = () => {
    isRunning = false;
  };
  await Promise.all([write(), upgrade().finally(stop)]);
  const [price] = await shop.sql(`${update(1)} RETURNING price`);
  for (const cache of caches) {
    await caughtUp(cache);
    expect(await shop.price(cache, 1)).toBe(price);
  }
  const pending = await shop.sql('SELECT invalidations FROM tgcache.backlog WHERE prefix IS NULL');
  expect(pending).toEqual(['1000']);
  await expect(shop.newPool().query(`${update(1)}; SELECT lastval()`)).rejects.toThrow('not yet');
});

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
  await current.postgres(boss).uninstall();
  expect(await shop.sql("SELECT to_regnamespace('tgcache')")).toEqual([null]);
});

it('the upgrade recovers any template from the old trigger code', async () => {
  const { shop, boss } = await start();
  const pieces = ["'", '"', '\\', 'E', 'NEW.a', 'concat', 'num_nulls', 'tags :=', '\n', '%s', 'é'];
  const text = (...more: string[]) =>
    fc.string({ unit: fc.constantFrom(...pieces, ...more), minLength: 1, maxLength: 4 });
  const cases = fc.sample(fc.tuple(text(), text('{{', '}}')), { seed: 1, numRuns: 21 });
  const watchAll = async (source: Installer) => {
    for (const [nth, [column, words]] of cases.entries()) {
      await boss.query(`CREATE TABLE IF NOT EXISTS t${nth} (${pg.escapeIdentifier(column)} text)`);
      const keys = nth % 3 === 0 ? [] : [`${words}{${column}}`, words];
      const tags = nth % 3 === 1 ? [] : [`{${column}}{${column}}${words}`];
      await source.watch(`t${nth}`, { prefix: prefix + words, keys, tags });
    }
  };
  await watchAll(installerOf('0.10.0', boss));
  await shop.source.install();
  expect(await isUpgraded(shop)).toBe(true);
  const pass = await follow(shop);
  await watchAll(shop.source);
  expect(await pass()).toEqual([]);
});
