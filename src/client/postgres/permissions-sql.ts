/** The functions that applications call to invalidate, and the SQL that lets roles use them. */
import { literal, ourSchema, safeSearchPath } from './sql-text.js';

/**
 * Each function's name, its parameters, and the values of the outbox row that it inserts. The
 * functions run with their caller's permissions, and do nothing if an argument is NULL.
 */
export const publicFunctions = [
  ['tgcache_invalidate', 'key text', "'key', $1, NULL"],
  ['tgcache_invalidate_tag', 'prefix text, tag text', "'tag', $1, $2"],
  ['tgcache_clear', 'start text', "'clear', $1, NULL"],
] as const;
const publicNames = publicFunctions.map(([name]) => name);
export const isPublicFunction = `proname = ANY (${literal(publicNames)}::name[])`;

/** Follows FROM to select those functions, without unrelated ones that have the same names. */
export const ourPublicFunctions = `pg_proc
    WHERE ${isPublicFunction} AND prosrc LIKE '%tgcache.outbox%'`;
const canShareFunction = `has_schema_privilege(pronamespace, 'USAGE')
    AND has_function_privilege(oid, 'EXECUTE WITH GRANT OPTION')`;

/**
 * Creates `tgcache.allow`, which grants a role everything that it needs. The `publicFunctions` are
 * outside the `tgcache` schema, and every role can normally call them. So privileges on them and
 * their schema are only granted if the role lacks them, because they were revoked from PUBLIC.
 */
export const allowFunction = `
-- Lets a role run the relay, invalidate, watch its own tables and dump ours.
CREATE OR REPLACE FUNCTION tgcache.allow(who regrole) RETURNS void
LANGUAGE plpgsql ${safeSearchPath} AS $$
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

/** Release 0.11.0 and earlier ones installed an `allow` that ignores the public functions. */
const oldAllow = `pg_proc WHERE pronamespace = ${ourSchema} AND proname = 'allow'
    AND strpos(prosrc, '${publicNames[0]}') = 0`;

/**
 * True if the old `allow` is installed and this role can replace it. The old function has the same
 * schema version and still works in most databases, so a role that can't replace it doesn't get a
 * warning.
 */
export const shouldReplaceAllow = `EXISTS (SELECT FROM ${oldAllow}
    AND pg_has_role(proowner, 'USAGE')
    AND has_schema_privilege(pronamespace, 'CREATE') AND has_schema_privilege(pronamespace, 'USAGE')
    AND NOT current_setting('transaction_read_only')::boolean)`;

/**
 * True if the function owner's default privileges don't let PUBLIC execute new functions. In the
 * catalogs, namespace 0 means all schemas, and grantee 0 means PUBLIC.
 */
const isWithheldByDefault = `EXISTS (SELECT FROM pg_default_acl
    WHERE defaclrole = proowner AND defaclnamespace IN (0, pronamespace) AND defaclobjtype = 'f'
    HAVING bool_or(defaclnamespace = 0)
    AND NOT bool_or(0 IN (SELECT grantee FROM aclexplode(defaclacl))))`;

/**
 * The old `allow` didn't grant EXECUTE on the `publicFunctions`. This grants it to the roles that
 * were passed to it, which we recognize by their INSERT privilege on the outbox.
 *
 * It only does so if the owner's default privileges keep PUBLIC from running new functions, and the
 * role can't run any of the three. In all other cases, we assume that an administrator has withheld
 * the privilege on purpose.
 */
export const completeOldAllows = `
FOR item IN SELECT signature, grantee::regrole
  FROM (SELECT oid::regprocedure AS signature FROM ${ourPublicFunctions}
      AND NOT prosecdef AND ${isWithheldByDefault} AND ${canShareFunction}) functions,
    aclexplode((SELECT relacl FROM pg_class
      WHERE relnamespace = ${ourSchema} AND relname = 'outbox'))
  WHERE privilege_type = 'INSERT' AND grantee <> 0
  AND NOT EXISTS (SELECT FROM ${ourPublicFunctions}
    AND has_function_privilege(grantee, oid, 'EXECUTE'))
  -- Sorting finds all rows before the first grant changes the condition.
  ORDER BY grantee
LOOP
  EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO %s', item.signature, item.grantee);
END LOOP;`;
