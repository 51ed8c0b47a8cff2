/**
 * The SQL that finds and rebuilds lost watches. A schema-only dump has a watch's function and
 * triggers, but not its row in `tgcache.watches`, and without that row nothing inspects the table.
 * It relies on nothing new in the schema, so it also works on a dump that an earlier release made.
 */
import { fixedPath, literal, ourSchema } from './sql-text.js';

/** Every version of the trigger code has this line, and no name or template can imitate it. */
const clearingLine =
  " *INSERT INTO tgcache[.]outbox [(]kind, name[)] VALUES [(]'clear', E{0,1}'(([^']|'')*)'[)];";
const quotedPrefix = `substring(code FROM chr(10) || ${literal(clearingLine)})`;

/**
 * Lists the trigger functions that have no row. `root` is the watched table, or NULL if no trigger
 * calls the function. A table that used to have the watched name keeps its trigger, so the table
 * that the function was named after comes first. Unlike `tgfoid`, `pg_depend` has an index.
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
  /** True if a function has no row, even if it has no trigger either. */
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
 * A database that was loaded from a schema dump may become a subscriber. Its initial copy then
 * brings the original rows, which must replace the rebuilt ones instead of conflicting with them.
 */
const yieldToReplicatedRows = `
IF has_schema_privilege(keeper, 'tgcache', 'CREATE') AND NOT EXISTS (SELECT FROM pg_proc
  WHERE pronamespace = ${ourSchema} AND proname = 'replace_rebuilt_watch')
THEN
  CREATE FUNCTION tgcache.replace_rebuilt_watch() RETURNS trigger LANGUAGE plpgsql ${fixedPath}
    AS $$ BEGIN DELETE FROM tgcache.watches WHERE name = NEW.name; RETURN NEW; END $$;
  EXECUTE format('ALTER FUNCTION tgcache.replace_rebuilt_watch OWNER TO %s', keeper);
  CREATE TRIGGER replace_rebuilt_watch BEFORE INSERT ON tgcache.watches
    FOR EACH ROW EXECUTE FUNCTION tgcache.replace_rebuilt_watch();
  ALTER TABLE tgcache.watches ENABLE REPLICA TRIGGER replace_rebuilt_watch;
END IF;`;

/**
 * Runs inside a PL/pgSQL block, and locks no watched table. A column that can no longer be part of
 * a key gets no type, so the relay reports it just as it did in the original database.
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
