/** The guide's steps keep a real subscriber of a `FOR ALL TABLES` publication working. */
import { expect, it, onTestFinished } from 'vitest';
import { postgres, postgresSql } from '../../../../src/client/index.js';
import { waitFor } from '../../../harness/processes/clusters.js';
import {
  captureWarnings,
  follow,
  installAndWatch,
  Shop,
  sharedServer,
  update,
  warningsOf,
} from './shop.js';

const publishing = sharedServer(['wal_level=logical']);
const subscribing = sharedServer(['wal_retrieve_retry_interval=100ms']);

async function start() {
  const shop = await Shop.createUnwatched(publishing());
  const reports = await Shop.createUnwatched(subscribing());
  const key = 'ALTER TABLE products ADD PRIMARY KEY (id)';
  await shop.sql(`${key}; CREATE PUBLICATION everything FOR ALL TABLES`);
  await reports.sql(`${key}; TRUNCATE products`);
  const address = `host=127.0.0.1 port=${publishing().port} user=postgres dbname=${shop.database}`;
  await reports.sql(`CREATE SUBSCRIPTION reports CONNECTION '${address}' PUBLICATION everything`);
  onTestFinished(async () => void (await reports.sql('DROP SUBSCRIPTION reports')));
  const until = (what: string, text: string) =>
    waitFor(what, async () => (await reports.sql(text))[0] === true || null);
  const synchronized = () =>
    until('the copy', "SELECT bool_and(srsubstate IN ('s', 'r')) FROM pg_subscription_rel");
  const replicated = async () => {
    const [price] = await shop.sql(`${update(1)} RETURNING price`);
    await until('the change', `SELECT price = ${price} FROM products WHERE id = 1`);
  };
  await synchronized();
  await replicated();
  return { shop, reports, until, synchronized, replicated, warnings: captureWarnings() };
}

const confirmation = "COMMENT ON PUBLICATION everything IS 'ready for tgcache'";

it('a first installation is refused until the publication has a comment', async () => {
  const { shop, reports, replicated, warnings } = await start();
  const refusal = /not installed: .* subscriber of the publication everything\..*COMMENT ON/;
  await expect(shop.source.install()).rejects.toThrow(refusal);
  await expect(shop.sql(postgresSql.install)).rejects.toThrow(refusal);
  expect(await shop.sql("SELECT to_regnamespace('tgcache')")).toEqual([null]);
  await reports.source.install();
  await shop.sql(confirmation);
  await installAndWatch(shop.source);
  await replicated();
  expect(warnings()).toEqual([]);
});

it('later, install and its SQL only warn, until the publication has a comment', async () => {
  const [shop, warnings] = [await Shop.createUnwatched(publishing()), captureWarnings()];
  await shop.sql('CREATE PUBLICATION listed FOR TABLE products');
  await shop.source.install();
  expect([warnings(), await warningsOf(shop.pool, postgresSql.install)]).toEqual([[], []]);
  await shop.sql('CREATE PUBLICATION everything FOR ALL TABLES');
  for (const _ of [1, 2]) await shop.source.install();
  const message = expect.stringMatching(
    /Install the outbox on each subscriber of the publication everything\./,
  );
  expect(warnings()).toEqual([{ code: 'TGCACHE_PUBLICATION', message }]);
  expect(await warningsOf(shop.pool, postgresSql.install)).toEqual([message]);
  await shop.sql('DROP TABLE tgcache.prefixes CASCADE');
  await shop.source.install();
  expect(await shop.sql('SELECT count(*)::int FROM tgcache.prefixes')).toEqual([0]);
  await shop.sql(confirmation);
  expect(await warningsOf(shop.pool, postgresSql.install)).toEqual([]);
});

it('installing on the subscriber first keeps it running, even after a refresh', async () => {
  const { shop, reports, until, synchronized, replicated } = await start();
  await reports.source.install();
  await shop.sql(confirmation);
  await installAndWatch(shop.source);
  const pass = await follow(shop);
  await replicated();
  await reports.sql('ALTER SUBSCRIPTION reports REFRESH PUBLICATION');
  await synchronized();
  expect(await pass()).toEqual(['key product:1']);
  await replicated();
  await until('the deletions', 'SELECT count(*) = 1 FROM tgcache.outbox');
});

it('switching to a publication that lists its tables keeps the subscriber running', async () => {
  const { shop, reports, replicated, warnings } = await start();
  await shop.sql('CREATE PUBLICATION listed FOR TABLE products');
  await replicated();
  await reports.sql('ALTER SUBSCRIPTION reports SET PUBLICATION listed');
  await replicated();
  await shop.sql('DROP PUBLICATION everything');
  await installAndWatch(shop.source);
  await replicated();
  expect(warnings()).toEqual([]);
});

it('a subscriber that has stopped catches up after install', async () => {
  const { shop, reports, until, replicated } = await start();
  await shop.sql(confirmation);
  await installAndWatch(shop.source);
  await shop.sql(update(2));
  await (await follow(shop))();
  await until(
    'the failure',
    "SELECT apply_error_count > 0 FROM pg_stat_subscription_stats WHERE subname = 'reports'",
  );
  const price = () => reports.sql('SELECT price FROM products WHERE id = 2');
  expect(await price()).toEqual([0]);
  await reports.sql(postgresSql.install);
  await replicated();
  expect(await price()).toEqual([1]);
});

it('a schema dump that was repaired by install can still become a subscriber', async () => {
  const [shop, reports] = [await Shop.create(publishing()), await Shop.createEmpty(publishing())];
  const server = publishing();
  await server.run('pg_dump', ...server.flags, '-sxO', '-f', 'dump', shop.database);
  await server.run('psql', ...server.flags, '-Xf', 'dump', reports.database);
  await reports.source.install();
  await shop.sql('CREATE PUBLICATION everything FOR ALL TABLES');
  // On the publisher's own server, a subscription can't create its slot.
  await shop.sql("SELECT pg_create_logical_replication_slot('copy', 'pgoutput')");
  const address = `host=127.0.0.1 port=${server.port} user=postgres dbname=${shop.database}`;
  await reports.sql(`CREATE SUBSCRIPTION copy CONNECTION '${address}' PUBLICATION everything
    WITH (create_slot = false)`);
  onTestFinished(async () => void (await reports.sql('DROP SUBSCRIPTION copy')));
  const isCopied = "SELECT bool_and(srsubstate IN ('s', 'r')) FROM pg_subscription_rel";
  await waitFor('the copy', async () => (await reports.sql(isCopied))[0] === true || null);
  const watches = 'SELECT to_json(w) FROM tgcache.watches w';
  expect(await reports.sql(watches)).toEqual(await shop.sql(watches));
});

it('install works through a wrapper, and for a role that cannot see publications', async () => {
  const shop = await Shop.createEmpty(publishing());
  await shop.sql(`CREATE USER blind; GRANT CREATE ON DATABASE ${shop.database} TO blind;
    REVOKE SELECT ON pg_publication FROM PUBLIC`);
  const pool = shop.newPool({ user: 'blind' });
  await pool.query(postgresSql.install);
  await postgres(pool).install();
  const wrapped = shop.newPool();
  const query = wrapped.query.bind(wrapped);
  Object.assign(wrapped, { query: (text: string) => query(`SET LOCAL jit = off; ${text}`) });
  await postgres(wrapped).install();
  expect(await shop.sql('SELECT tgcache.version()')).toEqual([2]);
});
