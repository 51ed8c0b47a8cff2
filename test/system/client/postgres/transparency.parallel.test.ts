/**
 * Runs the same statements and migrations against a watched and an unwatched copy of a schema, with
 * a pass of the relay after each. Results, errors, notices and connection state must be equal.
 */
import type pg from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import { postgres } from '../../../../src/client/index.js';
import { follow, prefix, Shop, sharedServer } from './shop.js';

const server = sharedServer();

const schema = `CREATE TYPE stage AS ENUM ('open', 'paid', 'unused');
  CREATE TABLE orders (id serial PRIMARY KEY, stage stage DEFAULT 'open', "by" text, total int);
  CREATE TABLE lines (id int GENERATED ALWAYS AS IDENTITY, parent int REFERENCES orders
    ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED);
  CREATE TABLE events (id int) PARTITION BY LIST (id);
  CREATE TABLE events_1 PARTITION OF events FOR VALUES IN (1);
  CREATE TABLE rates AS SELECT 1 AS rate;
  GRANT ALL ON SCHEMA public TO PUBLIC;
  GRANT ALL ON ALL TABLES IN SCHEMA public TO PUBLIC;
  GRANT ALL ON ALL SEQUENCES IN SCHEMA public TO PUBLIC`;
const templates = { orders: '{id}:{stage}:{by}', lines: '{parent}', events: '{id}' };

type Step = readonly [who: 'app' | 'owner', text: string];
const app = (...texts: string[]) => texts.map((text): Step => ['app', text]);
const owner = (...texts: string[]) => texts.map((text): Step => ['owner', text]);
const write = 'UPDATE orders SET total = total + 1 RETURNING *';
const writeAfter = (migration: string) => [...owner(migration, write), ...app(write)];

const steps = [
  ...app(
    'INSERT INTO events VALUES (1)',
    'SELECT lastval()',
    `INSERT INTO orders ("by", total) SELECT 'a', generate_series(1, 3) RETURNING *`,
    'INSERT INTO lines (parent) VALUES (lastval()) RETURNING *',
    "SELECT lastval(), currval('orders_id_seq')",
    'INSERT INTO orders (id) VALUES (1)',
    'INSERT INTO orders (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET total = 9 RETURNING *',
    `UPDATE orders SET "by" = repeat('é', 20000) WHERE id = 2`,
    'UPDATE orders SET "by" = NULL WHERE id = 2',
    'WITH gone AS (DELETE FROM orders WHERE id = 3 RETURNING id) TABLE gone',
    'INSERT INTO lines (parent) VALUES (99)',
    `DO $$ DECLARE n int; BEGIN UPDATE orders SET total = 1; GET DIAGNOSTICS n = ROW_COUNT;
      RAISE NOTICE '% % %', FOUND, n, lastval(); END $$`,
    ...['BEGIN', 'SAVEPOINT s', write, 'SELECT 1 / 0', 'ROLLBACK TO s', write, 'COMMIT'],
    ...['BEGIN READ ONLY', write, 'ROLLBACK'],
    "SET LOCAL search_path = ''; UPDATE public.orders SET total = 2; SHOW search_path",
    'DELETE FROM orders WHERE false; SELECT pg_current_xact_id_if_assigned()',
  ),
  // A serializable reader of the outbox would make this transaction fail.
  ...app('BEGIN', 'TABLE rates'),
  ...owner('UPDATE rates SET rate = 2'),
  ...app(write, 'COMMIT'),
  // A real conflict must still be reported.
  ...app('BEGIN', 'TABLE orders'),
  ...owner(write),
  ...app(write, 'COMMIT'),
  ...writeAfter(`ALTER TYPE stage RENAME TO former; CREATE TYPE stage AS ENUM ('open', 'paid');
    ALTER TABLE orders ALTER stage DROP DEFAULT, ALTER stage TYPE stage USING stage::text::stage;
    DROP TYPE former`),
  ...writeAfter(`${write}; ALTER TABLE orders ADD note text DEFAULT 'n'`),
  ...owner('CREATE TABLE events_2 PARTITION OF events FOR VALUES IN (2)'),
  ...app('UPDATE events SET id = 2 RETURNING *', 'TRUNCATE events, lines'),
  ...owner(
    'ALTER TABLE events DETACH PARTITION events_1',
    'ALTER TABLE events ATTACH PARTITION events_1 FOR VALUES IN (1)',
    'DROP TABLE events',
  ),
  ...writeAfter('ALTER TABLE orders ALTER id TYPE bigint'),
  ...writeAfter('ALTER TABLE orders ALTER "by" TYPE json USING to_json("by")'),
  ...writeAfter('ALTER TABLE orders RENAME "by" TO author'),
  ...writeAfter('DROP TYPE stage CASCADE'),
];

