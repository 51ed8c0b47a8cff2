/** `install` repairs lost watches and missing grants, whichever release installed the SQL. */
import { beforeAll, describe, expect, it } from 'vitest';
import * as current from '../../../../src/client/index.js';
import { installerOf } from './released.js';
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
  warningsOf,
} from './shop.js';

const server = sharedServer();
beforeAll(async () => {
  await server().run('psql', ...server().flags, '-Xc', 'CREATE USER boss; CREATE USER app');
});

const remedy = /products has triggers but no row .* run install\(\)/;
const watchesOf = (shop: Shop) =>
  shop.sql('SELECT to_json(w) FROM tgcache.watches w ORDER BY name');

async function loadSchemaOf({ database }: Shop): Promise<Shop> {
  const copy = await Shop.createEmpty(server());
  await server().run('pg_dump', ...server().flags, '-sxO', '-f', 'dump', database);
  await server().run('psql', ...server().flags, '-Xf', 'dump', copy.database);
  return copy;
}

describe('after a schema-only load', () => {
  it.each(['0.10.0', '0.11.0', 'current'])(
    'a cache has no proof until install has rebuilt the watches of %s',
    async (release) => {
      const [original, node] = [await Shop.createUnwatched(server()), await startNode()];
      await installAndWatch(installerOf(release, original.pool));
      const [shop, warnings] = [await loadSchemaOf(original), captureWarnings()];
      await shop.sql('INSERT INTO products VALUES (1, 100)');
      const cache = await shop.cacheAt(node);
      await lapse(cache, remedy);
      if (release !== '0.10.0') await caughtUp(await shop.cacheAt(node, { prefix: 'other:' }));
      await shop.source.install();
      await shop.warm(cache, 1);
      await shop.sql('ALTER TABLE products ALTER price TYPE integer USING price * 100');
      await caughtUp(cache);
      expect(await shop.price(cache, 1)).toBe(10_000);
      expect(warnings()).toEqual([]);
    },
  );

  it.each(['0.10.0', 'current'])('the SQL rebuilds exactly the rows of %s', async (release) => {
    const original = await Shop.createEmpty(server());
    await original.sql(`CREATE TYPE mood AS ENUM ('ok'); CREATE SCHEMA "A b";
      CREATE TABLE "A b"."it's" (id bigint, "by" text, mood mood) PARTITION BY RANGE (id);
      CREATE TABLE "A b".early PARTITION OF "A b"."it's" DEFAULT;
      CREATE TABLE parent (id uuid); CREATE TABLE child () INHERITS (parent)`);
    const source = installerOf(release, original.pool);
    await source.install();
    const line = "\n  INSERT INTO tgcache.outbox (kind, name) VALUES ('clear', 'x');";
    for (const prefix of ["it's:", 'a\\b', 'é$1%s', line]) {
      await source.watch(`"A b"."it's"`, { prefix, keys: [`{id}${line}`], tags: ['{mood}{{'] });
    }
    await source.watch('parent', products);
    const shop = await loadSchemaOf(original);
    for (const each of [original, shop]) {
      expect(await warningsOf(each.pool, current.postgresSql.install)).toEqual([]);
    }
    expect(await watchesOf(shop)).toHaveLength(5);
    expect(await watchesOf(shop)).toEqual(await watchesOf(original));
  });

  it.each(['RENAME id TO code', 'ALTER id TYPE numeric'])(
    'a watch that was broken by %s is still reported',
    async (change) => {
      const original = await Shop.create(server());
      await original.sql(`ALTER TABLE products ${change}`);
      const shop = await loadSchemaOf(original);
      await shop.source.install();
      await expect(follow(shop)).rejects.toThrow('its column id was renamed, dropped or given');
    },
  );

  it('a dropped or replaced table does not stand in the way', async () => {
    const original = await Shop.create(server());
    await original.sql(`CREATE TABLE gone (); SELECT tgcache.watch('gone', 'shop:', '{a}');
      DROP TABLE gone; ALTER TABLE products RENAME TO early; CREATE TABLE products (LIKE early)`);
    await original.source.watch('products', products);
    const shop = await loadSchemaOf(original);
    await shop.source.install();
    expect(await shop.sql('SELECT table_name FROM tgcache.watches')).toEqual(['products']);
    expect(await (await follow(shop))()).toEqual([]);
  });

  it('a relay notices triggers that are loaded after its claim', async () => {
    const shop = await Shop.create(server());
    const [create] = await shop.sql(
      'SELECT pg_get_triggerdef(oid) FROM pg_trigger ORDER BY tgname',
    );
    const [name] = await shop.sql('DELETE FROM tgcache.watches RETURNING name');
    await shop.sql(`DROP TRIGGER ${name} ON products`);
    const pass = await follow(shop);
    expect(await pass()).toEqual([]);
    await shop.sql(String(create));
    await expect(pass()).rejects.toThrow(remedy);
  });

  it('install warns if its role cannot rebuild the watches, and locks no table', async () => {
    const shop = await loadSchemaOf(await Shop.create(server()));
    const warnings = captureWarnings();
    await shop.sql("SELECT tgcache.allow('app')");
    await current.postgres(shop.newPool({ user: 'app' })).install();
    const detail = expect.stringContaining('belongs to the role postgres');
    expect(warnings()).toMatchObject([{ code: 'TGCACHE_REPAIR_DUE', detail }]);
    await shop.begin('INSERT INTO products VALUES (1); LOCK products');
    await Promise.all([1, 2, 3].map(() => shop.source.install()));
    expect([(await watchesOf(shop)).length, warnings().length]).toEqual([1, 1]);
  });
});

