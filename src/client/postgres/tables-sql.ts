/** The SQL that creates whichever of our tables are missing. It runs inside a PL/pgSQL block. */
import { literal, ourSchema, safeSearchPath } from './sql-text.js';

/**
 * The expression for an outbox row's ID, which only has to be unique within its transaction. A
 * sequence would change the application's `lastval()`, `random()` would advance its seed, and a
 * random UUID is too slow. So the ID combines the connection's count of inserted rows with the time
 * in microseconds. Each row adds 2^30, so IDs keep growing even if the clock is set back by up to
 * 17 minutes. If PostgreSQL's `track_counts` setting is off, the count doesn't advance, and only
 * the time keeps them unique.
 */
export const newRowId = `(pg_stat_get_xact_tuples_inserted('tgcache.outbox'::regclass) * ${2 ** 30}
    + (date_part('epoch', clock_timestamp()) * 1000000)::bigint)`;

const primaryKeys = { outbox: 'xid, id', prefixes: 'prefix', incarnation: 'id', watches: 'name' };
export const tableNames = Object.keys(primaryKeys);

function havePrimaryKeys(tables: readonly string[]): string {
  return `(SELECT count(*) = ${tables.length} FROM pg_class c
    WHERE relnamespace = ${ourSchema} AND relname = ANY (${literal(tables)}::name[])
    AND EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary))`;
}

export const areTablesComplete = havePrimaryKeys(tableNames);

/**
 * A failed restore can leave a table with duplicate rows and no primary key, so this removes the
 * duplicates and adds the key. It doesn't matter which duplicate is kept, because this also empties
 * the `incarnation` table (see `createTables`).
 */
const addPrimaryKeys = Object.entries(primaryKeys).map(
  ([table, key]) => `
IF NOT ${havePrimaryKeys([table])} THEN
  DELETE FROM tgcache.incarnation;
  DELETE FROM tgcache.${table} WHERE ctid = ANY (ARRAY(
    SELECT unnest((array_agg(ctid))[2 : ]) FROM tgcache.${table} GROUP BY ${key}));
  ALTER TABLE tgcache.${table} ADD PRIMARY KEY (${key});
END IF;`,
);

/**
 * Creates the tables, and the helper functions and view that go with them.
 *
 * `tgcache.incarnation` is unlogged on purpose, because each event that empties it may have lost
 * transactions. The relays then notice that its random ID has changed, and clear their prefixes.
 *
 * `tgcache.check_restored()` is called before a relay claims a prefix, and before a watch is added
 * or repaired. It raises an error while primary keys are missing, which usually means that a dump
 * is still being restored. A row of ours could then duplicate one from the dump.
 *
 * An outbox row's `kind` is `key`, `tag` or `clear`. Its `name` is the key, the prefix that the tag
 * belongs to, or the prefix to clear. In `prefixes`, `holder` describes the cluster that has
 * claimed the prefix, and `applied` is the cursor. A watch's `code` is its trigger function's body.
 */
export const createTables = `
CREATE TABLE IF NOT EXISTS tgcache.outbox (
  xid xid8 NOT NULL DEFAULT pg_current_xact_id(),
  id bigint NOT NULL DEFAULT ${newRowId},
  kind text NOT NULL,
  name text NOT NULL,
  tag text,
  PRIMARY KEY (${primaryKeys.outbox})
) WITH (vacuum_truncate = false);

CREATE TABLE IF NOT EXISTS tgcache.prefixes (
  prefix text PRIMARY KEY,
  holder text NOT NULL,
  relayed_at timestamptz NOT NULL,
  identity text NOT NULL,
  receipt text NOT NULL,
  applied pg_snapshot NOT NULL,
  -- All applied rows up to this one are deleted.
  deleted_xid xid8 NOT NULL DEFAULT '0',
  deleted_id bigint NOT NULL DEFAULT 0
);

-- An unlogged table is empty after a crash, a promotion, or a recovery from a base backup.
CREATE UNLOGGED TABLE IF NOT EXISTS tgcache.incarnation (
  id uuid PRIMARY KEY DEFAULT gen_random_uuid()
);

CREATE TABLE IF NOT EXISTS tgcache.watches (
  -- The name of the function and of the row trigger.
  name text PRIMARY KEY,
  schema_name text NOT NULL,
  table_name text NOT NULL,
  prefix text NOT NULL,
  -- The type of each column that a key or tag contains.
  columns jsonb NOT NULL,
  code text NOT NULL
);
${addPrimaryKeys.join('')}

-- A restore adds the primary keys after the rows. It fails if we have added a row in the meantime.
CREATE OR REPLACE FUNCTION tgcache.check_restored() RETURNS void
LANGUAGE plpgsql STABLE ${safeSearchPath} AS $$
BEGIN
  IF NOT ${areTablesComplete} THEN
    RAISE 'the tables of tgcache are incomplete: %',
      'wait until the restore has finished, or call install() if none is running';
  END IF;
END $$;

CREATE OR REPLACE FUNCTION tgcache.concerns(kind text, name text, prefix text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE kind
    WHEN 'key' THEN starts_with(name, prefix)
    WHEN 'tag' THEN name = prefix
    ELSE starts_with(name, prefix) OR starts_with(prefix, name) END
$$;

IF to_regclass('tgcache.backlog') IS NULL THEN
  CREATE VIEW tgcache.backlog AS
    SELECT p.prefix, p.relayed_at, count(*) AS invalidations, min(o.name) AS example
    FROM tgcache.outbox o LEFT JOIN tgcache.prefixes p ON tgcache.concerns(o.kind, o.name, p.prefix)
    GROUP BY p.prefix, p.relayed_at;
END IF;`;
