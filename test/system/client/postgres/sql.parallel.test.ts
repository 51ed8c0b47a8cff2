/** The outbox and the triggers in a real PostgreSQL, without a cluster. */
import fc from 'fast-check';
import pg from 'pg';
import { describe, expect, it } from 'vitest';
import { postgres } from '../../../../src/client/index.js';
import { follow, prefix, products, Shop, sharedServer, update } from './shop.js';

const server = sharedServer();

async function start() {
  const shop = await Shop.create(server());
  return { shop, pass: await follow(shop) };
}

const backlog = (shop: Shop) => shop.sql('SELECT name FROM tgcache.outbox');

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

  it('counts distinct names, so that a bulk write with a few tags clears nothing', async () => {
    const { shop, pass } = await start();
    const many = `SELECT count(tgcache_invalidate_tag('shop:', (n / 5)::text))
      FROM generate_series(0, $1) n`;
    await shop.sql(many, 4999);
    expect(await pass()).toHaveLength(1000);
    await shop.sql(many, 5000);
    expect(await pass()).toEqual(['clear ']);
  });

  it('can be emptied during a dump and an open write', async () => {
    const { shop, pass } = await start();
    const open = await shop.begin(`LOCK tgcache.outbox IN ACCESS SHARE MODE; ${update(1)}`);
    await shop.sql("SELECT tgcache_invalidate('retired:1')");
    await shop.sql("WITH deleted AS (DELETE FROM tgcache.outbox) SELECT tgcache_clear('')");
    expect([await pass(), await backlog(shop)]).toEqual([['clear '], []]);
    await open.query('COMMIT');
    expect(await pass()).toEqual(['key product:1']);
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

  it('cause one clear when their table is dropped, and can still be removed', async () => {
    const { shop, pass } = await start();
    await shop.sql('ALTER TABLE products RENAME TO goods');
    await expect(pass()).rejects.toThrow(
      /public.products was renamed to public.goods: watch the new name first/,
    );
    await shop.sql('DROP TABLE goods');
    expect([await pass(), await pass()]).toEqual(['went back', []]);
    await shop.sql('CREATE TABLE products (id integer)');
    await expect(pass()).rejects.toThrow('a trigger of public.products is missing');
    await shop.sql('DROP TABLE products');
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

  it('keep naming exact keys on a connection that has cached a replaced enum', async () => {
    const { shop, pass } = await start();
    await shop.sql("CREATE TYPE size AS ENUM ('S', 'M', 'L'); CREATE TABLE shirts (size size)");
    await shop.source.watch('shirts', { prefix, keys: ['{size}'], tags: ['{size}'] });
    const writer = await shop.begin("INSERT INTO shirts VALUES ('S'); COMMIT");
    await shop.sql(`ALTER TYPE size RENAME TO former; CREATE TYPE size AS ENUM ('S', 'M');
      ALTER TABLE shirts ALTER size TYPE size USING size::text::size; DROP TYPE former`);
    expect(await pass()).toBe('went back');
    for (const write of ['DELETE FROM shirts', "INSERT INTO shirts VALUES ('S')"]) {
      await writer.query(write);
      expect(await pass()).toEqual(['key S', 'tag S']);
    }
  });

  it('accept stored generated columns, and refuse the virtual ones of PostgreSQL 18', async () => {
    const { shop, pass } = await start();
    await shop.sql('ALTER TABLE products ADD twice integer GENERATED ALWAYS AS (2 * id) STORED');
    const watch = () => shop.source.watch('products', { prefix, keys: ['{twice}'] });
    await watch();
    await pass();
    await shop.sql(update(4));
    expect(await pass()).toEqual(['key 8']);
    // Older servers can't create such a column, but their catalog can describe one.
    await shop.sql(
      Number(await shop.sql('SHOW server_version_num')) >= 180_000
        ? 'ALTER TABLE products DROP twice, ADD twice integer GENERATED ALWAYS AS (2 * id)'
        : "UPDATE pg_attribute SET attgenerated = 'v' WHERE attname = 'twice'",
    );
    await expect(pass()).rejects.toThrow('its column twice is virtual');
    await expect(watch()).rejects.toThrow('the column twice is virtual');
  });

  it('accept reserved words and braces in column names', async () => {
    const shop = await Shop.create(server());
    const words = 'begin by declare execute foreach if loop strict while new keys name r'.split(
      ' ',
    );
    const quoted = ['a}b', '{', '{x}."(\\é'].map(pg.escapeIdentifier);
    const columns = [...words.map(pg.escapeIdentifier), ...quoted];
    await shop.sql(`CREATE TABLE t (${columns.map((name, nth) => `${name} int DEFAULT ${nth}`)})`);
    const template = [...words, ...quoted].map((name) => `{${name}}`).join();
    await shop.source.watch('t', { prefix, keys: [template] });
    await shop.sql('INSERT INTO t DEFAULT VALUES');
    expect(await backlog(shop)).toEqual([`shop:${[...columns.keys()]}`]);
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
