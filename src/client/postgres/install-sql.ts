/**
 * The SQL that installs, repairs, upgrades and removes the `tgcache` schema. Installing and
 * uninstalling are each a single idempotent statement. They examine the objects themselves instead
 * of trusting a version marker, because tools drop and restore objects selectively.
 */
import { inspectionFunctions } from './inspection-sql.js';
import { hasLostWatches, rebuildWatches } from './lost-watches-sql.js';
import { relayFunctions } from './outbox-sql.js';
import {
  allowFunction,
  completeOldAllows,
  isPublicFunction,
  ourPublicFunctions,
  publicFunctions,
  shouldReplaceAllow,
} from './permissions-sql.js';
import { checkPublications } from './publications-sql.js';
import { literal, locks, ourSchema, outboxOwner, schemaVersion } from './sql-text.js';
import { areTablesComplete, createTables, tableNames } from './tables-sql.js';
import { triggerFunctions } from './triggers-sql.js';
import { upgradeFunctions, upgradeOutbox, upgradeTriggers } from './upgrade-sql.js';
import { watchFunctions } from './watch-sql.js';

/** The schema's comment begins with this, which is one way to recognize it. */
const label = 'Invalidations for tgcache, version ';

const createObjects = `${createTables}
${upgradeFunctions}
${triggerFunctions}
${inspectionFunctions}
${watchFunctions}
${relayFunctions}
${allowFunction}

CREATE OR REPLACE FUNCTION tgcache.version() RETURNS integer
  LANGUAGE sql AS 'SELECT ${schemaVersion}';`;

const functionNames = Array.from(
  createObjects.matchAll(/^CREATE OR REPLACE FUNCTION tgcache\.(\w+)/gm),
  ([, name]) => name!,
);
const allTables = tableNames.map((name) => `tgcache.${name}`).join(', ');
/** The tables, and the `backlog` view, which counts the outbox's rows per prefix. */
const relationNames = [...tableNames, 'backlog'];

const ourFunctions = (names: readonly string[]) =>
  `pg_proc WHERE pronamespace = ${ourSchema} AND proname = ANY (${literal(names)}::name[])`;
const ourRelations = (names: readonly string[]) =>
  `pg_class WHERE relnamespace = ${ourSchema} AND relname = ANY (${literal(names)}::name[])`;
const hasFunctions = (names: readonly string[]) =>
  `(SELECT count(DISTINCT proname) = ${names.length} FROM ${ourFunctions(names)})`;
const hasRelations = (names: readonly string[]) =>
  `(SELECT count(*) = ${names.length} FROM ${ourRelations(names)})`;

const hasLabel = `starts_with(obj_description(${ourSchema}, 'pg_namespace'), '${label}') IS TRUE`;
/**
 * True if we created the schema. Its comment may have been lost, so we also recognize it by the
 * names of two of our functions, or of two of our tables.
 */
const isOurs = `(${hasLabel} OR ${hasFunctions(['identity_of', 'settle'])}
    OR ${hasRelations(['outbox', 'incarnation'])})`;
const ownsSchema = `(SELECT pg_has_role(nspowner, 'USAGE')
  FROM pg_namespace WHERE nspname = 'tgcache')`;

/**
 * An expression for the installed version, or 0 if nothing usable is installed. Any role can run
 * it. Only version 1's outbox has a `GENERATED AS IDENTITY` column. That is checked before
 * `tgcache.version()`, because restoring a dump of version 1 over a later version brings back the
 * old table but leaves the newer functions in place.
 */
export const installedVersion = `(CASE
    WHEN NOT (${hasRelations(tableNames)} AND ${hasFunctions(['read', 'claim', 'settle', 'watch'])})
    THEN 0
    WHEN EXISTS (SELECT FROM pg_attribute
      WHERE attrelid = (SELECT oid FROM ${ourRelations(['outbox'])}) AND attidentity <> '') THEN 1
    ELSE coalesce((SELECT max(substring(prosrc FROM '[0-9]+')::integer)
      FROM ${ourFunctions(['version'])}), 1) END)`;

/**
 * Finds the owners of SECURITY DEFINER functions who can't write to the outbox. That happens if the
 * tables are given a new owner and the functions aren't, and it makes the triggers fail.
 */
const lockedOutOwners = `SELECT DISTINCT proowner::regrole FROM pg_proc
    WHERE pronamespace = ${ourSchema} AND prosecdef
    AND NOT has_table_privilege(proowner, (SELECT oid FROM ${ourRelations(['outbox'])}), 'INSERT')`;

