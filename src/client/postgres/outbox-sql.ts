/**
 * The SQL functions that the relay calls (see ../source/README.md):
 * - `read` returns the invalidations that were committed since a cursor.
 * - `claim` takes over a prefix for a cluster, and returns a new cursor.
 * - `settle` stores the cursor, and deletes the rows that have been applied.
 *
 * Each outbox row has its transaction's ID, and a cursor is a transaction snapshot (`pg_snapshot`).
 * So the index finds the rows between two cursors in whichever order they were committed, without
 * visiting rows that were deleted earlier.
 */
import { locks, safeSearchPath } from './sql-text.js';

/** This is below the default deadlock_timeout, so the relay gives way before a migration fails. */
const tableLockTimeout = `'500ms'`;
/**
 * The outbox constantly fills and empties, so its statistics are always outdated. These settings
 * force the planner to use the indexes anyway.
 */
const relaySettings = `${safeSearchPath} SET lock_timeout = ${tableLockTimeout} SET jit = off
  SET enable_seqscan = off SET enable_bitmapscan = off SET plan_cache_mode = force_generic_plan`;
/**
 * Takes the advisory lock that makes relays run `claim` and `settle` one at a time. The relay holds
 * no other lock yet, so it can't cause a deadlock, and may wait longer than usual.
 */
const waitForOtherRelays = `SET LOCAL lock_timeout = '2s';
  PERFORM pg_advisory_xact_lock(${locks.relay});
  SET LOCAL lock_timeout = ${tableLockTimeout};`;
/** Other clusters can't claim a prefix for this long after its relay last stored a cursor. */
const holdSeconds = 5;
const rowsPerDeletion = 20_000;
/**
 * A longer key or tag is replaced with a `clear`, which invalidates a whole range of keys by the
 * start of their names. That limits the size of the list that `read` returns.
 */
const nameCharactersMax = 2000;
/**
 * If more outbox rows than this are waiting, `read` clears the whole prefix, even if they only
 * repeat a few keys or tags. That limits how many rows one call has to scan.
 */
const scannedRowsMax = 1_000_000;

/**
 * Selects the prefix's rows that were committed between the snapshots `since` and `upto`. They come
 * from transactions that either began after `since`, or were still running then.
 */
const committedRows = `SELECT kind, name, tag FROM (
      SELECT * FROM tgcache.outbox
        WHERE xid >= pg_snapshot_xmax(since) AND xid < pg_snapshot_xmax(upto)
      UNION ALL
      SELECT * FROM tgcache.outbox WHERE xid = ANY (ARRAY(
        SELECT late FROM pg_snapshot_xip(since) late WHERE pg_visible_in_snapshot(late, upto)))
    ) committed WHERE tgcache.concerns(kind, name, own) LIMIT scan_limit + 1`;

const unprefixed = 'substr(name, length(own) + 1)';
/**
 * Aggregates rows into a JSON list of `[kind, key or tag]` pairs, without the prefix. An overlong
 * one becomes a `clear` of all keys that start with the first 200 characters of the row's name.
 */
const invalidationList = `json_agg(CASE
      WHEN length(coalesce(tag, ${unprefixed})) <= ${nameCharactersMax}
      THEN ARRAY[kind, coalesce(tag, ${unprefixed})]
      ELSE ARRAY['clear', left(${unprefixed}, 200)] END)`;

/**
 * In this SQL, `tgcache.prefixes` has a row per prefix with its cursor (`applied`), its receipt and
 * the position in the outbox at which deletion resumes (`deleted_xid`, `deleted_id`). A `late`
 * transaction is one that was still running at the previous cursor. It is safe to commit
 * asynchronously, because a crash that loses a commit also empties `tgcache.incarnation`
 * (tables-sql.ts), so the prefix is cleared anyway.
 */