const canClear = (role: string) =>
  `SELECT has_function_privilege('${role}', 'tgcache_clear(text)', 'EXECUTE')`;

it.each(['0.10.0', '0.11.0', 'current'])(
  'a grant that was revoked after %s installed stays revoked, even through a repair',
  async (release) => {
    const shop = await Shop.createUnwatched(server());
    await installerOf(release, shop.pool).install();
    await shop.sql("SELECT tgcache.allow('app'); REVOKE ALL ON FUNCTION tgcache_clear FROM PUBLIC");
    await shop.source.install();
    await shop.sql('DROP FUNCTION tgcache_invalidate; DROP VIEW tgcache.backlog');
    await shop.source.install();
    expect(await shop.sql(canClear('app'))).toEqual([false]);
  },
);

describe('where PUBLIC has no privileges', () => {
  const invalidate = `SELECT tgcache_invalidate('shop:a'), tgcache_invalidate_tag('shop:', 'b'),
    tgcache_clear('shop:c')`;

  async function start(release: string) {
    const shop = await Shop.createUnwatched(server());
    await shop.sql(`ALTER DATABASE ${shop.database} OWNER TO boss;
      ALTER SCHEMA public OWNER TO boss; ALTER TABLE products OWNER TO boss;
      REVOKE ALL ON SCHEMA public FROM PUBLIC;
      REVOKE TEMPORARY ON DATABASE ${shop.database} FROM PUBLIC;
      ALTER DEFAULT PRIVILEGES FOR ROLE boss REVOKE ALL ON FUNCTIONS FROM PUBLIC;
      ALTER DEFAULT PRIVILEGES FOR ROLE boss REVOKE ALL ON TYPES FROM PUBLIC;
      CREATE SCHEMA AUTHORIZATION app CREATE TABLE notes (id integer)`);
    const [boss, app] = [shop.newPool({ user: 'boss' }), shop.newPool({ user: 'app' })];
    await installAndWatch(installerOf(release, boss));
    return { shop, boss, app, warnings: captureWarnings() };
  }

  it.each(['0.10.0', '0.11.0', 'current'])(
    'allow is enough after %s installed',
    async (release) => {
      const { boss, app, warnings } = await start(release);
      await current.postgres(boss).install();
      await boss.query('REVOKE ALL ON FUNCTION tgcache_clear FROM PUBLIC');
      expect(await warningsOf(boss, "SELECT tgcache.allow('app')")).toEqual([]);
      const source = current.postgres(app);
      await source.install();
      await source.watch('notes', { prefix, keys: ['note:{id}'] });
      const pass = await follow({ source });
      await app.query(`${invalidate}; INSERT INTO notes VALUES (1); TABLE tgcache.backlog`);
      expect(await pass()).toEqual(['clear c', 'key a', 'key note:1', 'tag b']);
      expect(warnings()).toEqual([]);
    },
  );

  it('allow names a grant that its caller cannot make', async () => {
    const { shop, boss } = await start('current');
    await shop.sql('ALTER SCHEMA public OWNER TO postgres; GRANT ALL ON SCHEMA public TO boss');
    expect(await warningsOf(boss, "SELECT tgcache.allow('app')")).toEqual([
      expect.stringContaining('GRANT USAGE ON SCHEMA public TO app'),
    ]);
  });

  it('install fixes the grants of 0.11.0 without a warning, a wait or a clear', async () => {
    const { shop, boss, app, warnings } = await start('0.11.0');
    await boss.query("SELECT tgcache.allow('app'); GRANT USAGE ON SCHEMA public TO app");
    const readOnly = shop.newPool({ options: '-c default_transaction_read_only=on' });
    for (const pool of [app, readOnly]) await installAndWatch(current.postgres(pool));
    await current.postgres(app).openOutbox(prefix).check.run();
    await expect(app.query(invalidate)).rejects.toThrow('permission denied for function');
    const pass = await follow(shop);
    await shop.begin(update(1));
    await current.postgres(boss).install();
    await app.query(invalidate);
    expect([await pass(), warnings()]).toEqual([['clear c', 'key a', 'tag b'], []]);
  });

  it.each(['0.10.0', '0.11.0'])(
    'an upgrade from %s only grants to allowed roles',
    async (release) => {
      const { shop, boss, app } = await start(release);
      await boss.query("SELECT tgcache.allow('app'); GRANT USAGE ON SCHEMA public TO app");
      await current.postgres(boss).install();
      await app.query(invalidate);
      expect(await shop.sql(canClear('public'))).toEqual([false]);
    },
  );

  it('an upgrade adds nothing to a role that was only granted some functions', async () => {
    const { shop, boss } = await start('0.11.0');
    await boss.query(
      "SELECT tgcache.allow('app'); GRANT EXECUTE ON FUNCTION tgcache_invalidate TO app",
    );
    await current.postgres(boss).install();
    expect(await shop.sql(canClear('app'))).toEqual([false]);
  });
});

it('install does not share a function that the owner has made SECURITY DEFINER', async () => {
  const shop = await Shop.createUnwatched(server());
  await installerOf('0.11.0', shop.pool).install();
  await shop.sql(`ALTER FUNCTION tgcache_clear(text) SECURITY DEFINER;
    REVOKE EXECUTE ON FUNCTION tgcache_clear(text) FROM PUBLIC`);
  await shop.source.install();
  expect(await shop.sql(canClear('app'))).toEqual([false]);
});
