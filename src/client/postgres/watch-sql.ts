/**
 * The SQL functions that add and remove watches. A watch is the set of triggers that write one
 * table's invalidations for one prefix to the outbox. The functions are in the database so that
 * migrations can call them. The caller creates the triggers, but the trigger functions belong to
 * the outbox's owner.
 */
import { ourSchema, outboxOwner, safeSearchPath, unwatchLockKey } from './sql-text.js';

/** Changing triggers only waits briefly for the table's lock, because writers queue behind it. */
const changeSettings = "SET lock_timeout = '3s' SET client_min_messages = warning SET jit = off";

const storeWatch = `IF tgcache.can_store(wanted.name) THEN PERFORM tgcache.store_watch(wanted);
    ELSE PERFORM tgcache.store_watch_for(current_user, target, prefix, keys, tags);
    END IF;`;

const hasTemplates = (code: string) =>
  `tgcache.templates_of(${code}) = tgcache.templates_of(wanted.code)`;

/** Returns the schemas in which to look for a table, given the `parse_ident` of its name. */
export function searchedSchemas(parts: string): string {
  return `CASE cardinality(${parts}) WHEN 1 THEN current_schemas(false)::text[]
    ELSE ARRAY[${parts}[cardinality(${parts}) - 1]] END`;
}

/**
 * Applications call `tgcache.watch` and `tgcache.unwatch`, and the other functions are their
 * helpers. `wanted` is the row of `tgcache.watches` that describes the requested watch, and
 * `watched` is a watch's name, which its trigger function and row trigger share.
 *
 * That name is a hash of the table's name and the prefix, and a table keeps its triggers when it is
 * renamed. So if `orders` is renamed and a new, partitioned `orders` is watched, the old table has
 * a trigger of the same name, which would conflict when it is attached as a partition.
 * `add_triggers` drops that trigger first.
 *
 * The other `tgcache` functions that this calls are in inspection-sql.ts, permissions-sql.ts,
 * tables-sql.ts and triggers-sql.ts.
 */
