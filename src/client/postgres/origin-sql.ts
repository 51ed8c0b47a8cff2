/**
 * The queries for a proof's *origin*, which identifies a database and the state of its watches (see
 * ../source/README.md). Processes of different releases compare their results, so the values must
 * never change.
 */
import { noWatches } from '../source/source.js';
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
    SELECT coalesce(${hashOfRows('hashtext(name)')}, ${noWatches})::text FROM tgcache.watches
    WHERE tgcache.concerns('clear', prefix, ${literal(prefix)})) AS watches`;
}

/**
 * Returns the column `missing`, which describes one of these watches whose templates aren't
 * installed. It is NULL if there is none. A watch whose table no longer exists doesn't count.
 */
export function missingColumn(watches: readonly object[]): string {
  return `(SELECT min(format('%s on the table %I.%I', templates, schema_name, table_name))
    FROM jsonb_to_recordset(${literal(JSON.stringify(watches))})
      asked(name text, schema_name text, table_name text, prefix text, templates jsonb)
    WHERE CASE WHEN (SELECT tgcache.templates_of(code) @> asked.templates
        FROM tgcache.watches w WHERE w.name = asked.name)
      THEN false ELSE ${tableOf('asked')} IS NOT NULL END) AS missing`;
}
