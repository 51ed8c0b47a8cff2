/**
 * The SQL functions that check whether the watched tables' triggers still record every change. Each
 * of the relay's passes (see ../source/README.md) only hashes the relevant catalog rows, which
 * gives the database's *identity*. The triggers are only inspected when that hash has changed.
 */
import { safeSearchPath, tableOf } from './sql-text.js';

/**
 * Returns an aggregate that hashes the selected rows' versions. Any update of a row changes its
 * `xmin`, even if a later update restores its contents. `seed` is an SQL expression that identifies
 * the row.
 */
export function hashOfRows(seed: string): string {
  return `sum(hashtextextended(xmin::text COLLATE "C", ${seed}))`;
}

/**
 * True for a trigger of one of the watches in `names`. A watch's name has 32 characters, and its
 * triggers are called `NAME` and `NAME_truncate`. `IS TRUE` makes the planner use a hash lookup
 * instead of a join.
 */
const isOwnTrigger = '(left(tgname, 32) IN (SELECT unnest(names))) IS TRUE';

/**
 * A watch's name is `tgcache_` plus hex digits, so all our triggers sort between `tgcache_0` and
 * `tgcache_g`. `OFFSET 0` keeps the planner from inlining a subquery.
 */
export const inspectionFunctions = `
CREATE OR REPLACE FUNCTION tgcache.digest(words text) RETURNS text
LANGUAGE sql STABLE ${safeSearchPath} AS $$
  SELECT left(encode(sha256(convert_to(words, 'UTF8')), 'hex'), 24)
$$;

-- Returns a table and its partitions. Unlike pg_partition_tree, it locks none of them.
CREATE OR REPLACE FUNCTION tgcache.family(root oid) RETURNS TABLE (member oid, depth integer)
LANGUAGE sql STABLE AS $$
  WITH RECURSIVE tree(member, depth) AS (
    SELECT root, 0
    UNION SELECT inhrelid, depth + 1 FROM pg_inherits JOIN tree ON inhparent = member
  ) SELECT * FROM tree
$$;

-- Returns why one of these watches may miss changes, or NULL. A dropped table cannot change, but a
-- renamed one can, and it still has its trigger. A new partition inherits only the row trigger.
CREATE OR REPLACE FUNCTION tgcache.find_fault(names text[]) RETURNS text
LANGUAGE plpgsql STABLE ${safeSearchPath} SET jit = off SET enable_seqscan = off
  SET enable_hashjoin = off SET enable_mergejoin = off
    SET plan_cache_mode = force_generic_plan AS $$
BEGIN
  RETURN (WITH watched AS MATERIALIZED (
    SELECT name, schema_name, table_name, columns, ${tableOf('w')} AS root
    FROM tgcache.watches w WHERE name = ANY (names)
  ) SELECT min(format('changes of the table %I.%I may be missed, because ', schema_name, table_name)
    || CASE WHEN root IS NULL THEN
      CASE WHEN name::name IN (SELECT tgname FROM pg_trigger) THEN 'it was renamed' END
    ELSE coalesce((
      SELECT min(format('its column %I ', key) || CASE
        WHEN attgenerated = 'v' THEN 'is virtual'
        WHEN format_type(atttypid, NULL) = value THEN NULL
        WHEN (SELECT typtype FROM pg_type WHERE oid = atttypid) = 'e' THEN NULL
        ELSE 'was renamed, dropped or given another type' END)
      FROM jsonb_each_text(columns)
        LEFT JOIN pg_attribute ON attrelid = root AND attname = key::name
    ), (
      SELECT min(format('a trigger of %s is missing or not enabled ALWAYS', member::regclass))
      FROM tgcache.family(root)
      WHERE coalesce((SELECT tgenabled <> 'A' FROM pg_trigger
          WHERE tgrelid = member AND tgname = name::name), true)
        OR coalesce((SELECT tgenabled <> 'A' FROM pg_trigger
          WHERE tgrelid = member AND tgname = (name || '_truncate')::name), depth = 0)
    )) END) FROM watched);
END $$;

-- The result changes whenever rows may have changed without a row in the outbox. All lookups use
-- indexes, so the cost depends on neither the size of the catalogs nor their statistics.
CREATE OR REPLACE FUNCTION tgcache.identity_of(own text) RETURNS text
LANGUAGE plpgsql STABLE ${safeSearchPath} SET jit = off SET enable_seqscan = off
  SET enable_bitmapscan = off SET enable_sort = off SET plan_cache_mode = force_generic_plan AS $$
DECLARE
  identity text;
  names text[];
  roots oid[];
  has_all_watches boolean;
  parents oid[];
  partitions oid[] := '{}';
BEGIN
  -- to_regclass is faster than a query, but it fails without USAGE on the schema.
  SELECT ${hashOfRows('coalesce(root, 0)::bigint')} FILTER (WHERE is_own),
    array_agg(name) FILTER (WHERE is_own), array_agg(root) FILTER (WHERE is_own), bool_and(is_own)
    INTO identity, names, roots, has_all_watches FROM (
      SELECT w.xmin, name, is_own, CASE
        WHEN NOT is_own THEN NULL
        WHEN has_schema_privilege(to_regnamespace(quote_ident(schema_name)), 'USAGE')
        THEN to_regclass(format('%I.%I', schema_name, table_name))::oid
        ELSE ${tableOf('w')} END AS root
      FROM tgcache.watches w, LATERAL (SELECT tgcache.concerns('clear', w.prefix, own)) _(is_own)
      OFFSET 0) watched;
  parents := roots;
  WHILE parents IS NOT NULL LOOP
    SELECT concat(identity, ' ', ${hashOfRows('inhrelid::bigint')}), array_agg(inhrelid)
      INTO identity, parents FROM pg_inherits WHERE inhparent = ANY (parents);
    partitions := partitions || parents;
  END LOOP;
  -- Matching trigger names is slow, and is only needed to leave out other prefixes.
  RETURN tgcache.digest(concat_ws(' ', identity,
    extract(epoch FROM pg_postmaster_start_time()),
    (SELECT oid FROM pg_database WHERE datname = current_database()),
    pg_relation_filenode('tgcache.outbox'),
    (SELECT min(id::text) FROM tgcache.incarnation),
    (SELECT ${hashOfRows('oid::bigint')} FROM pg_trigger WHERE tgrelid = ANY (roots || partitions)
      AND tgname BETWEEN 'tgcache_0' AND 'tgcache_g' AND (has_all_watches OR ${isOwnTrigger})),
    hash_array_extended(ARRAY(SELECT xmin FROM pg_attribute
      WHERE attrelid = ANY (roots) AND attnum > 0 ORDER BY attrelid, attnum), 0),
    -- If a partition lacks a TRUNCATE trigger, its file shows whether it was truncated.
    (SELECT sum(hashoidextended(relfilenode, oid::bigint)) FROM pg_class WHERE oid = ANY (ARRAY(
      SELECT tgrelid FROM pg_trigger WHERE tgrelid = ANY (partitions) AND ${isOwnTrigger}
      GROUP BY tgrelid, tgfoid HAVING count(*) = 1)))));
END $$;

-- Computes the hash before it looks for faults. If a change comes too late for that search, this
-- hash doesn't include it either, so the next hash differs and the change is noticed then.
CREATE OR REPLACE FUNCTION tgcache.checked_identity_of(own text) RETURNS text
LANGUAGE plpgsql ${safeSearchPath} AS $$
DECLARE
  identity text := tgcache.identity_of(own);
  fault text := tgcache.find_fault(ARRAY(
    SELECT name FROM tgcache.watches WHERE tgcache.concerns('clear', prefix, own)));
BEGIN
  IF fault IS NOT NULL THEN RAISE '%: watch it again, or unwatch it', fault; END IF;
  RETURN identity;
END $$;`;
