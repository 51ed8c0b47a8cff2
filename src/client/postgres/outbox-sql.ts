/**
 * The SQL of the outbox, and of the functions that the relay calls. A row has the id of its
 * transaction, and a cursor is a snapshot. So the rows between two cursors are found in the index,
 * in whichever order they were committed, and without visiting rows that were deleted before.
 */

/** The key of the advisory locks. They never block a transaction of the application. */
export const lockKey = 1_952_932_705;
export const fixedPath = 'SET search_path = pg_catalog, pg_temp';
/** The statistics of a queue are always outdated, so the planner gets no choice. */
const relaySettings = `${fixedPath} SET lock_timeout = '2s' SET jit = off
  SET enable_seqscan = off SET enable_bitmapscan = off SET plan_cache_mode = force_generic_plan`;
/** A prefix belongs to its cluster for this time after the last proof. */
const holdSeconds = 5;
const rowsPerDeletion = 20_000;
/** A longer key or tag becomes a clear, which bounds the size of a batch. */
const nameCharactersMax = 2000;

export const outboxTables = `
CREATE TABLE tgcache.outbox (
  xid xid8 NOT NULL DEFAULT pg_current_xact_id(),
  id bigint GENERATED ALWAYS AS IDENTITY (CACHE 100),
  kind text NOT NULL,
  name text NOT NULL,
  tag text,
  PRIMARY KEY (xid, id)
) WITH (vacuum_truncate = false);

CREATE TABLE tgcache.prefixes (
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
CREATE UNLOGGED TABLE tgcache.incarnation (id uuid PRIMARY KEY DEFAULT gen_random_uuid());

CREATE FUNCTION tgcache.concerns(kind text, name text, prefix text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE kind
    WHEN 'key' THEN starts_with(name, prefix)
    WHEN 'tag' THEN name = prefix
    ELSE starts_with(name, prefix) OR starts_with(prefix, name) END
$$;

CREATE VIEW tgcache.backlog AS
  SELECT p.prefix, p.relayed_at, count(*) AS invalidations, min(o.name) AS example
  FROM tgcache.outbox o LEFT JOIN tgcache.prefixes p ON tgcache.concerns(o.kind, o.name, p.prefix)
  GROUP BY p.prefix, p.relayed_at;`;