const canReadWatches = `has_schema_privilege(${ourSchema}, 'USAGE')
    AND has_table_privilege((SELECT oid FROM ${ourRelations(['watches'])}), 'SELECT')
    AND (SELECT bool_and(has_function_privilege(oid, 'EXECUTE')) FROM ${ourFunctions(['digest'])})`;

const createSchema = `
IF ${ourSchema} IS NULL THEN
  CREATE SCHEMA tgcache;
  REVOKE ALL ON SCHEMA tgcache FROM PUBLIC;
ELSIF NOT ${isOurs} AND EXISTS (SELECT FROM pg_depend
  WHERE refclassid = 'pg_namespace'::regclass AND refobjid = ${ourSchema} AND deptype = 'n')
THEN
  RAISE duplicate_schema USING MESSAGE =
    'schema "tgcache" already exists and contains other objects: move them, or rename the schema';
END IF;`;

/**
 * Gives new objects to `keeper`, the outbox's owner, even if a superuser runs the upgrade. It also
 * lets everyone execute the functions, which check permissions themselves. That way, a role that
 * was granted access with the SQL function `tgcache.allow` can use the new functions too.
 */
const shareObjects = `
FOR item IN SELECT 'FUNCTION ' || oid::regprocedure AS object, proowner AS owner
    FROM ${ourFunctions(functionNames)}
  UNION ALL SELECT 'TABLE ' || oid::regclass, relowner FROM ${ourRelations(relationNames)}
LOOP
  IF starts_with(item.object, 'FUNCTION') THEN
    EXECUTE format('GRANT EXECUTE ON %s TO PUBLIC', item.object);
  END IF;
  IF item.owner <> keeper AND has_schema_privilege(keeper, 'tgcache', 'CREATE') THEN
    EXECUTE format('ALTER %s OWNER TO %s', item.object, keeper);
  END IF;
END LOOP;`;

/**
 * Creates the functions that applications call, such as `tgcache_invalidate`. They go in `home`,
 * which is a schema on the search path if possible. Everyone may execute them, but they only work
 * for roles that may write to the outbox, so `tgcache.allow` needn't be called again.
 */
const createPublicFunctions = publicFunctions.map(
  ([name, parameters, values]) => `
IF NOT EXISTS (SELECT FROM pg_proc WHERE proname = '${name}') THEN
  EXECUTE format($function$
    CREATE FUNCTION %I.${name}(${parameters}) RETURNS void LANGUAGE plpgsql STRICT AS $$
    BEGIN INSERT INTO tgcache.outbox (kind, name, tag) VALUES (${values}); END $$
  $function$, home);
  EXECUTE format('GRANT EXECUTE ON FUNCTION %I.${name}(${parameters}) TO PUBLIC', home);
END IF;`,
);

/** The statements may run inside a migration, whose settings must stay as they were. */
const saveSettings = `saved_timeout text := current_setting('lock_timeout');
  saved_jit text := current_setting('jit');
  saved_messages text := current_setting('client_min_messages');`;
const restoreSettings = `PERFORM set_config('lock_timeout', saved_timeout, true),
  set_config('jit', saved_jit, true), set_config('client_min_messages', saved_messages, true);`;

