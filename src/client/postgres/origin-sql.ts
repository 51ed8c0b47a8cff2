/**
 * The queries for a proof's *origin*, which identifies a database and the state of its watches (see
 * ../source/README.md). They aren't installed as functions, so they also work with version 1 of the
 * schema. Processes of different releases compare their results, so the values must never change.
 */
import { hashOfRows } from './inspection-sql.js';
import { literal, tableOf } from './sql-text.js';

/**
 * Identifies a database by its server's start time and its oid. A stored ID wouldn't work, because
 * it would be copied along with the data. A physical clone has a different start time, and a
 * TEMPLATE copy has a different oid. Neither value depends on the route to the server.
 */
export const databaseColumn = `concat(
  (date_part('epoch', pg_postmaster_start_time()) * 1000000)::bigint, '/',
  (SELECT oid FROM pg_database WHERE datname = current_database())) AS database`;

/**
 * Returns an origin's two columns: `database`, and `watches`, which is a hash that changes whenever
 * a watch with an overlapping prefix does.
 */
export function originColumns(prefix: string): string {
  return `${databaseColumn}, (
    SELECT coalesce(${hashOfRows('hashtext(name)')}, 0)::text FROM tgcache.watches
    WHERE tgcache.concerns('clear', prefix, ${literal(prefix)})) AS watches`;
}

/**
 * Schema version 1 doesn't store a watch's templates, so this searches the trigger function for the
 * code that each template would generate. `code` is the function's text in `tgcache.watches`, and
 * `asked` is the requested watch (see missingColumn()). `tgcache.names_code` generates the code as
 * `ARRAY[...]::text[]`, and only the part inside the brackets is searched for.
 */
const hasTemplatesInVersion1 = `NOT EXISTS (
  SELECT FROM jsonb_each(asked.templates), jsonb_array_elements_text(value) template
  WHERE strpos(code, left(substr(
    tgcache.names_code(ARRAY[template], CASE key WHEN 'keys' THEN asked.prefix ELSE '' END),
    length('ARRAY[') + 1), -length(']::text[]'))) = 0)`;

/**
 * Returns the column `missing`, which describes one of these watches whose templates aren't
 * installed. It is NULL if there is none. A watch whose table no longer exists doesn't count.
 */
export function missingColumn(watches: readonly object[], version: number): string {
  const hasTemplates =
    version === 1 ? hasTemplatesInVersion1 : 'tgcache.templates_of(code) @> asked.templates';
  return `(SELECT min(format('%s on the table %I.%I', templates, schema_name, table_name))
    FROM jsonb_to_recordset(${literal(JSON.stringify(watches))})
      asked(name text, schema_name text, table_name text, prefix text, templates jsonb)
    WHERE CASE WHEN (SELECT ${hasTemplates} FROM tgcache.watches w WHERE w.name = asked.name)
      THEN false ELSE ${tableOf('asked')} IS NOT NULL END) AS missing`;
}
