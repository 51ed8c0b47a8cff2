/** `install` and `watch` in the states in which dumps, resets and migrations leave a database. */
import { describe, expect, it } from 'vitest';
import { postgres, postgresSql } from '../../../../src/client/index.js';
import {
  follow,
  installAndWatch,
  prefix,
  products,
  productsTable,
  Shop,
  sharedServer,
  update,
} from './shop.js';

const server = sharedServer();

async function start() {
  const shop = await Shop.create(server());
  return { shop, pass: await follow(shop) };
}

async function expectToWork(shop: Shop, pool = shop.pool) {
  const source = postgres(pool);
  await installAndWatch(source);
  await shop.sql("UPDATE tgcache.prefixes SET relayed_at = '2000-01-01'");
  const pass = await follow({ source });
  await pool.query("INSERT INTO products VALUES (-1); SELECT tgcache_invalidate('shop:a')");
  expect(await pass()).toEqual(['key a', 'key product:-1']);
  expect(await shop.sql('TABLE tgcache.backlog')).toEqual([]);
}

describe('the installation', () => {
  it('can be repeated while the tables are locked, and changes nothing', async () => {
    const { shop, pass } = await start();
    await shop.begin(`${update(1)}; LOCK products`);
    await shop.source.install();
    await shop.source.watch('products', products);
    expect(await pass()).toEqual([]);
  });

  it('can be removed, and made by several processes at once', async () => {
    const { shop, pass } = await start();
    const tables = await shop.sql("SELECT tablename FROM pg_tables WHERE schemaname = 'public'");
    expect(tables).toEqual(['products']);
    await shop.source.uninstall();
    await shop.sql(`${postgresSql.uninstall} ${update(1)}`);
    expect(await shop.sql("SELECT proname FROM pg_proc WHERE proname LIKE 'tgcache%'")).toEqual([]);
    await expect(pass()).rejects.toThrow('call install()');
    const install = () => installAndWatch(shop.source);
    await Promise.all([install(), install(), install(), shop.sql(postgresSql.install)]);
    expect(await pass()).toBe('went back');
  });

  it.each(['SELECT 1', 'BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1'])(
    'works through a wrapper of pool.query that expects one result, after %s',
    async (statement) => {
      const pool = (await Shop.create(server())).newPool({ max: 1 });
      await pool.query(statement);
      const send = pool.query.bind(pool);
      const query = async (text: string) => ({ rows: [...(await send(text)).rows] });
      const source = postgres(Object.assign(pool, { query }));
      await source.uninstall();
      await installAndWatch(source);
      expect(await source.unwatch('products', { prefix })).toBe(true);
    },
  );

  it('leaves a schema of the application with the same name alone', async () => {
    const shop = await Shop.create(server());
    await shop.source.uninstall();
    await shop.sql('CREATE SCHEMA tgcache; CREATE TABLE tgcache.mine AS SELECT 1');
    await expect(shop.source.install()).rejects.toThrow('schema "tgcache" already exists');
    await shop.source.uninstall();
    expect(await shop.sql('TABLE tgcache.mine')).toEqual([1]);
  });

  it('needs no superuser or grant for writers, and lets no other role invalidate', async () => {
    const shop = await Shop.create(server());
    await shop.source.uninstall();
    await shop.sql(`CREATE USER boss; CREATE USER writer; CREATE USER app;
      ALTER DATABASE ${shop.database} OWNER TO boss; ALTER TABLE products OWNER TO boss;
      GRANT SELECT, UPDATE ON products TO writer`);
    const as = (user: string) => shop.newPool({ user });
    const [boss, writer, app] = [as('boss'), as('writer'), as('app')];
    await postgres(boss).install();
    await postgres(boss).watch('products', products);
    const source = postgres(app);
    await expect(follow({ source })).rejects.toThrow(/permission denied.*tgcache.allow/);
    await boss.query("SELECT tgcache.allow('app')");
    await source.install();
    await source.watch('products', products);
    const pass = await follow({ source });
    await writer.query(update(1));
    await app.query("SELECT tgcache_invalidate('shop:a')");
    await expect(writer.query("SELECT tgcache_clear('')")).rejects.toThrow('permission denied');
    expect(await pass()).toEqual(['key a', 'key product:1']);
    const paths = await shop.sql('SELECT DISTINCT proconfig FROM pg_proc WHERE prosecdef');
    expect(paths).toEqual([['search_path=pg_catalog, pg_temp']]);
  });
});