export const relayFunctions = `
-- This function is STABLE, so all its queries share one snapshot, which it returns as the cursor.
CREATE OR REPLACE FUNCTION tgcache.read(
  own text, known_receipt text, known_cursor pg_snapshot, rows_max integer, is_for_proof boolean
) RETURNS text LANGUAGE plpgsql STABLE ${relaySettings}
  SET enable_sort = off SET work_mem = '32MB' AS $$
DECLARE
  stored tgcache.prefixes;
  since pg_snapshot;
  upto pg_snapshot := pg_current_snapshot();
  invalidations json;
  scan_limit bigint := rows_max;
  scanned bigint;
  names bigint := 0;
BEGIN
  IF pg_is_in_recovery() THEN
    RAISE 'this server is a standby: give postgres() and the loaders a pool for the primary';
  END IF;
  SELECT * INTO stored FROM tgcache.prefixes WHERE prefix = own;
  IF NOT FOUND THEN RETURN NULL; END IF;
  -- Lock the outbox, so that it can't be truncated between the identity check and the scan.
  PERFORM FROM tgcache.outbox LIMIT 0;
  IF is_for_proof THEN
    IF stored.identity <> tgcache.identity_of(own) THEN RETURN NULL; END IF;
  END IF;
  since := CASE WHEN stored.receipt = known_receipt THEN known_cursor ELSE stored.applied END;
  SELECT count(*), ${invalidationList}
    INTO scanned, invalidations FROM (${committedRows}) limited;
  -- If there are too many rows, a bulk write may just be repeating a few names, so group them. Try
  -- a short scan first, because that usually reveals whether there are too many distinct names.
  WHILE scanned > scan_limit AND names <= rows_max AND scan_limit < ${scannedRowsMax} LOOP
    scan_limit := CASE names WHEN 0 THEN 3 * rows_max ELSE ${scannedRowsMax} END;
    SELECT sum(repeats), count(*), ${invalidationList}
      INTO scanned, names, invalidations FROM (
        SELECT kind, name, tag, count(*) AS repeats FROM (${committedRows}) limited
        GROUP BY kind, name, tag LIMIT rows_max + 1) grouped;
  END LOOP;
  IF scanned > scan_limit OR names > rows_max THEN invalidations := '[["clear", ""]]'; END IF;
  RETURN json_build_object(
    'receipt', stored.receipt, 'cursor', upto, 'invalidations', coalesce(invalidations, '[]'));
END $$;

CREATE OR REPLACE FUNCTION tgcache.claim(
  own text, new_receipt text, own_receipts text[], new_holder text
) RETURNS text LANGUAGE plpgsql ${relaySettings} AS $$
DECLARE
  rival tgcache.prefixes;
  upto pg_snapshot;
BEGIN
  ${waitForOtherRelays}
  PERFORM tgcache.check_restored();
  SELECT * INTO rival FROM tgcache.prefixes
    WHERE tgcache.concerns('clear', prefix, own) AND receipt <> ALL (own_receipts)
    AND abs(extract(epoch FROM clock_timestamp() - relayed_at)) < ${holdSeconds};
  IF FOUND THEN
    RAISE 'the invalidations of % go to another cache (%): %',
      quote_literal(rival.prefix), rival.holder,
      'use prefixes that do not overlap, or wait until it has been stopped for ${holdSeconds} s';
  END IF;
  INSERT INTO tgcache.incarnation SELECT WHERE NOT EXISTS (SELECT FROM tgcache.incarnation);
  -- Rows with future transaction IDs come from a dump of another server. We can drop them,
  -- because every prefix is cleared after a restore.
  DELETE FROM tgcache.outbox WHERE xid >= (SELECT pg_snapshot_xmax(pg_current_snapshot()));
  DELETE FROM tgcache.prefixes WHERE tgcache.concerns('clear', prefix, own);
  INSERT INTO tgcache.prefixes VALUES (
    own, new_holder || coalesce(' from ' || host(inet_client_addr()), ''), clock_timestamp(),
    tgcache.checked_identity_of(own), new_receipt, pg_current_snapshot()
  ) RETURNING applied INTO upto;
  PERFORM set_config('synchronous_commit', 'off', true);
  RETURN upto;
END $$;

CREATE OR REPLACE FUNCTION tgcache.settle(
  own text, old_receipt text, new_receipt text, upto pg_snapshot
) RETURNS text LANGUAGE plpgsql ${relaySettings} AS $$
DECLARE
  stored tgcache.prefixes;
  first_late xid8;
  last_xid xid8;
  last_id bigint;
BEGIN
  ${waitForOtherRelays}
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
  -- Use two ranges, because comparing (xid, id) as a pair would scan all the rows of a large
  -- transaction that we have already deleted.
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
      -- A 'clear' row can concern several prefixes, so keep it until all of them have applied it.
      AND (kind <> 'clear' OR NOT EXISTS (
        SELECT FROM tgcache.prefixes WHERE prefix <> own AND tgcache.concerns(kind, name, prefix)
        AND NOT pg_visible_in_snapshot(xid, applied)))))
  )
  SELECT xid, id INTO last_xid, last_id FROM visited OFFSET ${rowsPerDeletion - 1};
  UPDATE tgcache.prefixes SET receipt = new_receipt, applied = upto, relayed_at = clock_timestamp(),
    deleted_xid = coalesce(last_xid, pg_snapshot_xmax(upto)), deleted_id = coalesce(last_id, 0)
    WHERE prefix = own;
  -- Only a crash or failover can lose this commit, and both change the identity.
  PERFORM set_config('synchronous_commit', 'off', true);
  RETURN CASE WHEN last_xid IS NULL THEN 'done' ELSE 'more' END;
END $$;`;
