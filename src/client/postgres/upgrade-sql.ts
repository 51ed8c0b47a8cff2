/**
 * The SQL that upgrades version 1 of the schema in place, without rewriting a table or locking a
 * watched table. Version 1's functions `parse`, `names_code` and `inspect` aren't dropped, because
 * a running call may still need them.
 */
import { literal, safeSearchPath } from './sql-text.js';
import { newRowId } from './tables-sql.js';

/**
 * The words that divide up version 1's trigger code. A template's parts are listed between
 * `num_nulls` and `concat`, and `tags :=` separates the key templates from the tag templates.
 */
const markers = 'num_nulls|concat|tags :=';
/** Matches the literals, column references and markers in the trigger code of version 1. */
const tokens = `(E{0,1}'([^']|'')*'|(NEW|OLD)[.]("([^"]|"")*"|[a-z0-9_]+)|${markers})`;

export const upgradeFunctions = `
-- Version 1 did not store templates, but each call of num_nulls in its code lists their parts.
CREATE OR REPLACE FUNCTION tgcache.recover_templates(code text) RETURNS jsonb
LANGUAGE plpgsql STABLE ${safeSearchPath} AS $$
DECLARE
  token text;
  template text;
  templates text[];
  keys text[];
BEGIN
  FOR token IN SELECT (regexp_matches(code, ${literal(tokens)}, 'g'))[1] LOOP
    CASE
      WHEN token = 'tags :=' THEN keys := templates; templates := NULL;
      WHEN token = 'num_nulls' THEN template := '';
      WHEN template IS NULL THEN NULL;
      WHEN token = 'concat' THEN templates := templates || template; template := NULL;
      WHEN token ~ '^(NEW|OLD)' THEN template := template || '{' || (parse_ident(token))[2] || '}';
      ELSE
        token := left(substr(ltrim(token, 'E'), 2), -1);
        token := replace(replace(token, '''''', ''''), repeat(chr(92), 2), chr(92));
        template := template || replace(replace(token, '{', '{{'), '}', '}}');
    END CASE;
  END LOOP;
  RETURN jsonb_build_object(
    'keys', ARRAY(SELECT DISTINCT unnest(keys) COLLATE "C" ORDER BY 1),
    'tags', ARRAY(SELECT DISTINCT unnest(templates) COLLATE "C" ORDER BY 1));
END $$;`;

/**
 * Regenerates the trigger functions of version 1, which we recognize because their code doesn't
 * begin with a comment that lists the templates. A function that this role can't change
 * (`can_store`) is skipped. It keeps working, and is replaced the next time its owner calls
 * `watch`.
 */
export const upgradeTriggers = `
PERFORM tgcache.store_watch(ROW(name, schema_name, table_name, prefix, columns,
    tgcache.trigger_code(w,
      ARRAY(SELECT jsonb_array_elements_text(templates -> 'keys')),
      ARRAY(SELECT jsonb_array_elements_text(templates -> 'tags'))))::tgcache.watches)
  FROM unnest(ARRAY(SELECT outdated FROM tgcache.watches outdated
    WHERE NOT starts_with(code, '-- ') AND tgcache.can_store(name) FOR UPDATE)) w,
    tgcache.recover_templates(code) templates;`;

const lockAttempts = 3;

/**
 * In version 1, the outbox's `id` is an identity column, whose sequence changes the application's
 * `lastval()`. This gives it the default `newRowId` instead. This must be the last step, because it
 * blocks writers until the commit.
 */
export const upgradeOutbox = `
IF pg_get_serial_sequence('tgcache.outbox', 'id') IS NOT NULL THEN
  -- Waiting for this lock cancels an autovacuum, and doesn't hold up writers.
  LOCK tgcache.outbox IN SHARE UPDATE EXCLUSIVE MODE;
  SET LOCAL lock_timeout = '200ms';
  FOR attempt IN 1 .. ${lockAttempts} LOOP
    BEGIN
      ALTER TABLE tgcache.outbox ALTER id DROP IDENTITY;
      ALTER TABLE tgcache.outbox ALTER id SET DEFAULT ${newRowId};
      EXIT;
    EXCEPTION WHEN lock_not_available THEN
      IF attempt = ${lockAttempts} THEN RAISE; END IF;
      PERFORM pg_sleep(0.2);
    END;
  END LOOP;
END IF;`;