it('the SQL contains nothing that migration tools take for a placeholder', () => {
  expect(postgresSql.install + postgresSql.uninstall).not.toMatch(/[?\\]|\$\{|(?<![:\w]):\w/);
});

it('an open migration blocks no other table, and keeps its settings', async () => {
  const { shop } = await start();
  const migration = await shop.begin(`SET LOCAL lock_timeout = '77s'; SET LOCAL jit = on;
    DROP VIEW tgcache.backlog;
    ${postgresSql.install} CREATE TABLE reviews (id integer);
    SELECT tgcache.watch('reviews', 'other:', '{all}')`);
  await installAndWatch(shop.source);
  await shop.source.watch('products', { ...products, tags: ['lists'] });
  expect(await shop.source.unwatch('products', products)).toBe(true);
  await migration.query(postgresSql.uninstall);
  expect((await migration.query('SHOW lock_timeout')).rows).toEqual([{ lock_timeout: '77s' }]);
  expect((await migration.query('SHOW jit')).rows).toEqual([{ jit: 'on' }]);
});

it('processes can start together under a stricter default isolation level', async () => {
  const shop = await Shop.createUnwatched(server());
  const pool = shop.newPool({ options: '-c default_transaction_isolation=serializable' });
  await Promise.all([1, 2, 3, 4].map(() => installAndWatch(postgres(pool))));
  await expectToWork(shop, pool);
});

it.for([
  '--no-comments --no-acl --no-owner',
  '--schema=public',
  '--table=products',
  '--schema-only',
  '--exclude-table=tgcache.*',
  '--section=pre-data --section=data',
])('works after pg_dump %s', { tags: 'release' }, async (flags) => {
  const [{ shop }, copy] = [await start(), await Shop.createEmpty(server())];
  await shop.sql(update(1));
  await server().run(
    'pg_dump',
    ...server().flags,
    ...flags.split(' '),
    '-f',
    'dump',
    shop.database,
  );
  await server().run('psql', ...server().flags, '-Xf', 'dump', copy.database);
  await expectToWork(copy);
});

it.each([
  ['a reset of public', `DROP SCHEMA public CASCADE; CREATE SCHEMA public; ${productsTable}`],
  ['the loss of our schema', 'DROP SCHEMA tgcache CASCADE'],
  [
    'the loss of our tables and comment',
    `COMMENT ON SCHEMA tgcache IS NULL;
    DROP TABLE tgcache.outbox, tgcache.watches, tgcache.prefixes, tgcache.incarnation CASCADE`,
  ],
])('works after %s', async (_, change) => {
  const { shop } = await start();
  await shop.sql(change);
  await expectToWork(shop);
});

it('writes nothing into a running restore, and repairs one that has failed', async () => {
  const { shop } = await start();
  await shop.sql(`ALTER TABLE tgcache.prefixes DROP CONSTRAINT prefixes_pkey;
    INSERT INTO tgcache.prefixes TABLE tgcache.prefixes; DELETE FROM tgcache.watches`);
  const restore = await shop.begin("SET LOCAL application_name = 'pg_restore'");
  await shop.sql(postgresSql.install);
  await expect(follow(shop)).rejects.toThrow('wait until the restore has finished');
  await expect(shop.source.watch('products', products)).rejects.toThrow('wait until the restore');
  await restore.query('COMMIT');
  await expectToWork(shop);
});

it('only one of several concurrent unwatch calls returns true', async () => {
  const { source } = await Shop.create(server());
  const results = await Promise.all([1, 2, 3].map(() => source.unwatch('products', products)));
  expect(results.sort()).toEqual([false, false, true]);
});

it('unwatch removes triggers that were restored without their row', async () => {
  const { shop } = await start();
  await shop.sql('DELETE FROM tgcache.watches');
  expect(await shop.source.unwatch('products', products)).toBe(true);
  expect(await shop.sql('SELECT tgname FROM pg_trigger')).toEqual([]);
});

it.each([
  ['owner', 'CREATE SCHEMA tgcache AUTHORIZATION owner'],
  ['guest', 'CREATE SCHEMA tgcache; GRANT ALL ON SCHEMA tgcache TO guest'],
])('the %s of a pre-created schema can install, uninstall and install', async (user, grant) => {
  const shop = await Shop.createEmpty(server());
  await shop.sql(`CREATE USER ${user}; CREATE SCHEMA AUTHORIZATION ${user}; ${grant};
    REVOKE CREATE ON SCHEMA public FROM PUBLIC`);
  const pool = shop.newPool({ user });
  await pool.query(productsTable);
  await installAndWatch(postgres(pool));
  await postgres(pool).uninstall();
  await expectToWork(shop, pool);
});

it('works after the schema and the tables, but not the functions, got a new owner', async () => {
  const shop = await Shop.createUnwatched(server());
  await shop.sql(`CREATE USER former; CREATE USER heir; ALTER TABLE products OWNER TO former;
    ALTER DATABASE ${shop.database} OWNER TO former`);
  await installAndWatch(postgres(shop.newPool({ user: 'former' })));
  const changes =
    await shop.sql(`SELECT format('ALTER TABLE %I.%I OWNER TO heir', schemaname, tablename)
    FROM pg_tables WHERE tableowner = 'former'`);
  await shop.sql(`ALTER SCHEMA tgcache OWNER TO heir; ${changes.join(';')}`);
  const heir = shop.newPool({ user: 'heir' });
  await expectToWork(shop, heir);
  await postgres(heir).watch('products', { ...products, tags: ['lists'] });
});

it('an allowed role can dump, and change the watches of its own tables only', async () => {
  const { shop, pass } = await start();
  await shop.sql(`CREATE USER team; CREATE SCHEMA AUTHORIZATION team; GRANT ALL ON products TO team;
    GRANT USAGE ON SCHEMA tgcache TO team; GRANT SELECT ON ALL TABLES IN SCHEMA tgcache TO team`);
  const pool = shop.newPool({ user: 'team' });
  const source = postgres(pool);
  const notes = { prefix, keys: ['note:{id}'] };
  await pool.query('CREATE TABLE notes (id integer)');
  await expect(source.watch('notes', notes)).rejects.toThrow("tgcache.allow('team')");
  await shop.sql("SELECT tgcache.allow('team')");
  await source.watch('notes', notes);
  await pass();
  await pool.query('INSERT INTO notes VALUES (1)');
  expect(await pass()).toEqual(['key note:1']);
  await server().run('pg_dump', ...server().flags, '-U', 'team', shop.database);
  await expect(source.watch('products', notes)).rejects.toThrow('must be owner');
  await expect(source.unwatch('products', notes)).rejects.toThrow('must be owner');
  const asOwner = "SELECT tgcache.store_watch_for('postgres', 'products', 'shop:', '{a}', '{}')";
  await expect(pool.query(asOwner)).rejects.toThrow('permission denied');
  expect(await source.unwatch('notes', notes)).toBe(true);
});

it('a read-only role cannot fill the outbox through a trigger function', async () => {
  const { shop, pass } = await start();
  const [name] = await shop.sql('CREATE USER reader; SELECT name FROM tgcache.watches');
  const fill = () =>
    shop.newPool({ user: 'reader' }).query(`CREATE TEMP TABLE t (id integer);
      CREATE TRIGGER t AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION tgcache.${name}();
      INSERT INTO t VALUES (1)`);
  await expect(fill()).rejects.toThrow('permission denied for schema tgcache');
  await shop.sql('GRANT USAGE ON SCHEMA tgcache TO reader');
  await expect(fill()).rejects.toThrow('belongs to another table');
  expect(await pass()).toEqual([]);
});

it.each(['before', 'after'])('a table can be partitioned, with watch %s ATTACH', async (order) => {
  const { shop } = await start();
  await shop.sql(`ALTER TABLE products RENAME TO early;
    CREATE TABLE products (LIKE early) PARTITION BY RANGE (id)`);
  if (order === 'before') await shop.source.watch('products', products);
  await shop.sql('ALTER TABLE products ATTACH PARTITION early FOR VALUES FROM (-1) TO (1000)');
  await expectToWork(shop);
  await shop.sql('CREATE TABLE late PARTITION OF products DEFAULT');
  await shop.begin('LOCK products');
  await installAndWatch(shop.source);
});
