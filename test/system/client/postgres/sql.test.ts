// @module-tag system
/** The outbox and the triggers in a real PostgreSQL, without a cluster. */
import fc from 'fast-check';
import pg from 'pg';
import { describe, expect, it, onTestFinished } from 'vitest';
import { postgres, postgresSql } from '../../../../src/client/index.js';
import { prefix, products, Shop, sharedServer } from './shop.js';

const server = sharedServer();

/** Returns a function that does to the outbox what a pass does, and returns what it has read. */
async function follow({ source }: Pick<Shop, 'source'>, own = prefix, rowsMax = 1000) {
  const outbox = source.openOutbox(own);
  onTestFinished(() => outbox.disconnect());
  const claim = () => outbox.claim({ receipt: own, ownReceipts: [own], holder: 'the test' });
  await claim();
  return async () => {
    const batch = await outbox.read({ after: null, rowsMax, isForProof: true });
    if (batch === null) return claim().then(() => 'went back');
    while ((await outbox.settle(own, batch)) === 'more');
    return batch.invalidations.map((each) => each.join(' ')).sort();
  };
}

async function start() {
  const shop = await Shop.create(server());
  return { shop, pass: await follow(shop) };
}

const backlog = (shop: Shop) => shop.sql('SELECT name FROM tgcache.outbox');
const update = (id: number) => `UPDATE products SET price = price + 1 WHERE id = ${id}`;

