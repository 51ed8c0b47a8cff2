/**
 * The SQL that warns about FOR ALL TABLES publications in logical replication, which can't leave
 * out our tables. A PostgreSQL subscriber that lacks those tables stops replicating. Other
 * consumers such as Debezium don't, so this is a warning and not an error.
 */
import { literal } from './sql-text.js';

const problem =
  'FOR ALL TABLES publishes the tgcache schema too, which stops every PostgreSQL subscriber ' +
  'that lacks its tables. Run install() or postgresSql.install on each subscriber of ';
const silencing =
  '. If no subscriber lacks them, silence this warning with a COMMENT ON PUBLICATION that ' +
  'mentions tgcache.';

export const canSeePublications = "has_table_privilege('pg_catalog.pg_publication', 'SELECT')";

/** An expression for the text of the warning, or NULL if there is nothing to warn about. */
export const publicationWarning = `(SELECT ${literal(problem)}
    || string_agg(format('the publication %I', pubname), ' and ' ORDER BY pubname)
    || ${literal(silencing)}
  FROM pg_publication WHERE puballtables
    AND strpos(coalesce(obj_description(oid, 'pg_publication'), ''), 'tgcache') = 0)`;

/** Runs inside a PL/pgSQL block. */
export const warnAboutPublications = `
IF ${canSeePublications} THEN
  DECLARE
    advice text := ${publicationWarning};
  BEGIN
    IF advice IS NOT NULL THEN RAISE WARNING '%', advice; END IF;
  END;
END IF;`;
