/** The public API of `postgres`, with which a database invalidates near caches by itself. */
import { refuseUnknown } from '../option-checks.js';
import type { InvalidationSource, Outbox } from '../source/source.js';
import { Connection, type PostgresClient, queryPoolRow } from './connection.js';
import { PostgresCheck } from './database-check.js';
import { installedVersion, installSql, strictInstallSql, uninstallSql } from './install-sql.js';
import { PostgresOutbox } from './outbox.js';
import { RequestedWatches } from './requested-watches.js';
import { literal, schemaVersion } from './sql-text.js';
import { searchedSchemas } from './watch-sql.js';

/** A `Pool` of the package `pg`, version 8. */
export interface PostgresPool {
  /** The number of its connections. A single `Client` lacks it, and does not work here. */
  readonly totalCount: number;
  /** Runs a query on one of its connections. */
  query(text: string, values?: unknown[]): Promise<{ rows: unknown[] }>;
}

/** The members with which a pool opens its connections. */
interface PoolInsides {
  readonly Client: new (options: unknown) => PostgresClient;
  readonly options: unknown;
}

/** What a change of a row invalidates. In a template, `{id}` stands for the column `id`. */
export interface WatchOptions {
  /** The `prefix` of the near cache. It is required. */
  readonly prefix: string;
  /** Templates of keys without the prefix, such as `'product:{id}'`. The default is none. */
  readonly keys?: readonly string[];
  /** Templates of tags, such as `'lists'` or `'brand:{brand_id}'`. The default is none. */
  readonly tags?: readonly string[];
}

const watchOptions = new Set(['prefix', 'keys', 'tags'] satisfies (keyof WatchOptions)[]);

/** All sources for one pool share their state, so `postgres(pool)` can be called in many places. */
const requestedByPool = new WeakMap<PostgresPool, RequestedWatches>();
const warnedPools = new WeakSet<PostgresPool>();

/** The `source` of near caches in front of PostgreSQL. Create it with `postgres()`. */
export class PostgresSource implements InvalidationSource {
  private readonly requested: RequestedWatches;

  constructor(private readonly pool: PostgresPool) {
    if (typeof (pool as Partial<PoolInsides> | undefined)?.Client !== 'function') {
      throw new TypeError('postgres() needs a Pool of the package pg: use new pg.Pool(...)');
    }
    this.requested = requestedByPool.get(pool) ?? new RequestedWatches();
    requestedByPool.set(pool, this.requested);
  }

  /**
   * Creates the outbox and its functions, or upgrades and repairs them. If it can't change an
   * existing installation, it emits a process warning and succeeds.
   */
  async install(): Promise<void> {
    try {
      await queryPoolRow(this.pool, strictInstallSql);
    } catch (error) {
      const text = `SELECT ${installedVersion}::text AS version`;
      const row = await queryPoolRow<{ version: string }>(this.pool, text).catch(() => {
        throw error;
      });
      const version = Number(row.version);
      if (version === 0) throw error;
      this.warn(version, `install() could not change it: ${(error as Error).message}`);
    }
  }

  /** Removes the outbox, its functions, and the triggers of `watch`. */
  async uninstall(): Promise<void> {
    await queryPoolRow(this.pool, uninstallSql);
    this.requested.clear();
  }

  /**
   * Gives a table triggers that invalidate the keys and tags of each changed row. `table` is
   * spelled as in SQL. It replaces an earlier call for the same table and prefix, and locks the
   * table only if something has to change. If another process removes one of these templates, the
   * caches that use this pool lose their proof until it is back.
   */
  async watch(table: string, options: WatchOptions): Promise<void> {
    checkText(table, 'watch(): the table');
    refuseUnknown(options, watchOptions, 'watch');
    const { prefix, keys = [], tags = [] } = options;
    checkText(prefix, 'watch(): prefix');
    for (const [name, templates] of Object.entries({ keys, tags })) {
      if (!Array.isArray(templates)) throw new TypeError(`watch(): ${name} must be a list`);
      for (const template of templates) checkText(template, `watch(): each of the ${name}`);
    }
    const templates = { keys: [...keys], tags: [...tags] };
    const row = await queryPoolRow<{ name: string; schema: string; relation: string }>(
      this.pool,
      `SELECT tgcache.watch(${[table, prefix, keys, tags].map(literal)}),
        nspname::text AS schema, relname::text AS relation,
        'tgcache_' || tgcache.digest(format('%I.%I %L', nspname, relname, ${literal(prefix)}))
          AS name
      FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
      WHERE c.oid = ${literal(table)}::regclass`,
    );
    const { name, schema, relation } = row;
    this.requested.add({ name, schema_name: schema, table_name: relation, prefix, templates });
  }

  /** Removes the triggers of `watch`. Returns false if the table was not watched for the prefix. */
  async unwatch(table: string, options: Pick<WatchOptions, 'prefix'>): Promise<boolean> {
    checkText(table, 'unwatch(): the table');
    refuseUnknown(options, watchOptions, 'unwatch');
    checkText(options.prefix, 'unwatch(): prefix');
    const row = await queryPoolRow<{ removed: string; schemas: string; relation: string }>(
      this.pool,
      `SELECT tgcache.unwatch(${literal(table)}, ${literal(options.prefix)})::text AS removed,
        to_json(${searchedSchemas('parts')})::text AS schemas, parts[cardinality(parts)] AS relation
      FROM parse_ident(${literal(table)}) parts`,
    );
    this.requested.delete(options.prefix, JSON.parse(row.schemas), row.relation);
    return row.removed === 'true';
  }

  /** Opens the outbox for the relay of a near cache. Applications do not call this. */
  openOutbox(prefix: string): Outbox {
    const { pool, requested } = this;
    const { Client, options } = pool as PostgresPool & PoolInsides;
    const newClient = () => new Client(options);
    const connection = new Connection(newClient, 'this process');
    const onVersion = (version: number) => {
      if (version > 0 && version < schemaVersion) this.warn(version);
    };
    const check = new PostgresCheck({ prefix, connection, pool, requested, onVersion });
    return new PostgresOutbox(new Connection(newClient, 'the relay'), prefix, check);
  }

  private warn(version: number, detail?: string): void {
    if (warnedPools.has(this.pool)) return;
    warnedPools.add(this.pool);
    const [code, problem] =
      version < schemaVersion
        ? ['TGCACHE_UPGRADE_DUE', 'is due for an upgrade, because its triggers change lastval()']
        : ['TGCACHE_REPAIR_DUE', 'is incomplete'];
    const advice = 'Run install() or postgresSql.install as the owner of the outbox.';
    process.emitWarning(`The PostgreSQL schema tgcache ${problem}. ${advice}`, { code, detail });
  }
}

function checkText(text: unknown, what: string): void {
  if (typeof text === 'string' && text !== '' && text.isWellFormed() && !text.includes('\0'))
    return;
  const shown = JSON.stringify(text);
  throw new TypeError(`${what} must be a well-formed string, not empty and without NUL: ${shown}`);
}

/**
 * Creates a `source` for `nearCache()`: what a transaction invalidates reaches the cache, whichever
 * process fails. `pool` is a `Pool` of the package `pg` for the primary.
 */
export function postgres(pool: PostgresPool): PostgresSource {
  return new PostgresSource(pool);
}

/** The statements of `install()` and `uninstall()` of `postgres()`, for migration tools. */
export const postgresSql: {
  /** Creates the outbox and its functions, or upgrades and repairs them. */
  readonly install: string;
  /** Removes them, and the triggers of `watch`. */
  readonly uninstall: string;
} = { install: installSql, uninstall: uninstallSql };
