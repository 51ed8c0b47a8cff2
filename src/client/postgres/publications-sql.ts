/**
 * The SQL that looks for FOR ALL TABLES publications in logical replication, which can't leave out
 * our tables. A PostgreSQL subscriber that lacks those tables stops replicating. The publisher
 * can't see whether its subscribers are ready, so a comment on the publication has to say so.
 * Only its owner can add one, so a session setting works too.
 */
import { literal } from './sql-text.js';

const problem =
  'FOR ALL TABLES publishes the tgcache schema too, which stops every PostgreSQL subscriber ' +
  'that lacks its tables. Install the outbox on each subscriber of ';
const confirmation =
  '. If no subscriber lacks them, say so with a COMMENT ON PUBLICATION that mentions tgcache. ' +
  "If you don't own it, set tgcache.subscribers to 'ready' for this session instead.";

export const canSeePublications = "has_table_privilege('pg_catalog.pg_publication', 'SELECT')";

/** An expression for the text of the warning or error, or NULL if every publication is ready. */
export const publicationAdvice = `(SELECT ${literal(problem)}
    || string_agg(format('the publication %I', pubname), ' and ' ORDER BY pubname)
    || ${literal(confirmation)}
  FROM pg_publication WHERE puballtables
    AND current_setting('tgcache.subscribers', true) IS DISTINCT FROM 'ready'
    AND strpos(coalesce(obj_description(oid, 'pg_publication'), ''), 'tgcache') = 0)`;

/**
 * Returns PL/pgSQL that refuses a first installation unless every publication is ready. If
 * `isInstalled` is true, refusing wouldn't help the subscribers, so it at most warns.
 */
export function checkPublications(isInstalled: string, { warns }: { warns: boolean }): string {
  return `
IF ${canSeePublications} THEN
  DECLARE
    advice text := ${publicationAdvice};
  BEGIN
    IF advice IS NOT NULL AND NOT ${isInstalled} THEN
      RAISE object_not_in_prerequisite_state
        USING MESSAGE = 'tgcache was not installed: ' || advice;
    END IF;
    ${warns ? "IF advice IS NOT NULL THEN RAISE WARNING '%', advice; END IF;" : ''}
  END;
END IF;`;
}
