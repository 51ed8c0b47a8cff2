/**
 * Pieces that all our SQL shares. The installed SQL contains no question mark and no backslash,
 * because some migration tools treat those as placeholders and escapes.
 */

/** The version of the tables and functions that `install` creates. */
export const schemaVersion = 2;

/** The ASCII bytes of 'tgca', which set our advisory locks apart from the application's. */
const lockKey = 1_952_932_705;
/**
 * The arguments of our advisory locks: for the first installation, for relays, and for updating or
 * repairing an existing installation. The application's writes never wait for them.
 */
export const locks = { install: `${lockKey}, 0`, relay: `${lockKey}, 1`, repair: `${lockKey}, 2` };
/** The first argument of the lock that makes concurrent `unwatch` calls for a table take turns. */
export const unwatchLockKey = lockKey + 1;

/** Keeps a caller from hijacking a function with objects on its own `search_path`. */
export const safeSearchPath = 'SET search_path = pg_catalog, pg_temp';

/** Unlike a cast to regnamespace or regclass, these lookups need no permission on the schema. */
export const ourSchema = "(SELECT oid FROM pg_namespace WHERE nspname = 'tgcache')";
export const outboxOwner = `(SELECT relowner FROM pg_class
    WHERE relname = 'outbox' AND relnamespace = ${ourSchema})`;

/**
 * Returns a subquery for the oid of the table that a row's `schema_name` and `table_name` identify.
 */
export function tableOf(row: string): string {
  return `(SELECT oid FROM pg_class WHERE relname = ${row}.table_name::name
      AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = ${row}.schema_name::name))`;
}

export type SqlValue = string | number | boolean | undefined | readonly string[];

/**
 * Returns an SQL literal that means the same under any connection setting, such as
 * `standard_conforming_strings`.
 */
export function literal(value: SqlValue): string {
  if (value === undefined) return 'NULL';
  if (typeof value === 'object') return `ARRAY[${value.map(literal).join(', ')}]::text[]`;
  if (typeof value !== 'string') return String(value);
  if (value.includes('\0')) throw new TypeError('PostgreSQL does not accept NUL in text');
  return `E'${value.replace(/['\\]/g, '$&$&')}'`;
}