export const relayFunctions = `
-- The result changes whenever rows may have changed without a row in the outbox.
CREATE FUNCTION tgcache.identity_of(own text) RETURNS text
LANGUAGE plpgsql STABLE ${fixedPath} SET enable_seqscan = on AS $$
DECLARE
  watch tgcache.watches;
  state record;
  identity text := concat_ws(' ',
    extract(epoch FROM pg_postmaster_start_time()),
    (SELECT oid FROM pg_database WHERE datname = current_database()),
    pg_relation_filenode('tgcache.outbox'),
    (SELECT min(id::text) FROM tgcache.incarnation));
BEGIN
  FOR watch IN SELECT * FROM tgcache.watches w
    WHERE tgcache.concerns('clear', w.prefix, own) ORDER BY w.name
  LOOP
    state := tgcache.inspect(watch);
    IF state.fault IS NOT NULL THEN
      RAISE 'changes of the table %.% may be missed, because %: watch it again, or unwatch it',
        quote_ident(watch.schema_name), quote_ident(watch.table_name), state.fault;
    END IF;
    identity := identity || ' ' || state.version;
  END LOOP;
  RETURN tgcache.digest(identity);
END $$;

-- As it is STABLE, all its queries have the snapshot that it returns as the cursor.
CREATE FUNCTION tgcache.read(
  own text, known_receipt text, known_cursor pg_snapshot, rows_max integer, is_for_proof boolean
) RETURNS text LANGUAGE plpgsql STABLE ${relaySettings} AS $$
DECLARE
  stored tgcache.prefixes;
  since pg_snapshot;
  upto pg_snapshot := pg_current_snapshot();
  invalidations json;
BEGIN
  IF pg_is_in_recovery() THEN
    RAISE 'this server is a standby: give postgres() and the loaders a pool for the primary';
  END IF;
  SELECT * INTO stored FROM tgcache.prefixes WHERE prefix = own;
  IF NOT FOUND THEN RETURN NULL; END IF;
  -- This keeps a TRUNCATE from coming between the identity and the rows.
  PERFORM FROM tgcache.outbox LIMIT 0;
  IF is_for_proof THEN
    IF stored.identity <> tgcache.identity_of(own) THEN RETURN NULL; END IF;
  END IF;
  since := CASE WHEN stored.receipt = known_receipt THEN known_cursor ELSE stored.applied END;
  SELECT CASE WHEN count(*) > rows_max THEN '[["clear", ""]]' ELSE json_agg(CASE
      WHEN length(coalesce(tag, rest)) <= ${nameCharactersMax} THEN ARRAY[kind, coalesce(tag, rest)]
      ELSE ARRAY['clear', left(rest, 200)] END) END
    INTO invalidations
    FROM (
      SELECT kind, tag, substr(name, length(own) + 1) AS rest FROM (
        SELECT * FROM tgcache.outbox
          WHERE xid >= pg_snapshot_xmax(since) AND xid < pg_snapshot_xmax(upto)
        UNION ALL
        SELECT * FROM tgcache.outbox WHERE xid = ANY (ARRAY(
          SELECT late FROM pg_snapshot_xip(since) late WHERE pg_visible_in_snapshot(late, upto)))
      ) committed WHERE tgcache.concerns(kind, name, own) LIMIT rows_max + 1
    ) limited;
  RETURN json_build_object(
    'receipt', stored.receipt, 'cursor', upto, 'invalidations', coalesce(invalidations, '[]'));
END $$;

CREATE FUNCTION tgcache.claim(own text, new_receipt text, own_receipts text[], new_holder text)
RETURNS text LANGUAGE plpgsql ${relaySettings} AS $$
DECLARE
  rival tgcache.prefixes;
  upto pg_snapshot;
BEGIN
  PERFORM pg_advisory_xact_lock(${lockKey}, 1);
  SELECT * INTO rival FROM tgcache.prefixes
    WHERE tgcache.concerns('clear', prefix, own) AND receipt <> ALL (own_receipts)
    AND abs(extract(epoch FROM clock_timestamp() - relayed_at)) < ${holdSeconds};
  IF FOUND THEN
    RAISE 'the invalidations of % go to another cache (%): %',
      quote_literal(rival.prefix), rival.holder,
      'use prefixes that do not overlap, or wait until it has been stopped for ${holdSeconds} s';
  END IF;
  INSERT INTO tgcache.incarnation SELECT WHERE NOT EXISTS (SELECT FROM tgcache.incarnation);
  -- Such rows come from a dump of another server, so each prefix is cleared anyway.
  DELETE FROM tgcache.outbox WHERE xid >= (SELECT pg_snapshot_xmax(pg_current_snapshot()));
  DELETE FROM tgcache.prefixes WHERE tgcache.concerns('clear', prefix, own);
  INSERT INTO tgcache.prefixes VALUES (
    own, new_holder || coalesce(' from ' || host(inet_client_addr()), ''), clock_timestamp(),
    tgcache.identity_of(own), new_receipt, pg_current_snapshot()
  ) RETURNING applied INTO upto;
  PERFORM set_config('synchronous_commit', 'off', true);
  RETURN upto;
END $$;

CREATE FUNCTION tgcache.settle(own text, old_receipt text, new_receipt text, upto pg_snapshot)
RETURNS text LANGUAGE plpgsql ${relaySettings} AS $$
DECLARE
  stored tgcache.prefixes;
  first_late xid8;
  last_xid xid8;
  last_id bigint;
BEGIN
  PERFORM pg_advisory_xact_lock(${lockKey}, 1);
  SELECT * INTO stored FROM tgcache.prefixes WHERE prefix = own AND receipt = old_receipt;
  IF NOT FOUND THEN RETURN 'refused'; END IF;
  SELECT late INTO first_late FROM pg_snapshot_xip(stored.applied) late
    WHERE CASE WHEN pg_visible_in_snapshot(late, upto)
      THEN (SELECT true FROM tgcache.outbox WHERE xid = late LIMIT 1) END
    ORDER BY late LIMIT 1;
  IF first_late <= stored.deleted_xid THEN
    stored.deleted_xid := first_late;
    stored.deleted_id := 0;
  END IF;
  -- A comparison of rows would scan all deleted rows of a large transaction again.
  WITH visited AS MATERIALIZED (
    (SELECT ctid, * FROM tgcache.outbox WHERE xid = stored.deleted_xid AND id > stored.deleted_id
      AND pg_visible_in_snapshot(stored.deleted_xid, upto) ORDER BY id)
    UNION ALL
    (SELECT ctid, * FROM tgcache.outbox
      WHERE xid > stored.deleted_xid AND xid < pg_snapshot_xmax(upto) ORDER BY xid, id)
    LIMIT ${rowsPerDeletion}
  ), deleted AS (
    DELETE FROM tgcache.outbox WHERE ctid = ANY (ARRAY(
      SELECT v.ctid FROM visited v
      WHERE tgcache.concerns(kind, name, own) AND pg_visible_in_snapshot(xid, upto)
      -- One clear can concern several prefixes. The last of them deletes it.
      AND (kind <> 'clear' OR NOT EXISTS (
        SELECT FROM tgcache.prefixes WHERE prefix <> own AND tgcache.concerns(kind, name, prefix)
        AND NOT pg_visible_in_snapshot(xid, applied)))))
  )
  SELECT xid, id INTO last_xid, last_id FROM visited OFFSET ${rowsPerDeletion - 1};
  UPDATE tgcache.prefixes SET receipt = new_receipt, applied = upto, relayed_at = clock_timestamp(),
    deleted_xid = coalesce(last_xid, pg_snapshot_xmax(upto)), deleted_id = coalesce(last_id, 0)
    WHERE prefix = own;
  -- Whatever can lose this commit also changes the identity.
  PERFORM set_config('synchronous_commit', 'off', true);
  RETURN CASE WHEN last_xid IS NULL THEN 'done' ELSE 'more' END;
END $$;`;
