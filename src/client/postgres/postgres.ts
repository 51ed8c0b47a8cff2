/** The public API of `postgres`, with which a database invalidates near caches by itself. */
import { refuseUnknown } from '../option-checks.js';
import type { InvalidationSource, Outbox } from '../source/source.js';
import { installSql, uninstallSql } from './install-sql.js';
import { type PostgresClient, PostgresOutbox } from './outbox.js';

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

/** The `source` of near caches in front of PostgreSQL. Create it with `postgres()`. */
export class PostgresSource implements InvalidationSource {
  constructor(private readonly pool: PostgresPool) {
    if (typeof (pool as Partial<PoolInsides> | undefined)?.Client !== 'function') {
      throw new TypeError('postgres() needs a Pool of the package pg: use new pg.Pool(...)');
    }
  }

  /** Creates the outbox and its functions. It changes nothing if they exist. */
  async install(): Promise<void> {
    await this.pool.query(installSql);
  }

  /** Removes the outbox, its functions, and the triggers of `watch`. */
  async uninstall(): Promise<void> {
    await this.pool.query(uninstallSql);
  }

  /**
   * Gives a table triggers that invalidate the keys and tags of each changed row. `table` is
   * spelled as in SQL. It replaces an earlier call for the same table and prefix, and locks the
   * table only if something has to change.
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
    await this.pool.query('SELECT tgcache.watch($1, $2, $3, $4)', [table, prefix, keys, tags]);
  }

  /** Removes the triggers of `watch`. Returns false if the table was not watched for the prefix. */
  async unwatch(table: string, options: Pick<WatchOptions, 'prefix'>): Promise<boolean> {
    checkText(table, 'unwatch(): the table');
    refuseUnknown(options, watchOptions, 'unwatch');
    checkText(options.prefix, 'unwatch(): prefix');
    const text = 'SELECT 1 WHERE tgcache.unwatch($1, $2)';
    return (await this.pool.query(text, [table, options.prefix])).rows.length > 0;
  }

  /** Opens the outbox for the relay of a near cache. Applications do not call this. */
  openOutbox(prefix: string): Outbox {
    const { Client, options } = this.pool as PostgresPool & PoolInsides;
    return new PostgresOutbox(() => new Client(options), prefix);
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
  /** Creates the outbox and its functions, unless they exist. */
  readonly install: string;
  /** Removes them, and the triggers of `watch`. */
  readonly uninstall: string;
} = { install: installSql, uninstall: uninstallSql };