export const watchFunctions = `
CREATE OR REPLACE FUNCTION tgcache.watch_name(target regclass, prefix text) RETURNS text
LANGUAGE sql STABLE STRICT ${safeSearchPath} AS $$
  SELECT 'tgcache_' || tgcache.digest(format('%s %L', target, prefix))
$$;

CREATE OR REPLACE FUNCTION tgcache.build_watch(
  target regclass, prefix text, keys text[], tags text[]
) RETURNS tgcache.watches LANGUAGE plpgsql STABLE ${safeSearchPath} AS $$
DECLARE
  wanted tgcache.watches;
  columns text[] := ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = target AND attnum > 0);
BEGIN
  IF coalesce(prefix, '') = '' OR coalesce(cardinality(keys || tags), 0) = 0 THEN
    RAISE 'to watch a table, give the prefix of the cache and at least one key or tag';
  END IF;
  SELECT nspname, relname INTO wanted.schema_name, wanted.table_name
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE c.oid = target AND relkind IN ('r', 'p') AND nspname <> 'tgcache';
  IF NOT FOUND THEN
    RAISE '% is no table of the application: watch the tables that hold its rows', target;
  END IF;
  wanted.name := tgcache.watch_name(target, prefix);
  wanted.prefix := prefix;
  SELECT coalesce(jsonb_object_agg(column_name, tgcache.key_type(target, column_name)), '{}')
    INTO wanted.columns
      FROM unnest(keys || tags) template, tgcache.split_template(template, columns)
    WHERE column_name IS NOT NULL;
  wanted.code := tgcache.trigger_code(wanted, keys, tags);
  RETURN wanted;
END $$;

CREATE OR REPLACE FUNCTION tgcache.store_watch(wanted tgcache.watches) RETURNS void
LANGUAGE plpgsql ${safeSearchPath} AS $$
DECLARE
  keeper regrole := ${outboxOwner};
BEGIN
  DELETE FROM tgcache.watches w WHERE name = wanted.name AND w <> wanted;
  INSERT INTO tgcache.watches SELECT wanted.* ON CONFLICT DO NOTHING;
  EXECUTE format('CREATE OR REPLACE FUNCTION tgcache.%I() RETURNS trigger LANGUAGE plpgsql
    SECURITY DEFINER ${safeSearchPath} AS %L', wanted.name, wanted.code);
  IF NOT has_function_privilege('public', format('tgcache.%I()', wanted.name), 'EXECUTE') THEN
    EXECUTE format('GRANT EXECUTE ON FUNCTION tgcache.%I() TO PUBLIC', wanted.name);
  END IF;
  IF pg_get_userbyid(keeper) <> current_user AND pg_has_role(keeper, 'USAGE')
    AND has_schema_privilege(keeper, 'tgcache', 'CREATE')
  THEN
    EXECUTE format('ALTER FUNCTION tgcache.%I() OWNER TO %s', wanted.name, keeper);
  END IF;
END $$;

CREATE OR REPLACE FUNCTION tgcache.drop_watch(watched text) RETURNS void
LANGUAGE plpgsql ${safeSearchPath} AS $$
BEGIN
  EXECUTE format('DROP FUNCTION IF EXISTS tgcache.%I() CASCADE', watched);
  DELETE FROM tgcache.watches WHERE name = watched;
END $$;

-- The outbox owner acts for a role that was passed to allow, but only on that role's own tables.
-- Otherwise the role could copy any column of another table into the outbox and read it there.
CREATE OR REPLACE FUNCTION tgcache.check_caller(who name, watched text, target regclass)
RETURNS void LANGUAGE plpgsql STABLE ${safeSearchPath} AS $$
DECLARE
  other regclass;
BEGIN
  IF (pg_has_role(session_user, who, 'MEMBER') AND watched ~ '^tgcache_[0-9a-f]{24}$'
    AND has_table_privilege(who, 'tgcache.outbox', 'DELETE')) IS NOT TRUE
  THEN
    RAISE insufficient_privilege USING MESSAGE = format(
      'permission denied to change watches: let the outbox owner run SELECT tgcache.allow(%L)',
      quote_ident(who));
  END IF;
  SELECT oid INTO other FROM pg_class WHERE NOT pg_has_role(who, relowner, 'USAGE')
    AND oid = ANY (target::oid
      || ARRAY(SELECT tgrelid FROM pg_trigger WHERE tgname = watched::name));
  IF FOUND THEN
    RAISE insufficient_privilege USING MESSAGE = format('must be owner of table %s', other);
  END IF;
END $$;

CREATE OR REPLACE FUNCTION tgcache.store_watch_for(
  who name, target regclass, prefix text, keys text[], tags text[]
) RETURNS void LANGUAGE plpgsql SECURITY DEFINER ${safeSearchPath} AS $$
BEGIN
  PERFORM tgcache.check_caller(who, tgcache.watch_name(target, prefix), target);
  PERFORM tgcache.store_watch(tgcache.build_watch(target, prefix, keys, tags));
END $$;

CREATE OR REPLACE FUNCTION tgcache.drop_watch_for(who name, watched text) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER ${safeSearchPath} AS $$
BEGIN
  PERFORM tgcache.check_caller(who, watched, NULL);
  PERFORM tgcache.drop_watch(watched);
END $$;

-- Returns true if the caller can change this watch without the outbox owner's help.
CREATE OR REPLACE FUNCTION tgcache.can_store(watched text) RETURNS boolean
LANGUAGE sql STABLE ${safeSearchPath} AS $$
  SELECT has_schema_privilege('tgcache', 'CREATE')
    AND has_table_privilege('tgcache.watches', 'DELETE')
    AND NOT EXISTS (SELECT FROM pg_proc WHERE proname = watched::name
      AND pronamespace = ${ourSchema} AND NOT pg_has_role(proowner, 'USAGE'))
$$;

CREATE OR REPLACE FUNCTION tgcache.add_triggers(target regclass, watched text) RETURNS void
LANGUAGE plpgsql ${safeSearchPath} AS $$
DECLARE
  step record;
  enabled "char";
BEGIN
  -- A table that had this name before may become a partition, and its trigger would be in the way.
  IF (SELECT relkind FROM pg_class WHERE oid = target) = 'p'
    AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = target AND tgname = watched::name)
  THEN
    FOR step IN SELECT tgrelid::regclass FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid
      WHERE tgname = watched::name AND tgparentid = 0 AND pg_has_role(relowner, 'USAGE')
    LOOP
      EXECUTE format('DROP TRIGGER %I ON %s', watched, step.tgrelid);
    END LOOP;
  END IF;
  FOR step IN SELECT member::regclass, kinds.* FROM tgcache.family(target), (VALUES
    (watched, 'INSERT OR UPDATE OR DELETE', 'ROW'),
    (watched || '_truncate', 'TRUNCATE', 'STATEMENT')
  ) kinds(name, events, unit) ORDER BY depth LOOP
    SELECT tgenabled INTO enabled FROM pg_trigger
      WHERE tgrelid = step.member AND tgname = step.name::name;
    CONTINUE WHEN enabled = 'A';
    IF enabled IS NULL THEN
      EXECUTE format('CREATE TRIGGER %I AFTER %s ON %s FOR EACH %s EXECUTE FUNCTION tgcache.%I()',
        step.name, step.events, step.member, step.unit, watched);
    END IF;
    EXECUTE format('ALTER TABLE %s ENABLE ALWAYS TRIGGER %I', step.member, step.name);
  END LOOP;
END $$;

CREATE OR REPLACE FUNCTION tgcache.watch(
  target regclass, prefix text, keys text[] DEFAULT '{}', tags text[] DEFAULT '{}'
) RETURNS void LANGUAGE plpgsql ${safeSearchPath} ${changeSettings} AS $$
DECLARE
  wanted tgcache.watches := tgcache.build_watch(target, prefix, keys, tags);
  is_working boolean;
  is_current boolean;
BEGIN
  -- If a column that the trigger function uses has changed since the function was stored, we
  -- replace the function even if its code is the same, so that all connections compile it again.
  SELECT prosrc = wanted.code AND w = wanted AND NOT EXISTS (SELECT FROM pg_attribute a
      WHERE attrelid = target AND wanted.columns -> attname::text IS NOT NULL
      AND age(a.xmin) BETWEEN 0 AND age(p.xmin)::bigint - 1)
    INTO is_current FROM tgcache.watches w, pg_proc p
    WHERE w.name = wanted.name AND p.oid = to_regproc(format('tgcache.%I', wanted.name))
    AND ${hasTemplates('w.code')} AND ${hasTemplates('prosrc')};
  is_working := FOUND AND tgcache.find_fault(ARRAY[wanted.name]) IS NULL;
  IF NOT is_working THEN
    PERFORM tgcache.check_restored();
    -- Wait for open transactions, whose writes may not have run a working trigger.
    EXECUTE format('LOCK %s IN SHARE ROW EXCLUSIVE MODE', target);
    ${storeWatch}
    PERFORM tgcache.add_triggers(target, wanted.name);
  ELSIF NOT is_current OR EXISTS (SELECT FROM tgcache.family(target)
    WHERE (SELECT oid FROM pg_trigger
    WHERE tgrelid = member AND tgname = (wanted.name || '_truncate')::name) IS NULL)
  THEN
    -- No change goes unnoticed without this update, because truncating a partition that lacks its
    -- trigger changes the identity. So if the table is busy, we can leave it to a later call.
    BEGIN
      SET LOCAL lock_timeout = '100ms';
      EXECUTE format('LOCK ONLY %s IN SHARE UPDATE EXCLUSIVE MODE NOWAIT', target);
      -- Another call may have replaced the templates before we got the lock.
      PERFORM FROM tgcache.watches w WHERE w.name = wanted.name AND ${hasTemplates('w.code')};
      IF NOT FOUND THEN RETURN; END IF;
      ${storeWatch}
      PERFORM tgcache.add_triggers(target, wanted.name);
    EXCEPTION WHEN lock_not_available OR insufficient_privilege OR read_only_sql_transaction
      OR object_not_in_prerequisite_state THEN
      RAISE LOG 'tgcache left the working triggers of % as they are: %', target, SQLERRM;
    END;
  END IF;
END $$;

-- Takes the table's name as text, because the table may have been dropped. The name is resolved
-- with the caller's search_path.
CREATE OR REPLACE FUNCTION tgcache.unwatch(target text, prefix text) RETURNS boolean
LANGUAGE plpgsql ${changeSettings} AS $$
DECLARE
  parts text[] := parse_ident(target);
  schemas text[] := ${searchedSchemas('parts')};
  watched text;
BEGIN
  PERFORM pg_advisory_xact_lock(${unwatchLockKey}, hashtext(concat(schemas, parts, prefix)));
  SELECT name INTO watched FROM tgcache.watches w WHERE w.prefix = unwatch.prefix
    AND table_name = parts[cardinality(parts)] AND schema_name = ANY (schemas)
    ORDER BY array_position(schemas, schema_name) LIMIT 1;
  -- After restoring a schema-only dump, the triggers exist without a row in the table of watches.
  IF NOT FOUND THEN
    SELECT tgname INTO watched FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
      JOIN pg_trigger ON tgrelid = c.oid AND tgname = tgcache.watch_name(c.oid, prefix)::name
      WHERE relname = parts[cardinality(parts)]::name AND nspname = ANY (schemas)
      ORDER BY array_position(schemas, nspname::text) LIMIT 1;
  END IF;
  IF NOT FOUND THEN RETURN false; END IF;
  IF tgcache.can_store(watched) OR pg_has_role(${outboxOwner}, 'USAGE')
  THEN PERFORM tgcache.drop_watch(watched);
  ELSE PERFORM tgcache.drop_watch_for(current_user, watched);
  END IF;
  RETURN true;
END $$;`;