const stateFunction = `CREATE FUNCTION state() RETURNS text[] LANGUAGE plpgsql AS $$
  DECLARE last text;
  BEGIN
    BEGIN last := lastval(); EXCEPTION WHEN OTHERS THEN last := SQLERRM; END;
    RETURN ARRAY[last, random()::text, current_user::text, pg_my_temp_schema()::text]
      || ARRAY(SELECT name || '=' || setting FROM pg_settings WHERE source = 'session')
      || ARRAY(SELECT name::text FROM pg_prepared_statements UNION ALL SELECT name FROM pg_cursors)
      || ARRAY(SELECT mode FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'advisory');
  END $$`;

function outcomeOf(client: pg.PoolClient, text: string) {
  return client.query(text).then(
    (results) => [results].flat().map(({ command, rowCount, rows }) => [command, rowCount, rows]),
    ({ code, message, detail, where }) => ({ code, message, detail, where }),
  );
}

async function record(isolation: string, isWatched: boolean) {
  const shop = await Shop.createEmpty(server());
  await shop.sql(`${schema}; ${stateFunction};
    ALTER DATABASE ${shop.database} SET default_transaction_isolation = '${isolation}';
    DO $$ BEGIN IF to_regrole('app') IS NULL
      THEN CREATE USER app; CREATE USER owner; END IF; END $$`);
  const source = postgres(shop.newPool());
  if (isWatched) {
    await source.install();
    for (const [table, key] of Object.entries(templates)) {
      await source.watch(table, { prefix, keys: [key], tags: [table] });
    }
  }
  const pass = isWatched ? await follow({ source }) : async () => [];
  for (const object of [
    'TYPE stage',
    'TABLE orders',
    'TABLE lines',
    'TABLE events',
    'TABLE events_1',
  ]) {
    await shop.sql(`ALTER ${object} OWNER TO owner`);
  }
  const notices: unknown[] = [];
  const connectAs = async (user: string) => {
    const client = await shop.newPool({ user }).connect();
    onTestFinished(() => client.release(true));
    await client.on('notice', ({ message }) => notices.push(message)).query('SELECT setseed(0.5)');
    return client;
  };
  const clients = { app: await connectAs('app'), owner: await connectAs('owner') };
  const [log, relayed] = [[] as { outcome: object }[], [] as unknown[]];
  for (const [who, text] of steps) {
    const outcome = await outcomeOf(clients[who], text);
    relayed.push(await pass().catch(({ message }) => expect(message).toContain('watch it again')));
    const state = await outcomeOf(clients[who], 'SELECT state()');
    const entry = { who, text, outcome, state, notices: notices.splice(0) };
    log.push(entry);
  }
  return { log, relayed: relayed.flat() };
}

it.each(['read committed', 'repeatable read', 'serializable'])(
  'watching changes nothing for the application under %s',
  async (isolation) => {
    const [plain, watched] = [await record(isolation, false), await record(isolation, true)];
    expect(watched.log).toEqual(plain.log);
    expect(watched.relayed).toContain('key 1:open:a');
    const errors = plain.log.flatMap(({ outcome }) => ('code' in outcome ? [outcome.code] : []));
    const conflicts = isolation === 'read committed' ? [] : ['40001'];
    expect(errors).toEqual(['55000', '23505', '23503', '22012', '25006', ...conflicts]);
  },
);

it('a write fails if its invalidation cannot be recorded', async () => {
  const shop = await Shop.create(server());
  await shop.sql('ALTER TABLE tgcache.outbox ADD CONSTRAINT broken CHECK (false)');
  for (const text of ['UPDATE products SET price = 1', 'TRUNCATE products']) {
    await expect(shop.sql(text)).rejects.toThrow('broken');
  }
});
