/**
 * The public API of `postgres()`, which lets PostgreSQL invalidate near caches. Triggers on the
 * watched tables write invalidations to an outbox table in the same transaction as the change, and
 * a relay applies them to the cluster (see ../source/README.md).
 */
import { refuseUnknown } from '../option-checks.js';
import type { InvalidationSource, Outbox } from '../source/source.js';
import { CheckQueue } from './check-queue.js';
import { Connection, type PostgresClient, queryPoolRow, rowOf } from './connection.js';
import { PostgresCheck } from './database-check.js';
import { installedVersion, installSql, strictInstallSql, uninstallSql } from './install-sql.js';
import { PostgresOutbox } from './outbox.js';
import { canSeePublications, publicationAdvice } from './publications-sql.js';
import { RequestedWatches } from './requested-watches.js';
import { literal, schemaVersion } from './sql-text.js';
import { searchedSchemas } from './watch-sql.js';

/** A `Pool` from version 8 of the `pg` package. */
export interface PostgresPool {
  /**
   * The number of connections in the pool. A single `Client` doesn't have this property and can't
   * be used instead.
   */
  readonly totalCount: number;
  /** Runs a query on one of the pool's connections. */
  query(text: string, values?: unknown[]): Promise<{ rows: unknown[] }>;
}

/** The members of `pg.Pool` that let us open a connection with the pool's settings. */
interface PoolInternals extends PostgresPool {
  readonly options: unknown;
  readonly Client: new (options: unknown) => PostgresClient;
}

/**
 * Options for `watch()`, which specify what to invalidate when a row changes. In a template, `{id}`
 * is replaced with the value of the `id` column.
 */
export interface WatchOptions {
  /** The near cache's `prefix`. */
  readonly prefix: string;
  /** Key templates without the prefix, such as `'product:{id}'`. Defaults to `[]`. */
  readonly keys?: readonly string[];
  /** Tag templates, such as `'lists'` or `'brand:{brand_id}'`. Defaults to `[]`. */
  readonly tags?: readonly string[];
}

const watchOptions = new Set(['prefix', 'keys', 'tags'] satisfies (keyof WatchOptions)[]);

interface PoolState {
  readonly newClient: () => PostgresClient;
  readonly requested: RequestedWatches;
  readonly checks: CheckQueue;
  /** Each topic gets one process warning. */
  readonly warned: Set<'schema' | 'publications'>;
}

/** All sources for one pool share their state, so `postgres(pool)` can be called repeatedly. */
const stateByPool = new WeakMap<PostgresPool, PoolState>();

function createState(pool: PoolInternals): PoolState {
  const newClient = () => new pool.Client(pool.options);
  const checks = new CheckQueue(pool, new Connection(newClient, 'this process'));
  return { newClient, requested: new RequestedWatches(), checks, warned: new Set() };
}

/** A `source` that lets PostgreSQL invalidate near caches. Create it with `postgres()`. */
export class PostgresSource implements InvalidationSource {
  private readonly state: PoolState;

  constructor(private readonly pool: PostgresPool) {
    if (typeof (pool as Partial<PoolInternals> | undefined)?.Client !== 'function') {
      throw new TypeError('postgres() needs a Pool of the package pg: use new pg.Pool(...)');
    }
    this.state = stateByPool.get(pool) ?? createState(pool as PoolInternals);
    stateByPool.set(pool, this.state);
  }

  /**
   * Creates the outbox and its functions, or upgrades and repairs them. If it can't change an
   * existing installation, it emits a process warning and succeeds. The subscribers of a
   * `FOR ALL TABLES` publication need the outbox too, so a first installation fails until that
   * publication has a comment that mentions tgcache.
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
      this.warnAboutSchema(version, `install() could not change it: ${(error as Error).message}`);
    }
    await this.warnAboutPublications();
  }

  /** Removes the outbox, its functions and the triggers that `watch` created. */
  async uninstall(): Promise<void> {
    await queryPoolRow(this.pool, uninstallSql);
    this.state.requested.clear();
  }

  /**
   * Adds triggers to a table that invalidate each changed row's keys and tags. Write `table` as you
   * would in SQL. The call replaces any earlier watch for the same table and prefix, and only locks
   * the table if something has to change. If another process removes one of these templates, the
   * caches that use this pool are unproven until it is restored: they may be missing changes from
   * the database, so their reads miss.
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
    const { requested } = this.state;
    requested.add({ name, schema_name: schema, table_name: relation, prefix, templates });
  }

  /**
   * Removes the triggers that `watch` created. Returns false if the table wasn't being watched for
   * this prefix.
   */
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
    this.state.requested.delete(options.prefix, JSON.parse(row.schemas), row.relation);
    return row.removed === 'true';
  }

  /** Opens the outbox for a near cache's relay. Applications don't need to call this. */
  openOutbox(prefix: string): Outbox {
    const { newClient, requested, checks } = this.state;
    const check = new PostgresCheck({ prefix, queue: checks, requested });
    return new PostgresOutbox(new Connection(newClient, 'the relay'), prefix, check);
  }

  private async warnAboutPublications(): Promise<void> {
    if (!(await rowOf<object | undefined>(this.pool, `SELECT 1 WHERE ${canSeePublications}`)))
      return;
    const text = `SELECT ${publicationAdvice} AS warning`;
    const { warning } = await rowOf<{ warning: string | null }>(this.pool, text);
    if (!warning || this.state.warned.has('publications')) return;
    this.state.warned.add('publications');
    process.emitWarning(warning, { code: 'TGCACHE_PUBLICATION' });
  }

  private warnAboutSchema(version: number, detail: string): void {
    if (this.state.warned.has('schema')) return;
    this.state.warned.add('schema');
    const [code, problem] =
      version < schemaVersion
        ? ['TGCACHE_UPGRADE_DUE', 'is outdated, so its caches get no proof']
        : ['TGCACHE_REPAIR_DUE', 'may be incomplete'];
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
 * Creates a `source` for `nearCache()`, so that a committed transaction's invalidations reach the
 * cache even if a process crashes. `pool` must be a `pg` pool that connects to the primary.
 */
export function postgres(pool: PostgresPool): PostgresSource {
  return new PostgresSource(pool);
}

/** The SQL behind a PostgreSQL source's `install()` and `uninstall()`, for migration tools. */
export const postgresSql: {
  /** Creates the outbox and its functions, or upgrades and repairs them. */
  readonly install: string;
  /** Removes the outbox, its functions and the triggers that `watch` created. */
  readonly uninstall: string;
} = { install: installSql, uninstall: uninstallSql };
