/**
 * The queries that identify a database and the state of its watches. They are not installed, so
 * they also work with the SQL of version 1. Processes of different releases compare their results,
 * so the values must never change.
 */
import { hashOfRows } from './inspection-sql.js';
import { literal, tableOf } from './sql-text.js';

/**
 * Any stored value would be copied along with the data. A physical clone has another start time,
 * and a TEMPLATE copy has another oid. Neither depends on the route to the server.
 */
export const databaseColumn = `concat(
  (date_part('epoch', pg_postmaster_start_time()) * 1000000)::bigint, '/',
  (SELECT oid FROM pg_database WHERE datname = current_database())) AS database`;

/** Returns the columns of an `Origin`. */
export function originColumns(prefix: string): string {
  return `${databaseColumn}, (
    SELECT coalesce(${hashOfRows('hashtext(name)')}, 0)::text FROM tgcache.watches
    WHERE tgcache.concerns('clear', prefix, ${literal(prefix)})) AS watches`;
}

/** Version 1 doesn't list its templates, so this looks for the code that it generates for each. */
const hasTemplatesInVersion1 = `NOT EXISTS (
  SELECT FROM jsonb_each(asked.templates), jsonb_array_elements_text(value) template
  WHERE strpos(code, left(substr(
    tgcache.names_code(ARRAY[template], CASE key WHEN 'keys' THEN asked.prefix ELSE '' END),
    length('ARRAY[') + 1), -length(']::text[]'))) = 0)`;

/** Returns a column that describes a watch whose table exists without its templates. */
export function missingColumn(watches: readonly object[], version: number): string {
  const hasTemplates =
    version === 1 ? hasTemplatesInVersion1 : 'tgcache.templates_of(code) @> asked.templates';
  return `(SELECT min(format('%s on the table %I.%I', templates, schema_name, table_name))
    FROM jsonb_to_recordset(${literal(JSON.stringify(watches))})
      asked(name text, schema_name text, table_name text, prefix text, templates jsonb)
    WHERE CASE WHEN (SELECT ${hasTemplates} FROM tgcache.watches w WHERE w.name = asked.name)
      THEN false ELSE ${tableOf('asked')} IS NOT NULL END) AS missing`;
}