/** Builds the install statement. `checks` runs first, and `handler` is its EXCEPTION clause. */
const installWith = (checks: string, handler: string) => `DO $install$
DECLARE
  ${saveSettings}
  home text := coalesce((SELECT name FROM unnest(current_schemas(false) || 'public'::name)
      WITH ORDINALITY path(name, nth) JOIN pg_namespace n ON nspname = name
    WHERE has_schema_privilege(n.oid, 'CREATE')
    ORDER BY name = 'public' AND name = ANY (current_schemas(false)) DESC, nth LIMIT 1), 'tgcache');
  installed integer := 0;
  is_complete boolean;
  has_lost_watches boolean;
  is_locked boolean := false;
  keeper regrole;
  item record;
BEGIN
IF current_setting('server_version_num')::integer < 130000 THEN
  RAISE 'tgcache needs PostgreSQL 13 or later';
END IF;
SET LOCAL jit = off;
${checks}
-- Take a lock only if something has to change, and then look again.
LOOP
  installed := ${installedVersion};
  keeper := coalesce(${outboxOwner}, (SELECT min(proowner) FROM ${ourFunctions(['settle'])}));
  is_complete := installed = ${schemaVersion} AND ${areTablesComplete}
    AND ${hasRelations(relationNames)} AND ${hasFunctions(functionNames)};
  has_lost_watches := false;
  IF is_complete AND ${canReadWatches} THEN has_lost_watches := ${hasLostWatches}; END IF;
  IF installed > ${schemaVersion} OR is_complete AND (${hasLabel} OR NOT ${ownsSchema})
    AND NOT has_lost_watches AND NOT ${shouldReplaceAllow}
    AND (SELECT count(DISTINCT proname) FROM pg_proc WHERE ${isPublicFunction})
      = ${publicFunctions.length}
    AND NOT EXISTS (${lockedOutOwners})
  THEN
    ${restoreSettings}
    RETURN;
  END IF;
  EXIT WHEN is_locked;
  IF installed = 0 THEN
    PERFORM pg_advisory_xact_lock(${locks.install});
  ELSIF (NOT is_complete OR has_lost_watches) AND NOT pg_has_role(keeper, 'USAGE') THEN
    RAISE insufficient_privilege
      USING MESSAGE = format('the outbox belongs to the role %s', keeper);
  ELSIF NOT ${areTablesComplete} AND EXISTS (SELECT FROM pg_stat_activity
    WHERE datname = current_database() AND application_name = 'pg_restore')
  THEN
    RAISE object_in_use USING MESSAGE = 'pg_restore is still loading the database';
  ELSE
    SET LOCAL lock_timeout = '1500ms';
    PERFORM pg_advisory_xact_lock(${locks.repair});
  END IF;
  is_locked := true;
END LOOP;
SET LOCAL client_min_messages = warning;
IF ${shouldReplaceAllow} THEN
${completeOldAllows}
END IF;
IF NOT is_complete THEN
${createSchema}
${createObjects}
${shareObjects}
END IF;
IF NOT is_complete OR has_lost_watches THEN
${rebuildWatches}
${upgradeTriggers}
END IF;
IF ${shouldReplaceAllow} THEN
${allowFunction}
END IF;
IF ${ownsSchema} THEN COMMENT ON SCHEMA tgcache IS '${label}${schemaVersion}'; END IF;
${createPublicFunctions.join('')}
FOR item IN ${lockedOutOwners} LOOP
  EXECUTE format('GRANT ALL ON SCHEMA tgcache TO %1$s; GRANT INSERT ON tgcache.outbox TO %1$s;
    GRANT SELECT ON ${allTables} TO %1$s;
    GRANT INSERT, DELETE ON tgcache.watches TO %1$s', item.proowner);
END LOOP;
${upgradeOutbox}
${restoreSettings}
${handler}
END $install$;
`;

/**
 * The statement that `install()` runs. It fails if anything is left undone, so that the caller can
 * report why.
 */
export const strictInstallSql = installWith(checkPublications(isOurs, { warns: false }), '');

/**
 * The statement for migrations (`postgresSql.install`). If it can't change an existing
 * installation, it only warns.
 */
export const installSql = installWith(
  checkPublications(isOurs, { warns: true }),
  `EXCEPTION WHEN OTHERS THEN
  IF installed = 0 THEN RAISE; END IF;
  RAISE WARNING 'the schema tgcache was not upgraded or repaired: %', SQLERRM
    USING HINT = 'Run this statement again as the owner of the outbox.';`,
);

export const uninstallSql = `DO $uninstall$
DECLARE
  ${saveSettings}
  installed regprocedure;
BEGIN
  PERFORM pg_advisory_xact_lock(${locks.install});
  SET LOCAL lock_timeout = '3s';
  FOR installed IN SELECT oid FROM ${ourPublicFunctions} LOOP
    EXECUTE format('DROP FUNCTION %s', installed);
  END LOOP;
  IF ${isOurs} THEN
    -- Writers lock their table before the outbox, so the same order avoids a deadlock with them.
    FOR installed IN SELECT oid FROM pg_proc WHERE pronamespace = ${ourSchema}
      ORDER BY prorettype <> 'trigger'::regtype
    LOOP
      EXECUTE format('DROP FUNCTION %s CASCADE', installed);
    END LOOP;
    DROP TABLE IF EXISTS ${allTables} CASCADE;
    -- An empty schema stays if this role could not create it again.
    IF ${ownsSchema} THEN
      COMMENT ON SCHEMA tgcache IS NULL;
      IF has_database_privilege(current_database(), 'CREATE')
        THEN DROP SCHEMA tgcache CASCADE; END IF;
    END IF;
  END IF;
  ${restoreSettings}
END $uninstall$;
`;
