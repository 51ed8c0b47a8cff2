/** The functions that applications call to invalidate, and the SQL that lets roles use them. */
import { fixedPath, literal, ourSchema } from './sql-text.js';

/** They run with the permissions of their caller, and do nothing for a NULL. */
export const publicFunctions = [
  ['tgcache_invalidate', 'key text', "'key', $1, NULL"],
  ['tgcache_invalidate_tag', 'prefix text, tag text', "'tag', $1, $2"],
  ['tgcache_clear', 'start text', "'clear', $1, NULL"],
] as const;
const publicNames = publicFunctions.map(([name]) => name);
export const isPublicFunction = `proname = ANY (${literal(publicNames)}::name[])`;

export const ourPublicFunctions = `pg_proc
    WHERE ${isPublicFunction} AND prosrc LIKE '%tgcache.outbox%'`;
const canShareFunction = `has_schema_privilege(pronamespace, 'USAGE')
    AND has_function_privilege(oid, 'EXECUTE WITH GRANT OPTION')`;

/** Outside our schema, it only grants what the role lacks because PUBLIC has lost it. */
export const allowFunction = `
-- Lets a role run the relay, invalidate, watch its own tables and dump ours.
CREATE OR REPLACE FUNCTION tgcache.allow(who regrole) RETURNS void
LANGUAGE plpgsql ${fixedPath} AS $$
DECLARE
  item record;
BEGIN
  EXECUTE format('GRANT USAGE ON SCHEMA tgcache TO %1$s;
    GRANT SELECT ON ALL TABLES IN SCHEMA tgcache TO %1$s;
    GRANT INSERT, UPDATE, DELETE ON tgcache.outbox, tgcache.prefixes, tgcache.incarnation TO %1$s;
    GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA tgcache TO %1$s', who);
  FOR item IN SELECT 'EXECUTE ON FUNCTION ' || oid::regprocedure AS privilege,
      ${canShareFunction} AS can_grant
    FROM ${ourPublicFunctions} AND NOT has_function_privilege(who, oid, 'EXECUTE')
    UNION SELECT 'USAGE ON SCHEMA ' || pronamespace::regnamespace,
      has_schema_privilege(pronamespace, 'USAGE WITH GRANT OPTION')
    FROM ${ourPublicFunctions} AND NOT has_schema_privilege(who, pronamespace, 'USAGE')
  LOOP
    IF item.can_grant THEN EXECUTE format('GRANT %s TO %s', item.privilege, who);
    ELSE RAISE WARNING '% cannot call the tgcache_* functions until the owner runs GRANT % TO %',
      who, item.privilege, who;
    END IF;
  END LOOP;
END $$;`;

/**
 * Release 0.11.0 installed an `allow` that ignores the public functions. Replacing it needs no new
 * schema version, which would keep that release's `install` from repairing anything. The old one
 * still works in most databases, so a role that can't replace it leaves it without a warning.
 */
export const shouldReplaceAllow = `EXISTS (SELECT FROM pg_proc
    WHERE pronamespace = ${ourSchema} AND proname = 'allow'
    AND strpos(prosrc, '${publicNames[0]}') = 0 AND pg_has_role(proowner, 'USAGE')
    AND has_schema_privilege(pronamespace, 'CREATE') AND has_schema_privilege(pronamespace, 'USAGE')
    AND NOT current_setting('transaction_read_only')::boolean)`;

/**
 * Only roles that may write to the outbox can use them, so earlier `allow` calls stay valid. That
 * isn't true of a function that the owner has changed to SECURITY DEFINER.
 */
export const sharePublicFunctions = `
FOR item IN SELECT oid::regprocedure AS signature FROM ${ourPublicFunctions}
  AND NOT prosecdef AND NOT has_function_privilege('public', oid, 'EXECUTE') AND ${canShareFunction}
LOOP
  EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO PUBLIC', item.signature);
END LOOP;`;
