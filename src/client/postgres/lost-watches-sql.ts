/**
 * The SQL that finds and rebuilds lost watches. A watch, which `watch()` creates, consists of a
 * function, its triggers and a row in `tgcache.watches`. It is lost if that row is missing, as it
 * is after loading a schema-only dump. Without the row, nothing checks that the triggers still
 * work. The row is rebuilt from the function's code and PostgreSQL's catalog, without any extra
 * record in the schema, so this also works on a dump from an earlier release.
 */
import { literal, ourSchema, safeSearchPath } from './sql-text.js';

/**
 * Matches the line of a trigger function that clears the prefix, and captures the prefix. Every
 * version of the trigger code has this line. The code also contains names and templates that the
 * application chose, but those can't produce a false match.
 */
const clearingLine =
  " *INSERT INTO tgcache[.]outbox [(]kind, name[)] VALUES [(]'clear', E{0,1}'(([^']|'')*)'[)];";
const quotedPrefix = `substring(code FROM chr(10) || ${literal(clearingLine)})`;

/**
 * Lists the trigger functions that have no row in `tgcache.watches`. `root` is the watched table,
 * or NULL if no trigger calls the function. A renamed table keeps its trigger, so several tables
 * may call one function. The function's name is a hash of a table name, and the table that matches
 * it is preferred. Triggers are found through `pg_depend`, because `tgfoid` has no index.
 */
const lostWatches = `(SELECT name, code, prefix, (
    SELECT tgrelid FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid
      JOIN pg_namespace n ON n.oid = relnamespace
    WHERE pg_trigger.oid = ANY (ARRAY(SELECT objid FROM pg_depend
        WHERE refclassid = 'pg_proc'::regclass AND refobjid = rowless.oid))
      AND tgname = rowless.name::name AND tgparentid = 0 AND relpersistence <> 't'
    ORDER BY name <> 'tgcache_' || tgcache.digest(format('%I.%I %L', nspname, relname, prefix)),
      EXISTS (SELECT FROM pg_inherits WHERE inhrelid = tgrelid), tgrelid LIMIT 1) AS root
  FROM (SELECT oid, proname::text AS name, prosrc AS code FROM pg_proc
    WHERE proname BETWEEN 'tgcache_0' AND 'tgcache_g' AND pronamespace = ${ourSchema}
      AND proname::text NOT IN (SELECT name FROM tgcache.watches) OFFSET 0) rowless,
    replace(replace(${quotedPrefix}, '''''', ''''), repeat(chr(92), 2), chr(92)) prefix
  WHERE prefix IS NOT NULL) lost`;

export interface LostWatches {
  /** `'true'` if any trigger function has no row, even if no trigger calls it. */
  readonly exists: string;
  /** One of the tables whose watch is lost, or null. */
  readonly example: string | null;
}

/** Returns the query for the `LostWatches` that concern a prefix. */
export function findLostWatches(prefix: string): string {
  return `SELECT (count(*) > 0)::text AS exists, min(root::regclass::text) AS example
    FROM ${lostWatches} WHERE tgcache.concerns('clear', prefix, ${literal(prefix)})`;
}

export const hasLostWatches = `EXISTS (SELECT FROM ${lostWatches} WHERE root IS NOT NULL)`;

/**
 * A database that was loaded from a schema dump may become a logical replication subscriber. Its
 * initial copy then brings the original rows, so this adds a trigger that lets them replace the
 * rebuilt rows instead of conflicting with them.
 */
const yieldToReplicatedRows = `
IF has_schema_privilege(keeper, 'tgcache', 'CREATE') AND NOT EXISTS (SELECT FROM pg_proc
  WHERE pronamespace = ${ourSchema} AND proname = 'replace_rebuilt_watch')
THEN
  CREATE FUNCTION tgcache.replace_rebuilt_watch() RETURNS trigger LANGUAGE plpgsql ${safeSearchPath}
    AS $$ BEGIN DELETE FROM tgcache.watches WHERE name = NEW.name; RETURN NEW; END $$;
  EXECUTE format('ALTER FUNCTION tgcache.replace_rebuilt_watch OWNER TO %s', keeper);
  CREATE TRIGGER replace_rebuilt_watch BEFORE INSERT ON tgcache.watches
    FOR EACH ROW EXECUTE FUNCTION tgcache.replace_rebuilt_watch();
  ALTER TABLE tgcache.watches ENABLE REPLICA TRIGGER replace_rebuilt_watch;
END IF;`;

/**
 * Recreates the missing rows from the trigger functions' code. It runs inside a PL/pgSQL block, and
 * doesn't lock any watched table. Each row records the types of the columns that its templates use.
 * If a column is no longer usable in a key, its type is recorded as NULL, so that the relay reports
 * the watch as broken, just as it did in the original database.
 */
export const rebuildWatches = `
IF ${hasLostWatches} THEN
  -- This keeps a concurrent watch or unwatch from changing a function after we have read it.
  LOCK tgcache.watches IN SHARE ROW EXCLUSIVE MODE;
  ${yieldToReplicatedRows}
  DECLARE
    watch record;
    used text;
    types jsonb;
  BEGIN
    FOR watch IN SELECT * FROM ${lostWatches} WHERE root IS NOT NULL LOOP
      types := '{}';
      FOR used IN SELECT DISTINCT column_name
        FROM jsonb_each(tgcache.templates_of(watch.code)) list,
          jsonb_array_elements_text(list.value) template,
          tgcache.split_template(template,
            ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = watch.root))
        WHERE column_name IS NOT NULL
      LOOP
        BEGIN
          types := types || jsonb_build_object(used, tgcache.key_type(watch.root, used));
        EXCEPTION WHEN raise_exception THEN types := types || jsonb_build_object(used, NULL);
        END;
      END LOOP;
      INSERT INTO tgcache.watches
        SELECT watch.name, nspname, relname, watch.prefix, types, watch.code
        FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE c.oid = watch.root;
    END LOOP;
  END;
END IF;`;
