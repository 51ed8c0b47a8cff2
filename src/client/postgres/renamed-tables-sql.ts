/**
 * Finds a watched table that was renamed. The relay's SQL only suggests removing such a watch, but
 * that would leave the table's rows cached with nothing to invalidate them.
 */
import { literal, tableOf } from './sql-text.js';

/** Returns a query for the column `advice`. It has no row if no table of the prefix was renamed. */
export function findRenamedTable(prefix: string): string {
  const message =
    'the table %I.%I was renamed to %I.%I: watch the new name first, and then unwatch the old one';
  return `SELECT format(${literal(message)}, schema_name, table_name, nspname, relname) AS advice
    FROM tgcache.watches w JOIN pg_trigger ON tgname = w.name::name AND tgparentid = 0
      JOIN pg_class c ON c.oid = tgrelid JOIN pg_namespace n ON n.oid = relnamespace
    WHERE tgcache.concerns('clear', prefix, ${literal(prefix)}) AND ${tableOf('w')} IS NULL
    ORDER BY 1 LIMIT 1`;
}
