/** The SQL that installs and removes everything. Each is one statement, and can be repeated. */
import { fixedPath, lockKey, outboxTables, relayFunctions } from './outbox-sql.js';
import { triggerFunctions } from './triggers-sql.js';

/** The comment of the schema begins with this, and ends with the version of its contents. */
const label = 'Invalidations for tgcache, version ';
const isInstalled = `EXISTS (SELECT FROM pg_namespace WHERE nspname = 'tgcache'
    AND starts_with(obj_description(oid, 'pg_namespace'), '${label}'))`;

/** They run with the permissions of their caller, and do nothing for a NULL. */
const publicFunctions = [
  ['tgcache_invalidate', 'key text', "'key', $1, NULL"],
  ['tgcache_invalidate_tag', 'prefix text, tag text', "'tag', $1, $2"],
  ['tgcache_clear', 'start text', "'clear', $1, NULL"],
] as const;

const createPublicFunctions = publicFunctions.map(
  ([name, parameters, values]) => `
EXECUTE format($function$
  CREATE FUNCTION %I.${name}(${parameters}) RETURNS void LANGUAGE plpgsql STRICT AS $$
  BEGIN INSERT INTO tgcache.outbox (kind, name, tag) VALUES (${values}); END $$
$function$, home);`,
);

export const installSql = `DO $install$
DECLARE
  home text := CASE WHEN 'public' = ANY (current_schemas(false))
    THEN 'public' ELSE coalesce(current_schema(), 'public') END;
BEGIN
IF current_setting('server_version_num')::integer < 130000 THEN
  RAISE 'tgcache needs PostgreSQL 13 or later';
END IF;
PERFORM pg_advisory_xact_lock(${lockKey}, 0);
IF ${isInstalled} THEN RETURN; END IF;
CREATE SCHEMA tgcache;
COMMENT ON SCHEMA tgcache IS '${label}1';
REVOKE ALL ON SCHEMA tgcache FROM PUBLIC;
${outboxTables}
${triggerFunctions}
${relayFunctions}

-- Lets a role run the relay and invalidate.
CREATE FUNCTION tgcache.allow(who regrole) RETURNS void LANGUAGE plpgsql ${fixedPath} AS $$
BEGIN
  EXECUTE format('GRANT USAGE ON SCHEMA tgcache TO %1$s;
    GRANT SELECT ON ALL TABLES IN SCHEMA tgcache TO %1$s;
    GRANT INSERT, UPDATE, DELETE ON tgcache.outbox, tgcache.prefixes, tgcache.incarnation TO %1$s;
    GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA tgcache TO %1$s', who);
END $$;
${createPublicFunctions.join('\n')}
END $install$;
`;

export const uninstallSql = `DO $uninstall$
DECLARE
  installed regprocedure;
BEGIN
  PERFORM pg_advisory_xact_lock(${lockKey}, 0);
  IF NOT ${isInstalled} THEN RETURN; END IF;
  SET LOCAL lock_timeout = '3s';
  FOR installed IN SELECT oid FROM pg_proc WHERE prosrc LIKE '%tgcache.outbox%'
    AND proname IN (${publicFunctions.map(([name]) => `'${name}'`).join(', ')})
  LOOP
    EXECUTE format('DROP FUNCTION %s', installed);
  END LOOP;
  DROP SCHEMA tgcache CASCADE;
END $uninstall$;
`;