describe('the outbox', () => {
  it('gives each prefix its committed keys, tags and clears', async () => {
    const { shop, pass } = await start();
    const other = await follow(shop, 'ship%');
    await shop.sql("BEGIN; SELECT tgcache_invalidate('shop:undone'); ROLLBACK");
    await shop.sql(`SELECT tgcache_invalidate('shop:ä😀'), tgcache_invalidate(NULL),
      tgcache_invalidate_tag('shop:', 't'), tgcache_clear('shop:list:'), tgcache_clear('sh'),
      tgcache_invalidate('ship%1'), tgcache_invalidate('shipped')`);
    expect(await pass()).toEqual(['clear ', 'clear list:', 'key ä😀', 'tag t']);
    expect(await pass()).toEqual([]);
    expect(await other()).toEqual(['clear ', 'key 1']);
    expect(await backlog(shop)).toEqual(['shipped']);
    const unknown = await shop.sql('SELECT example FROM tgcache.backlog WHERE prefix IS NULL');
    expect(unknown).toEqual(['shipped']);
    await shop.sql('TRUNCATE tgcache.outbox');
    expect(await pass()).toBe('went back');
  });

  it('gives each row once, in whichever order transactions commit, and blocks none', async () => {
    const { shop, pass } = await start();
    const clients = await Promise.all([0, 1, 2].map(() => shop.begin('')));
    const open: string[][] = [[], [], []];
    const committed: string[] = [];
    const steps = fc.sample(fc.tuple(fc.nat(2), fc.nat(5)), { seed: 1, numRuns: 300 });
    for (const [at, [nth, kind]] of steps.entries()) {
      if (kind < 2) {
        await clients[nth]!.query(`SAVEPOINT s; SELECT tgcache_invalidate('shop:${at % 7}')`);
        open[nth]!.push(`key ${at % 7}`);
      } else if (kind < 4) {
        await clients[nth]!.query(kind === 2 ? 'COMMIT; BEGIN' : 'ROLLBACK; BEGIN');
        const rows = open[nth]!.splice(0);
        if (kind === 2) committed.push(...rows);
      } else {
        expect(await pass()).toEqual(committed.splice(0).sort());
        expect(await backlog(shop)).toEqual([]);
      }
    }
  });

  it('turns a large backlog and a very long name into a clear', async () => {
    const { shop, pass } = await start();
    const many = "SELECT count(tgcache_invalidate('shop:' || n)) FROM generate_series(1, $1) n";
    await shop.sql(many, 1000);
    expect(await pass()).toHaveLength(1000);
    await shop.sql(many, 1001);
    expect(await pass()).toEqual(['clear ']);
    await shop.sql("SELECT tgcache_invalidate('shop:' || repeat('x', 100000))");
    expect(await pass()).toEqual([`clear ${'x'.repeat(200)}`]);
  });

  it('does not visit deleted rows again while an old transaction keeps them', async () => {
    const { shop, pass } = await start();
    await shop.begin(`SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; ${update(1)}`);
    await shop.sql(
      "SELECT count(tgcache_invalidate('shop:' || n)) FROM generate_series(1, 50000) n",
    );
    await pass();
    expect(await backlog(shop)).toEqual([]);
    const results = await shop.newPool().query(`
      SELECT tgcache.read('shop:', NULL, NULL, 1000, true);
      SELECT tgcache.settle('shop:', 'shop:', 'shop:', pg_current_snapshot());
      SELECT pg_stat_get_xact_blocks_fetched('tgcache.outbox'::regclass)
        + pg_stat_get_xact_blocks_fetched('tgcache.outbox_pkey'::regclass) AS pages`);
    const { rows } = [results].flat().at(-1)!;
    expect(Number(rows[0].pages)).toBeGreaterThan(0);
    expect(Number(rows[0].pages)).toBeLessThan(30);
  });

  it('refuses an overlapping prefix by name, until the first has stopped', async () => {
    const { shop, pass } = await start();
    await shop.sql("UPDATE tgcache.prefixes SET relayed_at = now() + interval '4s'");
    for (const other of ['shop:eu:', 'sh']) {
      await expect(follow(shop, other)).rejects.toThrow(/'shop:' go to another cache \(the test/);
    }
    await shop.sql("UPDATE tgcache.prefixes SET relayed_at = now() - interval '5s'");
    await follow(shop, 'shop:eu:');
    await expect(pass()).rejects.toThrow("'shop:eu:' go to another cache");
  });
});

describe('the triggers', () => {
  it('name the keys and tags of the old and the new row, unless a column is NULL', async () => {
    const { shop, pass } = await start();
    await shop.source.watch('products', { ...products, tags: ['lists', 'brand:{brand}'] });
    expect(await pass()).toBe('went back');
    const cases = {
      [update(1)]: ['key product:1', 'tag lists'],
      "INSERT INTO products VALUES (-5, 0, 'a')": ['key product:-5', 'tag brand:a', 'tag lists'],
      'UPDATE products SET id = 200 WHERE id = 2': [
        'key product:2',
        'key product:200',
        'tag lists',
      ],
      'UPDATE products SET id = NULL WHERE id = 3': ['key product:3', 'tag lists'],
      'DELETE FROM products WHERE id = 4': ['key product:4', 'tag lists'],
      [`SET LOCAL session_replication_role = replica; ${update(5)}`]: [
        'key product:5',
        'tag lists',
      ],
      'VACUUM (FULL, FREEZE, ANALYZE) products': [],
      'CREATE INDEX ON products (price)': [],
      'TRUNCATE products': ['clear '],
    };
    for (const [text, expected] of Object.entries(cases)) {
      await shop.sql(text);
      expect(await pass(), text).toEqual(expected);
    }
  });

  it('cover partitions', async () => {
    const { shop, pass } = await start();
    await shop.sql(`CREATE TABLE parts (id bigint) PARTITION BY LIST (id);
      CREATE TABLE one PARTITION OF parts FOR VALUES IN (1, 11)`);
    await shop.source.watch('parts', { prefix, keys: ['{id}'] });
    await pass();
    const cases = {
      'INSERT INTO parts VALUES (1)': ['key 1'],
      'UPDATE one SET id = 11': ['key 1', 'key 11'],
      'TRUNCATE one': ['clear '],
      'CREATE TABLE two PARTITION OF parts FOR VALUES IN (2)': 'went back',
      'INSERT INTO two VALUES (2)': ['key 2'],
      'TRUNCATE two': 'went back',
      'ALTER TABLE parts DETACH PARTITION one': 'went back',
    };
    for (const [text, expected] of Object.entries(cases)) {
      await shop.sql(text);
      expect(await pass(), text).toEqual(expected);
    }
    await shop.sql('ALTER TABLE two DISABLE TRIGGER ALL');
    await expect(pass()).rejects.toThrow('a trigger of public.two is missing or not enabled');
  });

  it.each([
    ['ALTER TABLE products DISABLE TRIGGER ALL', 'not enabled ALWAYS', 'id'],
    ['ALTER TABLE products ENABLE TRIGGER ALL', 'not enabled ALWAYS', 'id'],
    ['ALTER TABLE products RENAME id TO number', 'its column id was renamed', 'number'],
    ['ALTER TABLE products ALTER id TYPE bigint', 'another type', 'id'],
    ['DROP TABLE products; CREATE TABLE products AS SELECT 1 id, 0 price', 'is missing', 'id'],
  ])('end the proof, but fail no write, after %s', async (change, cause, column) => {
    const { shop, pass } = await start();
    const write = `UPDATE products SET price = 1 WHERE ${column} = 1`;
    await shop.sql(`${update(1)}; ${change}; ${write}`);
    await expect(pass()).rejects.toThrow(cause);
    await shop.source.watch('products', { prefix, keys: [`product:{${column}}`] });
    expect(await pass()).toBe('went back');
    await shop.sql(write);
    expect(await pass()).toEqual(['key product:1']);
  });

  it('cause a clear if they were off between two passes, or a column was rewritten', async () => {
    const { shop, pass } = await start();
    const [name] = await shop.sql('SELECT name FROM tgcache.watches');
    await shop.sql(`ALTER TABLE products DISABLE TRIGGER ${name}; ${update(1)};
      ALTER TABLE products ENABLE ALWAYS TRIGGER ${name}`);
    expect(await pass()).toBe('went back');
    await shop.sql('ALTER TABLE products ALTER price TYPE integer USING price * 100');
    expect(await pass()).toBe('went back');
  });

  it('can be removed, also after their table', async () => {
    const { shop, pass } = await start();
    await shop.sql('DROP TABLE products');
    await expect(pass()).rejects.toThrow(/public.products .* dropped or renamed/);
    expect(await shop.source.unwatch('products', { prefix: 'other:' })).toBe(false);
    expect(await shop.source.unwatch('products', { prefix })).toBe(true);
    expect(await pass()).toBe('went back');
  });

  it('take only columns that JavaScript spells in the same way', async () => {
    const { shop, pass } = await start();
    await shop.sql(`CREATE EXTENSION citext; CREATE TYPE size AS ENUM ('S');
      CREATE DOMAIN n AS int2;
      CREATE TABLE t (a int8, b uuid, c varchar(9) COLLATE "C", d size, e n,
        f date, g numeric, h citext, i char(3), j bool, k float8, l timestamptz, m int[])`);
    for (const column of 'fghijklm') {
      const watching = shop.source.watch('t', { prefix, keys: [`{${column}}`] });
      await expect(watching).rejects.toThrow(`the column ${column} of the type`);
    }
    await shop.source.watch('t', { prefix, keys: ['{a},{b},{c},{d},{e}'] });
    await pass();
    const { rows } = await shop.pool.query(`INSERT INTO t
      VALUES (9007199254740993, gen_random_uuid(), 'É "', 'S', -1) RETURNING a, b, c, d, e`);
    expect(await pass()).toEqual([`key ${Object.values(rows[0])}`]);
  });

  it('treat all names and templates as data', async () => {
    const shop = await Shop.create(server());
    const pieces = ["'", '"', '\\', '$$', '$code$', '%s', '%', ';', '--', '\n', ' ', 'É', 'a', '.'];
    const text = (...more: string[]) =>
      fc.string({ unit: fc.constantFrom(...pieces, ...more), minLength: 1, maxLength: 6 });
    const names = fc.tuple(text('{'), text(), text('{', '}'), text('{', '}'));
    for (const [table, column, start, value] of fc.sample(names, { seed: 1, numRuns: 40 })) {
      const quoted = pg.escapeIdentifier(table);
      const literal = start.replace(/[{}]/g, '$&$&');
      await shop.sql(`CREATE TABLE ${quoted} (${pg.escapeIdentifier(column)} text)`);
      await shop.source.watch(quoted, { prefix: start, keys: [`${literal}{${column}}${literal}`] });
      await shop.sql(`INSERT INTO ${quoted} VALUES ($1)`, value);
      expect(await backlog(shop)).toEqual([start + start + value + start]);
      expect(await shop.source.unwatch(quoted, { prefix: start })).toBe(true);
      await shop.sql(`DROP TABLE ${quoted}; DELETE FROM tgcache.outbox`);
    }
  });

  it('name what is wrong with a call', async () => {
    const shop = await Shop.create(server());
    await shop.sql('CREATE VIEW cheap AS SELECT * FROM products');
    const cases: [table: string, options: object, message: string][] = [
      ['nothing', {}, 'relation "nothing" does not exist'],
      ['cheap', {}, 'is no table'],
      ['tgcache.outbox', {}, 'is no table'],
      ['products', { keys: [] }, 'at least one key or tag'],
      ['products', { keys: ['{ID}'] }, 'has no column "ID"'],
      ['products', { keys: ['{id'] }, 'single brace'],
      ['products', { keys: ['{}'] }, 'single brace'],
      ['products', { keys: '{id}' }, 'keys must be a list'],
      ['products', { tags: [7] }, 'each of the tags must be'],
      ['products', { prefix: '' }, 'prefix must be'],
      ['products', { tag: 'a' }, 'use tags'],
    ];
    for (const [table, options, message] of cases) {
      await expect(shop.source.watch(table, { ...products, ...options })).rejects.toThrow(message);
    }
    expect(() => postgres({ query: shop.pool.query } as never)).toThrow('needs a Pool');
  });
});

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
    const install = () => shop.source.install().then(() => shop.source.watch('products', products));
    await Promise.all([install(), install(), install(), shop.sql(postgresSql.install)]);
    expect(await pass()).toBe('went back');
  });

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
    const paths = await shop.sql('SELECT proconfig FROM pg_proc WHERE prosecdef');
    expect(paths).toEqual([['search_path=pg_catalog, pg_temp']]);
  });
});
